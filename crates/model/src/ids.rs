//! Types for ids. Each value has the form that its column requires.

mod names;

use std::borrow::Cow;
use std::fmt;

use mysql_common::Value;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub use names::NAME_MAX;
pub use names::{composed, folded};

/// The error for a text that is not a valid id.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{what} {value:?} is not valid: {rule}")]
pub struct InvalidId {
    pub what: &'static str,
    pub value: String,
    pub rule: Cow<'static, str>,
}

impl InvalidId {
    fn new(what: &'static str, value: &str, rule: impl Into<Cow<'static, str>>) -> Self {
        // An invalid id may be very long, so only its start is quoted.
        Self { what, value: value.chars().take(80).collect(), rule: rule.into() }
    }
}

macro_rules! text_id {
    ($(#[$doc:meta])* $name:ident, $what:literal, $rule:literal, $valid:expr) => {
        text_id!($(#[$doc])* $name);

        impl $name {
            pub fn parse(value: impl Into<String>) -> Result<Self, InvalidId> {
                let value = value.into();
                let valid: fn(&str) -> bool = $valid;
                if valid(&value) { Ok(Self(value)) } else { Err(InvalidId::new($what, &value, $rule)) }
            }
        }
    };
    ($(#[$doc:meta])* $name:ident, $what:literal) => {
        text_id!($(#[$doc])* $name);

        impl $name {
            pub fn parse(value: impl Into<String>) -> Result<Self, InvalidId> {
                let value = value.into();
                names::stored_form(&value).map(Self).map_err(|why| InvalidId::new($what, &value, why))
            }

            /// A text that is the same for all spellings of the id: it does not depend on letter case and Unicode form.
            pub fn folded(&self) -> String {
                names::folded(&self.0)
            }
        }
    };
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
        #[serde(transparent)]
        pub struct $name(String);

        impl $name {
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                Self::parse(String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
            }
        }

        impl From<$name> for Value {
            fn from(id: $name) -> Value {
                Value::Bytes(id.0.into_bytes())
            }
        }
    };
}

text_id!(
    /// The person or account that gets or loses access: 1 to 128 printable characters.
    SubjectId, "subject_id"
);
text_id!(
    /// The resource that a request gives access to: 1 to 128 printable characters.
    TargetKey, "target_key"
);
text_id!(
    /// The name of a counter: 1 to 128 of the characters `[A-Za-z0-9._@:+/-]`.
    CounterKey, "counter_key", "1 to 128 of the characters A-Z a-z 0-9 . _ @ : + / - and not . or ..",
    |value| (1..=128).contains(&value.len())
        && value.bytes().all(|b| b.is_ascii_alphanumeric() || b"._@:+/-".contains(&b))
        && value != "."
        && value != ".."
);
text_id!(
    /// The key of a partition. It is part of the names of Muster's branches.
    PartitionKey, "partition", "1 to 64 of the characters A-Z a-z 0-9 _ -, the first a letter or digit",
    |value| (1..=64).contains(&value.len())
        && value.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_' || b == b'-')
        && value.as_bytes()[0].is_ascii_alphanumeric()
);
text_id!(
    /// A caller: the authorizer's principal (JWT `sub` or IAM ARN), or Muster itself.
    Principal, "principal", "1 to 255 printable ASCII characters without spaces",
    |value| (1..=255).contains(&value.len()) && value.bytes().all(|b| (b'!'..=b'~').contains(&b))
);
text_id!(
    /// The caller's `Idempotency-Key`.
    RequestKey, "Idempotency-Key", "1 to 255 printable ASCII characters that neither begin nor end with a space",
    |value| (1..=255).contains(&value.len())
        && value.bytes().all(|b| (b' '..=b'~').contains(&b))
        && value.trim_matches(' ').len() == value.len()
);
text_id!(
    /// A request's id: a UUIDv7 made by us, in lower case.
    OperationId, "operation_id", "a UUID of version 7 in lower case, as POST /requests answered it",
    |value| value.len() == 36
        && uuid::Uuid::try_parse(value).is_ok_and(|id| id.get_version_num() == 7)
        && value.bytes().all(|b| !b.is_ascii_uppercase())
);

text_id!(
    /// A proposal's id. It has the form of a request's id.
    ProposalId, "proposal_id", "a UUID of version 7 in lower case, as POST /requests answered it",
    |value| OperationId::parse(value).is_ok()
);

text_id!(
    /// The beginning or the end of the id of a request or a proposal.
    IdPart, "the part of an id", "4 to 36 of the characters 0-9 a-f -",
    |value| (4..=36).contains(&value.len()) && value.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f' | b'-'))
);

impl IdPart {
    pub fn matches(&self, id: &str) -> bool {
        id.starts_with(&self.0) || id.ends_with(&self.0)
    }
}

/// A proposal takes the id that its request would have had. The request gets a new id at the last approval.
impl From<&OperationId> for ProposalId {
    fn from(id: &OperationId) -> Self {
        Self(id.0.clone())
    }
}

impl OperationId {
    pub fn new() -> Self {
        Self(uuid::Uuid::now_v7().to_string())
    }

    /// The bytes of the UUID. Never `None` for an id that was parsed.
    pub fn bytes(&self) -> Option<[u8; 16]> {
        uuid::Uuid::try_parse(&self.0).ok().map(uuid::Uuid::into_bytes)
    }
}

impl Default for OperationId {
    fn default() -> Self {
        Self::new()
    }
}

impl PartitionKey {
    /// The partition that unknown targets are created in.
    pub fn default_partition() -> Self {
        Self("default".to_owned())
    }
}

impl Principal {
    /// Muster itself, for an action without a caller.
    pub fn muster() -> Self {
        Self("muster".to_owned())
    }

    /// Muster itself, for the revoke of an expired access.
    pub fn expiry() -> Self {
        Self("muster:expiry".to_owned())
    }

    /// The reader of the branch, when it records what a person has committed.
    pub fn branch() -> Self {
        Self("muster:branch".to_owned())
    }
}

/// The number of a batch. It is unique in one database, but may repeat after a failover. So branches and merge requests are not named after
/// it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BatchId(pub u64);

impl fmt::Display for BatchId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Written as a JSON string, because some JSON readers round numbers above 2^53.
impl Serialize for BatchId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for BatchId {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map(Self).map_err(|_| serde::de::Error::custom(format!("batch_id {text:?} is not a number in a string")))
    }
}

impl From<BatchId> for Value {
    fn from(id: BatchId) -> Value {
        Value::UInt(id.0)
    }
}

/// The random token of a claim, chosen before BEGIN. If the answer to COMMIT is lost, the token shows whether the claim was committed. It
/// is also part of the branch's name.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct ClaimToken(pub [u8; 16]);

impl ClaimToken {
    pub fn random() -> Self {
        Self(rand::random())
    }

    /// 32 lower-case hex digits.
    pub fn hex(&self) -> String {
        hex::encode(self.0)
    }

    pub fn from_hex(text: &str) -> Option<Self> {
        // Muster writes lower-case digits only, so a text with upper-case digits is not a token of Muster.
        if text.bytes().any(|b| b.is_ascii_uppercase()) {
            return None;
        }
        let mut bytes = [0; 16];
        hex::decode_to_slice(text, &mut bytes).ok()?;
        Some(Self(bytes))
    }
}

impl fmt::Debug for ClaimToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.hex())
    }
}

impl Serialize for ClaimToken {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.hex())
    }
}

impl From<ClaimToken> for Value {
    fn from(token: ClaimToken) -> Value {
        Value::Bytes(token.0.to_vec())
    }
}

/// First path component of every branch of Muster.
pub const BRANCH_ROOT: &str = "muster/";

/// `muster/<partition_key>/<token hex>`. The name depends only on the partition and the claim token, so a retry finds the branch.
pub fn branch_name(partition: &PartitionKey, token: ClaimToken) -> String {
    format!("{BRANCH_ROOT}{partition}/{}", token.hex())
}

/// Every branch of one partition begins with this.
pub fn branch_prefix(partition: &PartitionKey) -> String {
    format!("{BRANCH_ROOT}{partition}/")
}

/// Reads the partition and the token from a branch name. `None`: it is not a branch of Muster.
pub fn parse_branch(branch: &str) -> Option<(PartitionKey, ClaimToken)> {
    let (partition, token) = branch.strip_prefix(BRANCH_ROOT)?.split_once('/')?;
    Some((PartitionKey::parse(partition).ok()?, ClaimToken::from_hex(token)?))
}

/// The key of a subject and a target: the same for all spellings.
pub fn pair_key(subject: &str, target: &str) -> String {
    hex::encode(crate::request::canonical::hash(&serde_json::json!([folded(subject), folded(target)])))
}

/// Identifies one pass of one relay, which leased a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaseToken(pub [u8; 16]);

impl LeaseToken {
    pub fn random() -> Self {
        Self(rand::random())
    }
}

impl From<LeaseToken> for mysql_common::Value {
    fn from(token: LeaseToken) -> Self {
        Self::Bytes(token.0.to_vec())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_branch_name_gives_back_its_partition_and_token() {
        let partition = PartitionKey::parse("team-a").expect("a valid key");
        let token = ClaimToken::random();
        assert_eq!(parse_branch(&branch_name(&partition, token)), Some((partition, token)));
        assert_eq!(parse_branch("feature/x"), None);
        assert_eq!(parse_branch("muster/team-a/ABCDEFABCDEFABCDEFABCDEFABCDEFAB"), None);
    }

    #[test]
    fn ids_with_a_wrong_format_are_refused() {
        for bad in ["", ".", "..", "a b", "é", "a\n", &"x".repeat(129)] {
            assert!(CounterKey::parse(bad).is_err(), "{bad:?}");
        }
        for bad in ["", " k", "k ", "k\n", "é", &"x".repeat(256)] {
            assert!(RequestKey::parse(bad).is_err(), "{bad:?}");
        }
        for bad in ["", "01890000-0000-4000-8000-000000000000", "01890000-0000-7000-8000-00000000000A"] {
            assert!(OperationId::parse(bad).is_err(), "{bad:?}");
        }
        assert!(OperationId::parse(OperationId::new().as_str()).is_ok());
        assert!(CounterKey::parse("a@b/c:d+e-f_g.h").is_ok());
    }
}
