//! Sends a grant or a revoke, and explains the answer.

use std::path::{Path, PathBuf};

use api::admissions::{Admitted, NewRequest};
use api::offers::OfferedRule;
use clap::Args;
use model::moment::{Moment, Span};
use model::state::{Action, OperationStatus};
use serde_json::Value;

use super::spelling;
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::repository::WhichRepository;
use crate::commands::base::send_request::Sending;
use crate::commands::base::{access_list, confirm, describe, lists, options};
use crate::input;
use crate::moment::{at, seconds_until};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Asking {
    /// The change to make, instead of that of the partition's template: a JSON file as in docs/reference/EDITS.md, or - for the standard input
    #[arg(long, value_name = "FILE")]
    change: Option<PathBuf>,
    #[command(flatten)]
    pub(super) repository: WhichRepository,
    #[command(flatten)]
    pub(super) sending: Sending,
}

/// Reads a change from a file, or from the standard input.
fn change(path: &Path) -> Result<Value, Failure> {
    let wrong = |why: String| Failure::new(Kind::Usage, format!("--change {}: {why}", path.display()));
    serde_json::from_str(&input::unicode(path).map_err(wrong)?).map_err(|why| wrong(format!("this is not JSON: {why}")))
}

pub async fn ask(client: &Client, mut request: NewRequest, asking: Asking, screen: &Screen) -> Result<(), Failure> {
    request.change = asking.change.as_deref().map(change).transpose()?;
    let request = asking.sending.completed(request);
    let label = asking.repository.of_access(client, &request.target_key).await?;
    let mut of_present_end = if screen.is_json() { None } else { about_present_end(client, &request).await };
    // With rules, only an operator can withdraw a revoke.
    if request.action == Action::Revoke
        && confirm::can_ask(screen)
        && let Some(loss) = of_present_end.take()
        && !confirm::is_confirmed(&format!("{loss} Revoke the whole access"))
    {
        return Err(Failure::new(Kind::No, "nothing was done"));
    }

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
    let attributes = describe::attributes(&request.attributes).map(|words| format!(" ({words})")).unwrap_or_default();
    let end = match (request.expires_at.as_deref(), request.duration_s) {
        (Some("never"), _) => " without an end".to_owned(),
        (Some(end), _) => format!(" until {}", at(end)),
        (None, Some(seconds)) => format!(" for {}", Span(seconds)),
        (None, None) => String::new(),
    };
    format!("{}{attributes}{end}", describe::what(&request.action, &request.subject_id, &request.target_key))
}

/// What happens when the time of a grant is over.
fn at_its_end(request: &NewRequest) -> Option<String> {
    let words = match request.expires_at.as_deref() {
        _ if request.temporary => "After that time the access ends. If the person had an access before, its role and end return.",
        None | Some("never") => return None,
        Some(_) => {
            "Then the whole access ends, also if the person had it before, unless this extends a role from --for. \
            With --for, the earlier role would return."
        }
    };
    Some(words.to_owned())
}

/// A note if the grant keeps the end of the access or has an earlier one, and if a revoke takes away a role that would have returned.
/// The caller must be allowed to read the access.
async fn about_present_end(client: &Client, request: &NewRequest) -> Option<String> {
    if request.temporary || request.expires_at.as_deref() == Some("never") {
        return None;
    }
    let filters = [("subject", Some(request.subject_id.clone())), ("target", Some(request.target_key.clone()))];
    let access = lists::accesses(client, &filters, 1).await.ok()?.pop()?;
    if request.action == Action::Revoke {
        let roles = access_list::afterwards(&access.afterwards)?;
        return Some(format!("This also removes what would have returned: {roles}. --only-temporary ends only a temporary role."));
    }

    let present_end = access.expires_at;
    let Some(asked) = &request.expires_at else {
        let end = access_list::with_afterwards(at(&present_end?), &access.afterwards);
        return Some(format!("The present end stays: {end}. --until sets another end."));
    };
    let asked = Moment::parse(asked).ok()?;
    let present = match present_end {
        Some(end) if Moment::parse(&end).ok()?.unix_s() <= asked.unix_s() => return None,
        Some(end) => format!("lasts until {}", at(&end)),
        None => "has no end".to_owned(),
    };
    Some(format!("This shortens the access, which {present}."))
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
