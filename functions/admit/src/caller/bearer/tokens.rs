//! API tokens. The configuration contains only their SHA-256, so a person who reads it cannot use them.

use model::ids::Principal;
use rand::distr::{Alphanumeric, SampleString};
use serde::Deserialize;
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;

use crate::caller::is_reserved;

/// Letters and digits of a token: too many to guess, so a plain digest protects it.
const LENGTH: usize = 43;
pub const PREFIX: &str = "muster_";

/// A caller with a token that this server issued.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Token {
    /// Name of the caller.
    pub name: String,
    #[serde(deserialize_with = "digest")]
    sha256: [u8; 32],
    #[serde(default)]
    pub operator: bool,
}

fn digest<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<[u8; 32], D::Error> {
    let text = String::deserialize(deserializer)?;
    let bytes = hex::decode(&text).ok().and_then(|bytes| bytes.try_into().ok());
    bytes.ok_or_else(|| serde::de::Error::custom("sha256 is not 64 hexadecimal digits; `muster token NAME` makes a token and its entry"))
}

impl Token {
    /// The entry for a given secret.
    pub fn of(name: &str, secret: &str) -> Self {
        Self { name: name.to_owned(), sha256: Sha256::digest(secret).into(), operator: false }
    }

    /// As [`Self::of`], for an operator.
    pub fn of_operator(name: &str, secret: &str) -> Self {
        Self { operator: true, ..Self::of(name, secret) }
    }

    /// Why no call with this token could succeed.
    pub(super) fn problem(&self) -> Option<String> {
        let why = match Principal::parse(self.name.as_str()) {
            Ok(name) if is_reserved(&name) => "this name is reserved for Muster".to_owned(),
            Ok(_) => return None,
            Err(why) => why.to_string(),
        };
        Some(format!("token {:?}: {why}; give it a name such as hr-portal", self.name))
    }

    /// As in the configuration.
    pub fn sha256(&self) -> String {
        hex::encode(self.sha256)
    }

    /// The entry's text for the configuration.
    pub fn to_toml(&self) -> String {
        let name = toml::Value::from(self.name.as_str());
        let operator = if self.operator { "\noperator = true" } else { "" };
        format!("[[token]]\nname = {name}\nsha256 = \"{}\"{operator}", self.sha256())
    }
}

/// A new random secret.
pub fn new_secret() -> String {
    PREFIX.to_owned() + &Alphanumeric.sample_string(&mut rand::rng(), LENGTH)
}

/// The entry for this secret. The secret is compared with every entry, so the duration shows nothing about the tokens.
pub fn find<'t>(tokens: &'t [Token], secret: &str) -> Option<&'t Token> {
    let sent: [u8; 32] = Sha256::digest(secret).into();
    tokens.iter().fold(None, |found, token| if token.sha256.ct_eq(&sent).into() { Some(token) } else { found })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[derive(Deserialize)]
    struct File {
        token: Vec<Token>,
    }

    #[test]
    fn the_configuration_accepts_a_printed_token_entry() {
        let secret = new_secret();
        let text = Token::of_operator("ci \"nightly\"", &secret).to_toml();
        assert!(!text.contains(&secret));
        let file: File = toml::from_str(&text).unwrap();
        let found = find(&file.token, &secret).unwrap();
        assert_eq!((found.name.as_str(), found.operator), ("ci \"nightly\"", true));
        assert!(find(&file.token, "another").is_none());
        assert!(toml::from_str::<File>("[[token]]\nname = \"ci\"\nsha256 = \"secret\"").is_err());
    }
}
