//! `muster deploys --at`: what Git had at an earlier time.

use std::collections::BTreeSet;

use api::deploys::{Environment, PresentValue, ValueRow};
use api::past_deploys::{DeploysAt, PastDeploys, PastHead, PastRow, UnseenMove};
use deploys::services;
use serde_json::{Value, json};

use super::{Deploys, for_programs, not_compared, show_table};
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::options;
use crate::commands::base::repository::{Label, Served};
use crate::commands::deploy::present;
use crate::commands::deploy::rows::Line;
use crate::moment::at;
use crate::screen::Screen;

pub(super) async fn show(client: &Client, wanted: &Deploys, time: &str, screen: &Screen) -> Result<(), Failure> {
    let served = Served::read(client, None).await?;
    let mut branches = read_branches(client, &served, time).await?;
    let label = |branch: &PastDeploys| served.label(Some(&branch.partition));
    for branch in &branches {
        screen.progress(&in_words(&branch.head, &label(branch)));
        branch.layout_problems.iter().for_each(|problem| screen.progress(&format!("Warning: {problem}")));
    }

    let is_recorded = branches.iter().any(|branch| branch.head.commit.is_some());
    if let Some(typed) = wanted.service.as_ref().filter(|_| is_recorded) {
        keep_service(&mut branches, typed)?;
    }
    let lines_of = |branches: &[PastDeploys]| -> Vec<Line> {
        branches.iter().flat_map(|branch| branch.rows.iter().map(|row| line(row, label(branch)))).collect()
    };
    let not_compared = not_compared(&lines_of(&branches)).filter(|_| wanted.differing && is_recorded);
    if wanted.differing {
        branches.iter_mut().for_each(|branch| branch.rows.retain(|row| !row.differs.is_empty()));
    }

    let document = |branch: &PastDeploys| {
        let mut document = json!(branch);
        label(branch).add_to(&mut document);
        document
    };
    let answer = json!({ "branches": branches.iter().map(document).collect::<Value>() });
    let lines = lines_of(&branches);
    let environments: BTreeSet<Environment> = branches.into_iter().flat_map(|branch| branch.environments).collect();
    screen.answer(&answer, |screen| {
        if !screen.is_terminal() {
            screen.table(&[], lines.iter().flat_map(for_programs));
        } else if !lines.is_empty() {
            show_table(&lines, &environments, screen);
        } else if is_recorded {
            screen.say(if wanted.differing { "Muster has found no difference." } else { "Git had no version that you may read." });
        }
    });
    not_compared.iter().for_each(|sentence| screen.progress(sentence));
    Ok(())
}

/// Leaves out a branch on which the caller may read nothing, unless that is so for all.
async fn read_branches(client: &Client, served: &Served, time: &str) -> Result<Vec<PastDeploys>, Failure> {
    let mut branches = Vec::new();
    let mut refusal = Failure::new(Kind::NotFound, "Muster has no open partition, so it knows no service.");
    for target in served.branch_targets() {
        match read_branch(client, target, time).await {
            Ok(branch) => branches.push(branch),
            Err(failure) if failure.kind() == Kind::NotFound => refusal = failure,
            Err(failure) => return Err(options::named(&failure, &[("time", "--at")])),
        }
    }
    if branches.is_empty() { Err(refusal) } else { Ok(branches) }
}

async fn read_branch(client: &Client, target: &str, time: &str) -> Result<PastDeploys, Failure> {
    let read = async |time: String, first_row: usize| {
        let order = DeploysAt { target_key: target.to_owned(), time, first_row };
        client.read_order::<PastDeploys>(&order).await.map(|answer| answer.typed).map_err(present::explained)
    };
    let mut branch = read(time.to_owned(), 0).await?;
    while let Some(first_row) = branch.next_row {
        let more = read(branch.head.time.clone(), first_row).await?;
        branch.rows.extend(more.rows);
        branch.environments.extend(more.environments);
        branch.next_row = more.next_row;
    }
    branch.environments.sort();
    branch.environments.dedup();
    Ok(branch)
}

fn keep_service(branches: &mut [PastDeploys], typed: &str) -> Result<(), Failure> {
    let all: BTreeSet<&str> = branches.iter().flat_map(|branch| &branch.rows).map(|row| row.service.as_str()).collect();
    let named = services::named(typed, &all).map_err(|unclear| {
        Failure::new(if unclear.is_ambiguous { Kind::Usage } else { Kind::NotFound }, format!("At that time: {}", unclear.in_words()))
    })?;
    let named: BTreeSet<String> = named.into_iter().map(str::to_owned).collect();
    branches.iter_mut().for_each(|branch| branch.rows.retain(|row| named.contains(&row.service)));
    Ok(())
}

/// A row in the form of today's table, without any state.
fn line(row: &PastRow, label: Label) -> Line {
    let values = row.values.iter().map(|past| {
        Some(PresentValue {
            path: past.path.clone(),
            key: past.key.clone(),
            value: past.value.clone(),
            is_inherited: past.is_inherited,
            ..PresentValue::default()
        })
    });
    let row = ValueRow {
        service: row.service.clone(),
        path: row.path.clone(),
        key: row.key.clone(),
        folders: row.values.iter().filter_map(|value| value.environment.clone()).collect(),
        values: values.collect(),
        is_version: row.is_version,
        differs: row.differs.clone(),
        is_compared: row.is_compared,
        is_declared: false,
    };
    Line { row, label }
}

fn in_words(head: &PastHead, label: &Label) -> String {
    let branch = label.words().unwrap_or_else(|| "the branch".to_owned());
    let time = at(&head.time);
    let Some(commit) = &head.commit else {
        let first = at(head.records_since.as_deref().unwrap_or_default());
        return format!("Muster does not know what {branch} had at {time}. Its records begin later, at {first}.");
    };
    match &head.unseen_move {
        None => format!("At {time}, {branch} was at commit {commit:.12}."),
        Some(UnseenMove { from_commit, since, to_commit, until }) => format!(
            "At {time}, {branch} was probably at commit {commit:.12}, by the dates of its commits.\n\
             Muster is not sure: it saw {from_commit:.12} at {}, and next {to_commit:.12} at {}.",
            second(since),
            second(until)
        ),
    }
}

/// `2027-01-31 09:00:05 UTC`, because two reads are often less than a minute apart.
fn second(time: &str) -> String {
    format!("{time:.19} UTC").replacen('T', " ", 1)
}
