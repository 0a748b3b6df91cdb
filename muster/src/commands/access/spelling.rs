//! Notices a target or a role that is probably a typing error, and names the one that the user may have meant.

use std::collections::BTreeSet;

use api::admissions::{Admitted, NewRequest};
use api::problems::RefusalCode;

use crate::client::Client;
use crate::client::failure::Failure;
use crate::commands::base::lists::{self, PAGE};
use crate::near::nearest;
use crate::screen::Screen;

/// Most offered targets that are compared.
const OFFERS_MAX: usize = 500;
/// Most accesses whose roles are compared.
const ACCESSES_MAX: usize = 3 * PAGE;

/// A warning about the target of an admitted grant, if it is new or resembles an earlier one.
pub async fn doubt(client: &Client, typed: &str, admitted: &Admitted, screen: &Screen) -> Option<String> {
    let is_new = matches!(admitted, Admitted::Request(request) if request.target_is_new);
    let withdraw = format!("withdraw the request: muster withdraw {}", screen.id(admitted.id()));
    let earlier = requested_targets(client, Some(admitted.id())).await;
    let new = format!("{typed} is a new target, which no earlier request names");
    match meant(typed, &earlier) {
        Some(meant) if is_new => Some(format!("{new}. If you meant {meant}, {withdraw}")),
        // The caller can have asked for this target before: in a proposal, with the same key, or in a request on a later page.
        Some(meant) => Some(format!("{typed} resembles the target of another request. If you meant {meant}, {withdraw}")),
        None if is_new => Some(format!("{new}. If it is a typing error, {withdraw}")),
        None => None,
    }
}

/// A warning, if the accesses to the target have only other roles than the requested one, and neither a place nor a rule names it.
pub async fn unusual_role(client: &Client, request: &NewRequest) -> Option<String> {
    let typed = request.attributes.get("role")?.as_str().filter(|role| !role.is_empty())?;
    let accesses = lists::accesses(client, &[("target", Some(request.target_key.clone()))], ACCESSES_MAX).await.ok()?;
    // Most requesters see only their own access, which says little about the roles of the target.
    if accesses.iter().all(|access| edits::folded(&access.subject_id) == edits::folded(&request.subject_id)) {
        return None;
    }
    let roles: BTreeSet<&str> = accesses.iter().filter_map(|access| access.attributes.as_ref()?.get("role")?.as_str()).collect();
    if roles.is_empty() || roles.contains(typed) || is_declared(client, request, typed).await {
        return None;
    }
    let roles = Vec::from_iter(roles).join(", ");
    Some(format!("The accesses to {} that Muster shows you have other roles than {typed}: {roles}", request.target_key))
}

async fn is_declared(client: &Client, request: &NewRequest, role: &str) -> bool {
    let filters = [("target", Some(request.target_key.clone())), ("subject", Some(request.subject_id.clone()))];
    let Some(offer) = lists::offers(client, &filters, 1).await.unwrap_or_default().pop() else { return false };
    offer.roles.iter().any(|named| named == role) || offer.rules.iter().flat_map(|rule| &rule.roles).any(|named| named.as_str() == role)
}

/// Adds a similar target to a refusal. To the rules, a mistyped target is one that only the operators' rule for all targets covers.
pub async fn refused(client: &Client, failure: Failure, typed: &str) -> Failure {
    let is_unknown = failure.name() == "unknown-target";
    if !is_unknown && failure.facts().code != Some(RefusalCode::NoRuleForTarget) {
        return failure;
    }
    let offers = lists::offers(client, &[], OFFERS_MAX).await.unwrap_or_default();
    let mut known: Vec<String> = offers.iter().map(|offer| offer.target_key.to_string()).collect();
    known.extend(requested_targets(client, None).await);
    match meant(typed, &known) {
        Some(meant) => failure.then(&format!("Did you mean {meant}?")),
        None if is_unknown || is_among(typed, &known) => failure,
        None => failure.then(&format!("Check the spelling of {typed}. If it is right, ask an operator.")),
    }
}

/// The targets of the caller's newest requests, without that of one request.
async fn requested_targets(client: &Client, without: Option<&str>) -> Vec<String> {
    let requests = lists::requests(client, &[], PAGE).await.unwrap_or_default();
    requests.into_iter().filter(|one| Some(one.operation_id.as_str()) != without).map(|one| one.typed.target_key).collect()
}

fn is_among(typed: &str, targets: &[String]) -> bool {
    targets.iter().any(|one| one.to_lowercase() == typed.to_lowercase())
}

fn meant<'t>(typed: &str, targets: &'t [String]) -> Option<&'t str> {
    if is_among(typed, targets) {
        return None;
    }
    // Names that differ only in their numbers, such as db-1 and db-2, are not typing errors.
    let without_digits = |name: &str| name.chars().filter(|one| !one.is_ascii_digit()).collect::<String>();
    nearest(typed, targets.iter().map(String::as_str).filter(|one| without_digits(one) != without_digits(typed)))
}
