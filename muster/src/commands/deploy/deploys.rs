//! `muster deploys`: the version of each service in each environment.

mod earlier;

use std::collections::BTreeSet;

use api::deploys::{Difference, Environment, PresentValue, ValueRow};
use clap::Args;
use deploys::versions;
use model::paths::SERVICES_FILE;
use serde_json::{Value, json};

use super::past::{for_shell, tell_if_behind};
use super::rows::{Line, Lines, read_lines, read_service, states};
use crate::client::Client;
use crate::client::failure::Failure;
use crate::commands::base::repository::Served;
use crate::moment::past_day_or_time;
use crate::screen::Screen;

/// Services that one sentence names.
const NAMED_MAX: usize = 10;

#[derive(Debug, Args)]
pub struct Deploys {
    /// Show only this service [default: all services]
    service: Option<String>,
    /// Show only the keys whose value in production differs from staging
    #[arg(long)]
    differing: bool,
    /// Show what Git had at this time: 2h ago, 2027-01-31 (its end, in UTC) or a time with its zone
    #[arg(long, value_name = "WHEN", value_parser = past_day_or_time)]
    at: Option<String>,
}

pub async fn deploys(client: &Client, deploys: &Deploys, screen: &Screen) -> Result<(), Failure> {
    if let Some(time) = &deploys.at {
        return earlier::show(client, deploys, time, screen).await;
    }

    let served = Served::for_labels(client).await;
    let Lines { mut lines, environments, layout_problems } = match &deploys.service {
        Some(typed) => read_service(client, &served, typed).await?,
        None => read_lines(client, &served).await?,
    };
    tell_if_behind(client, screen).await;
    layout_problems.iter().for_each(|problem| screen.progress(&format!("Warning: {problem}")));

    let not_compared = not_compared(&lines);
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
            show_table(&lines, &environments, screen);
            suggest_promotion(&lines, screen);
        } else if deploys.differing {
            screen.say(if not_compared.is_some() { "Muster has found no difference." } else { "Production does not differ." });
        } else {
            screen.say("Muster knows no value that you may read. A deploy job sets one: muster set FILE KEY=VALUE --wait");
        }
    });
    if deploys.differing {
        not_compared.iter().for_each(|sentence| screen.progress(sentence));
    }
    Ok(())
}

/// Names the services with a version that Muster has not compared.
fn not_compared(lines: &[Line]) -> Option<String> {
    let advice = format!("{SERVICES_FILE} can declare the environments, and what they inherit.");
    if !lines.iter().any(|line| line.row.is_compared) {
        return Some(format!("Nothing was compared, because no key has a value in production and in a stage before it. {advice}"));
    }

    let is_open = |row: &&ValueRow| row.is_version && !row.is_compared && !row.folders.is_empty();
    let services: BTreeSet<&str> = lines.iter().map(|line| &line.row).filter(is_open).map(|row| row.service.as_str()).collect();
    let mut names = services.iter().take(NAMED_MAX).copied().collect::<Vec<_>>().join(", ");
    if services.len() > NAMED_MAX {
        names += &format!(" and {} more", services.len() - NAMED_MAX);
    }
    (!services.is_empty()).then(|| format!("Not compared, because production or the stage before it has no value: {names}. {advice}"))
}

fn shown(value: &PresentValue) -> String {
    value.value.clone().unwrap_or_else(|| "(not shown)".to_owned())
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

fn show_table(lines: &[Line], environments: &BTreeSet<Environment>, screen: &Screen) {
    let names: BTreeSet<&str> = lines.iter().flat_map(|line| &line.row.folders).map(String::as_str).collect();
    let mut columns: Vec<Option<&str>> = names.into_iter().map(Some).collect();
    columns.sort_by_key(|column| environments.iter().position(|environment| Some(environment.name.as_str()) == *column));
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
}

fn suggest_promotion(lines: &[Line], screen: &Screen) {
    let promotable = lines.iter().filter(|line| line.row.is_version).find_map(|line| {
        let difference = line.row.differs.iter().find(|difference| !is_step_down(&line.row, difference))?;
        Some((line, difference))
    });
    if let Some((line, difference)) = promotable {
        let [service, from, to] = [&line.row.service, &difference.from, &difference.environment].map(|word| for_shell(word));
        let repository = line.label.repository.as_ref().map(|name| format!(" --repo {name}")).unwrap_or_default();
        screen.say(&format!("\nPromote one: muster promote {service} --from {from} --to {to}{repository}"));
    }
}

/// Production may have a hotfix, so the command does not suggest to replace it.
fn is_step_down(row: &ValueRow, difference: &Difference) -> bool {
    let value_in =
        |name: &str| row.cells().find(|(environment, _)| *environment == Some(name)).and_then(|(_, value)| value.value.as_deref());
    value_in(&difference.environment).zip(value_in(&difference.from)).is_some_and(|(old, new)| versions::is_step_down(old, new))
}

fn notes(row: &ValueRow) -> Vec<String> {
    let mut notes: Vec<String> = row.differs.iter().map(|one| format!("{} differs from {}", one.environment, one.from)).collect();
    for (environment, value) in row.cells() {
        let prefix = environment.map(|name| format!("{name}: ")).unwrap_or_default();
        notes.extend(states(value).iter().map(|state| format!("{prefix}{state}")));
    }
    notes
}
