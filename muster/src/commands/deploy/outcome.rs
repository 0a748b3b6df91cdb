//! What has become of each service of a promotion, or of its rollback.

use api::admissions::Admitted;
use api::promotions::PromotedService;
use serde_json::{Value, json};

use crate::client::failure::{Failure, Kind};
use crate::commands::base::{describe, proposals};
use crate::commands::deploy::Options;
use crate::screen::Screen;

pub(super) struct Outcome<'p> {
    pub service: &'p PromotedService,
    pub admitted: Option<Admitted>,
    /// With `--wait`: the document of the merged request.
    pub ended: Option<Value>,
    pub failure: Option<Failure>,
}

impl<'p> Outcome<'p> {
    pub fn new(service: &'p PromotedService, failure: Option<Failure>) -> Self {
        Self { service, admitted: None, ended: None, failure }
    }

    pub fn is_good(&self) -> bool {
        self.admitted.is_some() && self.failure.is_none()
    }

    pub fn needs_approval(&self) -> bool {
        matches!(self.admitted, Some(Admitted::Proposal(_)))
    }

    pub fn tell_admission(&self, screen: &Screen) {
        let service = &self.service.service;
        match &self.admitted {
            Some(Admitted::Request(request)) => {
                screen.say(&format!("Request {} is {}: {service}", screen.id(&request.operation_id), request.status));
            }
            Some(Admitted::Proposal(proposal)) => {
                screen.say(&format!("Proposal {} is {}: {service}", screen.id(&proposal.proposal_id), proposal.status));
                screen.say(&proposals::who_must_approve(proposal.needed, &proposal.deadline, &proposal.approvers));
            }
            Some(Admitted::EndedProposal { .. }) | None => {}
        }
    }

    /// Adds the result to the service's part of the plan.
    pub fn add_to(&self, document: &mut Value, options: &Options) {
        document["needs_approval"] = json!(self.needs_approval());
        document["exit_code"] = json!(self.failure.as_ref().map_or(0, Failure::code));
        document["error"] = json!(self.failure.as_ref().map(Failure::message));
        if !options.dry_run {
            document["admitted"] = json!(self.admitted);
            document["merged"] = json!(self.ended);
        }
    }
}

/// A failure if any outcome has one. It calls the whole `action`, and each outcome `noun`.
pub(super) fn result(outcomes: &[Outcome<'_>], action: &str, noun: &str) -> Result<(), Failure> {
    let failed: Vec<(&str, &Failure)> =
        outcomes.iter().filter_map(|one| Some((one.service.service.as_str(), one.failure.as_ref()?))).collect();
    let Some((_, first)) = failed.first() else { return Ok(()) };
    let kind = if failed.iter().all(|(_, failure)| failure.kind() == first.kind()) { first.kind() } else { Kind::No };

    let mut message = format!("{action} of {} has not succeeded", describe::counted(failed.len(), noun));
    for (service, failure) in &failed {
        message += &format!("\n- {service}: {}", failure.message().replace('\n', "\n  "));
    }
    Err(Failure::new(kind, message).shown())
}
