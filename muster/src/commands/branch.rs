//! Commands that compare accesses with the target branch.

mod adopt;

use clap::Args;
use shared::answers::ops::branch::{AccessName, Counted, DifferingAccess, DriftAnswer};
use shared::answers::ops::orders;

use super::operate::words::{counted, form, partition_option, sentences};
use super::orders::WhichPartition;
use super::paged::{InParts, all_parts, join};
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::screen::Screen;
pub use adopt::{Adopt, adopt, adopt_all, adoption_verdict, show_unadopted};

#[derive(Debug, Args)]
pub struct WhichAccesses {
    #[command(flatten)]
    which: WhichPartition,
    /// Check only this target
    #[arg(long, conflicts_with_all = ["partition", "positional"])]
    target: Option<String>,
}

impl WhichAccesses {
    fn order(self) -> orders::Adopt {
        orders::Adopt { partition: self.target.is_none().then(|| self.which.name()), target_key: self.target, ..orders::Adopt::default() }
    }
}

pub async fn drift(client: &Client, which: WhichAccesses, screen: &Screen) -> Result<(), Failure> {
    let orders::Adopt { partition, target_key, after, .. } = which.order();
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
        screen.say("`muster adopt` ends the accesses that are missing. After that, `muster grant` can write one again.");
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
