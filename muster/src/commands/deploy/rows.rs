//! Reads the table of the services from the server.

use std::collections::{BTreeMap, BTreeSet};

use api::deploys::{Environment, PresentValue, ROWS_MAX, ValuePage, ValueRow};
use deploys::services::{self, UnclearName};
use model::decide::values::NO_VALUE;
use model::state::ApplyStatus;
use serde_json::{Value, json};

use super::past::state_in_words;
use super::present;
use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::commands::base::repository::{Label, Served};

/// One key of one service.
pub(super) struct Line {
    pub row: ValueRow,
    pub label: Label,
}

#[derive(Default)]
pub(super) struct Lines {
    pub lines: Vec<Line>,
    /// In the order of promotion.
    pub environments: BTreeSet<Environment>,
    pub layout_problems: BTreeSet<String>,
}

/// A person may have pushed the service a moment ago. So for an unclear name, the server reads the newest commits first.
pub(super) async fn read_service(client: &Client, served: &Served, typed: &str) -> Result<Lines, Failure> {
    let select = |Lines { lines, environments, layout_problems }| {
        of_service(lines, typed).map(|lines| Lines { lines, environments, layout_problems })
    };
    if let Ok(lines) = select(read_lines(client, served).await?) {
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

    select(read_lines(client, served).await?).map_err(|unclear| match outage {
        _ if unclear.is_ambiguous => Failure::new(Kind::Usage, unclear.in_words()),
        Some(outage) => {
            Failure::new(Kind::Unavailable, format!("{}\nMuster cannot read the newest commits: {}", unclear.in_words(), outage.message()))
        }
        None => Failure::new(Kind::NotFound, unclear.in_words()),
    })
}

pub(super) fn of_service(mut lines: Vec<Line>, typed: &str) -> Result<Vec<Line>, UnclearName> {
    let all: BTreeSet<&str> = lines.iter().map(|line| line.row.service.as_str()).collect();
    let named: BTreeSet<String> = services::named(typed, &all)?.into_iter().map(str::to_owned).collect();
    lines.retain(|line| named.contains(&line.row.service));
    Ok(lines)
}

/// The server reads a large repository in sections, so the parts of one row can be on different pages.
pub(super) async fn read_lines(client: &Client, served: &Served) -> Result<Lines, Failure> {
    let mut all = Lines::default();
    let mut lines = BTreeMap::<_, Line>::new();
    let mut cursor = None;
    loop {
        let query = [("limit", ROWS_MAX.to_string())].into_iter().chain(cursor.clone().map(|cursor| ("cursor", cursor))).collect();
        let page: ValuePage = client.read(Call { query, ..Call::get("/values") }).await?.typed;
        for row in &page.rows {
            let service = &row.service;
            for (environment, value) in row.cells().filter(|(_, value)| !is_deleted(value)) {
                let label = served.label(Some(&value.partition));
                let empty = ValueRow { service: service.clone(), path: row.path.clone(), key: row.key.clone(), ..ValueRow::default() };
                let place = (environment.is_none(), service.clone(), label.words(), row.path.clone(), row.key.clone());
                let line = lines.entry(place).or_insert(Line { row: empty, label });
                line.row.is_version |= row.is_version;
                if row.is_declared {
                    line.row.is_declared = true;
                    line.row.is_compared = row.is_compared;
                    line.row.differs.clone_from(&row.differs);
                }
                line.row.folders.extend(environment.map(str::to_owned));
                line.row.values.push(Some(value.clone()));
            }
        }
        all.environments.extend(page.environments);
        all.layout_problems.extend(page.layout_problems);
        cursor = page.next_cursor;
        if cursor.is_none() {
            break;
        }
    }

    let compared = |Line { row, label }| Line { row: if row.is_declared { row } else { deploys::differences::compared(row, None) }, label };
    Ok(Lines { lines: lines.into_values().map(compared).collect(), ..all })
}

/// A person has removed the key or its file, and nothing is open for it.
fn is_deleted(value: &PresentValue) -> bool {
    value.value.as_deref() == Some(NO_VALUE) && value.operation_id.is_empty() && states(value).is_empty()
}

/// What is open or wrong for a value.
pub(super) fn states(value: &PresentValue) -> Vec<String> {
    let mut states = Vec::from_iter(value.is_inherited.then(|| "inherited".to_owned()));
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
