//! `muster pause`: stops new merge requests.

use api::ops::partitions::PauseView;
use api::ops::{Outcome, orders};
use clap::Args;

use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::orders::{Signed, WhichPartition};
use crate::commands::base::phrases::{form, partition_option, quoted, result};
use crate::commands::base::repository;
use crate::commands::base::send_order::{Done, order};
use crate::moment::{at, until};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Pause {
    #[command(flatten)]
    pub which: WhichPartition,
    /// Pause all partitions, of all repositories and branches
    #[arg(long, conflicts_with_all = ["partition", "positional"])]
    pub all: bool,
    #[command(flatten)]
    pub signed: Signed,
    /// End of the pause: 8h, 2027-01-31 or a time with its zone [default: `muster resume` ends it]
    #[arg(long, value_name = "WHEN")]
    pub until: Option<String>,
    /// Rounds still take these requests during the pause
    #[arg(long, value_parser = ["revokes"])]
    pub except: Option<String>,
}

pub async fn pause(client: &Client, pause: Pause, screen: &Screen) -> Done {
    let until = pause.until.as_deref().map(until).transpose().map_err(|why| Failure::new(Kind::Usage, format!("--until {why}")))?;
    let outcome = if pause.all {
        pause_all(client, &orders::PauseAll { all: true, until, except: pause.except }, &pause.signed, screen).await?
    } else {
        let partition = repository::partition(client, pause.which.given()).await?;
        pause_one(client, &orders::Pause { partition, until, except: pause.except }, &pause.signed, screen).await?
    };
    if outcome == Outcome::Done && !screen.is_json() {
        screen.progress("A batch that has begun can still merge. `muster status` shows it, and `muster requeue BATCH` stops it.");
    }
    Ok(())
}

async fn pause_one(client: &Client, pause: &orders::Pause, signed: &Signed, screen: &Screen) -> Result<Outcome, Failure> {
    let mut answered = order(client, pause, signed).await?;
    repository::name_in_order(client, &pause.partition, &mut answered.json, screen).await;
    answered.print(screen, |answer, screen| {
        let name = &pause.partition;
        let present = answer.after.as_ref().and_then(|after| after.paused.as_ref());
        let terms = terms(present);
        let result = result(
            answer.outcome,
            format!("Paused `{name}`{terms}."),
            format!("pause `{name}`{terms}."),
            format!("`{name}` is already paused{terms}."),
        );
        let running = &answer.more.still_running;
        let next = if !running.is_empty() {
            format!(" {} still {}; `muster pause --all` stops all.", quoted(running), form(running.len(), "runs", "run"))
        } else if answer.outcome == Outcome::DryRun {
            String::new()
        } else {
            format!(" `muster resume{} -m REASON` ends the pause.", partition_option(name))
        };
        screen.say(&(result + &next));
        if let Some(pause) = present
            && answer.outcome == Outcome::Already
            && pause.reports_fault()
        {
            screen.say(&format!("That pause stays as it is, because Muster has found a fault: {}", pause.reason));
        }
    });
    Ok(answered.typed.outcome)
}

async fn pause_all(client: &Client, pause: &orders::PauseAll, signed: &Signed, screen: &Screen) -> Result<Outcome, Failure> {
    let answered = order(client, pause, signed).await?;
    answered.print(screen, |answer, screen| {
        let names = quoted(&answer.more.paused);
        let terms = terms(answer.more.paused.first().and_then(|first| answer.after.as_ref()?.get(first)?.as_ref()));
        screen.say(&result(
            answer.outcome,
            format!("Paused {names}{terms}. `muster resume --all -m REASON` ends the pause."),
            format!("pause {names}{terms}."),
            "All partitions are already paused.".to_owned(),
        ));
        if !answer.more.stricter.is_empty() {
            screen.say(&format!("The earlier pause of {} stays: it lasts longer, or also stops revokes.", quoted(&answer.more.stricter)));
            screen.say("To replace an operator's pause, repeat the command with --partition NAME instead of --all.");
        }
    });
    Ok(answered.typed.outcome)
}

/// ` until 2027-01-31 18:00 UTC, except for revokes`
fn terms(pause: Option<&PauseView>) -> String {
    let Some(PauseView { until, except, .. }) = pause else { return String::new() };
    let until = until.as_ref().map(|until| format!(" until {}", at(until))).unwrap_or_default();
    let except = except.as_ref().map(|except| format!(", except for {except}")).unwrap_or_default();
    until + &except
}
