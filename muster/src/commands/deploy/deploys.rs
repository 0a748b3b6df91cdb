//! `muster deploys`: the version of each service in each environment.

use std::collections::{BTreeMap, BTreeSet};

use api::deploys::{Environment, PresentValue, ValuePage, ValueRow};
use clap::Args;
use model::decide::values::NO_VALUE;
use model::decide::values::services::{self, UnclearName};
use model::state::ApplyStatus;
use serde_json::{Value, json};

use super::past::{for_shell, state_in_words, tell_if_behind};
use super::present;
use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::commands::base::lists::PAGE;
use crate::commands::base::repository::{Label, Served};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Deploys {
    /// Show only this service [default: all services]
    service: Option<String>,
    /// Show only the keys whose value in production differs from staging
    #[arg(long)]
    differing: bool,
}

/// One key of one service.
struct Line {
    row: ValueRow,
    label: Label,
}

pub async fn deploys(client: &Client, deploys: &Deploys, screen: &Screen) -> Result<(), Failure> {
    let served = Served::for_labels(client).await;
    let mut lines = match &deploys.service {
        Some(typed) => read_service(client, &served, typed).await?,
        None => read_lines(client, &served).await?,
    };
    tell_if_behind(client, screen).await;

    if deploys.differing {
        lines.retain(|line| !line.row.differs.is_empty());
    }

    let document = |line: &Line| {
        let mut document = json!(line.row);
        line.label.add_to(&mut document);
        document
    };
    screen.answer(&lines.iter().map(document).collect::<Value>(), |screen| {
        if !screen.is_terminal() {
            screen.table(&[], lines.iter().flat_map(for_programs));
        } else if !lines.is_empty() {
            show_table(&lines, screen);
        } else if deploys.differing {
            screen.say("Production does not differ.");
        } else {
            screen.say("Muster knows no value that you may read. A deploy job sets one: muster set FILE KEY=VALUE --wait");
        }
    });
    Ok(())
}

/// A person may have pushed the service a moment ago. So for an unclear name, the server reads the newest commits first.
async fn read_service(client: &Client, served: &Served, typed: &str) -> Result<Vec<Line>, Failure> {
    if let Ok(lines) = of_service(read_lines(client, served).await?, typed) {
        return Ok(lines);
    }

    let mut outage = None;
    for target in served.branch_targets() {
        let read = client.read_order::<Value>(&json!({ "action": "plan_promotion", "target_key": target })).await;
        // A branch that the caller may not read has none of their services.
        if let Err(failure) = read.map_err(present::explained)
            && failure.kind() == Kind::Unavailable
        {
            outage = Some(failure);
        }
    }

    of_service(read_lines(client, served).await?, typed).map_err(|unclear| match outage {
        _ if unclear.is_ambiguous => Failure::new(Kind::Usage, unclear.in_words()),
        Some(outage) => {
            Failure::new(Kind::Unavailable, format!("{}\nMuster cannot read the newest commits: {}", unclear.in_words(), outage.message()))
        }
        None => Failure::new(Kind::NotFound, unclear.in_words()),
    })
}

fn of_service(mut lines: Vec<Line>, typed: &str) -> Result<Vec<Line>, UnclearName> {
    let all: BTreeSet<&str> = lines.iter().map(|line| line.row.service.as_str()).collect();
    let named: BTreeSet<String> = services::named(typed, &all)?.into_iter().map(str::to_owned).collect();
    lines.retain(|line| named.contains(&line.row.service));
    Ok(lines)
}

/// The server reads a large repository in sections, so the parts of one row can be on different pages.
async fn read_lines(client: &Client, served: &Served) -> Result<Vec<Line>, Failure> {
    let mut lines = BTreeMap::<_, Line>::new();
    let mut cursor = None;
    loop {
        let query = [("limit", PAGE.to_string())].into_iter().chain(cursor.map(|cursor| ("cursor", cursor))).collect();
        let page: ValuePage = client.read(Call { query, ..Call::get("/values") }).await?.typed;
        for row in &page.rows {
            let service = &row.service;
            if service.is_empty() {
                client.check_version().await?;
            }
            for (environment, value) in row.cells().filter(|(_, value)| !is_deleted(value)) {
                let label = served.label(Some(&value.partition));
                let empty = ValueRow { service: service.clone(), path: row.path.clone(), key: row.key.clone(), ..ValueRow::default() };
                let place = (environment.is_none(), service.clone(), label.words(), row.path.clone(), row.key.clone());
                let line = lines.entry(place).or_insert(Line { row: empty, label });
                line.row.folders.extend(environment.map(str::to_owned));
                line.row.values.push(Some(value.clone()));
            }
        }
        cursor = page.next_cursor;
        if cursor.is_none() {
            return Ok(lines.into_values().map(|line| Line { row: line.row.compared(), label: line.label }).collect());
        }
    }
}

/// A person has removed the key or its file, and nothing is open for it.
fn is_deleted(value: &PresentValue) -> bool {
    value.value.as_deref() == Some(NO_VALUE) && value.operation_id.is_empty() && states(value).is_empty()
}

fn shown(value: &PresentValue) -> String {
    value.value.clone().unwrap_or_else(|| "(not shown)".to_owned())
}

/// What is open or wrong for a value.
fn states(value: &PresentValue) -> Vec<String> {
    let mut states = Vec::new();
    states.extend(value.apply.iter().filter(|apply| apply.status != ApplyStatus::Applied).map(state_in_words));
    if !value.holds.is_empty() {
        states.push("held".to_owned());
    }
    if let Some(failed) = value.failed.last() {
        states.push(format!("{} failed", failed.value.as_deref().unwrap_or("a change")));
    }
    if let Some(waiting) = value.waiting.last() {
        let state = if waiting.is_proposal { "waits for approval" } else { "waits" };
        states.push(format!("{} {state}", waiting.value.as_deref().unwrap_or("a change")));
    }
    states
}

/// One row for each environment, so that the columns do not depend on the repository.
fn for_programs(Line { row, label }: &Line) -> Vec<[String; 7]> {
    let cells = |(environment, value): (Option<&str>, &PresentValue)| {
        let environment = environment.unwrap_or_default().to_owned();
        let differs = row.differs.iter().filter(|one| one.environment == environment).map(|one| format!("differs from {}", one.from));
        let states: Vec<String> = differs.chain(states(value)).collect();
        let repository = label.words().unwrap_or_default();
        [row.service.clone(), environment, shown(value), value.path.clone(), value.key.clone(), states.join(", "), repository]
    };
    row.cells().map(cells).collect()
}

fn show_table(lines: &[Line], screen: &Screen) {
    let environments: BTreeSet<Environment> =
        lines.iter().flat_map(|line| &line.row.folders).map(|name| Environment::named(name)).collect();
    let mut columns: Vec<Option<&str>> = environments.iter().map(|environment| Some(environment.name.as_str())).collect();
    if lines.iter().any(|line| line.row.folders.is_empty()) {
        columns.push(None);
    }

    let cells = |Line { row, label }: &Line| {
        let mut cells = vec![label.after(&row.service), row.key.clone()];
        for column in &columns {
            cells.push(row.cells().find(|(environment, _)| environment == column).map(|(_, value)| shown(value)).unwrap_or_default());
        }
        cells.push(notes(row).join("; "));
        cells
    };
    let names: Vec<String> = columns.iter().map(|name| name.unwrap_or("value").to_uppercase()).collect();
    let headings: Vec<&str> = ["SERVICE", "KEY"].into_iter().chain(names.iter().map(String::as_str)).chain(["NOTE"]).collect();
    screen.table(&headings, lines.iter().map(cells));

    let promotable = lines.iter().filter(|line| line.row.is_version).find_map(|line| Some((line, line.row.differs.first()?)));
    if let Some((line, difference)) = promotable {
        let [service, from, to] = [&line.row.service, &difference.from, &difference.environment].map(|word| for_shell(word));
        let repository = line.label.repository.as_ref().map(|name| format!(" --repo {name}")).unwrap_or_default();
        screen.say(&format!("\nPromote one: muster promote {service} --from {from} --to {to}{repository}"));
    }
}

fn notes(row: &ValueRow) -> Vec<String> {
    let mut notes: Vec<String> = row.differs.iter().map(|one| format!("{} differs from {}", one.environment, one.from)).collect();
    for (environment, value) in row.cells() {
        let prefix = environment.map(|name| format!("{name}: ")).unwrap_or_default();
        notes.extend(states(value).iter().map(|state| format!("{prefix}{state}")));
    }
    notes
}
