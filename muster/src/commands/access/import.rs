//! `muster import`: requests the grants and revokes of a spreadsheet.

mod dates;
mod rows;
mod send;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use api::requests::RequestAnswer;
use clap::Args;
use model::state::OperationStatus;
use serde_json::json;
use tokio::time::Instant;

use super::encoding::{self, NamedEncoding};
use super::headings::{self, Chosen, Column};
use super::sheet::{self, notes};
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::commands::base::outage::until_ctrl_c;
use crate::commands::base::repository::WhichRepository;
use crate::commands::base::{describe, proposals, waiting};
use crate::input::{self, Text};
use crate::moment::at;
use crate::screen::Screen;
use rows::{Action, Outcome, Row};

#[derive(Debug, Args)]
pub struct Import {
    /// A CSV or TSV file with the columns person, target, action, role, until and approval; - for the standard input
    file: PathBuf,
    /// The action of rows that have none
    #[arg(long, ignore_case = true)]
    action: Option<Action>,
    /// Meaning of a heading that Muster does not know, such as Gruppe=target or Level=ignore; repeat the option for several headings
    #[arg(long = "column", value_name = "HEADING=MEANING", value_parser = headings::chosen)]
    columns: Vec<Chosen>,
    /// How to read a date such as 03/04/2027 [default: its row fails]
    #[arg(long, value_name = "ORDER")]
    dates: Option<dates::Order>,
    #[command(flatten)]
    named: NamedEncoding,
    /// Why you ask, for the approvers and the audit
    #[arg(long, short = 'm', value_name = "TEXT")]
    reason: Option<String>,
    #[command(flatten)]
    repository: WhichRepository,
    /// Request nothing, only show what Muster would answer to each row
    #[arg(long)]
    dry_run: bool,
    /// Wait until the requests have ended, also those that need approval
    #[arg(long, conflicts_with = "dry_run")]
    wait: bool,
    /// Stop waiting after this time: 90s, 30m or 8h
    #[arg(long, value_parser = crate::moment::timeout, value_name = "DURATION", requires = "wait")]
    timeout: Option<Duration>,
}

pub async fn import(client: &Client, import: Import, screen: &Screen) -> Result<(), Failure> {
    let wrong = |why: String| Failure::new(Kind::Usage, format!("{}: {why}", import.file.display()));
    let Text { text, guessed } = input::read(&import.file, import.named.encoding).map_err(wrong)?;
    let sheet = sheet::read(&text, &import.columns).map_err(wrong)?;
    if import.action.is_none() && !sheet.columns.contains(&Column::Action) {
        return Err(wrong("there is no column action; add one, or add --action grant or --action revoke".to_owned()));
    }
    encoding::confirm(&sheet, guessed, screen).map_err(wrong)?;
    let mut notes = notes(&sheet);
    if import.dry_run && sheet.lines.len() > send::ROWS_AT_ONCE {
        notes.push(format!("A dry run checks seats and the limit of proposals for only {} rows at a time.", send::ROWS_AT_ONCE));
    }
    notes.iter().for_each(|note| screen.progress(note));
    let mut rows = rows::of(&sheet, import.action, import.dates);
    if let Some(reason) = import.reason.as_ref().filter(|reason| !reason.is_empty()) {
        rows.iter_mut().for_each(|row| row.body.reason = Some(reason.clone()));
    }
    let mut done = find_repositories(client, &import.repository, &mut rows, screen).await;
    if done.is_ok() {
        done = send::all(client, &mut rows, import.dry_run, screen).await;
    }
    if import.wait && done.is_ok() {
        let stopped = "the command has stopped waiting, and Muster continues with the requests";
        done = until_ctrl_c(stopped, wait(client, &mut rows, import.timeout, screen)).await;
    }
    let mut counts: BTreeMap<Outcome, usize> = BTreeMap::new();
    rows.iter().for_each(|row| *counts.entry(row.result).or_default() += 1);
    let answer = json!({ "dry_run": import.dry_run, "counts": counts, "notes": notes, "rows": rows, "error": done.as_ref().err().map(Failure::message) });
    screen.answer(&answer, |screen| {
        screen.table(
            &["ROW", "RESULT", "ACTION", "PERSON", "TARGET", "ATTRIBUTES", "UNTIL", "ID", ""],
            rows.iter().map(|row| cells(row, screen)),
        );
        let counts: String = counts.iter().map(|(result, count)| format!(", {}: {count}", words(*result))).collect();
        screen.progress(&format!("{}Rows: {}{counts}", if import.dry_run { "Nothing was changed. " } else { "" }, rows.len()));
    });
    let unfinished =
        if import.dry_run { "Not all rows were checked." } else { "The import is not finished. Run it again: it requests nothing twice." };
    done.map_err(|failure| failure.then(unfinished).shown())?;
    match counts.get(&Outcome::Failed) {
        Some(failed) => Err(Failure::new(
            Kind::No,
            format!("{failed} of {} failed; correct the file and import it again", describe::counted(rows.len(), "row")),
        )
        .shown()),
        None => Ok(()),
    }
}

/// A row fails if its target is in another repository than the user means.
async fn find_repositories(client: &Client, which: &WhichRepository, rows: &mut [Row], screen: &Screen) -> Result<(), Failure> {
    if !which.has_choice(client).await? {
        return Ok(());
    }
    let mut by_target = BTreeMap::<String, Vec<&mut Row>>::new();
    for row in rows.iter_mut().filter(|row| row.result == Outcome::NotSent) {
        by_target.entry(row.target_key.clone()).or_default().push(row);
    }
    let mut counts = BTreeMap::<String, usize>::new();
    for (target, rows) in by_target {
        match which.of_access(client, &target).await {
            Ok(label) => {
                let Some(words) = label.words() else { continue };
                *counts.entry(words).or_default() += rows.len();
                rows.into_iter().for_each(|row| row.repository.clone_from(&label.repository));
            }
            Err(failure) if failure.kind() == Kind::Usage => rows.into_iter().for_each(|row| row.ends(Outcome::Failed, failure.message())),
            Err(failure) => return Err(failure),
        }
    }
    counts.iter().for_each(|(words, count)| screen.progress(&format!("Repository: {words}, for {}", describe::counted(*count, "row"))));
    Ok(())
}

async fn wait(client: &Client, rows: &mut [Row], timeout: Option<Duration>, screen: &Screen) -> Result<(), Failure> {
    let until = timeout.map(|limit| Instant::now() + limit);
    for row in rows.iter_mut().filter(|row| row.result == Outcome::Proposed) {
        let Some(id) = &row.proposal_id else { continue };
        match proposals::request_id(&proposals::wait(client, id, until, screen).await?) {
            Ok(request) => {
                row.result = Outcome::Requested;
                row.operation_id = Some(request);
                row.message = None;
            }
            Err(failure) => row.ends(Outcome::Failed, failure.message()),
        }
    }
    let ids: Vec<String> = rows.iter().filter_map(|row| row.operation_id.clone()).collect();
    let ended = waiting::all(client, &ids, until.map(|until| until.saturating_duration_since(Instant::now())), screen).await?;
    for (row, request) in rows.iter_mut().filter(|row| row.operation_id.is_some()).zip(ended) {
        let request: Answer<RequestAnswer> = Answer::of(request)?;
        let why = describe::reason(&request);
        if request.status == OperationStatus::Merged {
            row.result = Outcome::Merged;
            row.message = why.or(row.message.take());
        } else {
            row.ends(
                Outcome::Failed,
                format!("the request is {}{}", request.status, why.map(|why| format!(": {why}")).unwrap_or_default()),
            );
        }
    }
    Ok(())
}

fn words(result: Outcome) -> String {
    json!(result).as_str().unwrap_or_default().replace('_', " ")
}

fn cells(row: &Row, screen: &Screen) -> Vec<String> {
    let end = row.expires_at.clone().unwrap_or_default();
    vec![
        row.row.to_string(),
        words(row.result),
        row.action.map(|action| model::state::Action::from(action).to_string()).unwrap_or_default(),
        row.subject_id.clone(),
        row.target_key.clone(),
        describe::attributes(&row.attributes).unwrap_or_default(),
        if screen.is_terminal() { at(&end) } else { end },
        row.operation_id.as_ref().or(row.proposal_id.as_ref()).map_or("", |id| screen.id(id)).to_owned(),
        row.message.clone().unwrap_or_default(),
    ]
}
