//! `muster rules on`, `off` and `show`.

use api::ops::orders;
use api::ops::rules::{RuleSetView, RuleSummary};
use clap::{Args, Subcommand};
use model::rules::{Callers, FILE};
use serde::Deserialize;
use serde_json::Value;

use crate::client::Client;
use crate::client::failure::Failure;
use crate::commands::base::orders::Signed;
use crate::commands::base::phrases::{ended_proposals, partition_option, result, sentences};
use crate::commands::base::repository;
use crate::commands::base::send_order::{ask, order};
use crate::moment::at;
use crate::screen::Screen;

#[derive(Debug, Subcommand)]
pub enum Switch {
    /// Operators: judge each request of a partition by muster-rules.yaml of its target branch
    On(Order),
    /// Operators: turn the rules of a partition off, and end its open proposals
    Off(Order),
    /// Operators: show the rules in force
    Show {
        /// Only this partition [default: all]
        #[arg(long, value_name = "NAME")]
        partition: Option<String>,
    },
}

#[derive(Debug, Args)]
pub struct Order {
    /// Name of the partition [default: that of the checkout, else default]
    #[arg(long, value_name = "NAME")]
    partition: Option<String>,
    #[command(flatten)]
    signed: Signed,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    On,
    Off,
}

pub async fn run(client: &Client, switch: Switch, screen: &Screen) -> Result<(), Failure> {
    match switch {
        Switch::On(wanted) => set(client, &wanted, State::On, screen).await,
        Switch::Off(wanted) => set(client, &wanted, State::Off, screen).await,
        Switch::Show { partition } => {
            let answered = ask(client, &orders::ListRules { partition: partition.clone() }).await?;
            answered.print(screen, |answer, screen| show(&answer.rule_sets, partition.as_deref(), screen));
            Ok(())
        }
    }
}

async fn set(client: &Client, Order { partition, signed }: &Order, state: State, screen: &Screen) -> Result<(), Failure> {
    let partition = &repository::partition(client, partition.as_deref()).await?;
    let on = state == State::On;
    let mut answered = order(client, &orders::SetRules { partition: partition.clone(), on, await_file: false }, signed).await?;
    repository::name_in_order(client, partition, &mut answered.json, screen).await;
    answered.print(screen, |answer, screen| {
        screen.say(&match &answer.after {
            Some(after) if on => {
                let file = format!("{FILE} of commit {}", after.commit_sha.get(..8).unwrap_or(&after.commit_sha));
                result(
                    answer.outcome,
                    format!("Rules are on for `{partition}`, from {file}. `muster rules show{}` lists them.", partition_option(partition)),
                    format!("turn rules on for `{partition}`, from {file}."),
                    format!("Rules are already on for `{partition}`, from {file}."),
                )
            }
            _ => result(
                answer.outcome,
                format!(
                    "Rules are off for `{partition}`. Each caller may now change values without approval. Only operators grant and revoke."
                ),
                format!("turn rules off for `{partition}`, and end its open proposals."),
                format!("Rules are already off for `{partition}`."),
            ),
        });
        ended_proposals(answer.more.ended_proposals.as_deref().unwrap_or_default(), answer.outcome, screen);
        sentences("Warning", &answer.more.warnings, screen);
        sentences("Note", &answer.more.notes, screen);
    });
    Ok(())
}

fn show(sets: &[RuleSetView], partition: Option<&str>, screen: &Screen) {
    if sets.is_empty() {
        let which = partition.map_or_else(|| "No partition has rules".to_owned(), |name| format!("The partition {name} has no rules"));
        screen.say(&format!(
            "{which}, so each caller may change values, and only operators grant and revoke. `muster rules on` turns rules on."
        ));
    }
    // The partitions of a branch have the same rules. A person reads them once.
    let is_same = |a: &RuleSetView, b: &RuleSetView| a.commit_sha == b.commit_sha && a.problem == b.problem && a.stale == b.stale;
    for same in sets.chunk_by(|a, b| screen.is_terminal() && is_same(a, b)) {
        let set = &same[0];
        let names: Vec<&str> = same.iter().map(|set| set.partition.as_str()).collect();
        if set.commit_sha.is_empty() {
            let requests = format!("refused until the branch has a valid {FILE}");
            screen.facts(&[("partition", Some(names.join(", "))), ("requests", Some(requests)), ("problem", set.problem.clone())]);
            continue;
        }
        screen.facts(&[
            ("partition", Some(names.join(", "))),
            ("commit", Some(set.commit_sha.clone())),
            ("confirmed", Some(if screen.is_terminal() { at(&set.confirmed_at) } else { set.confirmed_at.clone() })),
            ("problem", set.problem.clone()),
            ("grants", set.stale.then(|| "stopped until Muster reads a valid file".to_owned())),
        ]);
        screen.table(&["RULE", "ACTIONS", "TARGETS", "CALLERS", "ROLES", "APPROVERS"], set.rules.iter().map(|rule| row(rule, screen)));
    }
}

fn row(rule: &Value, screen: &Screen) -> [String; 6] {
    let RuleSummary { name, actions, targets, callers, roles, approvers } = RuleSummary::deserialize(rule).unwrap_or_default();
    let callers: Vec<String> = callers.iter().map(|callers| named(callers, screen)).collect();
    [name, actions.join(", "), targets.join(", "), callers.join(", "), roles.join(", "), approvers.join(", ")]
}

fn named(callers: &Value, screen: &Screen) -> String {
    if let Some(name) = callers.as_str() {
        return name.to_owned();
    }
    match Callers::deserialize(callers) {
        Ok(Callers::Claims(claims)) if screen.is_terminal() => {
            let claims: Vec<String> = claims.iter().map(|(name, value)| format!("{name}={value}")).collect();
            format!("jobs with {}", claims.join(" "))
        }
        _ => callers.to_string(),
    }
}
