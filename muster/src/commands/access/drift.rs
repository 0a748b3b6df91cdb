//! Commands that compare accesses with the target branch.

use api::ops::branch::{AccessName, Counted, DifferingAccess, DriftAnswer, DriftView};
use api::ops::orders;
use clap::Args;
use serde_json::{Value, json};

use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::orders::WhichPartition;
use crate::commands::base::paged::{InParts, Retries, all_parts, join};
use crate::commands::base::repository::{Label, Served, WhichRepository};
use crate::commands::base::words::{counted, form, partition_option, sentences};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct WhichAccesses {
    #[command(flatten)]
    which: WhichPartition,
    #[command(flatten)]
    repository: WhichRepository,
    /// Check only this target
    #[arg(long, conflicts_with_all = ["partition", "positional"])]
    target: Option<String>,
}

/// The partitions that a command reads if its options name none.
#[derive(Clone, Copy)]
pub enum Unnamed {
    All,
    OfCheckout,
}

impl WhichAccesses {
    /// One order for each partition. For [`Unnamed::OfCheckout`], there is exactly one.
    pub async fn orders(self, client: &Client, unnamed: Unnamed, screen: &Screen) -> Result<Vec<(orders::Adopt, Label)>, Failure> {
        if let Some(target) = self.target {
            let label = self.repository.of_target(client, &target).await?;
            return Ok(vec![(orders::Adopt { target_key: Some(target), ..orders::Adopt::default() }, label)]);
        }
        let mut retries = Retries::default();
        let served = loop {
            match Served::for_operator(client).await {
                Ok(served) => break served,
                Err(failure) => retries.after(failure, screen).await?,
            }
        };
        let keys = match (self.which.given(), unnamed) {
            (Some(key), _) => {
                self.repository.check(&served, &format!("the partition {key}"), Some(key))?;
                vec![key.to_owned()]
            }
            (None, Unnamed::All) => self.repository.with_accesses(&served)?,
            (None, Unnamed::OfCheckout) => vec![self.repository.to_adopt(&served)?],
        };
        let order = |key: &String| orders::Adopt { partition: Some(key.clone()), ..orders::Adopt::default() };
        Ok(keys.iter().map(|key| (order(key), served.label(Some(key)))).collect())
    }
}

/// A partition that cannot be read does not hide the others.
pub async fn drift(client: &Client, which: WhichAccesses, screen: &Screen) -> Result<(), Failure> {
    let all = which.orders(client, Unnamed::All, screen).await?;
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
    let row = |one: &DifferingAccess| {
        let edit = one.by_hand.as_ref().map(|edit| format!(" ({edit})")).unwrap_or_default();
        [one.subject_id.clone(), one.target_key.clone(), format!("{}{edit}", one.reason)]
    };
    screen.table(&["PERSON", "TARGET", "REASON"], listed.iter().map(row));
    if listed.iter().any(|one| !one.gone || one.by_hand.is_some()) {
        screen.say("If the entries are right, `muster adopt` confirms them.");
    }
    if listed.iter().any(|one| one.gone && one.by_hand.is_none()) {
        screen.say("`muster adopt` ends the accesses that are missing. After that, `muster grant` can write one again.");
    }
}

pub fn show_unrecorded(partition: &str, Counted { count, accesses }: &Counted<AccessName>, screen: &Screen) {
    if *count > 0 {
        let which = format!("{} on the branch {}", counted(*count, "access"), form(*count, "is", "are"));
        let verb = if accesses.iter().any(|one| one.by_hand.is_some()) { "confirm" } else { "record" };
        screen.say(&format!("{which} not {verb}ed. `muster adopt{}` {verb}s {}:", partition_option(partition), form(*count, "it", "them")));
        list(accesses, screen);
        if accesses.iter().any(|one| one.by_hand.is_some()) {
            screen.say("`muster revoke` removes a wrong entry. For an ended access or an offboarded person, `adopt` needs --take-back.");
        }
    }
}

pub fn list(accesses: &[AccessName], screen: &Screen) {
    if screen.is_terminal() && accesses.iter().any(|one| one.by_hand.is_some()) {
        let edit = |one: &AccessName| one.by_hand.as_ref().map(ToString::to_string).unwrap_or_default();
        screen.table(&["PERSON", "TARGET", "EDIT"], accesses.iter().map(|one| [one.subject_id.clone(), one.target_key.clone(), edit(one)]));
    } else if !accesses.is_empty() {
        screen.table(&["PERSON", "TARGET"], accesses.iter().map(|one| [one.subject_id.clone(), one.target_key.clone()]));
    }
}

pub fn all_read(unreadable: &[String], unmatched: &[String]) -> Result<(), Failure> {
    let why = if !unreadable.is_empty() {
        "some files or entries cannot be read, and they may contain accesses"
    } else if !unmatched.is_empty() {
        "a place matches nothing on the target branch; correct it with `muster partition set --places`"
    } else {
        return Ok(());
    };
    Err(Failure::new(Kind::No, why).shown())
}
