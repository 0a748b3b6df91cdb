//! Settings for company sign-in: the claims that describe a caller, and the clients with which people get their tokens.

use serde_json::{Map, Value};

use super::reading::Reading;
use super::{MemberClaims, OperatorRule, RunnerConfig};
use crate::forge::ForgeKind;

/// The claims of a company token that describe its caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClaimNames {
    /// `PERSON_CLAIM`. `None`: no caller is a person.
    pub person: Option<String>,
    /// `NAMES_CLAIM`: the other names of the person.
    pub other_names: Option<String>,
    /// `GROUPS_CLAIM`.
    pub groups: String,
    /// `ASSUME_EMAIL_VERIFIED`: an address names a person also without the claim `email_verified`.
    pub assumes_verified: bool,
    pub members: MemberClaims,
}

impl Default for ClaimNames {
    fn default() -> Self {
        Self { person: None, other_names: None, groups: "groups".into(), assumes_verified: false, members: MemberClaims::default() }
    }
}

/// The claim with this name. A dot leads into an object, as in `realm_access.roles`. A name can also contain dots itself, as
/// `https://example.com/groups` does: the longest name that exists wins.
pub fn claim<'c>(claims: &'c Map<String, Value>, name: &str) -> Option<&'c Value> {
    let nested = |(at, _): (usize, &str)| claim(claims.get(&name[..at])?.as_object()?, &name[at + 1..]);
    claims.get(name).or_else(|| name.rmatch_indices('.').find_map(nested))
}

/// The company's issuer of tokens, as the checks of the start and of `doctor` need it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Provider {
    pub is_gitea: bool,
    /// It is a known public issuer, and `MEMBER_CLAIMS` is not set.
    pub accepts_anyone: bool,
    /// The group whose members are operators.
    pub operator_group: Option<String>,
}

impl Provider {
    /// The issuer counts as Gitea if it is the forge, and that is a Gitea. Muster may call the forge by an internal address without TLS.
    pub fn new(issuer: &str, runner: &RunnerConfig, operators: Option<&OperatorRule>, members: &MemberClaims) -> Self {
        let is_forge = runner.forge_url.trim_end_matches('/') == issuer.trim_end_matches('/') || runner.forge_url.starts_with("http:");
        let operator_group = operators.filter(|rule| rule.claim == "groups").map(|rule| rule.value.clone());
        Self { is_gitea: runner.forge == ForgeKind::Gitea && is_forge, accepts_anyone: members.accept_anyone_at(issuer), operator_group }
    }
}

/// Where people sign in: an OpenID Connect provider that issues tokens to public clients with PKCE.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SignIn {
    /// `PAGE_ISSUER`.
    pub issuer: String,
    /// `PAGE_CLIENT_ID`.
    pub client_id: String,
    /// `PAGE_SCOPE`; `openid` by default.
    pub scope: String,
    /// `PAGE_AUDIENCE`: the parameter `audience`, without which Auth0 issues no JWT.
    pub audience: Option<String>,
    /// `PAGE_TOKEN` is `id`: clients send the ID token, because the provider's access token is not a JWT for Muster.
    pub sends_id_token: bool,
    /// `PAGE_TOKEN_ORIGIN`: origin of the token endpoint, if it is not the issuer's.
    pub token_origin: Option<String>,
    /// `LOGIN_CLIENT_ID`: the client of `muster login`, if it is not the page's.
    pub login_client_id: Option<String>,
    /// `LOGIN_CLIENT_SECRET`: Google requires one from installed programs. It is public: `GET /sign-in` shows it.
    pub login_client_secret: Option<String>,
    /// `LOGIN_PORT`: the port of the redirect address of `muster login`. `None`: a free port.
    pub login_port: Option<u16>,
}

impl SignIn {
    /// The token that clients send, as `PAGE_TOKEN` names it.
    pub fn token(&self) -> &'static str {
        if self.sends_id_token { "id" } else { "access" }
    }
}

impl Reading<'_> {
    pub fn claim_names(&mut self) -> ClaimNames {
        let groups = self.optional("GROUPS_CLAIM").unwrap_or_else(|| ClaimNames::default().groups);
        ClaimNames {
            person: self.optional("PERSON_CLAIM"),
            other_names: self.optional("NAMES_CLAIM"),
            groups,
            assumes_verified: self.switch("ASSUME_EMAIL_VERIFIED"),
            members: self.member_claims(),
        }
    }

    pub fn sign_in(&mut self) -> Option<SignIn> {
        let is_id = |text: &str| ["access", "id"].into_iter().find(|kind| text.eq_ignore_ascii_case(kind)).map(|kind| kind == "id");
        let settings = SignIn {
            issuer: self.optional("PAGE_ISSUER").unwrap_or_default(),
            client_id: self.optional("PAGE_CLIENT_ID").unwrap_or_default(),
            scope: self.optional("PAGE_SCOPE").unwrap_or_else(|| "openid".into()),
            audience: self.optional("PAGE_AUDIENCE"),
            sends_id_token: self.parsed("PAGE_TOKEN", "access or id", is_id).unwrap_or(false),
            token_origin: self.optional("PAGE_TOKEN_ORIGIN"),
            login_client_id: self.optional("LOGIN_CLIENT_ID"),
            login_client_secret: self.optional("LOGIN_CLIENT_SECRET"),
            login_port: self.parsed("LOGIN_PORT", "a port from 1024 to 65535", |text| text.parse().ok().filter(|port| *port >= 1024)),
        };
        if settings.login_client_secret.is_some() && settings.login_client_id.as_ref().is_none_or(|id| *id == settings.client_id) {
            self.refuse("LOGIN_CLIENT_SECRET is shown to all callers; give it only with a LOGIN_CLIENT_ID that is not the page's".into());
        }
        match (settings.issuer.is_empty(), settings.client_id.is_empty()) {
            (false, false) => return Some(settings),
            (true, true) if settings.login_client_id.is_none() => {}
            (true, true) => self.refuse("LOGIN_CLIENT_ID is set and PAGE_CLIENT_ID is not; set both".into()),
            _ => self.refuse("PAGE_ISSUER and PAGE_CLIENT_ID belong together; give both, or neither for API tokens".into()),
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_claim_can_be_nested_and_its_name_can_contain_dots() {
        let claims = json!({
            "realm_access": { "roles": 1 }, "https://example.com/groups": 2, "https://example.com/app": { "a.b": { "c": 3 } },
            "x.y": 4, "x": { "y": 5 }, "text": "z",
        });
        let found = |name| claim(claims.as_object().expect("an object"), name).and_then(Value::as_u64);
        let names = ["realm_access.roles", "https://example.com/groups", "https://example.com/app.a.b.c", "x.y"];
        assert_eq!(names.map(found), [1, 2, 3, 4].map(Some));
        assert_eq!(["roles", "realm_access.", "text.z", ".", ""].map(found), [None; 5]);
    }

    #[test]
    fn a_wrong_setting_for_sign_in_is_named() {
        let page = [("PAGE_ISSUER", "https://login.example.com"), ("PAGE_CLIENT_ID", "page")];
        for (base, name, value) in [
            (&page[..], "PAGE_TOKEN", "jwt"),
            (&page[..], "LOGIN_PORT", "80"),
            (&page[..], "LOGIN_CLIENT_SECRET", "of-the-page"),
            (&[][..], "LOGIN_CLIENT_ID", "cli"),
            (&[][..], "PAGE_CLIENT_ID", "page"),
        ] {
            let lookup = |asked: &str| base.iter().chain(&[(name, value)]).find(|pair| pair.0 == asked).map(|pair| pair.1.to_owned());
            let problems = Reading::all(&lookup, Reading::sign_in).expect_err(name).problems;
            assert!(problems.len() == 1 && problems[0].contains(name), "{problems:?}");
        }
    }
}
