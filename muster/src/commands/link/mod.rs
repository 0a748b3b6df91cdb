//! `muster link` and `unlink`: the names of a person.

mod file;

use std::path::{Path, PathBuf};

use clap::Args;
use serde::Serialize;
use serde_json::json;
use shared::answers::ops::persons::PersonNames;
use shared::answers::ops::{Outcome, orders};

use super::operate::send::order;
use super::operate::words::{counted, result};
use super::orders::Signed;
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::screen::Screen;

const USAGE: &str = "muster link [OPTIONS] --reason <TEXT> <PERSON> <NAME>...
       muster link [OPTIONS] --reason <TEXT> --file <FILE>";

#[derive(Debug, Args)]
#[command(override_usage = USAGE)]
pub struct Link {
    /// A name of the person, such as the address of the sign-in
    #[arg(value_name = "PERSON", required_unless_present = "file")]
    subject: Option<String>,
    /// Other names of this person, such as a login
    #[arg(value_name = "NAME", required_unless_present = "file")]
    names: Vec<String>,
    /// A CSV file with a row of headings, then the names of one person in each row
    #[arg(long, value_name = "FILE", conflicts_with_all = ["subject", "names"])]
    file: Option<PathBuf>,
    #[command(flatten)]
    signed: Signed,
}

#[derive(Debug, Args)]
pub struct Unlink {
    /// The name that does not belong to its person
    #[arg(value_name = "NAME")]
    name: String,
    #[command(flatten)]
    signed: Signed,
}

/// What became of the rows of a file. `--json` prints it.
#[derive(Default, Serialize)]
struct FileResult {
    linked: usize,
    already: usize,
    refused: Vec<RefusedRow>,
}

#[derive(Serialize)]
struct RefusedRow {
    row: usize,
    reason: String,
}

pub async fn link(client: &Client, Link { subject, names, file, signed }: Link, screen: &Screen) -> Result<(), Failure> {
    if let Some(path) = file {
        return link_file(client, &path, &signed, screen).await;
    }
    let subject = subject.unwrap_or_default();
    order(client, &orders::Link { subject_id: subject.clone(), other_names: names }, &signed).await?.print(screen, |answer, screen| {
        let others = other_names(answer.after.as_ref());
        let already =
            if others.is_empty() { format!("{subject} has no other name.") } else { format!("{subject} is already linked to {others}.") };
        screen.say(&result(
            answer.outcome,
            format!("{subject} is now linked to {others}."),
            format!("link {subject} to {others}."),
            already,
        ));
        for name in &answer.more.unknown_names {
            let undo = if signed.dry_run { String::new() } else { format!(" If it is a typing error: muster unlink {name} -m REASON") };
            screen.say(&format!("Warning: Muster has no request, access or account of {name}.{undo}"));
        }
    });
    Ok(())
}

pub async fn unlink(client: &Client, Unlink { name, signed }: Unlink, screen: &Screen) -> Result<(), Failure> {
    order(client, &orders::Unlink { subject_id: name.clone() }, &signed).await?.print(screen, |answer, screen| {
        let others = other_names(answer.before.as_ref());
        screen.say(&result(
            answer.outcome,
            format!("{name} is no longer linked to {others}. Each name keeps its accesses."),
            format!("unlink {name} from {others}."),
            format!("{name} is not linked to another name."),
        ));
    });
    Ok(())
}

fn other_names(state: Option<&PersonNames>) -> String {
    state.map(|names| names.other_names.join(", ")).unwrap_or_default()
}

/// A refused row does not stop the others. A company's list usually has one: that of the operator.
async fn link_file(client: &Client, path: &Path, signed: &Signed, screen: &Screen) -> Result<(), Failure> {
    let text = crate::input::read(path).map_err(|why| Failure::new(Kind::Usage, why))?.text;
    let rows = file::rows(&text).map_err(|why| Failure::new(Kind::Usage, format!("{}: {why}; nothing was linked", path.display())))?;
    let mut done = FileResult::default();
    for file::Row { number, person, other_names } in rows {
        match order(client, &orders::Link { subject_id: person, other_names }, signed).await {
            Ok(answered) if answered.typed.outcome == Outcome::Already => done.already += 1,
            Ok(_) => done.linked += 1,
            Err(failure) if failure.kind() == Kind::No => {
                done.refused.push(RefusedRow { row: number, reason: failure.message().to_owned() })
            }
            Err(failure) => return Err(failure.then(&format!("The command stopped at row {number}. You can run it again."))),
        }
    }
    screen.answer(&json!(done), |screen| {
        let start = if signed.dry_run { "Nothing was changed. The command would link" } else { "Linked" };
        screen.say(&format!("{start} the names in {}.", counted(done.linked, "row")));
        if done.already > 0 {
            screen.say(&format!("The names in {} were already linked.", counted(done.already, "row")));
        }
        for RefusedRow { row, reason } in &done.refused {
            screen.say(&format!("Row {row} is refused: {reason}"));
        }
    });
    if done.refused.is_empty() {
        return Ok(());
    }
    Err(Failure::new(Kind::No, format!("Muster refused {}", counted(done.refused.len(), "row"))).shown())
}
