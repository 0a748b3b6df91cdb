//! Prints the result of a promotion.

use api::promotions::{PromotedService, Promotion, State};
use serde_json::json;

use crate::client::failure::Failure;
use crate::client::{Answer, Client};
use crate::commands::base::describe;
use crate::commands::base::proposals::{self, RequestOrProposal};
use crate::commands::base::repository::Destination;
use crate::commands::deploy::Options;
use crate::commands::deploy::outcome::{Outcome, result};
use crate::screen::Screen;

/// `None`: nothing was sent, or the server does not answer. The requests are stored in any case, so that is no failure.
pub(super) async fn promotion_id(client: &Client, outcomes: &[Outcome<'_>]) -> Option<String> {
    let first = outcomes.iter().find_map(|outcome| outcome.admitted.as_ref())?;
    let part = match proposals::find(client, first.id()).await.ok()? {
        RequestOrProposal::Request(request) => request.typed.promotion,
        RequestOrProposal::Proposal(proposal) => proposal.typed.promotion,
    };
    part.map(|part| part.id)
}

/// It is a failure if any service has one.
pub(super) fn report(
    plan: &Answer<Promotion>,
    id: Option<&str>,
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
    let undo = if outcomes.iter().any(Outcome::is_good) { id.map(|id| format!("muster rollback {}", screen.id(id))) } else { None };
    document["promotion_id"] = json!(id);
    document["undo"] = json!(undo);
    screen.answer(&document, |screen| {
        tell(plan, id, outcomes, options, screen);
        tell_what_stays(plan, screen);
        undo.iter().for_each(|command| screen.say(&format!("To undo it after the merge: {command}")));
    });
    result(outcomes, "the promotion", "service")
}

fn tell_what_stays(plan: &Promotion, screen: &Screen) {
    let is_incomplete = |service: &&PromotedService| service.left_behind > 0 || service.state == State::Missing;
    let names: Vec<&str> = plan.services.iter().filter(is_incomplete).map(|service| service.service.as_str()).collect();
    if !names.is_empty() {
        screen.say(&format!("Versions may still differ in: {}. The plan says why.", names.join(", ")));
    }
}

fn tell(plan: &Promotion, id: Option<&str>, outcomes: &[Outcome<'_>], options: &Options, screen: &Screen) {
    let Promotion { from, to, .. } = plan;
    let good: Vec<&Outcome<'_>> = outcomes.iter().filter(|one| one.is_good()).collect();
    if good.is_empty() {
        if outcomes.iter().all(|one| one.failure.is_none()) {
            screen.say(&format!("There is nothing to promote from {from} to {to}."));
        }
        return;
    }

    let counted = describe::counted(good.len(), "service");
    if options.dry_run {
        screen.say(&format!("Nothing was sent. The command would promote {counted} from {from} to {to}."));
        for outcome in good.iter().filter(|one| one.needs_approval()) {
            screen.say(&format!("{} would wait for an approval.", outcome.service.service));
        }
    } else if options.sending.wait {
        screen.say(&format!("\nPromoted {counted} from {from} to {to}."));
    } else {
        good.iter().for_each(|outcome| outcome.tell_admission(screen));
        screen.say(&format!("Follow the promotion: muster watch {}", id.map_or("ID", |id| screen.id(id))));
    }
}
