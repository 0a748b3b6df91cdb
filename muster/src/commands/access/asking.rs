//! Commands that request something. Each has one idempotency key, so repeated sending has one effect.

use std::path::{Path, PathBuf};
use std::time::Duration;

use api::admissions::{Admitted, NewRequest};
use api::offers::OfferedRule;
use clap::Args;
use model::moment::{Moment, Span};
use model::state::{Action, OperationStatus};
use reqwest::Method;
use serde_json::{Value, json};
use uuid::Uuid;

use super::spelling;
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Call, Client};
use crate::commands::base::repository::WhichRepository;
use crate::commands::base::{lists, look, options, proposals, waiting, wording};
use crate::moment::{at, duration, seconds_until, until};
use crate::screen::Screen;
use crate::{input, typed};

#[derive(Debug, Args)]
pub struct Grant {
    /// The person who gets the access
    subject: String,
    /// What the access is for, such as a team or a database
    target: String,
    /// The role, such as reader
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
    /// What the access is for, such as a team or a database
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
    repository: WhichRepository,
    #[command(flatten)]
    sending: Sending,
}

// Options of every command that sends one request. Clap would show a documentation comment as the help of these commands.
#[derive(Debug, Args)]
pub struct Sending {
    /// Why you ask, for the approvers and the audit
    #[arg(long, short = 'm', value_name = "TEXT", value_parser = not_blank)]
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
    pub key: Option<String>,
    /// Wait until the request has ended, as `watch` does
    #[arg(long)]
    pub wait: bool,
    /// Also wait until the check that applies the files has passed; exit 9 if it fails
    #[arg(long, requires = "wait")]
    applied: bool,
    /// Stop waiting after this time: 90s, 30m or 8h
    #[arg(long, value_parser = crate::moment::timeout, value_name = "DURATION", requires = "wait")]
    timeout: Option<Duration>,
}

pub async fn grant(client: &Client, grant: Grant, screen: &Screen) -> Result<(), Failure> {
    let mut attributes = typed::pairs("--attribute", &grant.attributes).map_err(|why| Failure::new(Kind::Usage, why))?;
    attributes.extend(grant.role.map(|role| ("role".to_owned(), json!(role))));
    let end = grant.until.as_deref().map(until).transpose().map_err(|why| Failure::new(Kind::Usage, format!("--until {why}")))?;
    let request = NewRequest {
        action: Action::Grant.into(),
        subject_id: grant.subject,
        target_key: grant.target,
        attributes,
        temporary: grant.length.is_some(),
        duration_s: grant.length.map(|length| length.as_secs()),
        expires_at: end,
        ..NewRequest::default()
    };
    ask(client, request, grant.asking, screen).await
}

pub async fn revoke(client: &Client, revoke: Revoke, screen: &Screen) -> Result<(), Failure> {
    let request =
        NewRequest { action: Action::Revoke.into(), subject_id: revoke.subject, target_key: revoke.target, ..NewRequest::default() };
    ask(client, request, revoke.asking, screen).await
}

fn not_blank(text: &str) -> Result<String, String> {
    if text.trim().is_empty() { Err("the value is empty".to_owned()) } else { Ok(text.to_owned()) }
}

/// Reads a change from a file, or from the standard input.
fn change(path: &Path) -> Result<Value, Failure> {
    let wrong = |why: String| Failure::new(Kind::Usage, format!("--change {}: {why}", path.display()));
    serde_json::from_str(&input::unicode(path).map_err(wrong)?).map_err(|why| wrong(format!("this is not JSON: {why}")))
}

async fn ask(client: &Client, mut request: NewRequest, asking: Asking, screen: &Screen) -> Result<(), Failure> {
    request.change = asking.change.as_deref().map(change).transpose()?;
    let request = asking.sending.completed(request);
    let label = asking.repository.of_access(client, &request.target_key).await?;
    let of_present_end = if screen.is_json() { None } else { about_present_end(client, &request).await };
    let unusual_role = if screen.is_json() { None } else { spelling::unusual_role(client, &request).await };
    let mut admitted = match asking.sending.post(client, &request).await {
        Ok(admitted) => admitted,
        Err(failure) => return Err(label.explain(explained(client, &failure, &request, screen).await)),
    };
    label.add_to(&mut admitted.json);
    let mut notes: Vec<String> = at_its_end(&request).into_iter().chain(of_present_end).collect();
    if request.action == Action::Grant && !screen.is_json() {
        notes.extend(spelling::doubt(client, &request.target_key, &admitted, screen).await);
    }
    let withdraw = format!("withdraw the request: muster withdraw {}", screen.id(admitted.id()));
    notes.extend(unusual_role.map(|warning| format!("{warning}. If it is a typing error, {withdraw}")));
    if admitted.subject_is_offboarded() {
        notes.push(format!("Warning: {} was offboarded, but gets this access. If that is wrong, {withdraw}", request.subject_id));
    }
    notes.extend(asking.sending.stop(client, &admitted, screen).await);
    asking.sending.show(&admitted, &label.after(&in_words(&request)), &notes, screen);
    let is_merged = matches!(&admitted.typed, Admitted::Request(request) if request.status == OperationStatus::Merged);
    match asking.sending.follow(client, &admitted, screen).await {
        // A person has removed the entry, and this caller may not read the request that stands for that commit.
        Err(failure) if is_merged && matches!(failure.kind(), Kind::NotFound) => {
            screen.answer(&admitted.json, |screen| screen.say("MERGED: the target branch does not have the entry any more."));
            Ok(())
        }
        result => result,
    }
}

/// `grant ann billing (role: reader) for 8h`
fn in_words(request: &NewRequest) -> String {
    let attributes = wording::attributes(&request.attributes).map(|words| format!(" ({words})")).unwrap_or_default();
    let end = match (request.expires_at.as_deref(), request.duration_s) {
        (Some("never"), _) => " without an end".to_owned(),
        (Some(end), _) => format!(" until {}", at(end)),
        (None, Some(seconds)) => format!(" for {}", Span(seconds)),
        (None, None) => String::new(),
    };
    format!("{}{attributes}{end}", wording::what(&request.action, &request.subject_id, &request.target_key))
}

/// What happens when the time of a grant is over.
fn at_its_end(request: &NewRequest) -> Option<String> {
    let words = match request.expires_at.as_deref() {
        _ if request.temporary => "After that time the access ends. If the person had an access before, its role and end return.",
        None | Some("never") => return None,
        Some(_) => "Then the whole access ends, also if the person had it before. With --for, the earlier role would return.",
    };
    Some(words.to_owned())
}

/// A note if the grant keeps the end of the access, or has an earlier one. The caller must be allowed to read the access.
async fn about_present_end(client: &Client, request: &NewRequest) -> Option<String> {
    if request.action != Action::Grant || request.temporary || request.expires_at.as_deref() == Some("never") {
        return None;
    }
    let filters = [("subject", Some(request.subject_id.clone())), ("target", Some(request.target_key.clone()))];
    let present_end = lists::accesses(client, &filters, 1).await.ok()?.pop()?.expires_at;
    let Some(asked) = &request.expires_at else {
        let end = at(&present_end?);
        return Some(format!("The present end stays: {end}. If --for has set it, an earlier role returns then. --until sets another end."));
    };
    let asked = Moment::parse(asked).ok()?;
    let present = match present_end {
        Some(end) if Moment::parse(&end).ok()?.unix_s() <= asked.unix_s() => return None,
        Some(end) => format!("lasts until {}", at(&end)),
        None => "has no end".to_owned(),
    };
    Some(format!("This shortens the access, which {present}."))
}

impl Sending {
    /// Adds the members that every request has.
    pub fn completed(&self, request: NewRequest) -> NewRequest {
        let approval_ref = self.approval.clone();
        let reason = self.reason.clone();
        NewRequest { approval_ref, reason, break_glass: self.break_glass, priority: self.priority, ..request }
    }

    pub async fn post(&self, client: &Client, request: &NewRequest) -> Result<Answer<Admitted>, Failure> {
        let key = self.key.clone().unwrap_or_else(|| format!("muster-{}", Uuid::now_v7()));
        client.read(Call { method: Method::POST, key: Some(&key), body: Some(&json!(request)), ..Call::get("/requests") }).await
    }

    /// The pause or the freeze that stops an admitted request. With `--wait`, the progress names it.
    pub async fn stop(&self, client: &Client, admitted: &Admitted, screen: &Screen) -> Option<String> {
        if self.wait || screen.is_json() || !matches!(admitted, Admitted::Request(_)) {
            return None;
        }
        let request = look::request(client, admitted.id()).await.ok()?;
        let waits = request.details.waits.as_ref().filter(|waits| matches!(waits.code.as_str(), "paused" | "frozen"))?;
        Some(format!("It waits, because {}", wording::waiting_for(waits, &request.partition)))
    }

    /// Prints the answer to an admitted request. `asked` describes the request, and each note gets a line below it.
    pub fn show(&self, admitted: &Answer<Admitted>, asked: &str, notes: &[String], screen: &Screen) {
        let id = screen.id(admitted.id());
        let mut notes = notes.to_vec();
        let (kind, status, is_repeated) = match &admitted.typed {
            Admitted::Request(request) => ("Request", request.status.to_string(), request.duplicate),
            Admitted::Proposal(proposal) => {
                // With --wait, the progress names the owners.
                if !self.wait {
                    notes.push(proposals::who_must_approve(proposal.needed, &proposal.deadline, &proposal.approvers));
                }
                ("Proposal", proposal.status.to_string(), proposal.duplicate)
            }
            Admitted::EndedProposal { status, .. } => {
                let said = format!("There is no access to revoke. Its proposal {id} is now {status}.");
                return screen.answer(&admitted.json, |screen| screen.say(&said));
            }
        };
        let notes: String = notes.iter().map(|note| format!("\n{note}")).collect();
        if self.wait {
            return screen.say(&format!("{kind} {id}: {asked}{notes}"));
        }
        let again = if is_repeated { " (it was requested before)" } else { "" };
        screen.answer(&admitted.json, |screen| {
            screen.say(&format!("{kind} {id} is {status}{again}: {asked}{notes}\nFollow it: muster watch {id}"))
        });
    }

    /// With `--wait`: watches the request or the proposal until it ends.
    pub async fn follow(&self, client: &Client, admitted: &Admitted, screen: &Screen) -> Result<(), Failure> {
        if !self.wait || matches!(admitted, Admitted::EndedProposal { .. }) {
            return Ok(());
        }
        waiting::follow(client, admitted.id(), waiting::Goal::of(self.applied), self.timeout, screen).await
    }
}

/// The longest time that the rules allow, if each rule for this grant has a limit, and the request exceeds it.
async fn exceeded_limit(client: &Client, request: &NewRequest) -> Option<Span> {
    if request.action != Action::Grant {
        return None;
    }
    let filters = [("target", Some(request.target_key.clone())), ("subject", Some(request.subject_id.clone()))];
    let offer = lists::offers(client, &filters, 1).await.ok()?.pop()?;
    let role = request.attributes.get("role").and_then(Value::as_str);
    let has_role = |rule: &OfferedRule| role.is_none_or(|role| rule.roles.iter().any(|allowed| allowed.matches_text(role)));
    let rules = offer.rules.iter().filter(|rule| rule.break_glass == request.break_glass && has_role(rule));
    let longest_s = rules.map(|rule| rule.longest_s).collect::<Option<Vec<u64>>>()?.into_iter().max()?;
    let asked_s = request.duration_s.or_else(|| seconds_until(request.expires_at.as_ref()?));
    asked_s.is_none_or(|asked_s| asked_s > longest_s).then_some(Span(longest_s))
}

/// Words a refusal with the options of the command, and adds the next step.
async fn explained(client: &Client, failure: &Failure, request: &NewRequest, screen: &Screen) -> Failure {
    let failure = options::named(failure, &[]);
    match failure.name() {
        "unknown-target" => spelling::refused(client, failure, &request.target_key).await,
        "not-allowed" => match exceeded_limit(client, request).await {
            Some(longest) => failure.then(&format!("Ask with --for {longest}, or for a shorter time.")),
            None => spelling::refused(client, failure, &request.target_key).await,
        },
        "binding-held" => match failure.facts().binding.flatten().and_then(|access| access.operation_id) {
            Some(id) => failure.then(&format!("Show the request that caused this state: muster show {}", screen.id(&id))),
            None => failure,
        },
        "proposal-open" => {
            failure.then("List your proposals: muster inbox --mine. To ask for something else, withdraw the open one first.")
        }
        _ => failure,
    }
}
