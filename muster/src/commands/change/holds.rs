//! `muster holds` and `muster release`.

use std::collections::BTreeSet;
use std::path::Path;

use clap::Args;
use reqwest::Method;
use serde_json::{Value, json};

use super::location::Location;
use super::{assignment, wrong};
use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::commands::look::{names, text};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Release {
    /// The held file, as for `muster set`; or the id of the request that holds it
    #[arg(value_name = "FILE")]
    held: String,
    /// Release only the holds of these keys [default: all holds of the file]
    #[arg(value_name = "KEY")]
    keys: Vec<String>,
    /// Why the hold ends, for the audit
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

fn of(answer: &Value) -> Vec<Value> {
    answer["holds"].as_array().cloned().unwrap_or_default()
}

fn keys(hold: &Value) -> String {
    names(&hold["keys"]).unwrap_or_else(|| "the whole file".to_owned())
}

/// Whether the hold stops a change of one of these keys. Without keys: a change of any key of the document.
fn covers(hold: &Value, document: Option<&str>, wanted: &[String]) -> bool {
    let contains = |outer: &str, inner: &str| inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']));
    let keys: Vec<&str> = hold["keys"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    keys.is_empty()
        || keys.iter().any(|key| {
            let (own, key) =
                key.strip_prefix('#').and_then(|rest| rest.split_once(' ')).map_or((None, *key), |(own, key)| (Some(own), key));
            let is_in_document =
                own.zip(document).is_none_or(|(own, document)| own == document || own.split('/').any(|word| word == document));
            is_in_document && (wanted.is_empty() || wanted.iter().any(|one| contains(one, key) || contains(key, one)))
        })
}

pub async fn holds(client: &Client, screen: &Screen) -> Result<(), Failure> {
    let holds = of(&client.call(Call::get("/holds")).await?);
    let row = |hold: &Value| {
        let rest = ["holder", "reason", "created_at", "partition", "operation_id"].map(|name| text(&hold[name]));
        [text(&hold["path"]), keys(hold)].into_iter().chain(rest).collect()
    };
    let rows: Vec<Vec<String>> = holds.iter().map(row).collect();
    screen.answer(&json!(holds), |screen| screen.table(&["FILE", "KEYS", "HOLDER", "REASON", "SINCE", "PARTITION", "REQUEST"], &rows));
    Ok(())
}

pub async fn release(client: &Client, Release { held, keys: wanted, reason }: Release, screen: &Screen) -> Result<(), Failure> {
    let (file, document) = held.rsplit_once('#').map_or((held.as_str(), None), |(file, document)| (file, Some(document)));
    let repository_path = |file: &str| Location::current().and_then(|location| location.repository_path(Path::new(file))).map_err(wrong);
    let (path, without_document) = (repository_path(&held)?, repository_path(file)?);
    let spelled = |key: &String| assignment::place(key).map(|at| edits::place(&at)).map_err(wrong);
    let wanted = wanted.iter().map(spelled).collect::<Result<Vec<_>, _>>()?;
    let mut holds = of(&client.call(Call::get("/holds")).await?);
    holds.retain(|hold| {
        let is_named = hold["path"] == path || hold["operation_id"] == held;
        is_named && covers(hold, None, &wanted) || hold["path"] == without_document && covers(hold, document, &wanted)
    });
    if holds.is_empty() {
        let place = [&[path][..], &wanted[..]].concat().join(" ");
        return Err(Failure::new(Kind::NotFound, format!("there is no hold of {place}. List the holds: muster holds")));
    } else if holds.iter().any(|hold| hold["partition"] != holds[0]["partition"]) {
        return Err(wrong(format!("{path} is held in several partitions; give the id of the request, which `muster holds` shows")));
    }
    let mut released = Vec::new();
    for id in holds.iter().map(|hold| text(&hold["operation_id"])).collect::<BTreeSet<_>>() {
        let query = reason.iter().map(|reason| ("reason", reason.clone())).collect();
        let ended = of(&client.call(Call { method: Method::DELETE, query, ..Call::get(format!("/holds/{id}")) }).await?);
        ended.iter().for_each(|hold| screen.say(&format!("Released {}: {}", text(&hold["path"]), keys(hold))));
        released.extend(ended);
    }
    screen.answer(&json!(released), |screen| screen.say("Jobs that the hold has stopped do not run again by themselves."));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_finds_each_hold_that_stops_a_change_of_its_key() {
        let finds = |keys: &[&str], document, key: &str| covers(&json!({ "keys": keys }), document, &[key.to_owned()]);
        let ledger = ["#Deployment/ledger image.|tag"];
        assert!(
            finds(&ledger, None, "image")
                && finds(&ledger, Some("ledger"), "image.|tag")
                && finds(&ledger, Some("Deployment/ledger"), "image")
        );
        assert!(!finds(&ledger, Some("Deployment/kiosk"), "image") && !finds(&ledger, None, "im"));
        assert!(finds(&["image"], None, "image.tag") && finds(&[], None, "image.tag"));
    }
}
