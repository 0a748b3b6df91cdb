//! `muster adopt`: records the accesses of the target branch. If the branch lacks some recorded ones, a second pass ends them.

use std::collections::BTreeMap;

use api::ops::branch::{AccessName, AdoptAnswer, AdoptState, Adopted, Counted};
use api::ops::{Outcome, orders};
use clap::Args;

use super::which::{Adoption, WhichAccesses};
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::adoption::{adopt_all, adoption_verdict, show_lost_ends, show_unadopted};
use crate::commands::base::branch::list;
use crate::commands::base::branch_values;
use crate::commands::base::confirm::{can_ask, is_confirmed};
use crate::commands::base::orders::Signed;
use crate::commands::base::paged::join;
use crate::commands::base::phrases::{counted, form, result};
use crate::screen::Screen;

/// `adopt` ends so many accesses without a question.
const FEW: usize = 10;

#[derive(Debug, Args)]
pub struct Adopt {
    #[command(flatten)]
    which: WhichAccesses,
    #[command(flatten)]
    signed: Signed,
    /// Do not ask before accesses end, even if they are more than 10, a place matches nothing, or an end is lost
    #[arg(long, short)]
    yes: bool,
    /// Keep this person's entries, although their access had ended or the person was offboarded; repeat the option for several persons
    #[arg(long, value_name = "PERSON")]
    take_back: Vec<String>,
}

pub async fn adopt(client: &Client, Adopt { which, signed, yes, take_back }: Adopt, screen: &Screen) -> Result<(), Failure> {
    let Adoption { mut order, label, with_versions } = which.adoption(client, screen).await?;
    label.tell(screen);
    order.take_back = take_back;
    let mut answered = adopt_all(client, &order, &signed, screen).await?;
    let new_values = branch_values::adopt_values(client, &with_versions, &signed, screen).await?;
    let absent = &answered.typed.more.absent;
    // If a place matches nothing, its files may have moved with all their accesses.
    let needs_no_question = absent.count <= FEW && answered.typed.more.unmatched.is_empty() && !loses_end(&answered.typed.more);
    let ends = absent.count > 0 && !signed.dry_run && (yes || needs_no_question || may_end(&answered.typed.more, screen));
    let take_back = if signed.dry_run { Vec::new() } else { taken_back(&answered.typed.more.returned, screen) };
    if ends || !take_back.is_empty() {
        // The limit keeps the accesses that vanish after the question from adding to their number.
        let end_at_most = if ends { absent.count } else { 0 };
        let second = adopt_all(client, &orders::Adopt { end_at_most, take_back, ..order }, &signed, screen).await?.typed;
        answered.update(|answer| add_second_pass(answer, second));
    }
    if new_values > 0 {
        answered.json["new_values"] = new_values.into();
    }
    label.add_to(&mut answered.json);
    answered.print(screen, |answer, screen| show_adopted(answer, &signed, screen));
    let left = answered.typed.more.absent.count;
    if left > 0 && signed.dry_run && !yes && !needs_no_question {
        let why = "these accesses end only after a confirmation; if the places are right, add --yes";
        if !can_ask(screen) {
            return Err(Failure::new(Kind::No, why).shown());
        }
        screen.say(&format!("Note: {why}."));
    }
    if left > 0 && !signed.dry_run {
        let why = format!(
            "{} {} not ended; if the places are right, run the command with --yes",
            counted(left, "access"),
            form(left, "was", "were")
        );
        return Err(Failure::new(Kind::No, why).shown());
    }
    adoption_verdict(&answered.typed)
}

/// Whether an absent access has an end, and may only have moved with its list.
fn loses_end(found: &Adopted) -> bool {
    found
        .lost_ends
        .iter()
        .any(|end| found.absent.accesses.iter().any(|one| one.subject_id == end.subject_id && one.target_key == end.target_key))
}

/// Asks at the terminal about each person, and returns those whose entries stay.
fn taken_back(returned: &[AccessName], screen: &Screen) -> Vec<String> {
    let mut by_person: BTreeMap<String, Vec<AccessName>> = BTreeMap::new();
    for one in returned.iter().filter(|_| can_ask(screen)) {
        by_person.entry(one.subject_id.clone()).or_default().push(one.clone());
    }
    by_person.retain(|person, entries| {
        screen.say(&format!("{person} was offboarded, or these accesses had ended. The branch has them again:"));
        list(entries, screen);
        is_confirmed(&format!("Let {person} keep {}", counted(entries.len(), "access")))
    });
    by_person.into_keys().collect()
}

/// Asks the person at the terminal.
fn may_end(found: &Adopted, screen: &Screen) -> bool {
    let absent = &found.absent;
    if !can_ask(screen) {
        return false;
    }
    screen.say(&format!("The places find no entry for {}:", counted(absent.count, "recorded access")));
    list_counted(absent, screen);
    show_lost_ends(found, screen);
    screen.say("If a file has moved, correct the places instead. Muster makes no commit.");
    is_confirmed(&format!("Record the end of {}", counted(absent.count, "access")))
}

/// The second pass has ended accesses, and has seen the newer branch.
fn add_second_pass(answer: &mut AdoptAnswer, mut second: AdoptAnswer) {
    join(std::mem::take(&mut answer.more.lost_ends), &mut second.more.lost_ends);
    let adopted = answer.adopted() + second.adopted();
    answer.after = Some(AdoptState { adopted: Some(adopted), ended: second.more.ended.count, accesses: None });
    if answer.outcome == Outcome::Already {
        answer.outcome = second.outcome;
    }
    let first = &answer.more;
    answer.more = Adopted {
        held: first.held,
        targets: first.targets + second.more.targets,
        vanished: first.vanished + second.more.vanished,
        ..second.more
    };
}

fn show_adopted(answer: &AdoptAnswer, signed: &Signed, screen: &Screen) {
    let found = &answer.more;
    let mut new = counted(answer.adopted(), "access");
    if found.targets > 0 {
        new += &format!(" and {} without accesses", counted(found.targets, "target"));
    }
    let outcome = if answer.adopted() + found.targets == 0 { Outcome::Already } else { answer.outcome };
    let result = result(outcome, format!("Adopted {new}."), format!("adopt {new}."), "There is nothing new to adopt.".to_owned());
    match found.held {
        0 => screen.say(&result),
        held => screen.say(&format!("{result} {} {} already recorded.", counted(held, "access"), form(held, "is", "are"))),
    }
    list(found.accesses.as_deref().unwrap_or_default(), screen);
    if found.ended.count > 0 {
        screen.say(&format!("Ended {} that the branch does not have. Muster made no commit.", counted(found.ended.count, "access")));
        list_counted(&found.ended, screen);
    }
    if found.absent.count > 0 {
        let absent = format!("{} that the branch does not have", counted(found.absent.count, "access"));
        screen.say(&if signed.dry_run {
            format!("Nothing was changed. The command would end {absent}:")
        } else if found.absent.accesses.iter().any(|one| one.by_hand.is_some()) {
            format!("Nobody has confirmed the end of {absent}:")
        } else {
            format!("Muster still lists {absent}:")
        });
        list_counted(&found.absent, screen);
    }
    if found.vanished > found.ended.count + found.absent.count {
        screen.say("Some accesses on the branch differ from their grants. `muster drift` lists them.");
    }
    show_unadopted(answer, screen);
}

/// Lists the first accesses, and counts the others.
fn list_counted(all: &Counted<AccessName>, screen: &Screen) {
    const ROWS_MAX: usize = 20;
    let shown = &all.accesses[..all.accesses.len().min(ROWS_MAX)];
    list(shown, screen);
    if all.count > shown.len() {
        screen.say(&format!("and {} more", all.count - shown.len()));
    }
}
