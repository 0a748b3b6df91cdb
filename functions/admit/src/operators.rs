//! Decides from a verified token whether its caller is an operator.
//!
//! API Gateway passes a list as one text with spaces, so `["former ops"]` and `["former", "ops"]` both become `[former ops]`. Only the token
//! itself shows the names.

use std::collections::HashMap;

use adapters::config::OperatorRule;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use lambda_http::http::HeaderMap;
use lambda_http::http::header::AUTHORIZATION;
use serde_json::Value;

/// `claims`: as the authorizer passed them, after it verified the token in `headers`.
pub(crate) fn is_operator(rule: &OperatorRule, claims: &HashMap<String, String>, headers: &HeaderMap) -> bool {
    let Some(text) = claims.get(&rule.claim) else { return false };
    let Some(inside) = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) else { return rule.is_met_by_text(text) };
    match payload(headers).filter(|token| token["sub"].as_str() == claims.get("sub").map(String::as_str)) {
        // The token only separates the names. It cannot add a name that the authorizer has not seen.
        Some(token) => inside.contains(&rule.value) && rule.is_met_by(&token[&rule.claim]),
        None => inside == rule.value && !inside.contains(' '),
    }
}

/// The claims of the token. `None` unless there is exactly one token, because the authorizer has verified only one.
fn payload(headers: &HeaderMap) -> Option<Value> {
    let [header] = headers.get_all(AUTHORIZATION).iter().collect::<Vec<_>>()[..] else { return None };
    let [_, payload, _] = header.to_str().ok()?.split('.').collect::<Vec<_>>()[..] else { return None };
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(payload.trim_end_matches('=')).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn token(sub: &str, groups: &[&str]) -> String {
        format!("Bearer e30.{}.c2ln", URL_SAFE_NO_PAD.encode(json!({ "sub": sub, "groups": groups }).to_string()))
    }

    fn decided(group: &str, passed: &str, tokens: &[String]) -> bool {
        let claims = [("sub", "ann"), ("groups", passed)].map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let headers = tokens.iter().map(|token| (AUTHORIZATION, token.parse().expect("a header"))).collect();
        is_operator(&OperatorRule { claim: "groups".into(), value: group.into() }, &claims, &headers)
    }

    #[test]
    fn an_operator_is_in_a_group_with_the_exact_name() {
        let is = |group, groups: &[&str]| decided(group, &format!("[{}]", groups.join(" ")), &[token("ann", groups)]);
        assert!(is("ops", &["former", "ops"]) && !is("ops", &["former ops"]) && !is("ops", &["former,ops"]));
        assert!(is("Platform Admins", &["dev", "Platform Admins"]) && !is("Platform Admins", &["Platform", "Admins"]));
        assert!(decided("ops", "dev,ops", &[]) && decided("ops", "[ops]", &[]) && !decided("ops", "former ops", &[]));
    }

    #[test]
    fn only_the_verified_token_separates_the_names() {
        let (verified, other) = (token("ann", &["former ops"]), token("ann", &["former", "ops"]));
        let joined = format!("{other},{verified}");
        for tokens in [vec![], vec!["Bearer x".into()], vec![token("bob", &["ops"])], vec![other.clone(), verified], vec![joined]] {
            assert!(!decided("ops", "[former ops]", &tokens), "{tokens:?}");
        }
        assert!(!decided("ops", "[dev]", &[other]) && !decided("Platform Admins", "[Platform Admins]", &[]));
    }
}
