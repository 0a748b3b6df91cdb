//! Commands that request something. Each has one idempotency key, so repeated sending has one effect.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use reqwest::Method;
use serde_json::{Map, Value, json};
use shared::moment::{Moment, Span};
use uuid::Uuid;

use super::look::{given, pages, text};
use super::operate::{flag, object};
use super::proposals;
use super::watch::{self, Watch};
use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::moment::{duration, until};
use crate::screen::Screen;
use crate::{input, typed};

#[derive(Debug, Args)]
pub struct Grant {
    /// The person who gets the access
    subject: String,
    /// The target of the access
    target: String,
    /// The attribute `role` of the access
    #[arg(long, value_parser = not_blank)]
    role: Option<String>,
    /// Another attribute; repeat the option for several attributes
    #[arg(long = "attribute", value_name = "NAME=VALUE")]
    attributes: Vec<String>,
    /// End of the access: 8h, 30d, 2027-01-31, a time with its zone, or never
    #[arg(long, value_name = "WHEN")]
    until: Option<String>,
    /// Give the access only for this time, such as 8h or 30d, from its approval; then the earlier role returns, or a new access ends
    #[arg(long = "for", value_name = "DURATION", value_parser = duration, conflicts_with = "until")]
    length: Option<Duration>,
    #[command(flatten)]
    asking: Asking,
}

#[derive(Debug, Args)]
pub struct Revoke {
    /// The person who loses the access
    subject: String,
    /// The target of the access
    target: String,
    #[command(flatten)]
    asking: Asking,
}

#[derive(Debug, Args)]
struct Asking {
    /// The change to make, instead of that of the partition's template: a JSON file as in docs/reference/EDITS.md, or - for the standard input
    #[arg(long, value_name = "FILE")]
    change: Option<PathBuf>,
    #[command(flatten)]
    sending: Sending,
}

// Options of every command that sends one request. Clap would show a documentation comment as the help of these commands.
#[derive(Debug, Args)]
pub struct Sending {
    /// Why you ask, for the approvers and the audit
    #[arg(long, value_name = "TEXT", value_parser = not_blank)]
    reason: Option<String>,
    /// In an emergency: use a break-glass rule, which needs no approval and tells the owners
    #[arg(long, requires = "reason")]
    break_glass: bool,
    /// Reference of an approval outside Muster, such as a ticket; Muster does not check it
    #[arg(long, value_name = "REFERENCE")]
    approval: Option<String>,
    /// Priority: each step counts as five minutes of waiting time
    #[arg(long, value_name = "0-9")]
    priority: Option<u8>,
    /// Idempotency key: set it in a script that may run this command again [default: a new key]
    #[arg(long)]
    key: Option<String>,
    /// Wait until the request has ended, as `watch` does
    #[arg(long)]
    pub wait: bool,
    /// Stop waiting after this time: 90s, 30m or 8h
    #[arg(long, value_parser = duration, value_name = "DURATION", requires = "wait")]
    timeout: Option<Duration>,
}

pub async fn grant(client: &Client, grant: Grant, screen: &Screen) -> Result<(), Failure> {
    let mut attributes = typed::pairs("--attribute", &grant.attributes).map_err(|why| Failure::new(Kind::Usage, why))?;
    attributes.extend(grant.role.map(|role| ("role".to_owned(), json!(role))));
    let end = grant.until.as_deref().map(until).transpose().map_err(|why| Failure::new(Kind::Usage, format!("--until {why}")))?;
    let body = object(&[
        ("attributes", json!((!attributes.is_empty()).then_some(attributes))),
        ("temporary", flag(grant.length.is_some())),
        ("duration_s", json!(grant.length.map(|length| length.as_secs()))),
        ("expires_at", json!(end)),
    ]);
    ask(client, "grant", grant.subject, grant.target, body, grant.asking, screen).await
}

pub async fn revoke(client: &Client, revoke: Revoke, screen: &Screen) -> Result<(), Failure> {
    ask(client, "revoke", revoke.subject, revoke.target, Map::new(), revoke.asking, screen).await
}

fn not_blank(text: &str) -> Result<String, String> {
    if text.trim().is_empty() { Err("the value is empty".to_owned()) } else { Ok(text.to_owned()) }
}

/// Reads a change from a file, or from the standard input.
fn change(path: &Path) -> Result<Value, Failure> {
    let wrong = |why: String| Failure::new(Kind::Usage, format!("--change {}: {why}", path.display()));
    serde_json::from_str(&input::unicode(path).map_err(wrong)?).map_err(|why| wrong(format!("this is not JSON: {why}")))
}

async fn ask(
    client: &Client,
    action: &str,
    subject: String,
    target: String,
    mut body: Map<String, Value>,
    asking: Asking,
    screen: &Screen,
) -> Result<(), Failure> {
    if let Some(path) = &asking.change {
        body.insert("change".to_owned(), change(path)?);
    }
    let body = asking.sending.body(action, &subject, &target, body);
    let shortened = if screen.is_json() { None } else { shortening(client, &body).await };
    let admitted = match asking.sending.post(client, &body).await {
        Ok(admitted) => admitted,
        Err(failure) => return Err(hinted(client, failure, &target).await),
    };
    let id = id_of(&admitted);
    let is_new = admitted["target_is_new"] == true;
    let meant = if screen.is_json() || action != "grant" { None } else { super::look::likely_target(client, &target, &id).await };
    let new = if is_new { "a new target, which no earlier request names" } else { "a target that you have not requested before" };
    let meant = match meant {
        Some(meant) => format!("\n{target} is {new}. If you meant {meant}, withdraw the request: muster withdraw {id}"),
        None if is_new => format!("\n{target} is {new}. If it is a typing error, withdraw the request: muster withdraw {id}"),
        None => String::new(),
    };
    let attributes = given(&body["attributes"]).map(|_| format!(" ({})", admit::csv::words(&body["attributes"])));
    let end = given(&body["expires_at"]).map(|end| if end == "never" { " without an end".to_owned() } else { format!(" until {end}") });
    let end = end.or_else(|| body["duration_s"].as_u64().map(|seconds| format!(" for {}", Span(seconds))));
    let notice = given(&admitted["notice"]).map(|notice| format!("\n{notice}"));
    let asked = format!("{action} {subject} {target}{}", [attributes, end, shortened, notice].into_iter().flatten().collect::<String>());
    asking.sending.show(&admitted, &asked, &meant, screen);
    asking.sending.follow(client, &admitted, screen).await
}

/// A line of warning, if the request has an earlier end than the access, and the caller may read the access.
async fn shortening(client: &Client, body: &Value) -> Option<String> {
    let end = |one: &Value| Moment::parse(one["expires_at"].as_str()?).ok();
    let asked = end(body)?;
    let filters = [("subject", given(&body["subject_id"])), ("target", given(&body["target_key"]))];
    let access = pages(client, "/accesses", "accesses", &filters, 1).await.ok()?.pop()?;
    let present = given(&access["expires_at"]).map_or_else(|| "has no end".to_owned(), |present| format!("lasts until {present}"));
    end(&access).is_none_or(|present| asked.unix_s() < present.unix_s()).then(|| format!("\nThis shortens the access, which {present}"))
}

/// The id of the admitted request, or else of the proposal.
fn id_of(admitted: &Value) -> String {
    given(&admitted["operation_id"]).unwrap_or_else(|| text(&admitted["proposal_id"]))
}

/// Whether a revoke found no access, and has only ended the open proposal for it.
pub fn has_ended_proposal(admitted: &Value) -> bool {
    admitted["operation_id"].is_null() && admitted["status"] == "REFUSED"
}

impl Sending {
    /// The body of a request: these members, and those that every request has.
    pub fn body(&self, action: &str, subject: &str, target: &str, mut members: Map<String, Value>) -> Value {
        members.extend(object(&[
            ("subject_id", json!(subject)),
            ("target_key", json!(target)),
            ("action", json!(action)),
            ("approval_ref", json!(self.approval)),
            ("reason", json!(self.reason)),
            ("break_glass", flag(self.break_glass)),
            ("priority", json!(self.priority)),
        ]));
        Value::Object(members)
    }

    pub async fn post(&self, client: &Client, body: &Value) -> Result<Value, Failure> {
        let key = self.key.clone().unwrap_or_else(|| format!("muster-{}", Uuid::now_v7()));
        client.call(Call { method: Method::POST, path: "/requests".into(), query: Vec::new(), key: Some(&key), body: Some(body) }).await
    }

    /// Prints the answer to an admitted request. `asked` describes the request, and `hint` follows at the end.
    pub fn show(&self, admitted: &Value, asked: &str, hint: &str, screen: &Screen) {
        let (id, is_proposal) = (id_of(admitted), admitted["operation_id"].is_null());
        let kind = if is_proposal { "Proposal" } else { "Request" };
        if has_ended_proposal(admitted) {
            return screen
                .answer(admitted, |screen| screen.say(&format!("There is no access to revoke. Its proposal {id} is now REFUSED")));
        } else if self.wait {
            return screen.say(&format!("{kind} {id}: {asked}{hint}"));
        }
        screen.answer(admitted, |screen| {
            let again = if admitted["duplicate"] == true { " (it was requested before with the same key)" } else { "" };
            let status = admitted["status"].as_str().unwrap_or("admitted");
            let owners = if is_proposal { format!("\n{}", proposals::who_must_approve(admitted)) } else { String::new() };
            screen.say(&format!("{kind} {id} is {status}{again}\nAsked: {asked}{owners}\nFollow it: muster watch {id}{hint}"));
        });
    }

    /// With `--wait`: watches the request or the proposal until it ends.
    pub async fn follow(&self, client: &Client, admitted: &Value, screen: &Screen) -> Result<(), Failure> {
        if !self.wait || has_ended_proposal(admitted) {
            return Ok(());
        }
        watch::watch(client, &Watch::of(id_of(admitted), self.timeout), screen).await
    }
}

/// Adds the next command to a failure, if the client finds a better one than the server's answer contains.
async fn hinted(client: &Client, failure: Failure, target: &str) -> Failure {
    match failure.name() {
        "unknown-target" => match super::look::known_target(client, target).await {
            Some(meant) => failure.then(&format!("Did you mean {meant}?")),
            None => failure,
        },
        "binding-held" => match failure.to_json()["binding"]["operation_id"].as_str() {
            Some(id) => failure.then(&format!("Show the request that caused this state: muster show {id}")),
            None => failure,
        },
        "proposal-open" => {
            failure.then("List your proposals: muster inbox --mine. To ask for something else, withdraw the open one first.")
        }
        _ => failure,
    }
}
