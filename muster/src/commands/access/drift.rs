//! `muster drift`: compares the accesses with the target branch.

use api::ops::branch::{DriftAnswer, DriftView};
use api::ops::orders;
use serde_json::{Value, json};

use super::which::WhichAccesses;
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::branch::{all_read, show_differing, show_unrecorded};
use crate::commands::base::paged::{InParts, all_parts, join};
use crate::commands::base::phrases::{counted, sentences};
use crate::screen::Screen;

/// A partition that cannot be read does not hide the others.
pub async fn drift(client: &Client, which: WhichAccesses, screen: &Screen) -> Result<(), Failure> {
    let all = which.orders(client, screen).await?;
    if all.is_empty() {
        let answer = json!({ "action": "drift", "outcome": "done", "partitions": [] });
        screen.answer(&answer, |screen| screen.say("All partitions are removed, so there is nothing to compare."));
        return Ok(());
    }
    let has_several = all.len() > 1;
    let mut first: Option<Value> = None;
    let mut views = Vec::new();
    let mut failures = Vec::new();
    for (orders::Adopt { partition, target_key, after, .. }, label) in all {
        let name = label.after(&format!("Partition {}", partition.as_deref().unwrap_or_default()));
        if has_several {
            screen.say(&format!("{name}:"));
        } else {
            label.tell(screen);
        }
        let (mut view, result) =
            match all_parts(client, orders::Drift { partition: partition.clone(), target_key, after }, None, screen).await {
                Ok(mut answered) => {
                    show_drift(&answered.drift, screen);
                    label.add_to(&mut answered.json["drift"]);
                    first.get_or_insert_with(|| answered.json.clone());
                    (answered.json["drift"].take(), verdict(&answered.drift))
                }
                Err(failure) if has_several => {
                    screen.say("It could not be compared.");
                    (json!({ "partition": partition, "error": failure.message() }), Err(failure))
                }
                Err(failure) => return Err(failure),
            };
        label.add_to(&mut view);
        views.push(view);
        if let Err(failure) = result {
            failures.push(if has_several { Failure::new(failure.kind(), format!("{name}: {}", failure.message())) } else { failure });
        }
    }
    let mut document = first.unwrap_or_default();
    if has_several {
        document["partitions"] = views.into();
    }
    screen.answer(&document, |_| ());
    failures.into_iter().reduce(|all, next| all.then(next.message())).map_or(Ok(()), |failure| Err(failure.shown()))
}

fn show_drift(drift: &DriftView, screen: &Screen) {
    if !screen.is_json() {
        show_differing(drift.accesses, drift.differing.count, &drift.differing.accesses, screen);
        show_unrecorded(&drift.partition, &drift.without_access, screen);
        sentences("not read", &drift.unreadable, screen);
        sentences("no match", &drift.unmatched, screen);
    }
}

fn verdict(drift: &DriftView) -> Result<(), Failure> {
    let why = if !drift.is_whole {
        "there was not enough time to check all accesses; check single targets with --target"
    } else if drift.differing.count > 0 {
        "the accesses and the target branch differ"
    } else if drift.without_access.count > 0 {
        "the target branch has further accesses, which `muster adopt` must record or confirm"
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
