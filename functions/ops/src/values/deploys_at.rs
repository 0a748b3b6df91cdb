//! The action `deploys_at`: the table of the services at an earlier time. It reads the files of that time from the forge.

mod files;
mod head;
mod rows;

use std::collections::BTreeSet;

use api::deploys::Environment;
use api::past_deploys::{DeploysAt, PastDeploys, PastRow};
use deploys::layout::ServiceLayout;
use model::decide::values::stages::without_region;
use model::ids::TargetKey;
use model::rules::Identity;
use pipeline::forge::ProjectRef;
use pipeline::relay::Relay;
use shared::read::secrets::AllPatterns;

use super::plan_promotion::read_reach;
use crate::answer::{Answered, OpsAnswer};
use crate::event::{Event, valid};

/// The body of an answer of Lambda is a text in JSON, and has at most 6 MB.
const ROWS_BYTES_MAX: usize = 3_000_000;

/// `caller` is `None` for an operator.
pub async fn run(relay: &Relay, event: Event, caller: Option<&Identity>) -> Answered {
    let asked: DeploysAt = event.read()?;
    let target = valid("target_key", TargetKey::parse(asked.target_key.as_str()))?;
    let mut reach = read_reach(&relay.store, caller, &target).await?;
    let patterns = AllPatterns::read(&relay.store).await?;
    for partition in &mut reach.partitions {
        partition.settings.secrets = patterns.of(partition.key.as_str()).clone();
    }

    let head = Box::pin(head::at(relay, &reach.home, &asked.time)).await?;
    let mut answer = PastDeploys { partition: reach.home.key.to_string(), head: head.clone(), ..PastDeploys::default() };
    let Some(commit) = &head.commit else { return Ok(OpsAnswer::done(&answer)) };

    let project = ProjectRef::of(&reach.home.settings);
    let at = project.at(&*relay.forge, commit);
    let (mut table, layout_problem) = Box::pin(files::table(&relay.store, at, &reach)).await?;
    Box::pin(files::hide_unsure(&relay.store, at, &reach.home.settings.places(), &mut table)).await?;
    let all = rows::of(&table, &reach);
    let count = all.len();

    let mut bytes = 0;
    for row in all.into_iter().skip(asked.first_row) {
        bytes += serde_json::to_string(&row).map_or(0, |text| text.len());
        answer.rows.push(row);
        if bytes > ROWS_BYTES_MAX {
            break;
        }
    }
    answer.next_row = Some(asked.first_row.saturating_add(answer.rows.len())).filter(|next| *next < count);
    answer.environments = environments(&answer.rows, table.known.layout.as_ref());
    answer.layout_problems = layout_problem.into_iter().chain(table.warnings()).collect();
    Ok(OpsAnswer::done(&answer))
}

fn environments(rows: &[PastRow], layout: Option<&ServiceLayout>) -> Vec<Environment> {
    let names: BTreeSet<&str> = rows.iter().flat_map(|row| &row.values).filter_map(|value| value.environment.as_deref()).collect();
    let environment = |name: &str| {
        let guessed = Environment::named(name);
        let declared = layout.and_then(|layout| layout.environments.iter().position(|declared| declared == without_region(name)));
        Environment { rank: declared.or(guessed.rank), ..guessed }
    };
    let mut all: Vec<Environment> = names.into_iter().map(environment).collect();
    all.sort();
    all
}
