//! `muster doctor --trial`: tries on scratch branches what Muster assumes of the forge.

use clap::Args;
use serde_json::{Value, json};

use super::look::{given, text};
use super::operate::{agreed, event};
use super::paged::items;
use super::report;
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Trial {
    /// Instead of the checks: commit, open, close and merge on scratch branches in this partition's project [default: default]
    #[arg(long, value_name = "PARTITION", num_args = 0..=1, default_missing_value = "default")]
    pub trial: Option<String>,
    /// Do not ask for confirmation of the trial
    #[arg(long, short, requires = "trial")]
    pub yes: bool,
}

pub async fn trial(client: &Client, partition: &str, yes: bool, screen: &Screen) -> Result<(), Failure> {
    let order = |name: &'static str, value: Value| {
        client.order(event("trial", &[("partition", json!(partition)), ("reason", json!("trial by an operator")), (name, value)]))
    };
    if !yes {
        agreed("this writes to scratch branches on the forge", async || {
            let rehearsal = order("dry_run", json!(true)).await?;
            let (branches, project) = (text(&rehearsal["after"]["branches"]), text(&rehearsal["after"]["project"]));
            Ok(format!("Make, merge and delete branches {branches} in {project}, which can start its pipelines"))
        })
        .await?;
    }
    let (mut checks, mut part) = (Vec::new(), None);
    loop {
        let answer = order("part", json!(part)).await?;
        checks.extend(items(&answer["checks"]).iter().cloned());
        part = given(&answer["next"]);
        if part.is_none() {
            break;
        }
    }
    let count = |ok: Value| checks.iter().filter(|check| check["ok"] == ok).count();
    let (wrong, unseen) = (count(json!(false)), count(Value::Null));
    let found = json!({ "healthy": wrong + unseen == 0, "wrong": wrong, "unseen": unseen, "checks": checks });
    screen.answer(&json!({ "trial": found }), |screen| report::doctor(&found, screen));
    if wrong + unseen == 0 {
        return Ok(());
    }
    Err(Failure::new(Kind::No, format!("assumptions that do not hold: {wrong}; steps that did not end: {unseen}")).shown())
}
