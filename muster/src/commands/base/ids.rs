//! Finds the request, the proposal or the batch that a user means by an id, or by its beginning or end.

use model::ids::{IdPart, OperationId};

use super::{describe, lists};
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::screen::SHORT_ID;

/// Most candidates that an error lists.
const CANDIDATES_MAX: usize = 10;
/// If the server does not search, the command compares this number of the caller's newest requests, and as many proposals.
const NEWEST: usize = 500;

pub enum Id {
    Batch(String),
    RequestOrProposal(String),
}

/// A request or a proposal whose id matches.
pub struct Candidate {
    pub id: String,
    /// What it asks for.
    pub what: String,
}

/// The whole id of the one request or proposal that the caller may see, and whose id begins or ends with `typed`.
///
/// # Errors
/// If there is none, or several. A text that cannot be a part of an id is returned as it is, and the server refuses it.
pub async fn whole_id(client: &Client, typed: &str) -> Result<String, Failure> {
    let Ok(part) = IdPart::parse(typed.to_lowercase()) else { return Ok(typed.to_owned()) };
    if OperationId::parse(part.as_str()).is_ok() {
        return Ok(part.to_string());
    }
    let found = match candidates(client, &[("id", Some(part.to_string()))], CANDIDATES_MAX + 1).await {
        // The server refuses a part that very many ids have.
        Err(failure) if failure.name() == "invalid-request" => among_newest(client, &part).await?,
        found => found?,
    };
    only(&part, found)
}

/// As [`whole_id`], for a command that writes.
pub async fn id_to_change(client: &Client, typed: &str) -> Result<String, Failure> {
    check_length(typed)?;
    whole_id(client, typed).await
}

/// A short part with a typing error easily matches another id, and a write cannot be taken back.
pub fn check_length(typed: &str) -> Result<(), Failure> {
    if typed.len() < SHORT_ID && IdPart::parse(typed.to_lowercase()).is_ok() {
        let message = format!("nothing was done, because {typed} is too short for a command that changes something");
        return Err(Failure::new(Kind::Usage, message).then(&format!("Give the last {SHORT_ID} characters of the id, or the whole id.")));
    }
    Ok(())
}

/// A number is that of a batch. But the short form of an id may also have only digits.
pub async fn id_or_batch(client: &Client, typed: &str) -> Result<Id, Failure> {
    let is_number = typed.bytes().all(|byte| byte.is_ascii_digit());
    if is_number && typed.len() < SHORT_ID {
        return Ok(Id::Batch(typed.to_owned()));
    }
    match whole_id(client, typed).await {
        Err(failure) if is_number && failure.kind() == Kind::NotFound => Ok(Id::Batch(typed.to_owned())),
        id => id.map(Id::RequestOrProposal),
    }
}

async fn candidates(client: &Client, filters: &[(&'static str, Option<String>)], limit: usize) -> Result<Vec<Candidate>, Failure> {
    let mut found = Vec::new();
    for one in lists::requests(client, filters, limit).await? {
        let what = format!("{} request: {}", one.status, describe::what(&one.action, &one.subject_id, &one.target_key));
        found.push(Candidate { id: one.typed.operation_id, what });
    }
    for one in lists::proposals(client, filters, limit).await? {
        let what = format!("{} proposal: {}", one.status, describe::what(&one.action, &one.subject_id, &one.target_key));
        found.push(Candidate { id: one.typed.proposal_id, what });
    }
    Ok(found)
}

async fn among_newest(client: &Client, part: &IdPart) -> Result<Vec<Candidate>, Failure> {
    let mut found = candidates(client, &[], NEWEST).await?;
    let has_all = found.len() < NEWEST;
    found.retain(|one| part.matches(&one.id));
    // An older id that was not compared may match, too. Only the short form is random enough to exclude that.
    let is_short_form = |one: &Candidate| part.as_str().len() >= SHORT_ID && one.id.ends_with(part.as_str());
    if !has_all && found.len() < 2 && !found.iter().any(is_short_form) {
        return Err(Failure::new(Kind::Usage, format!("{part} is not enough to find one request or proposal. Give the whole id")));
    }
    Ok(found)
}

/// The id of the one candidate.
///
/// # Errors
/// If there is none, or several.
pub fn only(part: &IdPart, mut found: Vec<Candidate>) -> Result<String, Failure> {
    if found.len() > 1 {
        let mut lines = vec![format!("several ids begin or end with {part}. Give one of them, or its last {SHORT_ID} characters:")];
        lines.extend(found.iter().take(CANDIDATES_MAX).map(|one| format!("  {}  {}", one.id, one.what)));
        if found.len() > CANDIDATES_MAX {
            lines.push("  and more".to_owned());
        }
        return Err(Failure::new(Kind::Usage, lines.join("\n")));
    }
    found.pop().map(|one| one.id).ok_or_else(|| {
        let message = format!("you can see no request or proposal whose id begins or ends with {part}. An old one needs its whole id, and a promotion that or its last 8 characters");
        Failure::new(Kind::NotFound, message).then("List your requests: muster list\nList the proposals that wait for you: muster inbox")
    })
}
