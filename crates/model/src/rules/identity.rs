//! What Muster knows about a caller, and how a rule names callers.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::{Group, Pattern};
use crate::ids::{Principal, SubjectId};

/// The verified facts about a caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    pub principal: Principal,
    pub is_operator: bool,
    pub kind: Kind,
    /// From the claim that identifies a person.
    pub person: Option<SubjectId>,
    /// The stored names that are linked to `person`.
    pub other_names: Vec<SubjectId>,
    /// The other names that the token states. They give no right until they are linked.
    pub claimed_names: Vec<SubjectId>,
    pub groups: Vec<String>,
    pub claims: Map<String, Value>,
}

/// How a caller has signed in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// With a token of the company's issuer.
    SignedIn,
    /// With a token of another issuer, such as a CI service.
    Job,
    /// With an API token. The principal is its name.
    Token,
    /// With a signature for AWS, or not at all.
    Other,
}

impl Identity {
    /// A caller of whom only the name is known.
    pub fn named(principal: Principal) -> Self {
        Self {
            principal,
            is_operator: false,
            kind: Kind::Other,
            person: None,
            other_names: Vec::new(),
            claimed_names: Vec::new(),
            groups: Vec::new(),
            claims: Map::new(),
        }
    }

    /// Whether the caller is this person, under any name and in any spelling.
    pub fn is(&self, name: &str) -> bool {
        self.names().any(|own| own.folded() == edits::folded(name))
    }

    /// Only a person approves. A program can have groups, too.
    pub fn is_in(&self, group: &Group) -> bool {
        self.person.is_some() && group.is_among(&self.groups)
    }

    /// All names of the person.
    pub fn names(&self) -> impl Iterator<Item = &SubjectId> {
        self.person.iter().flat_map(|person| std::iter::once(person).chain(&self.other_names))
    }

    /// The person, or else the principal.
    pub fn name(&self) -> &str {
        self.person.as_ref().map_or(self.principal.as_str(), SubjectId::as_str)
    }
}

/// An item of `callers` or `readers`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Value", into = "Value")]
pub enum Callers {
    /// Every signed-in person.
    Everyone,
    Operators,
    /// The approvers of the target's rules for accesses. For a change, those of all its rules.
    Owners,
    Person(Pattern),
    Group(String),
    Token(String),
    /// By the principal: the `sub` of a token, or the ARN of a role.
    Caller(Pattern),
    /// Tokens that have all these claims.
    Claims(BTreeMap<String, Pattern>),
}

impl Callers {
    /// Whether it names a program. `caller:*` names nobody. Claims name no operator, because `operators` may have let that caller in.
    pub(super) fn is_program(&self, is_operator: bool) -> bool {
        match self {
            Self::Token(_) => true,
            Self::Claims(_) => !is_operator,
            Self::Caller(pattern) => pattern.as_str().chars().any(|c| c != '*'),
            Self::Everyone | Self::Operators | Self::Owners | Self::Person(_) | Self::Group(_) => false,
        }
    }

    pub fn include(&self, identity: &Identity, is_owner: impl Fn() -> bool) -> bool {
        match self {
            Self::Everyone => identity.person.is_some(),
            Self::Operators => identity.is_operator,
            Self::Owners => is_owner(),
            Self::Person(pattern) => identity.names().any(|name| pattern.matches_name(name.as_str())),
            Self::Group(name) => identity.groups.contains(name),
            Self::Token(name) => identity.kind == Kind::Token && identity.principal.as_str() == name,
            // A job's owner may influence its `sub`, so only its claims name it.
            Self::Caller(pattern) => identity.kind != Kind::Job && pattern.matches_text(identity.principal.as_str()),
            Self::Claims(claims) => claims.iter().all(|(name, pattern)| identity.claims.get(name).is_some_and(|value| has(value, pattern))),
        }
    }
}

/// Whether a claim, or an item of it, matches.
fn has(claim: &Value, pattern: &Pattern) -> bool {
    match claim {
        Value::Array(items) => items.iter().any(|item| has(item, pattern)),
        other => text_of(other).is_some_and(|text| pattern.matches_text(&text)),
    }
}

/// A text, number or boolean as text.
pub(super) fn text_of(value: &Value) -> Option<String> {
    match edits::rounded(value) {
        Value::String(text) => Some(text),
        scalar @ (Value::Number(_) | Value::Bool(_)) => Some(scalar.to_string()),
        _ => None,
    }
}

impl TryFrom<Value> for Callers {
    type Error = String;

    fn try_from(written: Value) -> Result<Self, String> {
        let unknown = || {
            format!(
                "{written} names no callers; write everyone, operators, owners, person:NAME, group:NAME, token:NAME, caller:NAME or claims"
            )
        };
        if let Some(claims) =
            written.as_object().filter(|members| members.len() == 1).and_then(|members| members.get("claims")?.as_object())
        {
            let claim = |(name, value): (&String, &Value)| {
                let text = text_of(value).ok_or_else(|| format!("the claim {name} must be one text, number or boolean"))?;
                Ok((name.clone(), Pattern::new(text)))
            };
            return claims.iter().map(claim).collect::<Result<_, String>>().map(Self::Claims);
        }
        let text = written.as_str().ok_or_else(unknown)?.trim();
        match text.split_once(':').map_or((text, None), |(kind, name)| (kind.trim(), Some(name.trim()))) {
            ("everyone", None) => Ok(Self::Everyone),
            ("operators", None) => Ok(Self::Operators),
            ("owners", None) => Ok(Self::Owners),
            (_, Some("")) => Err(unknown()),
            ("person", Some(name)) => Ok(Self::Person(Pattern::new(name))),
            ("group", Some(name)) => Ok(Self::Group(name.to_owned())),
            ("token", Some(name)) => Ok(Self::Token(name.to_owned())),
            ("caller", Some(name)) => Ok(Self::Caller(Pattern::new(name))),
            _ => Err(unknown()),
        }
    }
}

impl From<Callers> for Value {
    fn from(callers: Callers) -> Self {
        match callers {
            Callers::Claims(claims) => json!({ "claims": claims }),
            other => other.to_string().into(),
        }
    }
}

impl fmt::Display for Callers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Everyone => f.write_str("everyone"),
            Self::Operators => f.write_str("operators"),
            Self::Owners => f.write_str("owners"),
            Self::Person(name) => write!(f, "person:{name}"),
            Self::Group(name) => write!(f, "group:{name}"),
            Self::Token(name) => write!(f, "token:{name}"),
            Self::Caller(name) => write!(f, "caller:{name}"),
            Self::Claims(claims) => write!(f, "tokens with the claims {}", json!(claims)),
        }
    }
}
