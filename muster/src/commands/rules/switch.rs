//! `muster rules on`, `off` and `show`.

use clap::{Args, Subcommand};
use serde_json::{Value, json};

use crate::client::Client;
use crate::client::failure::Failure;
use crate::commands::look::{given, names, text};
use crate::commands::operate::{self, event};
use crate::commands::orders::Signed;
use crate::commands::paged::items;
use crate::screen::Screen;

#[derive(Debug, Subcommand)]
pub enum Switch {
    /// Operators: judge each request of a partition by muster-rules.yaml of its target branch
    On(Order),
    /// Operators: admit each request of a partition without rules, and end its open proposals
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
    /// Name of the partition
    #[arg(long, value_name = "NAME", default_value = "default")]
    partition: String,
    #[command(flatten)]
    signed: Signed,
}

pub async fn run(client: &Client, switch: Switch, screen: &Screen) -> Result<(), Failure> {
    let (on, order) = match switch {
        Switch::On(order) => (true, order),
        Switch::Off(order) => (false, order),
        Switch::Show { partition } => {
            let answer = client.order(event("list_rules", &[("partition", json!(partition))])).await?;
            screen.answer(&answer, |screen| show(items(&answer["rule_sets"]), partition.as_deref(), screen));
            return Ok(());
        }
    };
    let members = [("partition", json!(order.partition)), ("on", json!(on))];
    operate::order(client, event("set_rules", &members), &order.signed, screen).await
}

fn show(sets: &[Value], partition: Option<&str>, screen: &Screen) {
    if sets.is_empty() {
        let which = partition.map_or_else(|| "No partition has rules".to_owned(), |name| format!("The partition {name} has no rules"));
        screen.say(&format!("{which}, so each caller may ask for everything. `muster rules on` turns rules on."));
    }
    for set in sets {
        screen.facts(&[
            ("partition", given(&set["partition"])),
            ("commit", given(&set["commit_sha"])),
            ("confirmed", given(&set["confirmed_at"])),
            ("problem", given(&set["problem"])),
            ("grants", (set["stale"] == true).then(|| "stopped until Muster reads a valid file".to_owned())),
        ]);
        let row = |rule: &Value| {
            let mut cells = vec![text(&rule["name"])];
            cells.extend(["actions", "targets", "callers", "roles", "approvers"].map(|name| names(&rule[name]).unwrap_or_default()));
            cells
        };
        screen.table(&["RULE", "ACTIONS", "TARGETS", "CALLERS", "ROLES", "APPROVERS"], items(&set["rules"]).iter().map(row));
    }
}
