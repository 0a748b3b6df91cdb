//! Records the accesses of the target branch, and shows what is left.

use api::ops::branch::{AdoptAnswer, Adopted};
use api::ops::{Outcome, orders};

use super::branch::all_read;
use super::orders::Signed;
use super::paged::{InParts, all_parts, join};
use super::phrases::{counted, form, sentences};
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::moment::at;
use crate::screen::Screen;

pub fn show_lost_ends(found: &Adopted, screen: &Screen) {
    if !found.lost_ends.is_empty() {
        screen
            .say("These ends will not happen, because the list is gone, or the entry has changed or moved. `muster grant` sets a new end:");
        let rows = found
            .lost_ends
            .iter()
            .map(|end| [end.subject_id.clone(), end.target_key.clone(), end.expires_at.as_deref().map(at).unwrap_or_default()]);
        screen.table(&["PERSON", "TARGET", "END"], rows);
    }
}

/// Adopts all parts of the branch, and prints only its progress.
pub async fn adopt_all(client: &Client, order: &orders::Adopt, signed: &Signed, screen: &Screen) -> Result<Answer<AdoptAnswer>, Failure> {
    let mut answered = all_parts(client, order.clone(), Some(signed), screen).await?;
    // `--json` has this number also if nothing was new.
    answered.update(|answer| answer.after.get_or_insert_default().adopted = Some(answer.adopted()));
    Ok(answered)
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
        let sum = &mut answer.more;
        let earlier = earlier.more;
        sum.held += earlier.held;
        sum.targets += earlier.targets;
        sum.vanished += earlier.vanished;
        for (earlier, sum) in [(earlier.ended, &mut sum.ended), (earlier.absent, &mut sum.absent)] {
            sum.count += earlier.count;
            join(earlier.accesses, &mut sum.accesses);
        }
        if let Some(accesses) = earlier.accesses {
            join(accesses, sum.accesses.get_or_insert_default());
        }
        join(earlier.unreadable, &mut sum.unreadable);
        join(earlier.unmatched, &mut sum.unmatched);
        join(earlier.returned, &mut sum.returned);
        join(earlier.lost_ends, &mut sum.lost_ends);
        join(earlier.refused, &mut sum.refused);
    }

    fn progress(sum: &AdoptAnswer) -> String {
        format!("So far {}, {} already recorded", counted(sum.adopted(), "new access"), sum.more.held)
    }
}

pub fn show_unadopted(answer: &AdoptAnswer, screen: &Screen) {
    let found = &answer.more;
    show_lost_ends(found, screen);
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
