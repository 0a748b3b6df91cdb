//! `muster link`: gives a person more names.

mod file;

use std::path::{Path, PathBuf};

use api::ops::persons::{KeptEnd, Linked, PersonNames};
use api::ops::{Changed, Outcome, orders};
use clap::Args;
use serde::Serialize;
use serde_json::json;

use super::encoding::{self, NamedEncoding};
use super::headings::Chosen;
use super::names::other_names;
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::commands::base::confirm::{can_ask, is_confirmed};
use crate::commands::base::orders::Signed;
use crate::commands::base::phrases::{counted, result};
use crate::commands::base::send_order::order;
use crate::input::{self, Text};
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
    /// Meaning of a heading that Muster does not know, such as Konto=name or Manager=ignore; repeat the option for several headings
    #[arg(long = "column", value_name = "HEADING=MEANING", value_parser = file::chosen, conflicts_with = "subject")]
    columns: Vec<Chosen>,
    #[command(flatten)]
    named: NamedEncoding,
    /// Do not ask before linking names that look like two persons
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    signed: Signed,
}

/// What became of the rows of a file. `--json` prints it.
#[derive(Default, Serialize)]
struct FileResult {
    linked: usize,
    already: usize,
    refused: Vec<RefusedRow>,
    links: Vec<LinkedRow>,
    notes: Vec<String>,
}

type LinkAnswer = Changed<PersonNames, Linked>;

#[derive(Serialize)]
struct LinkedRow {
    row: usize,
    #[serde(flatten)]
    answer: LinkAnswer,
}

#[derive(Serialize)]
struct RefusedRow {
    row: usize,
    reason: String,
}

pub async fn link(client: &Client, link: Link, screen: &Screen) -> Result<(), Failure> {
    if let Some(path) = &link.file {
        return link_file(client, path, &link, screen).await;
    }
    let signed = &link.signed;
    let subject = link.subject.as_deref().unwrap_or_default();
    send(client, subject, &link.names, &link, screen).await?.print(screen, |answer, screen| {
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
        show_consequences(subject, &answer.more, screen);
    });
    Ok(())
}

/// Orders one link. If the names look like two persons, it needs `--yes`, or a yes on the terminal.
async fn send(client: &Client, person: &str, names: &[String], link: &Link, screen: &Screen) -> Result<Answer<LinkAnswer>, Failure> {
    let wanted = orders::Link { subject_id: person.to_owned(), other_names: names.to_vec(), is_one_person: false };
    let failure = match order(client, &wanted, &link.signed).await {
        Ok(answered) => return Ok(answered),
        Err(failure) => failure,
    };
    let Ok(api::ops::Refusal { doubt: Some(doubt), .. }) = serde_json::from_value(failure.to_json()) else { return Err(failure) };
    if link.yes {
        screen.progress(&format!("Warning: {doubt}."));
    } else if !can_ask(screen) || !is_confirmed(&format!("{doubt}. A link gives each name the rights of the other. Are they one person")) {
        return Err(failure);
    }
    order(client, &orders::Link { is_one_person: true, ..wanted }, &link.signed).await
}

fn show_consequences(person: &str, linked: &Linked, screen: &Screen) {
    for KeptEnd { subject_id, target_key, expires_at, is_requested } in &linked.kept_ends {
        let end = crate::moment::at(expires_at);
        screen.say(&if *is_requested {
            format!("The renamed entry of {subject_id} in {target_key} gets its end back: {end}.")
        } else {
            format!(
                "Warning: the renamed entry of {subject_id} in {target_key} has lost its end, {end}. Grant it with --until, or revoke it."
            )
        });
    }
    if linked.is_locked_out {
        screen.say(&format!("The lock-out of {person} covers each linked name. `muster offboard {person}` removes their entries."));
    }
}

/// A refused row does not stop the others. A company's list usually has one: that of the operator.
async fn link_file(client: &Client, path: &Path, link: &Link, screen: &Screen) -> Result<(), Failure> {
    let wrong = |why: String| Failure::new(Kind::Usage, format!("{}: {why}; nothing was linked", path.display()));
    let Text { text, guessed } = input::read(path, link.named.encoding).map_err(wrong)?;
    let sheet = file::sheet(&text, &link.columns).map_err(wrong)?;
    encoding::confirm(&sheet, guessed, screen).map_err(wrong)?;
    let (rows, notes) = file::rows(&sheet, &link.columns).map_err(wrong)?;
    notes.iter().for_each(|note| screen.progress(note));
    let signed = &link.signed;
    let mut done = FileResult { notes, ..FileResult::default() };
    for file::Row { number, names } in rows {
        let Some((person, others)) = names.split_first() else { continue };
        match send(client, person, others, link, screen).await {
            Ok(Answer { typed: answer, .. }) => {
                let (count, is) = match answer.outcome {
                    Outcome::Already => (&mut done.already, "is already"),
                    Outcome::DryRun => (&mut done.linked, "would be"),
                    Outcome::Done | Outcome::Refused | Outcome::Unknown => (&mut done.linked, "is now"),
                };
                *count += 1;
                // Each link is printed at once, because a later row can stop the command.
                if !screen.is_json() {
                    screen.say(&format!("Row {number}: {person} {is} linked to {}.", other_names(answer.after.as_ref())));
                    show_consequences(person, &answer.more, screen);
                }
                done.links.push(LinkedRow { row: number, answer });
            }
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
