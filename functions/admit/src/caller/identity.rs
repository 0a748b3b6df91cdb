//! Reads a caller's identity from the verified claims of a company token. Lambda and `muster serve` both use it.

use adapters::config::{ClaimNames, OperatorRule, claim};
use adapters::problem::Problem;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use model::ids::{Principal, SubjectId};
use model::rules::{Identity, Kind};
use serde_json::{Map, Value};
use shared::transactions::access::names::NAMES_MAX;

const OVERAGE: &str = "Your token lists no groups, because you are in too many groups for Microsoft Entra ID (groups overage). \
    Ask an administrator to send only the groups that are assigned to the application, or to use app roles.";

/// # Errors
/// Why the claims name no caller.
pub fn signed_in(claims: Map<String, Value>, names: &ClaimNames, operators: Option<&OperatorRule>) -> Result<Identity, String> {
    let sub = claims.get("sub").and_then(Value::as_str).ok_or("the token has no claim sub")?;
    let principal = Principal::parse(sub).map_err(|why| why.to_string())?;
    check_member(&claims, names)?;
    let groups = match claim(&claims, &names.groups) {
        Some(Value::Array(groups)) => groups.iter().filter_map(Value::as_str).map(str::to_owned).collect(),
        Some(Value::String(group)) => vec![group.clone()],
        _ => Vec::new(),
    };
    let is_operator = operators.is_some_and(|rule| rule.is_met_by(&claims));
    let person = person(&claims, names).ok();
    let claimed_names = claimed_names(&claims, names).into_iter().flatten().collect();
    Ok(Identity { kind: Kind::SignedIn, person, claimed_names, groups, claims, is_operator, ..Identity::named(principal) })
}

/// The refusal does not tell a stranger which value is required.
fn check_member(claims: &Map<String, Value>, names: &ClaimNames) -> Result<(), String> {
    if let Some(name) = names.members.lacking(claims) {
        let note = if has_overage(claims) { " (it lists no groups, because of a groups overage)" } else { "" };
        return Err(format!(
            "only members may sign in, and your account is not listed as one; ask an operator to check its claim {name}{note}"
        ));
    }
    // A stranger can enter any address.
    names.members.names().try_for_each(|name| check_verified(claims, name, &format!("in the claim {name}"), names))
}

fn has_overage(claims: &Map<String, Value>) -> bool {
    claim(claims, "_claim_names.groups").is_some() || flag(claims, "hasgroups") == Some(true)
}

/// Why the caller may have fewer rights than they expect, as sentences for the caller.
pub fn warnings(identity: &Identity, names: &ClaimNames) -> Vec<String> {
    if !matches!(identity.kind, Kind::SignedIn) {
        return Vec::new();
    }
    let claims = &identity.claims;
    let no_person = person(claims, names).err().map(|why| format!("Muster does not know which person you are, because {why}."));
    let not_linked = claimed_names(claims, names).into_iter().filter_map(Result::err);
    let not_linked = not_linked.map(|why| format!("Muster ignores another name of yours, because {why}."));
    no_person.into_iter().chain(not_linked).chain(has_overage(claims).then(|| OVERAGE.to_owned())).collect()
}

/// Adds the caller's warnings to a refusal, because they may be its cause.
pub fn explained(mut refusal: Problem, warnings: &[String]) -> Problem {
    if refusal.kind.status == 403 && !warnings.is_empty() {
        refusal.detail = format!("{}. {}", refusal.detail.trim_end_matches('.'), warnings.join(" "));
    }
    refusal
}

/// The claims of a JWT. Its signature is not checked.
pub fn unverified_claims(token: &str) -> Option<Map<String, Value>> {
    let [_, payload, _] = token.split('.').collect::<Vec<_>>()[..] else { return None };
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(payload.trim_end_matches('=')).ok()?).ok()
}

fn person(claims: &Map<String, Value>, names: &ClaimNames) -> Result<SubjectId, String> {
    let name = names.person.as_deref().ok_or("the setting PERSON_CLAIM is not set")?;
    let text = claim(claims, name).and_then(Value::as_str).ok_or_else(|| format!("your token has no text in the claim {name}"))?;
    verified_name(claims, name, text, names)
}

/// The names in the claim for other names, which is a text or a list. An error says why a name does not count.
fn claimed_names(claims: &Map<String, Value>, names: &ClaimNames) -> Vec<Result<SubjectId, String>> {
    let Some(name) = names.other_names.as_deref() else { return Vec::new() };
    let values = match claim(claims, name) {
        Some(Value::Array(values)) => values.iter().collect(),
        other => Vec::from_iter(other),
    };
    let texts = values.into_iter().filter_map(Value::as_str).filter(|text| !text.is_empty());
    texts.take(NAMES_MAX).map(|text| verified_name(claims, name, text, names)).collect()
}

/// `text` is a value of the claim `name`.
fn verified_name(claims: &Map<String, Value>, name: &str, text: &str, names: &ClaimNames) -> Result<SubjectId, String> {
    let person = SubjectId::parse(text).map_err(|why| format!("the claim {name} of your token is not a valid name ({why})"))?;
    check_verified(claims, name, text, names)?;
    Ok(person)
}

/// A claim with an address counts only if the issuer has verified the address.
fn check_verified(claims: &Map<String, Value>, name: &str, text: &str, names: &ClaimNames) -> Result<(), String> {
    let verified = [flag(claims, "email_verified"), flag(claims, &format!("{name}_verified"))];
    let is_address = name.to_lowercase().ends_with("email");
    if is_address && verified.contains(&Some(false)) {
        return Err(format!("the sign-in service has not verified your address {text}"));
    }
    if is_address && !verified.contains(&Some(true)) && !names.assumes_verified {
        return Err(format!(
            "your token lacks the claim email_verified for your address {text}. If the sign-in service never sends it, and users cannot \
             choose their addresses, an operator can set ASSUME_EMAIL_VERIFIED=true"
        ));
    }
    Ok(())
}

/// Some issuers write `true` and `false` as text.
fn flag(claims: &Map<String, Value>, name: &str) -> Option<bool> {
    let value = claim(claims, name)?;
    value.as_bool().or_else(|| value.as_str()?.to_lowercase().parse().ok())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The person, the groups and the warnings of a token with these claims.
    fn read(person: Option<&str>, mut claims: Value) -> (Option<String>, Vec<String>, String) {
        claims["sub"] = json!("00ueve");
        let names = ClaimNames { person: person.map(str::to_owned), groups: "realm_access.roles".into(), ..ClaimNames::default() };
        let identity = signed_in(claims.as_object().expect("an object").clone(), &names, None).expect("a caller");
        let warnings = warnings(&identity, &names).join(" ");
        (identity.person.map(|person| person.to_string()), identity.groups, warnings)
    }

    #[test]
    fn the_configured_claims_name_the_person_and_the_groups() {
        let claims = json!({ "email": "eve@example.com", "email_verified": true, "groups": ["other"], "realm_access": { "roles": ["dev", "Platform Admins"] } });
        assert_eq!(
            read(Some("email"), claims),
            (Some("eve@example.com".into()), vec!["dev".into(), "Platform Admins".into()], String::new())
        );
        let unverified = json!({ "preferred_username": "eve", "email_verified": false });
        assert_eq!(read(Some("preferred_username"), unverified).0.as_deref(), Some("eve"));
    }

    #[test]
    fn other_names_are_a_text_or_a_list_and_an_address_must_be_verified() {
        for (name, claims, expected) in [
            ("login", json!({ "login": "eve" }), vec!["eve"]),
            ("login", json!({ "login": ["eve", 7, "", "..", "eve-gl"] }), vec!["eve", "eve-gl"]),
            ("email", json!({ "email": "eve@example.com", "email_verified": true }), vec!["eve@example.com"]),
            ("email", json!({ "email": "eve@example.com" }), vec![]),
        ] {
            let names = ClaimNames { other_names: Some(name.to_owned()), ..ClaimNames::default() };
            let found = claimed_names(claims.as_object().expect("claims"), &names);
            assert_eq!(found.iter().flatten().map(SubjectId::as_str).collect::<Vec<_>>(), expected, "{claims}");
        }
    }

    #[test]
    fn a_token_without_a_verified_name_names_no_person() {
        let own = "https://example.com/email";
        for (name, claims, cause) in [
            (None, json!({ "email": "eve@example.com" }), "PERSON_CLAIM"),
            (Some("email"), json!({}), "no text in the claim email"),
            (Some("email"), json!({ "email": "eve@example.com" }), "ASSUME_EMAIL_VERIFIED"),
            (Some(own), json!({ own: "eve@example.com", "email_verified": "yes" }), "ASSUME_EMAIL_VERIFIED"),
            (Some("email"), json!({ "email": "" }), "not a valid name"),
            (Some("email"), json!({ "email": "eve@example.com", "email_verified": false }), "not verified"),
            (Some("email"), json!({ "email": "eve@example.com", "email_verified": "false" }), "not verified"),
            (Some(own), json!({ own: "eve@example.com", "https://example.com/email_verified": false }), "not verified"),
        ] {
            let (person, _, warnings) = read(name, claims);
            assert!(person.is_none() && warnings.contains(cause), "{person:?}, {warnings:?} instead of {cause:?}");
        }
    }

    #[test]
    fn both_forms_of_the_groups_overage_are_named() {
        for claims in [json!({ "upn": "eve", "_claim_names": { "groups": "src1" } }), json!({ "upn": "eve", "hasgroups": true })] {
            assert_eq!(read(Some("upn"), claims).2, OVERAGE);
        }
    }
}
