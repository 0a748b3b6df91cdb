//! Which accounts of the company's issuer may sign in.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::claim;
use super::reading::Reading;

/// Every account of an issuer can have the same value in these claims.
const COMMON_CLAIMS: [&str; 4] = ["iss", "aud", "azp", "email_verified"];

/// Issuers at which anyone can get an account, without the scheme.
const PUBLIC_ISSUERS: [&str; 22] = [
    "accounts.google.com",
    "agent.buildkite.com",
    "app.terraform.io",
    "appleid.apple.com",
    "codeberg.org",
    "discord.com",
    "gitea.com",
    "github.com",
    "github.com/login/oauth",
    "gitlab.com",
    "huggingface.co",
    "login.live.com",
    // The tenant of all personal accounts.
    "login.microsoftonline.com/9188040d-6c67-4c5b-b112-36a304b66dad",
    "login.microsoftonline.com/common",
    "login.microsoftonline.com/consumers",
    "login.microsoftonline.com/organizations",
    "login.salesforce.com",
    "orcid.org",
    "slack.com",
    "token.actions.githubusercontent.com",
    "www.facebook.com",
    "www.linkedin.com/oauth",
];

/// `MEMBER_CLAIMS`: a token needs each of these claims, with one of its values. The default accepts every account.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MemberClaims(BTreeMap<String, Vec<String>>);

impl MemberClaims {
    /// Reads a table of TOML, or `NAME=VALUE,NAME=VALUE`, which needs no quotes in a variable or a parameter.
    /// `None`: the text is neither, or it would keep nobody out.
    pub fn parse(text: &str) -> Option<Self> {
        let mut claims = BTreeMap::<String, Vec<String>>::new();
        if text.starts_with('{') {
            let document: toml::Table = toml::from_str(&format!("claims = {text}")).ok()?;
            for (name, value) in document.get("claims")?.as_table()? {
                let values = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
                claims.insert(name.clone(), values.iter().map(single).collect::<Option<_>>()?);
            }
        } else {
            for pair in text.split(',') {
                let (name, value) = pair.split_once('=')?;
                if pair.contains(['"', '\'', '[']) {
                    return None;
                }
                claims.entry(name.trim().to_owned()).or_default().push(value.trim().to_owned());
            }
        }
        let has_gap = claims.iter().any(|(name, values)| name.is_empty() || values.is_empty() || values.iter().any(String::is_empty));
        if has_gap || claims.keys().all(|name| COMMON_CLAIMS.contains(&name.as_str())) {
            return None;
        }
        Some(Self(claims))
    }

    /// The text of the setting, with `new` in the place of the claim `old`. The other claims stay.
    pub fn replaced(mut self, old: &str, new: Self) -> String {
        self.0.remove(old);
        self.0.extend(new.0);
        let pairs: Vec<String> =
            self.0.iter().flat_map(|(name, values)| values.iter().map(move |value| format!("{name}={value}"))).collect();
        let text = pairs.join(",");
        if Self::parse(&text).as_ref() == Some(&self) {
            return text;
        }
        let pairs: Vec<String> =
            self.0.into_iter().map(|(name, values)| format!("{} = {}", Value::from(name), Value::from(values))).collect();
        format!("{{ {} }}", pairs.join(", "))
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// The first claim for which the token has none of the values.
    pub fn lacking(&self, claims: &Map<String, Value>) -> Option<&str> {
        self.names().find(|name| !self.0[*name].iter().any(|wanted| has_claim(claims, name, wanted)))
    }

    /// Whether anyone in the world can sign in, as far as Muster knows the issuer.
    pub(super) fn accept_anyone_at(&self, issuer: &str) -> bool {
        let issuer = issuer.to_lowercase();
        let name = issuer.trim_start_matches("https://").trim_end_matches('/').trim_end_matches("/v2.0");
        self.0.is_empty() && PUBLIC_ISSUERS.contains(&name)
    }
}

fn single(value: &toml::Value) -> Option<String> {
    match value {
        toml::Value::String(text) => Some(text.clone()),
        toml::Value::Integer(_) | toml::Value::Boolean(_) => Some(value.to_string()),
        _ => None,
    }
}

/// Whether a claim is this value, or a list that contains it.
pub fn has_claim(claims: &Map<String, Value>, name: &str, wanted: &str) -> bool {
    claim(claims, name).is_some_and(|value| has(value, wanted))
}

fn has(value: &Value, wanted: &str) -> bool {
    match value {
        Value::Array(values) => values.iter().any(|one| has(one, wanted)),
        Value::String(text) => text == wanted,
        Value::Number(number) => number.to_string() == wanted,
        Value::Bool(flag) => flag.to_string() == wanted,
        Value::Null | Value::Object(_) => false,
    }
}

impl Reading<'_> {
    pub fn member_claims(&mut self) -> MemberClaims {
        let wanted = "claims that only your members have, as hd=example.com or { groups = [\"dev\", \"ops\"] }; in braces, quote a name \
            that contains dots";
        self.parsed("MEMBER_CLAIMS", wanted, MemberClaims::parse).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_mean_the_same_and_a_setting_without_effect_is_refused() {
        let table = MemberClaims::parse(r#"{ "org.id" = 7, groups = ["dev", "Platform Admins"] }"#).expect("claims");
        assert_eq!(MemberClaims::parse("groups=dev, org.id = 7,groups=Platform Admins"), Some(table));
        for wrong in ["{}", "acme", "hd=", "=acme", "hd=a,", "hd=\"a\"", "{ hd = [] }", "{ org.id = 7 }", "aud=muster,email_verified=true"]
        {
            assert_eq!(MemberClaims::parse(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn new_groups_leave_a_claim_that_needs_quotes() {
        let read = |text: &str| MemberClaims::parse(text).expect(text);
        let text = read(r#"{ groups = "dev", "org.name" = "Acme, Inc" }"#).replaced("groups", read("groups=qa"));
        assert_eq!(read(&text), read(r#"{ groups = "qa", "org.name" = "Acme, Inc" }"#));
    }

    #[test]
    fn a_public_issuer_accepts_anyone_until_claims_are_required() {
        let members = MemberClaims::parse("hd=example.com").expect("claims");
        for issuer in ["https://GitLab.com/", "accounts.google.com", "https://login.microsoftonline.com/common/v2.0"] {
            assert!(MemberClaims::default().accept_anyone_at(issuer) && !members.accept_anyone_at(issuer), "{issuer}");
        }
        for issuer in ["https://gitlab.com.example.com", "https://login.microsoftonline.com/1234/v2.0"] {
            assert!(!MemberClaims::default().accept_anyone_at(issuer), "{issuer}");
        }
    }
}
