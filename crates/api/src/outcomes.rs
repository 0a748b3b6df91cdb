//! Why a request, a proposal or a batch is in its state, and what a requester can do then.
//!
//! The API, the command and the page all take these sentences. They are made last, from what the reader may see.

use model::codes::{self, OFFBOARDED, PARTITION_REMOVED, ROUND_DIED, SOURCE_ROLLED_BACK};
use model::decide::settle::settlement::{PIPELINE_FAILED, TARGET_RED, VALUE_REPLACED};
use model::decide::values::order::{HELD, LANDED_BEFORE, LATE_SEQUENCE, SUPERSEDED};
use model::forge_words::ForgeWords;
use model::state::{Action, OperationStatus};

use crate::ActiveBatch;
use crate::batches::BatchAnswer;
use crate::proposals::ProposalAnswer;
use crate::requests::RequestAnswer;

/// Codes with which Muster itself withdraws a request of a batch.
const WITHDRAWN_BY_MUSTER: [&str; 4] = ["revoked", SUPERSEDED, TARGET_RED, VALUE_REPLACED];

/// Who reads a next step. Only the names of the means differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reader<'a> {
    Api,
    /// With the id of the request, as its user can type it.
    Command(&'a str),
    Page,
}

impl RequestAnswer {
    /// Sets the members that are sentences.
    pub fn add_words(&mut self) {
        self.why = self.why_in_words();
        self.next = self.next_step(Reader::Api);
        self.next_for_person = self.next_step(Reader::Page);
    }

    pub fn why_in_words(&self) -> Option<String> {
        let code = self.code.as_deref();
        match self.status.known() {
            // Its message is only the address of its merge request.
            Some(OperationStatus::Merged) if code.is_none() => None,
            // Code and message are those of its batch, which may have failed because of another request.
            Some(OperationStatus::Withdrawn) if self.batch_id.is_some() => {
                if WITHDRAWN_BY_MUSTER.contains(&code?) {
                    codes::in_words(code, None)
                } else {
                    None
                }
            }
            _ => codes::in_words(code, self.message.as_deref()),
        }
    }

    /// What the requester can do after the request has ended without a merge.
    pub fn next_step(&self, reader: Reader<'_>) -> Option<String> {
        let action = self.action.known()?;
        let again = self.again(action, reader);
        let first = self.first_step();

        Some(match (self.status.known()?, action) {
            (OperationStatus::Failed, _) if self.withdraw_requested => {
                "Muster closes the request when Git confirms that its change is not on the target branch.".to_owned()
            }
            (OperationStatus::Failed, _) if self.keeps_hold => format!("{first} {again}. {}", kept_hold(reader)),
            (OperationStatus::Failed, Action::Revoke) => {
                let retry = match self.code.as_deref() {
                    Some(ROUND_DIED) => "Ask an operator to recover the revoke",
                    _ => "Muster tries the revoke again",
                };
                format!("The access still exists. {retry}.{}", self.withdrawal_to("keep the access", reader))
            }
            (OperationStatus::Failed, _) => format!("{first} {again}.{}", self.withdrawal_to("give it up", reader)),
            (OperationStatus::Closed, _) if self.may_return => {
                format!("If the newer request does not land, Muster sends this value again.{}", self.withdrawal_to("prevent that", reader))
            }
            (OperationStatus::Rejected, _) => match self.code.as_deref() {
                Some(LATE_SEQUENCE) => "You need not do anything: each of its keys has the same value or a later one.".to_owned(),
                Some(LANDED_BEFORE) => {
                    let overwrite = if reader == Reader::Api { "overwrite and a new Idempotency-Key" } else { "--overwrite" };
                    format!("If its value must replace the later one, send the change again with {overwrite}.")
                }
                Some(SOURCE_ROLLED_BACK) => "Promote again when the source has a good version.".to_owned(),
                Some(HELD) => format!("A hold has stopped it. If you still need it when the hold has ended, {again}."),
                Some("aborted" | "closed_by_person" | "expired") => format!("If you still need it, {again}."),
                Some(OFFBOARDED | PARTITION_REMOVED) => return None,
                _ => format!("{first} {again}."),
            },
            _ => return None,
        })
    }

    /// What the other pipelines say about a request that has failed its own. `None` also if an error names its file.
    pub fn about_the_ci(&self) -> Option<String> {
        if self.is_named_by_error() {
            return None;
        }

        let series = |count| format!("{count} pipelines have failed in a row, some without this request, so the CI itself may");
        Some(match (self.details.failed_in_a_row, self.details.has_later_pass?) {
            (Some(count), false) => format!("{} be the cause.", series(count)),
            (Some(count), true) => format!("{} have been the cause. A later pipeline has passed, so the CI works again.", series(count)),
            (None, false) => "Muster shows no error about a file of this request, and no pipeline has passed since. \
                              So the CI itself may be the cause."
                .to_owned(),
            (None, true) => {
                "A later pipeline has passed, so the CI works now. If nobody has repaired it, this request is the cause.".to_owned()
            }
        })
    }

    fn is_named_by_error(&self) -> bool {
        self.details.failed_job.as_ref().is_some_and(|job| job.names_file)
    }

    /// The words before the next attempt. A failed pipeline blames a request only with evidence.
    fn first_step(&self) -> String {
        if self.code.as_deref() != Some(PIPELINE_FAILED) || self.is_named_by_error() {
            return "Correct the problem, and".to_owned();
        }

        let step = match (self.details.failed_in_a_row, self.details.has_later_pass) {
            (Some(_), Some(true)) => "Now",
            (Some(_), _) => "When the CI works,",
            (None, Some(true)) => "In that case, correct the problem. Then",
            (None, _) => "Find out why the pipeline failed, and then",
        };
        self.about_the_ci().map_or_else(|| step.to_owned(), |facts| format!("{facts} {step}"))
    }

    fn again(&self, action: Action, reader: Reader<'_>) -> String {
        match (reader, action) {
            (Reader::Api, _) if self.keeps_hold => "send the change again with hold and a new Idempotency-Key".to_owned(),
            (Reader::Api, _) => format!("send the {action} again with a new Idempotency-Key"),
            (Reader::Command(_), _) if self.is_rollback => "run `muster rollback` again, without the old --key".to_owned(),
            (Reader::Command(_), _) if self.keeps_hold => "send the change again with --hold, without the old --key".to_owned(),
            (Reader::Command(_), Action::Grant | Action::Revoke) => format!("run `muster {action}` again"),
            (Reader::Page, _) if self.keeps_hold => "roll back or hold again".to_owned(),
            (Reader::Page, Action::Grant) => "ask for the access again".to_owned(),
            (Reader::Command(_) | Reader::Page, _) => format!("send the {action} again"),
        }
    }

    /// Empty if the reader may not withdraw the request.
    fn withdrawal_to(&self, purpose: &str, reader: Reader<'_>) -> String {
        match reader {
            _ if !self.may_withdraw => String::new(),
            Reader::Api => format!(" To {purpose}, withdraw it with DELETE."),
            Reader::Command(id) => format!(" To {purpose}: muster withdraw {id}"),
            Reader::Page => format!(" To {purpose}, press Withdraw."),
        }
    }
}

/// For a FAILED request that keeps its hold.
pub fn kept_hold(reader: Reader<'_>) -> String {
    let end = match reader {
        Reader::Api => "To end the hold, send DELETE /holds/{operation_id}, or withdraw this request.",
        Reader::Command(id) => &format!("To end the hold: muster release {id}"),
        Reader::Page => "To let jobs pass, end the hold.",
    };
    format!("Its hold stays, so jobs cannot change its keys. {end}")
}

impl ProposalAnswer {
    pub fn why_in_words(&self) -> Option<String> {
        codes::in_words(self.code.as_deref(), self.message.as_deref())
    }
}

impl BatchAnswer {
    pub fn why_in_words(&self) -> Option<String> {
        codes::in_words(Some(self.cause()?), self.message.as_deref())
    }

    /// `None`: the batch has ended, so its status says all.
    pub fn present_step(&self) -> Option<String> {
        self.settled_at.is_none().then(|| self.step.in_words(ForgeWords::of_url(self.merge_request_url().unwrap_or_default())))
    }
}

impl ActiveBatch {
    pub fn merge_request_url(&self) -> Option<&str> {
        self.merge_request.as_ref()?.url.as_deref()
    }

    pub fn present_step(&self) -> String {
        self.step.in_words(ForgeWords::of_url(self.merge_request_url().unwrap_or_default()))
    }
}
