//! What has become of each service of a promotion, and the command's result.

use api::admissions::Admitted;
use api::promotions::{PromotedService, Promotion};
use serde_json::{Value, json};

use crate::client::Answer;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::repository::Destination;
use crate::commands::base::{proposals, wording};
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
    fn add_to(&self, document: &mut Value, options: &Options) {
        let is_proposal = matches!(self.admitted, Some(Admitted::Proposal(_)));
        document["needs_approval"] = json!(is_proposal);
        document["exit_code"] = json!(self.failure.as_ref().map_or(0, Failure::code));
        document["error"] = json!(self.failure.as_ref().map(Failure::message));
        if !options.dry_run {
            document["admitted"] = json!(self.admitted);
            document["merged"] = json!(self.ended);
        }
    }
}

/// Prints the result. It is a failure if any service has one.
pub(super) fn report(
    plan: &Answer<Promotion>,
    outcomes: &[Outcome<'_>],
    options: &Options,
    to: &Destination,
    screen: &Screen,
) -> Result<(), Failure> {
    let mut document = plan.json.clone();
    to.label.add_to(&mut document);
    for (at, outcome) in outcomes.iter().enumerate() {
        outcome.add_to(&mut document["services"][at], options);
    }
    screen.answer(&document, |screen| tell(plan, outcomes, options, screen));

    let failed: Vec<(&str, &Failure)> =
        outcomes.iter().filter_map(|one| Some((one.service.service.as_str(), one.failure.as_ref()?))).collect();
    let Some((_, first)) = failed.first() else { return Ok(()) };
    let kind = if failed.iter().all(|(_, failure)| failure.kind() == first.kind()) { first.kind() } else { Kind::No };

    let mut message = format!("the promotion of {} has not succeeded", wording::counted(failed.len(), "service"));
    for (service, failure) in &failed {
        message += &format!("\n- {service}: {}", failure.message().replace('\n', "\n  "));
    }
    Err(Failure::new(kind, message).shown())
}

fn tell(plan: &Promotion, outcomes: &[Outcome<'_>], options: &Options, screen: &Screen) {
    let Promotion { from, to, .. } = plan;
    let good: Vec<&Outcome<'_>> = outcomes.iter().filter(|one| one.admitted.is_some() && one.failure.is_none()).collect();
    if good.is_empty() {
        if outcomes.iter().all(|one| one.failure.is_none()) {
            screen.say(&format!("There is nothing to promote from {from} to {to}."));
        }
        return;
    }

    let counted = wording::counted(good.len(), "service");
    if options.dry_run {
        screen.say(&format!("Nothing was sent. The command would promote {counted} from {from} to {to}."));
        for outcome in good.iter().filter(|one| matches!(one.admitted, Some(Admitted::Proposal(_)))) {
            screen.say(&format!("{} would wait for an approval.", outcome.service.service));
        }
    } else if options.sending.wait {
        screen.say(&format!("\nPromoted {counted} from {from} to {to}."));
    } else {
        good.iter().for_each(|outcome| outcome.tell_admission(screen));
        screen.say("Follow one: muster watch ID. See all: muster deploys");
    }
}
