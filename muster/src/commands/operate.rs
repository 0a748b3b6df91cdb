//! Commands of operators. Commands that end a batch ask for confirmation first.

use std::io::{BufRead, IsTerminal, Write};
use std::path::Path;

use clap::ValueEnum;
use serde_json::{Map, Value, json};

use super::look::{given, text};
use super::orders::{Accept, Audit, Ending, OnBatch, Partition, Pause, Plan, Recover, Resume, Round, Signed, Target, Why};
use super::paged::items;
use super::{options, report};
use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::moment::until;
use crate::screen::Screen;
use crate::{input, typed};

type Done = Result<(), Failure>;

/// An event for the function `ops`.
pub(super) fn event(action: &str, members: &[(&str, Value)]) -> Map<String, Value> {
    object(&[&[("action", json!(action))][..], members].concat())
}

/// Leaves out the members that have no value.
pub(super) fn object(members: &[(&str, Value)]) -> Map<String, Value> {
    members.iter().filter(|(_, value)| !value.is_null()).map(|(name, value)| ((*name).to_owned(), value.clone())).collect()
}

/// A member that is sent only if it is true.
pub(super) fn flag(is_set: bool) -> Value {
    json!(is_set.then_some(true))
}

pub(super) fn with(mut event: Map<String, Value>, signed: &Signed) -> Map<String, Value> {
    event.extend(object(&[("reason", json!(signed.reason)), ("dry_run", flag(signed.dry_run))]));
    event
}

/// Sends an order that writes, and shows its changes.
pub(super) async fn order(client: &Client, event: Map<String, Value>, signed: &Signed, screen: &Screen) -> Done {
    let answer = client.order(with(event, signed)).await?;
    screen.answer(&answer, |screen| report::change(&answer, screen));
    Ok(())
}

pub async fn round(client: &Client, round: Round, screen: &Screen) -> Done {
    let members = [("partition", json!(round.partition)), ("max_requests", json!(round.max_requests)), ("dry_run", json!(round.dry_run))];
    let answer = client.order(event("round", &members)).await?;
    screen.answer(&answer, |screen| report::rounds(&answer, screen));
    Ok(())
}

pub async fn plan(client: &Client, plan: Plan, screen: &Screen) -> Done {
    let answer = client.order(event("plan", &[("partition", json!(plan.partition))])).await?;
    screen.answer(&answer, |screen| report::plan(&answer["plan"], screen));
    Ok(())
}

pub async fn why(client: &Client, why: Why, screen: &Screen) -> Done {
    let name = if why.id.bytes().all(|b| b.is_ascii_digit()) { "batch_id" } else { "operation_id" };
    let answer = client.order(event("why", &[(name, json!(why.id))])).await?;
    screen.typed_answer(&answer, report::why)
}

pub async fn pause(client: &Client, pause: Pause, screen: &Screen) -> Done {
    let until = pause.until.as_deref().map(until).transpose().map_err(|why| Failure::new(Kind::Usage, format!("--until {why}")))?;
    let which = if pause.all { ("all", json!(true)) } else { ("partition", json!(pause.partition)) };
    let members = [which, ("until", json!(until)), ("except", json!(pause.except))];
    let answer = client.order(with(event("pause", &members), &pause.signed)).await?;
    screen.answer(&answer, |screen| report::pause(&answer, &pause, screen));
    Ok(())
}

pub async fn resume(client: &Client, resume: Resume, screen: &Screen) -> Done {
    order(client, event("resume", &[("partition", json!(resume.partition))]), &resume.signed, screen).await
}

pub async fn unlock(client: &Client, unlock: super::orders::Unlock, screen: &Screen) -> Done {
    order(client, event("unlock", &[("subject_id", json!(unlock.subject))]), &unlock.signed, screen).await
}

pub async fn bind(client: &Client, bind: super::orders::Bind, screen: &Screen) -> Done {
    let members = [("subject_id", json!(bind.subject)), ("issuer", json!(bind.issuer)), ("sub", json!(bind.sub))];
    order(client, event("bind", &members), &bind.signed, screen).await
}

pub async fn unblock(client: &Client, on: OnBatch, screen: &Screen) -> Done {
    order(client, event("unblock", &[("batch_id", json!(on.batch_id))]), &on.signed, screen).await
}

pub async fn reopen(client: &Client, on: OnBatch, screen: &Screen) -> Done {
    let answer = client.order(with(event("reopen", &[("batch_id", json!(on.batch_id))]), &on.signed)).await?;
    screen.answer(&answer, |screen| report::reopened(&answer["requests"], screen));
    Ok(())
}

pub async fn accept(client: &Client, accept: Accept, screen: &Screen) -> Done {
    let Accept { on, yes } = accept;
    confirm(client, &on.batch_id, "Accept the target branch as it is, and end", yes || on.signed.dry_run).await?;
    order(client, event("accept", &[("batch_id", json!(on.batch_id))]), &on.signed, screen).await
}

/// `abort` and `requeue`.
pub async fn end(client: &Client, action: &str, ending: Ending, screen: &Screen) -> Done {
    let question = if action == "abort" { "Reject all requests, and end" } else { "Let all requests wait again, and end" };
    confirm(client, &ending.batch_id, question, ending.yes || ending.signed.dry_run).await?;
    let members = [("batch_id", json!(ending.batch_id)), ("confirm_not_merged", flag(ending.confirm_not_merged))];
    order(client, event(action, &members), &ending.signed, screen).await
}

/// Shows the batch that would end, and waits for a yes.
async fn confirm(client: &Client, batch_id: &str, question: &str, is_sure: bool) -> Done {
    if is_sure {
        return Ok(());
    }
    agreed(&format!("this ends batch {batch_id}"), async || {
        let batch = client.call(Call::get(format!("/batches/{}", super::look::encoded(batch_id)))).await?;
        let url = given(&batch["merge_request"]["url"]).unwrap_or_else(|| "not yet open on the forge".to_owned());
        Ok(format!("{question} batch {batch_id} ({}, {} requests, {url})", text(&batch["status"]), text(&batch["member_count"])))
    })
    .await
}

/// Asks the person at the terminal, and waits for a yes.
pub(super) async fn agreed(what: &str, question: impl AsyncFnOnce() -> Result<String, Failure>) -> Done {
    if !std::io::stdin().is_terminal() {
        return Err(Failure::new(Kind::Usage, format!("{what}, and there is no terminal to confirm it: add --yes")));
    }
    if is_confirmed(&question().await?) { Ok(()) } else { Err(Failure::new(Kind::No, "nothing was done")) }
}

pub(super) fn is_confirmed(question: &str) -> bool {
    let mut terminal = std::io::stderr();
    let _ = write!(terminal, "{}? [y/N] ", crate::screen::plain(question)).and_then(|()| terminal.flush());
    let mut typed = String::new();
    let read = std::io::stdin().lock().read_line(&mut typed);
    read.is_ok() && matches!(typed.trim().to_lowercase().as_str(), "y" | "yes")
}

pub async fn recover(client: &Client, recover: Recover, screen: &Screen) -> Done {
    let to = recover.to.to_possible_value().map(|value| value.get_name().to_owned());
    order(client, event("recover", &[("operation_id", json!(recover.operation_id)), ("to", json!(to))]), &recover.signed, screen).await
}

pub async fn doctor(client: &Client, screen: &Screen) -> Done {
    let answer = client.order(event("doctor", &[])).await?;
    screen.answer(&answer, |screen| report::doctor(&answer["doctor"], screen));
    if answer["doctor"]["healthy"] == true {
        return Ok(());
    }
    Err(Failure::new(Kind::No, format!("checks with a problem: {}", text(&answer["doctor"]["wrong"]))).shown())
}

pub async fn audit(client: &Client, audit: Audit, screen: &Screen) -> Done {
    let members = [
        ("newest", flag(audit.newest)),
        ("after", json!(audit.after)),
        ("before_batch", json!(audit.before_batch)),
        ("dry_run", flag(audit.dry_run)),
        ("reason", json!("audit by an operator")),
    ];
    let answer = client.order(event("audit", &members)).await?;
    screen.answer(&answer, |screen| report::audit(&answer, screen));
    let accesses = &answer["accesses"];
    let why = if !items(&answer["breaches"]).is_empty() {
        "invariants are broken; docs/RUNBOOK.md says what to do"
    } else if !items(&accesses["differing"]).is_empty() || accesses["without_access"].as_object().is_some_and(|found| !found.is_empty()) {
        "the accesses and the target branch differ; `muster drift` compares all of them"
    } else {
        return Ok(());
    };
    Err(Failure::new(Kind::No, why).shown())
}

pub async fn partition(client: &Client, partition: Partition, screen: &Screen) -> Done {
    let set = match partition {
        Partition::List => {
            let answer = client.order(event("list_partitions", &[])).await?;
            screen.answer(&answer, |screen| report::partitions(&answer["partitions"], screen));
            return Ok(());
        }
        Partition::Split { partition, folders, from, signed } => {
            let members = [("partition", json!(partition)), ("folders", json!(folders)), ("from", json!(from))];
            return order(client, event("split_partition", &members), &signed, screen).await;
        }
        Partition::Set(set) => set,
    };
    let if_given = |list: &[String]| if list.is_empty() { Value::Null } else { json!(list) };
    let members = [
        ("partition", json!(set.partition)),
        ("project", json!(set.project)),
        ("target_branch", json!(set.branch)),
        ("path_template", json!(set.path_template)),
        ("places", json!(set.places.as_deref().map(places).transpose()?)),
        ("allowed_prefixes", if_given(&set.allowed_prefixes)),
        ("labels", if_given(&set.labels)),
        ("reviewers", if_given(&set.reviewers)),
        ("generated_paths", if_given(&set.generated_paths)),
        ("required_checks", json!((set.no_checks || !set.checks.is_empty()).then_some(&set.checks))),
        ("freeze_windows", json!((set.no_freeze || !set.freeze.is_empty()).then_some(&set.freeze))),
        ("freeze_time_zone", json!(set.time_zone)),
        ("closed", json!(set.closed)),
    ];
    let mut event = event("set_partition", &members);
    for pair in &set.settings {
        let (name, value) = typed::pair_of("--set", pair).map_err(|why| Failure::new(Kind::Usage, why))?;
        // Numbers and truth values keep their type; everything else is text.
        event.insert(name.to_owned(), serde_json::from_str(value).unwrap_or_else(|_| json!(value)));
    }
    order(client, event, &set.signed, screen).await.map_err(|failure| options::named(&failure, options::OF_PARTITION))
}

/// Reads a list of places, which may stand below the key `places`.
pub(super) fn places(path: &Path) -> Result<Vec<Value>, Failure> {
    let wrong = |why: String| Failure::new(Kind::Usage, format!("--places {}: {why}", path.display()));
    let text = input::unicode(path).map_err(wrong)?;
    let file = edits::settings(&text, edits::Format::Yaml).map_err(|why| wrong(format!("this is neither YAML nor JSON: {why}")))?;
    let list = file.get("places").unwrap_or(&file);
    if items(list).is_empty() {
        return Err(wrong("the file has no list of places; `muster init` writes one, and --set places=null removes all".to_owned()));
    }
    Ok(items(list).to_vec())
}

pub async fn target(client: &Client, target: Target, screen: &Screen) -> Done {
    match target {
        Target::List { partition } => {
            let answer = client.order(event("list_targets", &[("partition", json!(partition))])).await?;
            screen.answer(&answer, |screen| report::targets(&answer["targets"], screen));
            Ok(())
        }
        Target::Set(set) => {
            let members = [("target_key", json!(set.target)), ("partition", json!(set.partition)), ("closed", json!(set.closed))];
            let mut event = event("set_target", &members);
            if let Some(capacity) = &set.capacity {
                let number = if capacity == "none" { Ok(Value::Null) } else { capacity.parse::<u64>().map(|number| json!(number)) };
                let number =
                    number.map_err(|_| Failure::new(Kind::Usage, format!("--capacity {capacity} is neither a number nor none")))?;
                event.insert("capacity".to_owned(), number);
            }
            order(client, event, &set.signed, screen).await
        }
    }
}
