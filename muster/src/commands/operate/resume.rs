//! `muster resume`: ends a pause.

use api::ops::partitions::PauseView;
use api::ops::{orders, texts};
use clap::Args;

use crate::client::Client;
use crate::commands::base::orders::{Signed, WhichPartition};
use crate::commands::base::phrases::{form, partition_option, quoted, result};
use crate::commands::base::repository;
use crate::commands::base::send_order::{Done, order};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Resume {
    #[command(flatten)]
    pub which: WhichPartition,
    /// Resume all partitions, except those that Muster has paused because of a fault
    #[arg(long, conflicts_with_all = ["partition", "positional"])]
    pub all: bool,
    #[command(flatten)]
    pub signed: Signed,
}

pub async fn resume(client: &Client, resume: Resume, screen: &Screen) -> Done {
    if resume.all {
        return resume_all(client, &resume.signed, screen).await;
    }
    let name = repository::partition(client, resume.which.given()).await?;
    let mut answered = order(client, &orders::Resume { partition: name.clone() }, &resume.signed).await?;
    repository::name_in_order(client, &name, &mut answered.json, screen).await;
    answered.print(screen, |answer, screen| {
        screen.say(&result(
            answer.outcome,
            format!("Resumed `{name}`. The next round takes its waiting requests."),
            format!("resume `{name}`."),
            format!("`{name}` is not paused. `muster status` shows which partitions are."),
        ));
        for change in &answer.more.failed_changes {
            screen.say(&format!("{} stays FAILED. Run its job again, or: {}", change.subject_id, change.command));
        }
        for gap in &answer.more.unrestored {
            screen.say(&format!("Check this: {gap}."));
        }
        for other in &answer.more.still_paused {
            screen.say(&format!("`{other}` is still paused. `muster resume{} -m REASON` ends that pause.", partition_option(other)));
        }
        let accepted = texts(&answer.more.accepted_batches);
        if !accepted.is_empty() {
            let accepts = if resume.signed.dry_run { "would accept" } else { "accepts" };
            let batches = format!("{} {}", form(accepted.len(), "batch", "the batches"), accepted.join(", "));
            screen.say(&format!("Muster {accepts} that the target branch has lost {batches}. `muster drift` shows the missing accesses."));
        }
    });
    Ok(())
}

async fn resume_all(client: &Client, signed: &Signed, screen: &Screen) -> Done {
    order(client, &orders::ResumeAll { all: true }, signed).await?.print(screen, |answer, screen| {
        let names = quoted(&answer.more.resumed);
        screen.say(&result(
            answer.outcome,
            format!("Resumed {names}. The next round takes the waiting requests."),
            format!("resume {names}."),
            "No partition is paused by an operator.".to_owned(),
        ));
        for (name, pause) in answer.after.iter().flatten() {
            if let Some(PauseView { holds: true, reason, .. }) = pause {
                screen.say(&format!("`{name}` stays paused, because Muster has found a fault: {reason}"));
                screen.say(&format!("After the repair, run `muster resume --partition {name} -m REASON`."));
            }
        }
    });
    Ok(())
}
