//! Prints the answers to operators' actions for people.

use serde_json::{Map, Value, json};
use shared::answers::WhyAnswer;

use super::look::{cells, given, lines, text};
use super::orders::Pause;
use super::paged::items;
use crate::screen::Screen;

/// Prints the changes of an order: the members that differ between before and after.
pub fn change(answer: &Value, screen: &Screen) {
    let differing = differences(&answer["before"], &answer["after"]);
    screen.state(headline(&text(&answer["outcome"]), differing.is_empty()));
    if !differing.is_empty() {
        screen.table(&["", "BEFORE", "AFTER"], differing);
    }
    proposals(answer, screen);
    sentences("Warning", &answer["warnings"], screen);
    sentences("Note", &answer["notes"], screen);
}

/// Prints which partitions a pause stops, and which other partitions of the branch still run.
pub fn pause(answer: &Value, order: &Pause, screen: &Screen) {
    let names = |list: &[Value]| list.iter().map(|name| format!("`{}`", text(name))).collect::<Vec<_>>().join(", ");
    let (paused, pause) = match items(&answer["paused"]) {
        all @ [first, ..] => (names(all), &answer["after"][text(first)]),
        [] => (names(&[json!(order.partition)]), &answer["after"]["paused"]),
    };
    let until = given(&pause["until"]).map(|until| format!(" until {until}")).unwrap_or_default();
    let except = given(&pause["except"]).map(|except| format!(", except for {except}")).unwrap_or_default();
    let result = match answer["outcome"].as_str() {
        Some("already") if order.all => "All partitions are already paused.".to_owned(),
        Some("already") => format!("{paused} is already paused{until}{except}."),
        Some("dry_run") => format!("Nothing was changed. The command would pause {paused}{until}{except}."),
        _ => format!("Paused {paused}{until}{except}."),
    };
    let others = match items(&answer["still_running"]) {
        [] if order.all && answer["outcome"] == "done" => " `muster resume NAME` continues one partition.".to_owned(),
        [] => String::new(),
        one @ [_] => format!(" {} still runs; `muster pause --all` stops all.", names(one)),
        several => format!(" {} still run; `muster pause --all` stops all.", names(several)),
    };
    screen.say(&(result + &others));
    screen.progress("A batch that has begun can still merge. `muster status` shows it, and `muster requeue BATCH` stops it.");
}

/// Prints the lock-out and the ended proposals of an order, and the partitions whose rules still name a person.
pub fn proposals(answer: &Value, screen: &Screen) {
    if let Some(lockout) = answer.get("lockout") {
        let is = if answer["outcome"] == "dry_run" && lockout["is_new"] == true { "would be" } else { "is" };
        let what = lockout["sub"]
            .as_str()
            .map_or("only by name, because no account is bound to it".into(), |sub| format!("with the account {sub}"));
        screen.say(&format!("The person {is} locked out, {what}. `muster unlock` ends that."));
    }
    for proposal in items(&answer["ended_proposals"]) {
        screen.say(&format!("The open proposal {} has ended.", text(proposal)));
    }
    for partition in items(&answer["named_in_rules"]) {
        let file = shared::rules::FILE;
        screen.say(&format!("Warning: {file} of the partition {} names the person. Remove the name with a commit.", text(partition)));
    }
}

fn headline(outcome: &str, is_same: bool) -> &'static str {
    match outcome {
        "dry_run" if !is_same => "Nothing was changed. The command would change:",
        "dry_run" | "already" => "No change is needed: the state is already as ordered.",
        _ => "done",
    }
}

fn differences(before: &Value, after: &Value) -> Vec<[String; 3]> {
    let none = Map::new();
    let (was, is) = (before.as_object().unwrap_or(&none), after.as_object().unwrap_or(&none));
    let names: std::collections::BTreeSet<&String> = was.keys().chain(is.keys()).collect();
    let is_shown = |name: &str| !matches!(name, "version" | "updated_at" | "created_at");
    let shown =
        |name: &str, value: &Value| if name.ends_with("code") { shared::codes::explained(value.as_str(), None) } else { given(value) };
    let of =
        |side: &Map<String, Value>, name: &String| side.get(name).and_then(|value| shown(name, value)).unwrap_or_else(|| "-".to_owned());
    names
        .into_iter()
        .filter(|name| is_shown(name) && was.get(*name) != is.get(*name))
        .map(|name| [name.clone(), of(was, name), of(is, name)])
        .collect()
}

pub fn rounds(answer: &Value, screen: &Screen) {
    let count = |round: &Value| round["members"].as_array().map_or(0, Vec::len).to_string();
    let row = |round: &Value| {
        let reason = given(&round["reason"]).or_else(|| given(&round["error"])).or_else(|| given(&round["merge_request"]["url"]));
        vec![text(&round["partition"]), text(&round["outcome"]), text(&round["batch_id"]), count(round), reason.unwrap_or_default()]
    };
    screen.table(&["PARTITION", "OUTCOME", "BATCH", "REQUESTS", ""], items(&answer["rounds"]).iter().map(row));
}

pub fn plan(plan: &Value, screen: &Screen) {
    let members = plan["members"].as_array().cloned().unwrap_or_default();
    let (waiting, outcome) = (text(&plan["waiting"]), text(&plan["outcome"]));
    screen.say(&format!(
        "{waiting} requests wait in {}. Outcome of a round now: {outcome}, with {} of them",
        text(&plan["partition"]),
        members.len()
    ));
    let rows = members.iter().map(|one| cells(one, &["operation_id", "files", "bytes", "waited_s"]));
    screen.table(&["REQUEST", "FILES", "BYTES", "WAITED (S)"], rows);
    let changes = &plan["changes"];
    if let Some(why) = given(&changes["unknown"]) {
        screen.say(&format!("The changes on the branch are not known: {why}"));
    }
    let words: Vec<&str> = changes["words"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    for (list, sign) in [("created", "+"), ("updated", "~"), ("deleted", "-")] {
        for path in changes[list].as_array().into_iter().flatten().filter_map(Value::as_str) {
            let edited = words.iter().filter_map(|line| line.strip_prefix(path)?.strip_prefix(": "));
            let edited = edited.filter(|done| !matches!(*done, "created" | "replaced" | "deleted")).map(|done| format!(": {done}"));
            screen.say(&format!("{sign} {path}{}", edited.collect::<String>()));
        }
    }
    for one in changes["rejected"].as_array().into_iter().flatten() {
        screen.say(&format!("rejected {}: {}", text(&one["operation_id"]), text(&one["reason"])));
    }
}

pub fn reopened(requests: &Value, screen: &Screen) {
    let rows = items(requests).iter().map(|one| cells(one, &["operation_id", "status", "outcome", "rejected"]));
    screen.table(&["REQUEST", "", "", "REJECTED AS"], rows);
}

pub fn why(WhyAnswer { why }: WhyAnswer, screen: &Screen) {
    screen.facts(&[
        ("status", Some(why.status)),
        ("since", why.since),
        ("reason", Some(why.reason)),
        ("next", Some(why.next)),
        ("changes", (!why.changes.is_empty()).then(|| why.changes.join("; "))),
    ]);
    for effect in why.pending.iter().map(|effect| json!(effect)) {
        let facts = effect.as_object().into_iter().flatten().filter_map(|(name, value)| Some(format!("{name} {}", given(value)?)));
        screen.say(&format!("pending effect: {}", facts.collect::<Vec<_>>().join(", ")));
    }
}

pub fn doctor(found: &Value, screen: &Screen) {
    let row = |check: &Value| {
        let state = match check["ok"].as_bool() {
            Some(true) if check["problem"].is_string() => "warning",
            Some(true) => "ok",
            Some(false) => "wrong",
            None => "not checked",
        };
        let todo = given(&check["todo"]).map(|todo| format!("; {todo}")).unwrap_or_default();
        vec![state.to_owned(), text(&check["name"]), format!("{}{todo}", text(&check["problem"]))]
    };
    screen.table(&["", "CHECK", "PROBLEM"], items(&found["checks"]).iter().map(row));
}

pub fn audit(answer: &Value, screen: &Screen) {
    let breaches = answer["breaches"].as_array().cloned().unwrap_or_default();
    let forge = &answer["forge"];
    screen.say(&format!("{} invariants checked, {} broken", text(&answer["checked"]), breaches.len()));
    for breach in &breaches {
        let ids: Vec<String> = items(&breach["ids"]).iter().map(text).collect();
        screen.say(&format!("{} {}: {}", text(&breach["invariant"]), text(&breach["sentence"]), ids.join(", ")));
    }
    let found = &answer["accesses"];
    if let Some(count) = given(&found["looked_at"]) {
        let differ = items(&found["differing"]).len();
        screen.say(&format!("{count} of {} accesses compared; {differ} of them differ from the target branch", text(&found["active"])));
    }
    differing(&found["differing"], screen);
    for (partition, without) in found["without_access"].as_object().into_iter().flatten() {
        let count = text(&without["count"]);
        screen.say(&format!("{count} accesses on the branch are not recorded in Muster; `muster adopt {partition}` records them"));
        accesses(&without["accesses"], screen);
    }
    sentences("not checked", &forge["unasked"], screen);
    sentences("not checked", &found["unasked"], screen);
    if let Some(next) = given(&answer["next"]) {
        screen.say(&format!("More requests remain to be checked: muster audit --after {next}"));
    }
}

pub fn accesses(list: &Value, screen: &Screen) {
    if !items(list).is_empty() {
        screen.table(&["PERSON", "TARGET"], items(list).iter().map(|one| cells(one, &["subject_id", "target_key"])));
    }
}

pub fn differing(list: &Value, screen: &Screen) {
    if !items(list).is_empty() {
        screen.table(&["PERSON", "TARGET", "REASON"], items(list).iter().map(|one| cells(one, &["subject_id", "target_key", "reason"])));
    }
}

/// Prints each sentence of a list after the same words.
pub fn sentences(start: &str, list: &Value, screen: &Screen) {
    items(list).iter().for_each(|sentence| screen.say(&format!("{start}: {}", text(sentence))));
}

pub fn partitions(found: &Value, screen: &Screen) {
    let row = |one: &Value| {
        let paused = given(&one["paused"]["reason"]).filter(|_| one["paused"]["holds"] == true).map(|why| format!("paused: {why}"));
        let closed = given(&one["closed_at"]).map(|_| "closed".to_owned());
        let mut row = cells(one, &["partition", "project", "target_branch"]);
        let mut paths: Vec<String> = items(&one["places"]).iter().map(|place| text(&place["path"])).collect();
        paths.dedup();
        let places = (!paths.is_empty()).then(|| paths.join(", "));
        row.push(places.or_else(|| given(&one["entry_template"]["path"])).unwrap_or_else(|| text(&one["path_template"])));
        row.push(text(&one["max_requests"]));
        let freeze = lines(&one["freeze_windows"]).map(|windows| format!("freeze: {windows} ({})", text(&one["freeze_time_zone"])));
        let names = || lines(&one["required_checks"]).map_or_else(|| "no checks".to_owned(), |names| format!("checks: {names}"));
        row.push(
            [paused.or(closed), freeze, one["required_checks"].is_array().then(names)].into_iter().flatten().collect::<Vec<_>>().join("; "),
        );
        row
    };
    screen.table(&["PARTITION", "PROJECT", "BRANCH", "PATH", "MAX REQUESTS", ""], items(found).iter().map(row));
}

pub fn targets(found: &Value, screen: &Screen) {
    let row = |one: &Value| {
        let seats = given(&one["capacity"]).map_or_else(|| "any".to_owned(), |capacity| format!("{} of {capacity}", text(&one["used"])));
        let closed = given(&one["closed_at"]).map(|_| "closed".to_owned()).unwrap_or_default();
        vec![text(&one["target_key"]), text(&one["partition"]), seats, closed]
    };
    screen.table(&["TARGET", "PARTITION", "SEATS", ""], items(found).iter().map(row));
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_dry_run_without_a_difference_announces_no_changes() {
        let headline_of = |after: Value| headline("dry_run", differences(&json!({ "capacity": 3, "version": 1 }), &after).is_empty());
        assert_eq!(headline_of(json!({ "capacity": 4, "version": 2 })), "Nothing was changed. The command would change:");
        assert_eq!(headline_of(json!({ "capacity": 3, "version": 2 })), "No change is needed: the state is already as ordered.");
    }
}
