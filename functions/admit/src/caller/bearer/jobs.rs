//! CI jobs, which sign in with the OIDC tokens of their CI system.

use std::collections::BTreeMap;

use adapters::address::is_protected;
use adapters::config::{Issuer, has_claim};
use model::ids::Principal;
use model::rules::{Identity, Kind};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use serde::Deserialize;
use serde_json::{Map, Value};
use sha2::{Digest, Sha256};

use super::tokens::Token;

/// Characters that a principal cannot contain. The name of a branch or an environment in `sub` can.
const ESCAPED: &AsciiSet = &CONTROLS.add(b' ').add(b'%');
const NAME_CHARS_MAX: usize = 32;
/// The principal of each job begins with it.
pub const PREFIX: &str = "job:";

/// An entry `[[job_issuer]]` of the configuration.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JobIssuer {
    /// Its jobs have the principal `job:NAME:SUB`.
    pub name: String,
    url: String,
    audience: String,
    /// A token must have all of these values. A public issuer gives each of its users a token for any audience.
    #[serde(default)]
    claims: BTreeMap<String, toml::Value>,
}

impl JobIssuer {
    pub fn issuer(&self) -> Issuer {
        Issuer { url: self.url.clone(), audiences: vec![self.audience.clone()] }
    }

    /// Whether the claims name this issuer.
    pub fn is_named_by(&self, claims: &Map<String, Value>) -> bool {
        claims.get("iss").and_then(Value::as_str) == Some(&self.url)
    }

    /// Whether the claims name this entry's audience.
    pub fn is_audience_of(&self, claims: &Map<String, Value>) -> bool {
        has_claim(claims, "aud", &self.audience)
    }

    /// Whether this name is reserved for jobs of this issuer.
    pub fn reserves(&self, principal: &str) -> bool {
        principal.starts_with(&self.prefix())
    }

    /// The job that has these verified claims.
    ///
    /// # Errors
    /// Why this server does not accept the job.
    pub fn job(&self, claims: Map<String, Value>) -> Result<Identity, String> {
        for (name, wanted) in &self.claims {
            let wanted = wanted.as_str().map_or_else(|| wanted.to_string(), str::to_owned);
            if !has_claim(&claims, name, &wanted) {
                return Err(format!("the claim {name} of the job's token does not have the value that this server requires"));
            }
        }
        let sub = claims.get("sub").and_then(Value::as_str).ok_or("the token has no claim sub")?;
        let prefix = self.prefix();
        // If the name is too long, its digest replaces it. No escaped name contains `%sha`.
        let principal = Principal::parse(format!("{prefix}{}", utf8_percent_encode(sub, ESCAPED)))
            .or_else(|_| Principal::parse(format!("{prefix}%sha256:{}", hex::encode(Sha256::digest(sub)))))
            .map_err(|why| why.to_string())?;
        Ok(Identity { kind: Kind::Job, claims, ..Identity::named(principal) })
    }

    fn prefix(&self) -> String {
        format!("{PREFIX}{}:", self.name)
    }
}

/// The problems of the entries, each with the index of its entry and what to give.
pub fn problems(entries: &[JobIssuer], company: Option<&Issuer>, tokens: &[Token]) -> Vec<(usize, String)> {
    let mut problems = Vec::new();
    for (at, entry) in entries.iter().enumerate() {
        let is_plain = entry.name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
        let is_single = |value: &toml::Value| value.is_integer() || value.is_bool() || value.as_str().is_some_and(|text| !text.is_empty());
        let checks = [
            (is_plain && (1..=NAME_CHARS_MAX).contains(&entry.name.len()), "give it a name of 1 to 32 of the characters A-Z a-z 0-9 . _ -"),
            (entries[..at].iter().all(|earlier| earlier.name != entry.name), "another entry has this name; give each its own"),
            (is_protected(&entry.url), "give as url the claim iss of its tokens, which begins with https://"),
            (!entry.audience.trim().is_empty(), "give an audience, such as the address of Muster"),
            (
                entry.claims.keys().any(|name| !["iss", "aud"].contains(&name.as_str())),
                "all users of the issuer could sign in; require a claim, such as claims = { repository_owner = \"acme\" }",
            ),
            (entry.claims.values().all(is_single), "give each claim one value that is not empty, and quote a name that contains dots"),
            (
                company.is_none_or(|company| company.url != entry.url || !company.audiences.contains(&entry.audience)),
                "its tokens look like those of people; give it an audience that is not in JWT_AUDIENCE",
            ),
            (!tokens.iter().any(|token| entry.reserves(&token.name)), "an API token has a name of its jobs; rename the token"),
        ];
        problems
            .extend(checks.iter().filter(|(holds, _)| !holds).map(|(_, advice)| (at, format!("job_issuer {:?}: {advice}", entry.name))));
    }
    problems
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const ENTRY: &str = "name = 'ci'\nurl = 'https://ci.example.com'\naudience = 'jobs'\nclaims = { owner_id = 7 }";

    fn entry(text: &str) -> JobIssuer {
        toml::from_str(text).expect("an entry")
    }

    #[test]
    fn an_entry_that_would_accept_strangers_is_refused() {
        let company = Issuer { url: "https://ci.example.com".into(), audiences: vec!["people".into()] };
        let tokens = [Token::of("job:old:x", "secret")];
        let found = |entries: &[JobIssuer]| String::from_iter(problems(entries, Some(&company), &tokens).into_iter().map(|(_, why)| why));
        assert_eq!(found(&[entry(ENTRY)]), "");
        assert!(found(&[entry(ENTRY), entry(ENTRY)]).contains("another entry"));
        for (right, wrong, advice) in [
            ("owner_id = 7", "", "require a claim"),
            ("owner_id = 7", "aud = 'jobs'", "require a claim"),
            ("7", "''", "one value"),
            ("'jobs'", "' '", "give an audience"),
            ("'jobs'", "'people'", "JWT_AUDIENCE"),
            ("https", "http", "https://"),
            ("'ci'", "'c:i'", "give it a name"),
            ("'ci'", "'old'", "rename the token"),
        ] {
            let found = found(&[entry(&ENTRY.replace(right, wrong))]);
            assert!(found.contains(advice), "{wrong}: {found}");
        }
    }

    #[test]
    fn every_job_gets_its_own_valid_principal() {
        let name = |sub: &str| {
            let claims = json!({ "sub": sub, "owner_id": "7" }).as_object().expect("an object").clone();
            entry(ENTRY).job(claims).expect("a job").principal.to_string()
        };
        assert_eq!(name("repo:acme/shop:environment:EU prod"), "job:ci:repo:acme/shop:environment:EU%20prod");
        assert_ne!(name("a b"), name("a%20b"));
        assert_ne!(name(&"ü".repeat(200)), name(&"ü".repeat(201)));
    }
}
