//! Restores the claims of a token that API Gateway has verified.
//!
//! API Gateway passes each claim as one text, so `["former ops"]` and `["former", "ops"]` both become `[former ops]`. Only the token
//! itself shows lists and objects.

use std::collections::HashMap;

use http::HeaderMap;
use http::header::AUTHORIZATION;
use serde_json::{Map, Value};

use crate::caller::identity::unverified_claims;

/// `passed`: the claims as the authorizer passed them, after it verified the token in `headers`.
pub(crate) fn restore(passed: &HashMap<String, String>, headers: &HeaderMap) -> Map<String, Value> {
    let is_verified = |token: &Map<String, Value>| token.get("sub").and_then(Value::as_str) == passed.get("sub").map(String::as_str);
    let mut token = only_token(headers).filter(is_verified).unwrap_or_default();
    let restored = |(name, text): (&String, &String)| {
        let value = match token.remove(name) {
            Some(value @ (Value::Array(_) | Value::Object(_))) => seen_in(text, value)?,
            Some(value) if text_of(&value) == *text => value,
            _ => without_token(text)?,
        };
        Some((name.clone(), value))
    };
    passed.iter().filter_map(restored).collect()
}

/// `None` unless there is exactly one token, because the authorizer has verified only one.
fn only_token(headers: &HeaderMap) -> Option<Map<String, Value>> {
    let [header] = headers.get_all(AUTHORIZATION).iter().collect::<Vec<_>>()[..] else { return None };
    unverified_claims(header.to_str().ok()?)
}

/// The parts of `value` that occur in `text`. The token only separates the names: it cannot add one that the authorizer has not seen.
fn seen_in(text: &str, value: Value) -> Option<Value> {
    match value {
        Value::Array(entries) => Some(entries.into_iter().filter_map(|entry| seen_in(text, entry)).collect()),
        Value::Object(members) => Some(members.into_iter().filter_map(|(name, member)| Some((name, seen_in(text, member)?))).collect()),
        single => text.contains(&text_of(&single)).then_some(single),
    }
}

fn text_of(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// A list with a space is left out, because its names are not known.
fn without_token(text: &str) -> Option<Value> {
    match text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        Some(inside) => (!inside.contains(' ')).then(|| Value::from(vec![inside])),
        None => Some(text.into()),
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    use serde_json::json;

    use super::*;

    fn token(sub: &str, claim: &Value) -> String {
        format!("Bearer e30.{}.c2ln", URL_SAFE_NO_PAD.encode(json!({ "sub": sub, "claim": claim, "unseen": "x" }).to_string()))
    }

    fn restored(passed: &str, tokens: &[String]) -> Option<Value> {
        let passed = [("sub", "ann"), ("claim", passed)].map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let headers = tokens.iter().map(|token| (AUTHORIZATION, token.parse().expect("a header"))).collect();
        let mut claims = restore(&passed, &headers);
        assert!(!claims.contains_key("unseen"));
        claims.remove("claim")
    }

    #[test]
    fn claims_get_the_form_that_they_have_in_the_token() {
        for (passed, claim) in [
            ("[former ops]", json!(["former ops"])),
            ("[former ops]", json!(["former", "ops"])),
            ("map[roles:[dev Platform Admins]]", json!({ "roles": ["dev", "Platform Admins"] })),
            ("false", json!(false)),
            ("[a, b]", json!("[a, b]")),
        ] {
            assert_eq!(restored(passed, &[token("ann", &claim)]), Some(claim));
        }
    }

    #[test]
    fn only_the_verified_token_separates_the_names() {
        let verified = token("ann", &json!(["former ops"]));
        let other = token("ann", &json!(["former", "ops"]));
        let joined = format!("{other},{verified}");
        let bob = token("bob", &json!(["ops"]));
        for tokens in [vec![], vec!["Bearer x".into()], vec![bob], vec![other.clone(), verified], vec![joined]] {
            assert_eq!(restored("[former ops]", &tokens), None, "{tokens:?}");
        }
        assert_eq!(restored("[dev]", &[other]), Some(json!([])));
        assert_eq!(restored("ann@example.com", &[token("ann", &json!("example.com"))]), Some(json!("ann@example.com")));
        assert_eq!(restored("[ops]", &[]), Some(json!(["ops"])));
    }
}
