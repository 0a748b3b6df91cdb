//! Typed values of variables.

use std::fmt;

use serde_json::{Map, Value};

use super::claim;

/// Where a stack runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// A developer's machine.
    Local,
    Prod,
}

/// A text that does not show in logs.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    pub fn new(value: impl Into<String>) -> Self {
        Self(value.into())
    }

    /// The secret itself, for the one call that needs it.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(hidden)")
    }
}

/// One value in a secret of Secrets Manager that is a JSON object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecretKey {
    /// Name or ARN.
    pub secret: String,
    pub key: String,
}

/// Callers are operators if this claim holds this value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OperatorRule {
    /// Name of a claim of the caller's token.
    pub claim: String,
    pub value: String,
}

impl OperatorRule {
    /// Whether the claim is the value, or a list with exactly this entry. Spaces separate only scopes, because the name of a group can
    /// contain spaces.
    pub fn is_met_by(&self, claims: &Map<String, Value>) -> bool {
        match claim(claims, &self.claim) {
            Some(Value::Array(entries)) => self.is_in(entries),
            Some(Value::String(text)) => *text == self.value || self.is_scope() && text.split(' ').any(|one| one == self.value),
            Some(Value::Bool(flag)) => flag.to_string() == self.value,
            Some(Value::Number(number)) => number.to_string() == self.value,
            _ => false,
        }
    }

    /// Some issuers write a list as one text: `a,b`, `[a, b]` or `["a","b"]`. A space separates only scopes, because the name of a group
    /// can contain spaces.
    pub fn is_met_by_text(&self, text: &str) -> bool {
        if let Ok(Value::Array(entries)) = serde_json::from_str(text) {
            return self.is_in(&entries);
        }
        let inside = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
        text == self.value || inside.split(|c: char| c == ',' || (self.is_scope() && c == ' ')).any(|one| one.trim() == self.value)
    }

    fn is_in(&self, entries: &[Value]) -> bool {
        entries.iter().any(|entry| entry.as_str() == Some(&self.value))
    }

    fn is_scope(&self) -> bool {
        ["scope", "scp"].contains(&self.claim.as_str())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_operator_claim_can_be_a_string_or_a_list() {
        let rule = OperatorRule { claim: "groups".into(), value: "ops".into() };
        for yes in ["ops", "a,ops", "[a, ops, b]", "[ops]", r#"["a","ops"]"#, r#"["a", "ops"]"#, " ops "] {
            assert!(rule.is_met_by_text(yes), "{yes}");
        }
        for no in ["", "[]", "opsx", "xops", "dev-ops", "ops/readers", "OPS", r#"["a"]"#, "former ops", r#"["a,ops"]"#] {
            assert!(!rule.is_met_by_text(no), "{no}");
        }
        assert!(OperatorRule { claim: "scope".into(), ..rule }.is_met_by_text("openid ops"));
    }

    #[test]
    fn an_operator_must_be_in_a_group_with_the_exact_name() {
        let is = |claim: &str, claims: Value| {
            OperatorRule { claim: claim.into(), value: "ops".into() }.is_met_by(claims.as_object().expect("an object"))
        };
        assert!(is("groups", json!({ "groups": "ops" })) && is("realm.roles", json!({ "realm": { "roles": ["dev", "ops"] } })));
        assert!(is("scope", json!({ "scope": "openid ops" })));
        for no in [json!("former ops"), json!("dev-ops"), json!(["x ops", "ops,x"]), json!(null), json!({ "ops": true })] {
            assert!(!is("groups", json!({ "groups": no })), "{no}");
        }
    }
}
