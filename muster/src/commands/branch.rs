//! Commands that compare accesses with the target branch.

use clap::Args;
use shared::answers::ops::branch::{AccessName, AdoptAnswer, Counted, DifferingAccess, DriftAnswer};
use shared::answers::ops::{Outcome, orders};

use super::operate::words::{counted, form, partition_option, result, sentences};
use super::orders::{Signed, WhichPartition};
use super::paged::{InParts, all_parts, join};
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Place {
    #[command(flatten)]
    which: WhichPartition,
    /// Check only this target
    #[arg(long, conflicts_with_all = ["partition", "positional"])]
    target: Option<String>,
}

#[derive(Debug, Args)]
pub struct Adopt {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    signed: Signed,
}

impl Place {
    fn order(self) -> orders::Adopt {
        orders::Adopt { partition: self.target.is_none().then(|| self.which.name()), target_key: self.target, after: None }
    }
}

pub async fn adopt(client: &Client, Adopt { place, signed }: Adopt, screen: &Screen) -> Result<(), Failure> {
    let answered = adopt_all(client, &place.order(), &signed, screen).await?;
    answered.print(screen, show_adopted);
    adoption_verdict(&answered.typed)
}

/// Adopts all parts of the branch, and prints only its progress.
///
/// An older server sends no `next`. It adopts as many accesses as its time allows, so the order is repeated while it makes progress.
pub async fn adopt_all(client: &Client, order: &orders::Adopt, signed: &Signed, screen: &Screen) -> Result<Answer<AdoptAnswer>, Failure> {
    let mut adopted = 0;
    loop {
        let mut answered = all_parts(client, order.clone(), Some(signed), screen).await?;
        let (more, left) = (answered.typed.adopted(), answered.typed.more.left);
        adopted += more;
        if more == 0 || left == 0 || signed.dry_run {
            answered.update(|answer| answer.after.get_or_insert_default().adopted = Some(adopted));
            return Ok(answered);
        }
        screen.progress(&format!("{adopted} adopted, {left} left"));
    }
}

impl InParts for orders::Adopt {
    fn after(&mut self) -> &mut Option<String> {
        &mut self.after
    }

    fn next(answer: &AdoptAnswer) -> Option<&String> {
        answer.more.next.as_ref()
    }

    fn has_stored(answer: &AdoptAnswer) -> bool {
        answer.adopted() > 0
    }

    fn add(answer: &mut AdoptAnswer, earlier: AdoptAnswer) {
        answer.after.get_or_insert_default().adopted = Some(answer.adopted() + earlier.adopted());
        if answer.outcome == Outcome::Already {
            answer.outcome = earlier.outcome;
        }
        let (sum, earlier) = (&mut answer.more, earlier.more);
        sum.held += earlier.held;
        sum.targets += earlier.targets;
        sum.vanished += earlier.vanished;
        if let Some(accesses) = earlier.accesses {
            join(accesses, sum.accesses.get_or_insert_default());
        }
        join(earlier.unreadable, &mut sum.unreadable);
        join(earlier.unmatched, &mut sum.unmatched);
        join(earlier.refused, &mut sum.refused);
    }

    fn progress(sum: &AdoptAnswer) -> String {
        format!("So far {}, {} already recorded", counted(sum.adopted(), "new access"), sum.more.held)
    }
}

fn show_adopted(answer: &AdoptAnswer, screen: &Screen) {
    let found = &answer.more;
    let mut new = counted(answer.adopted(), "access");
    if found.targets > 0 {
        new += &format!(" and {} without accesses", counted(found.targets, "target"));
    }
    let result = result(answer.outcome, format!("Adopted {new}."), format!("adopt {new}."), "There is nothing new to adopt.".to_owned());
    match found.held {
        0 => screen.say(&result),
        held => screen.say(&format!("{result} {} {} already recorded.", counted(held, "access"), form(held, "is", "are"))),
    }
    list(found.accesses.as_deref().unwrap_or_default(), screen);
    if found.vanished > 0 {
        let missing = format!("{} {}", counted(found.vanished, "recorded access"), form(found.vanished, "is", "are"));
        screen.say(&format!("{missing} not on the branch as granted. `muster drift` shows more."));
    }
    show_unadopted(answer, screen);
}

pub fn show_unadopted(answer: &AdoptAnswer, screen: &Screen) {
    let found = &answer.more;
    sentences("not adopted", &found.refused, screen);
    sentences("not read", &found.unreadable, screen);
    sentences("no match", &found.unmatched, screen);
}

/// Fails unless all accesses of the branch are recorded now.
pub fn adoption_verdict(answer: &AdoptAnswer) -> Result<(), Failure> {
    let found = &answer.more;
    let why = match found.left {
        0 if found.refused.is_empty() => return all_read(&found.unreadable, &found.unmatched),
        0 => "some accesses were not adopted".to_owned(),
        left => format!("{} {} not adopted yet; run the command again", counted(left, "access"), form(left, "is", "are")),
    };
    Err(Failure::new(Kind::No, why).shown())
}

pub async fn drift(client: &Client, place: Place, screen: &Screen) -> Result<(), Failure> {
    let orders::Adopt { partition, target_key, after } = place.order();
    let answered = all_parts(client, orders::Drift { partition, target_key, after }, None, screen).await?;
    answered.print(screen, |DriftAnswer { drift }, screen| {
        show_differing(drift.accesses, drift.differing.count, &drift.differing.accesses, screen);
        show_unrecorded(&drift.partition, &drift.without_access, screen);
        sentences("not read", &drift.unreadable, screen);
        sentences("no match", &drift.unmatched, screen);
    });
    let drift = &answered.typed.drift;
    let why = if !drift.is_whole {
        "there was not enough time to check all accesses; check single targets with --target"
    } else if drift.differing.count + drift.without_access.count > 0 {
        "the accesses and the target branch differ"
    } else {
        return all_read(&drift.unreadable, &drift.unmatched);
    };
    Err(Failure::new(Kind::No, why).shown())
}

impl InParts for orders::Drift {
    fn after(&mut self) -> &mut Option<String> {
        &mut self.after
    }

    fn next(answer: &DriftAnswer) -> Option<&String> {
        answer.drift.next.as_ref()
    }

    fn add(DriftAnswer { drift: sum }: &mut DriftAnswer, DriftAnswer { drift: earlier }: DriftAnswer) {
        sum.accesses += earlier.accesses;
        sum.differing.count += earlier.differing.count;
        sum.without_access.count += earlier.without_access.count;
        join(earlier.differing.accesses, &mut sum.differing.accesses);
        join(earlier.without_access.accesses, &mut sum.without_access.accesses);
        join(earlier.unreadable, &mut sum.unreadable);
        join(earlier.unmatched, &mut sum.unmatched);
    }

    fn progress(sum: &DriftAnswer) -> String {
        format!("So far {} compared", counted(sum.drift.accesses, "access"))
    }
}

/// `listed` has the first of the `count` accesses that differ.
pub fn show_differing(compared: usize, count: usize, listed: &[DifferingAccess], screen: &Screen) {
    let start = format!("Compared {} with the target branch", counted(compared, "recorded access"));
    if count == 0 {
        return screen.say(&format!("{start}: none differs."));
    }
    screen.say(&format!("{start}: {count} {}.", form(count, "differs", "differ")));
    let row = |one: &DifferingAccess| [one.subject_id.clone(), one.target_key.clone(), one.reason.clone()];
    screen.table(&["PERSON", "TARGET", "REASON"], listed.iter().map(row));
    if listed.iter().any(|one| one.gone) {
        screen
            .say("To end a missing access, run `muster revoke PERSON TARGET`. To write it again, run `muster adopt`, then `muster grant`.");
    }
}

pub fn show_unrecorded(partition: &str, Counted { count, accesses }: &Counted<AccessName>, screen: &Screen) {
    if *count > 0 {
        let which = format!("{} on the branch {}", counted(*count, "access"), form(*count, "is", "are"));
        screen.say(&format!("{which} not recorded. `muster adopt{}` records {}:", partition_option(partition), form(*count, "it", "them")));
        list(accesses, screen);
    }
}

fn list(accesses: &[AccessName], screen: &Screen) {
    if !accesses.is_empty() {
        screen.table(&["PERSON", "TARGET"], accesses.iter().map(|one| [one.subject_id.clone(), one.target_key.clone()]));
    }
}

fn all_read(unreadable: &[String], unmatched: &[String]) -> Result<(), Failure> {
    let why = if !unreadable.is_empty() {
        "some files or entries cannot be read, and they may contain accesses"
    } else if !unmatched.is_empty() {
        "a place matches nothing on the target branch; correct it with `muster partition set --places`"
    } else {
        return Ok(());
    };
    Err(Failure::new(Kind::No, why).shown())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_answers_of_all_parts_are_added_up_and_unknown_members_stay() {
        let documents = [
            json!({ "outcome": "already", "after": null, "held": 1, "unreadable": ["a"], "next": "1" }),
            json!({ "outcome": "done", "after": { "adopted": 2 }, "held": 2, "unreadable": ["a", "b"], "refused": ["r"], "next": "2" }),
            json!({ "outcome": "already", "after": null, "held": 4, "unreadable": ["c"], "next": null, "newer": 1 }),
        ];
        let parts = documents.map(|document| Answer::<AdoptAnswer>::of(document).expect("an answer"));
        let sum = parts.into_iter().reduce(|earlier, mut part| {
            part.update(|answer| orders::Adopt::add(answer, earlier.typed));
            part
        });
        let all = json!({
            "outcome": "done", "after": { "adopted": 2 }, "held": 7, "unreadable": ["a", "b", "c"], "refused": ["r"], "next": null, "newer": 1,
        });
        assert_eq!(sum.map(|sum| sum.json), Some(all));
    }
}
