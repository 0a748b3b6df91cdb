//! The answers of `GET /sign-in` and `GET /me`.

use serde::{Deserialize, Serialize};

/// The settings with which `muster login` gets a token. A stored session contains them, too.
#[derive(Clone, Serialize, Deserialize)]
pub struct SignInSettings {
    pub issuer: String,
    pub client_id: String,
    pub client_secret: Option<String>,
    pub scope: String,
    pub audience: Option<String>,
    /// `access` or `id`.
    pub token: String,
    /// The port that the provider requires for the browser's answer.
    pub port: Option<u16>,
}

/// The caller, as Muster knows it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Me {
    /// The principal.
    pub name: String,
    pub person: Option<String>,
    /// The names that are linked to `person`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_names: Vec<String>,
    /// The groups in the token that a rule names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    pub is_operator: bool,
    /// The caller reads everything in at least one partition.
    pub is_reader: bool,
    /// At least one rule names the caller as an approver.
    pub is_owner: bool,
    pub has_sign_in: bool,
    /// The caller is an owner, a reader or an operator, and a rule asks for reviews.
    pub has_reviews: bool,
    /// Sentences about the caller's token and about the rules.
    pub warnings: Vec<String>,
    /// Number of proposals that the caller may decide now.
    pub waiting_for_me: u64,
    /// The same, but the proposals of one promotion count once.
    #[serde(default)]
    pub decisions_for_me: u64,
}

impl Me {
    /// The person, or else the principal.
    pub fn shown_name(&self) -> &str {
        self.person.as_deref().unwrap_or(&self.name)
    }
}

/// Answer of `GET /stack`: the stack on AWS to which the API belongs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stack {
    /// The names of its functions begin with it.
    pub name: String,
    /// Tells it from a stack of the same name in another account or region.
    pub api_id: String,
    pub callers_sign_in_with: SignInMode,
}

/// Who checks the callers of a stack.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SignInMode {
    /// API Gateway checks signatures of AWS.
    Iam,
    /// API Gateway checks the tokens of one issuer.
    Jwt,
    /// The functions check the tokens of people and jobs, and API tokens.
    Tokens,
}
