//! Typed values of variables.

use std::fmt;

use serde_json::Value;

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
    /// Whether the claim is the value, or a list with exactly this entry.
    pub fn is_met_by(&self, claim: &Value) -> bool {
        match claim {
            Value::Array(entries) => entries.iter().any(|entry| entry.as_str() == Some(&self.value)),
            Value::String(text) => self.is_met_by_text(text),
            _ => false,
        }
    }

    /// Some issuers write a list as one text: `a,b`, `[a, b]` or `["a","b"]`. A space separates only scopes, because the name of a group
    /// can contain spaces.
    pub fn is_met_by_text(&self, text: &str) -> bool {
        if let Ok(list @ Value::Array(_)) = serde_json::from_str(text) {
            return self.is_met_by(&list);
        }
        let is_scope = ["scope", "scp"].contains(&self.claim.as_str());
        let inside = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
        text == self.value || inside.split(|c: char| c == ',' || (is_scope && c == ' ')).any(|one| one.trim() == self.value)
    }
}

/// Where users sign in: an OpenID Connect provider that issues tokens to this page by PKCE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignIn {
    pub issuer: String,
    pub client_id: String,
    /// `openid` by default.
    pub scope: Option<String>,
    /// Origin of the token endpoint, if it is not the issuer's.
    pub token_origin: Option<String>,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_operator_claim_can_be_a_string_or_a_list() {
        let rule = OperatorRule { claim: "groups".into(), value: "ops".into() };
        for yes in ["ops", "a,ops", "[a, ops, b]", "[ops]", r#"["a","ops"]"#, r#"["a", "ops"]"#, " ops "] {
            assert!(rule.is_met_by(&json!(yes)), "{yes}");
        }
        for no in ["", "[]", "opsx", "xops", "dev-ops", "ops/readers", "OPS", r#"["a"]"#, "former ops", r#"["a,ops"]"#] {
            assert!(!rule.is_met_by(&json!(no)), "{no}");
        }
        assert!(rule.is_met_by(&json!(["a", "ops"])) && !rule.is_met_by(&json!(["former ops", "a,ops"])));
        assert!(OperatorRule { claim: "scope".into(), ..rule }.is_met_by(&json!("openid ops")));
    }
}
