//! Prints the result of a promotion.

use api::admissions::Admitted;
use api::promotions::{PromotedService, Promotion, State};
use serde_json::json;

use crate::client::Answer;
use crate::client::failure::Failure;
use crate::commands::base::describe;
use crate::commands::base::repository::Destination;
use crate::commands::deploy::Options;
use crate::commands::deploy::outcome::{Outcome, result};
use crate::screen::Screen;

/// It is a failure if any service has one.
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
    let undo = if options.dry_run { None } else { undo_command(outcomes, screen) };
    document["undo"] = json!(undo);
    screen.answer(&document, |screen| {
        tell(plan, outcomes, options, screen);
        tell_what_stays(plan, screen);
        undo.iter().for_each(|command| screen.say(&format!("To undo it after the merge: {command}")));
    });
    result(outcomes, "the promotion", "service")
}

fn undo_command(outcomes: &[Outcome<'_>], screen: &Screen) -> Option<String> {
    let sent = outcomes.iter().filter(|outcome| outcome.is_good()).filter_map(|outcome| outcome.admitted.as_ref());
    let ids: Vec<&str> = sent.map(|admitted| screen.id(admitted.id())).collect();
    (!ids.is_empty()).then(|| format!("muster rollback {}", ids.join(" ")))
}

fn tell_what_stays(plan: &Promotion, screen: &Screen) {
    let is_incomplete = |service: &&PromotedService| service.left_behind > 0 || service.state == State::Missing;
    let names: Vec<&str> = plan.services.iter().filter(is_incomplete).map(|service| service.service.as_str()).collect();
    if !names.is_empty() {
        screen.say(&format!("Versions may still differ in: {}. The plan says why.", names.join(", ")));
    }
}

fn tell(plan: &Promotion, outcomes: &[Outcome<'_>], options: &Options, screen: &Screen) {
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
