//! Settings that say who can call the API.

use api::caller::{SignInMode, Stack};
use model::ids::Principal;

use super::reading::Reading;
use super::{ClaimNames, OperatorRule, Stage};

/// Variables with which `admit` and `orders` identify a caller.
#[derive(Debug, Clone)]
pub struct CallersConfig {
    /// `CALLERS_SIGN_IN_WITH`.
    pub mode: SignInMode,
    /// `JWT_ISSUER` and `JWT_AUDIENCE`, if Muster itself checks the tokens.
    pub issuer: Option<Issuer>,
    /// `CALLERS`: entries `[[token]]` and `[[job_issuer]]` in TOML.
    pub entries: String,
    /// `DEV_PRINCIPAL`: the name of every caller without an authorizer. Allowed only if the stage is local.
    pub dev_principal: Option<Principal>,
    /// `OPERATOR_CLAIM` and `OPERATOR_VALUE`: which callers are operators; without them there are none.
    pub operators: Option<OperatorRule>,
    /// `JWT_ISSUER` is set: people of the company can call.
    pub has_company_sign_in: bool,
    /// `PERSON_CLAIM`, `NAMES_CLAIM`, `GROUPS_CLAIM`, `MEMBER_CLAIMS` and `ASSUME_EMAIL_VERIFIED`.
    pub claim_names: ClaimNames,
}

/// The issuer of callers' tokens.
#[derive(Debug, Clone)]
pub struct Issuer {
    /// Same text as in the tokens' claim `iss`.
    pub url: String,
    pub audiences: Vec<String>,
}

impl Reading<'_> {
    pub fn callers(&mut self, stage: Stage) -> CallersConfig {
        let modes = [("iam", SignInMode::Iam), ("jwt", SignInMode::Jwt), ("tokens", SignInMode::Tokens)];
        let mode = self.one_of("CALLERS_SIGN_IN_WITH", &modes).unwrap_or(SignInMode::Iam);
        let claim_names = self.claim_names();
        if let Some(issuer) = self.optional("JWT_ISSUER")
            && claim_names.members.accept_anyone_at(&issuer)
        {
            self.refuse(format!(
                "anyone can get an account at {issuer}, which is the JWT_ISSUER; set MEMBER_CLAIMS to a claim that only your members have, \
                 such as hd=example.com"
            ));
        }
        CallersConfig {
            mode,
            issuer: self.issuer(mode),
            // Not trimmed, so that a mistake keeps the number of its line.
            entries: (self.lookup)("CALLERS").unwrap_or_default(),
            dev_principal: self.dev_principal(stage),
            operators: self.operators(),
            has_company_sign_in: self.optional("JWT_ISSUER").is_some(),
            claim_names,
        }
    }

    fn issuer(&mut self, mode: SignInMode) -> Option<Issuer> {
        match (self.optional("JWT_ISSUER"), self.optional("JWT_AUDIENCE")) {
            _ if mode != SignInMode::Tokens => None,
            (Some(url), Some(audiences)) => {
                let audiences = audiences.split(',').map(|one| one.trim().to_owned()).filter(|one| !one.is_empty()).collect();
                Some(Issuer { url, audiences })
            }
            (None, None) => None,
            _ => {
                self.refuse(
                    "only one of JWT_ISSUER and JWT_AUDIENCE is set; set both, so that Muster refuses tokens for other services".into(),
                );
                None
            }
        }
    }

    pub fn stack(&mut self, mode: SignInMode) -> Option<Stack> {
        let (name, api_id) = self.optional("STACK_NAME").zip(self.optional("API_ID"))?;
        Some(Stack { name, api_id, callers_sign_in_with: mode })
    }
}
