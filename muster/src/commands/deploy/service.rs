//! Finds the values of a service in one environment, for the commands that take `SERVICE --env ENV`.

use std::collections::BTreeSet;

use api::deploys::PresentValue;
use deploys::services::UnclearName;
use model::decide::values::stages::is_in;

use super::past::for_shell;
use super::rows::{of_service, read_lines, read_service};
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::repository::{Destination, Served, WhichBranch};
use crate::screen::Screen;

pub(super) struct InEnvironment {
    pub to: Destination,
    pub values: Vec<PresentValue>,
    /// The holds that its other environments show.
    pub other_holds: BTreeSet<String>,
}

impl InEnvironment {
    pub async fn find(client: &Client, service: &str, environment: &str, which: &WhichBranch, screen: &Screen) -> Result<Self, Failure> {
        let to = which.choose_branch(client, screen).await?;
        let mut lines = read_service(client, &Served::for_labels(client).await, service).await?.lines;
        lines.retain(|line| line.label.words() == to.label.words());

        let mut values = Vec::new();
        let mut others = BTreeSet::new();
        let mut other_holds = BTreeSet::new();
        for (name, value) in lines.iter().flat_map(|line| line.row.cells()) {
            match name {
                Some(name) if is_in(name, environment) => values.push(value.clone()),
                name => {
                    others.extend(name);
                    other_holds.extend(value.holds.iter().map(|hold| hold.operation_id.clone()));
                }
            }
        }
        if values.is_empty() {
            let why = UnclearName::unknown("environment", environment, &others).in_words();
            return Err(to.label.explain(Failure::new(Kind::NotFound, format!("{service}: {why}"))));
        }
        Ok(Self { to, values, other_holds })
    }

    /// The file and the key of each value, and of each override that was removed.
    pub fn keys(&self) -> BTreeSet<(&str, &str)> {
        let removed = self.values.iter().flat_map(|value| &value.removed_override).map(|key| (key.path.as_str(), key.key.as_str()));
        self.values.iter().map(|value| (value.path.as_str(), value.key.as_str())).chain(removed).collect()
    }
}

/// If no file has the typed name but a service has, the failure gets the commands for that service.
pub(super) async fn instead_of_file(client: &Client, command: &str, typed: &str, failure: Failure) -> Failure {
    if failure.kind() != Kind::NotFound || edits::Format::of(typed).is_some() {
        return failure;
    }
    let Ok(all) = read_lines(client, &Served::for_labels(client).await).await else { return failure };
    let Ok(lines) = of_service(all.lines, typed) else { return failure };

    let mut commands = Vec::new();
    for line in &lines {
        let repository = line.label.repository.as_ref().map(|name| format!(" --repo {name}")).unwrap_or_default();
        for (environment, value) in line.row.cells() {
            if value.path == typed {
                return failure;
            }
            let named =
                environment.map_or_else(|| for_shell(&value.path), |name| format!("{} --env {}", for_shell(typed), for_shell(name)));
            let command = format!("  muster {command} {named}{repository}");
            if !commands.contains(&command) {
                commands.push(command);
            }
        }
    }
    failure.reworded(format!("{typed} is a service, and no file. Name its environment or its file:\n{}", commands.join("\n")))
}
