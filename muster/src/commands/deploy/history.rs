//! `muster history`: the merged changes of a file.

use std::collections::BTreeSet;

use api::deploys::{HistoryEntry, HistoryPage, PresentValue, Rollback};
use clap::Args;

use super::past::{Parameters, file_and_key, file_and_key_for_shell, for_shell, state_in_words, tell_if_behind};
use super::service::{InEnvironment, instead_of_file};
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Call, Client};
use crate::commands::base::apply;
use crate::commands::base::lists::PAGE;
use crate::commands::base::repository::{Destination, WhichBranch};
use crate::moment::since;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct History {
    /// The file, as for `muster set`; or a service, with --env
    file: String,
    /// Show only this key [default: all keys of the file]
    key: Option<String>,
    /// Show this environment of the service, in all its files
    #[arg(long, value_name = "ENV", conflicts_with = "key")]
    env: Option<String>,
    #[command(flatten)]
    which: WhichBranch,
    /// Show at most this number
    #[arg(long, short = 'n', default_value_t = 20, value_name = "NUMBER", value_parser = clap::value_parser!(u16).range(1..))]
    limit: u16,
}

type Page = HistoryPage<Answer<HistoryEntry>>;

async fn read(client: &Client, named: &Parameters, limit: usize) -> Result<Page, Failure> {
    let mut changes = Vec::new();
    let mut cursor = None;
    loop {
        let mut query = named.clone();
        query.push(("limit", (limit - changes.len()).min(PAGE).to_string()));
        query.extend(cursor.map(|cursor| ("cursor", cursor)));
        let page: Page = client.read(Call { query, ..Call::get("/values/history") }).await?.typed;
        changes.extend(page.changes);
        cursor = page.next_cursor;
        if cursor.is_none() || changes.len() >= limit {
            return Ok(Page { present: page.present, changes, next_cursor: None, moves: page.moves });
        }
    }
}

async fn read_service(client: &Client, found: &InEnvironment, limit: usize) -> Result<Page, Failure> {
    let mut changes = Vec::new();
    for (path, key) in found.keys() {
        let named = vec![("path", path.to_owned()), ("key", key.to_owned()), ("target", found.to.target.clone())];
        changes.extend(read(client, &named, limit).await?.changes);
    }
    changes.sort_by(|a, b| b.at.cmp(&a.at));
    changes.truncate(limit);
    Ok(Page { present: found.values.clone(), changes, next_cursor: None, moves: Vec::new() })
}

pub async fn history(client: &Client, history: History, screen: &Screen) -> Result<(), Failure> {
    let limit = usize::from(history.limit);
    let (page, named, to) = if let Some(environment) = &history.env {
        let found = InEnvironment::find(client, &history.file, environment, &history.which, screen).await?;
        let named = vec![("service", history.file.clone()), ("environment", environment.clone()), ("target", found.to.target.clone())];
        (read_service(client, &found, limit).await, named, found.to)
    } else {
        let (named, to) = file_and_key(client, &history.file, history.key.as_deref(), &history.which, screen).await?;
        (read(client, &named, limit).await, named, to)
    };
    to.label.tell(screen);
    tell_if_behind(client, screen).await;
    let Page { present, mut changes, moves, .. } = match page {
        Ok(page) => page,
        Err(failure) => return Err(instead_of_file(client, "history", &history.file, failure).await),
    };
    let command = rollback_command(&history, &changes, &to);
    let way_back = if screen.is_terminal() && !screen.is_json() { way_back(client, named, &command).await } else { String::new() };

    changes.iter_mut().for_each(|entry| to.label.add_to(&mut entry.json));
    screen.answer(&Answer::array(&changes), |screen| {
        if !screen.is_terminal() {
            moves.iter().for_each(|moved| screen.progress(&format!("{}.", moved.in_words())));
            return screen.table(&[], changes.iter().map(|entry| for_programs(entry)));
        }
        let row = |entry: &Answer<HistoryEntry>| {
            let key = match (&history.env, &history.key) {
                (Some(_), _) => entry.value.file_and_key(),
                (None, Some(_)) if present.len() <= 1 => String::new(),
                (None, _) => entry.value.key.clone(),
            };
            let (time, id) = match (&entry.operation_id, &entry.merge_sha) {
                (Some(id), _) => (since(&entry.at), screen.id(id).to_owned()),
                (None, Some(commit)) => (since(&entry.at), format!("commit {commit:.8}")),
                (None, None) => ("earlier".to_owned(), String::new()),
            };
            let by = entry.by.clone().unwrap_or_else(|| "another commit".to_owned());
            let states = entry.is_rollback.then(|| "rollback".to_owned()).into_iter().chain(entry.apply.as_ref().map(state_in_words));
            let state = states.collect::<Vec<_>>().join(", ");
            [time, key, entry.value.arrow(), state, by, entry.reason.clone().unwrap_or_default(), id]
        };
        screen.table(&["MERGED", "KEY", "VALUE", "STATE", "BY", "REASON", "ID"], changes.iter().map(row));
        screen.say("");
        moves.iter().for_each(|moved| screen.say(&format!("{}.", moved.in_words())));
        present.iter().flat_map(|value| notes(value, screen)).for_each(|note| screen.say(&note));
        screen.say(&way_back);
    });
    Ok(())
}

/// Advises this command only if it can work. The plan uses the recorded history, and the command also searches the last commits.
async fn way_back(client: &Client, query: Parameters, command: &str) -> String {
    match client.read::<Rollback>(Call { query, ..Call::get("/values/rollback") }).await {
        Err(failure) if failure.facts().code == Some(api::problems::RefusalCode::NoEarlierValue) => {
            format!("{}. If an older commit has one, this goes back to it: {command}", failure.message())
        }
        Err(failure) if failure.kind() == Kind::NotFound => format!("There is no rollback: {}.", failure.message()),
        Ok(_) | Err(_) => format!("Go back: {command}"),
    }
}

fn rollback_command(history: &History, changes: &[Answer<HistoryEntry>], to: &Destination) -> String {
    let mut words = match (&history.env, &history.key) {
        (Some(environment), _) => vec![for_shell(&history.file), "--env".to_owned(), for_shell(environment)],
        (None, Some(key)) => file_and_key_for_shell(&history.file, Some(key.as_str())),
        (None, None) => newest_change_for_shell(&history.file, changes),
    };
    words.extend(to.options().into_iter().map(for_shell));
    format!("muster rollback {}", words.join(" "))
}

/// The file alone would not do, because a later commit of other keys stops that command.
fn newest_change_for_shell(file: &str, changes: &[Answer<HistoryEntry>]) -> Vec<String> {
    let mut changed = changes.iter().filter(|entry| entry.value.new.is_none() || entry.value.old != entry.value.new);
    let Some(newest) = changed.next() else { return file_and_key_for_shell(file, None) };
    let mut keys = vec![newest.value.key.as_str()];
    let others = changed.filter(|entry| entry.operation_id == newest.operation_id && entry.merge_sha == newest.merge_sha);
    keys.extend(others.map(|entry| entry.value.key.as_str()));

    match &newest.operation_id {
        // After a rollback of several keys, only the file goes further back in all of them.
        Some(_) if keys.len() > 1 && newest.is_hold => return file_and_key_for_shell(file, None),
        Some(id) if keys.len() > 1 => return vec![id.clone()],
        _ => {}
    }

    // An item of a list has no KEY.
    keys.retain(|key| !key.is_empty() && !key.ends_with(']'));
    let is_version = |key: &str| ["tag", "version", "revision"].iter().any(|end| key.to_lowercase().ends_with(*end));
    file_and_key_for_shell(file, keys.into_iter().min_by_key(|key| !is_version(key)))
}

/// Only a change that a check applies has the last cell.
fn for_programs(entry: &HistoryEntry) -> Vec<String> {
    let HistoryEntry { value, operation_id, at, by, reason, sequence, merge_sha, apply, .. } = entry.clone();
    let sequence = sequence.map(|number| number.to_string());
    let [old, new] = [value.runs_before(), value.runs_after()].map(|text| text.map(str::to_owned));
    let cells = [Some(at), Some(value.key), old, new, by, reason, sequence, operation_id, merge_sha];
    cells.into_iter().map(Option::unwrap_or_default).chain(apply.map(|apply| apply.status.to_string())).collect()
}

/// Who holds the key, and what waits for it.
fn notes(present: &PresentValue, screen: &Screen) -> Vec<String> {
    let key = if present.key.is_empty() { &present.path } else { &present.key };
    let holds: BTreeSet<String> = present.holds.iter().map(|hold| format!("{key} is held by {}.", hold.holder)).collect();
    let waiting = present.waiting.iter().map(|one| {
        let state = if one.is_proposal { "waits for approval" } else { "is not merged yet" };
        format!("{key} → {} {state}: {} by {}.", one.value.as_deref().unwrap_or("a new value"), screen.id(&one.id), one.by)
    });
    let applied = present.apply.iter().map(|state| format!("{key}: {}.", apply::in_words(state)));
    applied.chain(holds).chain(waiting).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_hint_names_the_newest_change() {
        let hint = |request: Option<&str>, keys: &[&str]| {
            let entry = |key: &&str| json!({ "key": key, "old": "1", "new": "2", "merge_sha": "b", "operation_id": request });
            let first_value = json!({ "key": "chart.version", "old": "1", "new": "1", "merge_sha": "c" });
            let older = json!({ "key": "job.tag", "old": "1", "new": "2", "merge_sha": "a" });
            let entries = [first_value].into_iter().chain(keys.iter().map(entry)).chain([older]);
            let changes: Vec<Answer<HistoryEntry>> = entries.map(|entry| Answer::of(entry).expect("an entry")).collect();
            newest_change_for_shell("a.yaml", &changes).join(" ")
        };

        assert_eq!(hint(Some("r1"), &["#Job/b image.tag"]), "'a.yaml#Job/b' image.tag");
        assert_eq!(hint(Some("r1"), &["web.tag", "db.tag"]), "r1");
        assert_eq!(hint(None, &["replicas", "image.tag"]), "a.yaml image.tag");
    }
}
