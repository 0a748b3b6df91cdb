//! Identifies the caller: by the identity that `muster serve` passes, by a bearer token, or by the data of API Gateway's authorizer.

pub mod bearer;
pub(crate) mod gateway_claims;
pub mod identity;
pub(crate) mod redact;
pub(crate) mod sight;
pub mod standing;

use std::sync::Arc;

use adapters::Request;
use adapters::config::{ClaimNames, OperatorRule};
use adapters::problem::Problem;
use http::HeaderMap;
use model::ids::{OperationId, Principal, RequestKey};
use model::rules::Identity;
use shared::Guarded;
use shared::read::standing::LOCKED_OUT;
use shared::transactions::admit::Member;
use shared::transactions::called::Called;

use self::bearer::bearer;
use crate::AdmitState;
use crate::web::gateway::{self, Authorized};
use crate::web::problems;

/// An authenticated caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    pub principal: Principal,
    pub is_operator: bool,
    pub identity: Arc<Identity>,
    warnings: Vec<String>,
}

impl Caller {
    /// The caller, unless [`standing::check`] refuses it. An admission reads the lock-outs itself, which saves a program a round trip.
    pub async fn checked(state: &AdmitState, request: &Request, is_admission: bool) -> Result<Self, Problem> {
        let mut caller = Self::of(state, request).await?;
        if !is_admission || caller.identity.person.is_some() {
            let checked = standing::check(&state.store, Arc::make_mut(&mut caller.identity)).await;
            let warning = checked.map_err(|problem| identity::explained(problem, &caller.warnings))?;
            caller.warnings.extend(warning);
        }
        Ok(caller)
    }

    async fn of(state: &AdmitState, request: &Request) -> Result<Self, Problem> {
        if let Some(identity) = request.extensions().get::<Arc<Identity>>() {
            return Self::new(Arc::clone(identity), &state.claim_names);
        }
        if let Some(bearer) = &state.bearer {
            return Self::new(Arc::new(bearer.caller(request.headers()).await?), &state.claim_names);
        }
        let authorizer = gateway::of(request).and_then(|gateway| gateway.authorized.as_ref());
        let identity = identify(authorizer, request.headers(), state.dev_principal.as_ref(), state.operators.as_ref(), &state.claim_names)?;
        Self::new(Arc::new(identity), &state.claim_names)
    }

    pub(crate) fn new(identity: Arc<Identity>, names: &ClaimNames) -> Result<Self, Problem> {
        if is_reserved(&identity.principal) {
            return Err(problems::no_principal("this name is reserved for Muster"));
        }
        let warnings = identity::warnings(&identity, names);
        Ok(Self { principal: identity.principal.clone(), is_operator: identity.is_operator, identity, warnings })
    }

    /// Why the caller's token gives fewer rights than they may expect.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Runs a transaction that commits only if this caller is still not locked out.
    pub async fn run<G: Guarded>(&self, state: &AdmitState, transaction: &G) -> Result<G::Outcome, Problem> {
        let outcome = state.store.run(&Called { transaction, caller: &self.identity }).await.map_err(problems::store)?;
        outcome.ok_or_else(|| problems::refused(LOCKED_OUT))
    }

    /// This caller's request, as an admission takes it.
    pub fn member(&self, key: RequestKey, request: model::request::Request) -> Member {
        let principal = self.principal.clone();
        let caller = Some(Arc::clone(&self.identity));
        Member {
            principal,
            key,
            operation: OperationId::new(),
            request,
            is_operator: self.is_operator,
            caller,
            read_version: None,
            forbidden_file: None,
        }
    }
}

fn identify(
    authorizer: Option<&Authorized>,
    headers: &HeaderMap,
    dev_principal: Option<&Principal>,
    operators: Option<&OperatorRule>,
    names: &ClaimNames,
) -> Result<Identity, Problem> {
    if let Some(Authorized::Token { claims: passed }) = authorizer {
        let claims = gateway_claims::restore(passed, headers);
        // Behind API Gateway, a text such as `dev,ops` also counts as a list.
        let is_listed = operators
            .is_some_and(|rule| claims.get(&rule.claim).and_then(|value| value.as_str()).is_some_and(|text| rule.is_met_by_text(text)));
        let identity = identity::signed_in(claims, names, operators).map_err(|why| problems::no_principal(&why))?;
        return Ok(Identity { is_operator: identity.is_operator || is_listed, ..identity });
    }
    if let Some(Authorized::Signature(iam)) = authorizer {
        let arn = iam.user_arn.as_deref().ok_or_else(|| problems::no_principal("the signature names no user ARN"))?;
        // If the caller signs requests for AWS, the data of IAM replace the claims. Each is one value, never a list, because the user who
        // assumes a role chooses the session's name, which may contain commas.
        let is_operator = operators.is_some_and(|rule| {
            let said = match rule.claim.as_str() {
                "userArn" => [iam.user_arn.as_deref(), Some(without_session(arn))],
                "userId" => [iam.user_id.as_deref(), iam.user_id.as_deref().and_then(|id| id.split(':').next())],
                "accountId" => [iam.account_id.as_deref(), None],
                "principalOrgId" => [iam.principal_org_id.as_deref(), None],
                _ => [None, None],
            };
            said.contains(&Some(rule.value.as_str()))
        });
        let principal = Principal::parse(without_session(arn)).map_err(|why| problems::no_principal(&why.to_string()))?;
        return Ok(Identity { is_operator, ..Identity::named(principal) });
    }
    match dev_principal {
        // Approvals need several persons. On a developer's machine, the token is the name of the person.
        Some(principal) if names.person.as_deref() == Some("sub") => {
            let claims = [("iss", "local"), ("sub", bearer(headers).unwrap_or(principal.as_str()))];
            let claims = claims.into_iter().map(|(name, value)| (name.to_owned(), value.into())).collect();
            identity::signed_in(claims, names, operators).map_err(|why| problems::no_principal(&why))
        }
        Some(principal) => {
            let is_operator = operators.is_some_and(|rule| rule.is_met_by_text(principal.as_str()));
            Ok(Identity { is_operator, ..Identity::named(principal.clone()) })
        }
        None => Err(problems::no_principal("no authorizer has identified the caller")),
    }
}

/// Removes the session from the ARN of an assumed role: `arn:aws:sts::ACCOUNT:assumed-role/ROLE`. Other ARNs stay as
/// they are. A session ends within hours, and the next session belongs to the same caller.
fn without_session(arn: &str) -> &str {
    match arn.rsplit_once('/') {
        Some((role, _)) if role.contains(":assumed-role/") => role,
        _ => arn,
    }
}

/// Names under which Muster itself acts. No caller may use them.
pub(crate) fn is_reserved(principal: &Principal) -> bool {
    let muster = Principal::muster();
    *principal == muster || principal.as_str().strip_prefix(muster.as_str()).is_some_and(|rest| rest.starts_with(':'))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use base64::Engine;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    use http::header::AUTHORIZATION;
    use serde_json::json;

    use super::*;

    fn identify(authorizer: Option<&Authorized>, dev: Option<&Principal>, rule: Option<&OperatorRule>) -> Result<Caller, Problem> {
        let names = ClaimNames::default();
        Caller::new(Arc::new(super::identify(authorizer, &HeaderMap::new(), dev, rule, &names)?), &names)
    }

    fn authorizer(context: serde_json::Value) -> Authorized {
        crate::lambda::authorized(serde_json::from_value(context).unwrap()).unwrap()
    }

    fn rule(claim: &str, value: &str) -> OperatorRule {
        OperatorRule { claim: claim.into(), value: value.into() }
    }

    #[test]
    fn a_token_identifies_the_caller_and_operators() {
        let ops = rule("groups", "ops");
        let alice = authorizer(json!({"jwt": {"claims": {"sub": "alice", "groups": "[ops]"}, "scopes": null}}));
        let bob = authorizer(json!({"jwt": {"claims": {"sub": "bob", "groups": "[dev]"}}}));
        let found = identify(Some(&alice), None, Some(&ops)).unwrap();
        assert_eq!((found.principal.as_str(), found.is_operator), ("alice", true));
        assert!(!identify(Some(&bob), None, Some(&ops)).unwrap().is_operator);
        let listed = authorizer(json!({"jwt": {"claims": {"sub": "eve", "groups": "dev,ops"}}}));
        assert!(identify(Some(&listed), None, Some(&ops)).unwrap().is_operator);
        assert!(!identify(Some(&alice), None, None).unwrap().is_operator, "without a rule no caller is");
    }

    #[test]
    fn api_gateway_and_the_server_find_the_same_identity() {
        let claims = json!({ "sub": "00ueve", "email": "eve@example.com", "email_verified": true, "realm": { "roles": ["dev", "Platform Admins"] } });
        let passed =
            json!({ "sub": "00ueve", "email": "eve@example.com", "email_verified": "true", "realm": "map[roles:[dev Platform Admins]]" });
        let token = format!("Bearer e30.{}.c2ln", URL_SAFE_NO_PAD.encode(claims.to_string()));
        let headers = HeaderMap::from_iter([(AUTHORIZATION, token.parse().unwrap())]);
        let names = ClaimNames { person: Some("email".into()), groups: "realm.roles".into(), ..ClaimNames::default() };
        let ops = rule("realm.roles", "Platform Admins");
        let found = super::identify(Some(&authorizer(json!({ "jwt": { "claims": passed } }))), &headers, None, Some(&ops), &names).unwrap();
        assert_eq!(found, identity::signed_in(claims.as_object().unwrap().clone(), &names, Some(&ops)).unwrap());
        assert!(found.is_operator && found.is("eve@example.com") && found.groups.len() == 2, "{found:?}");
    }

    #[test]
    fn the_session_name_does_not_change_a_signed_callers_identity() {
        const ROLE: &str = "arn:aws:sts::123456789012:assumed-role/deploy";
        const USER: &str = "arn:aws:iam::123456789012:user/team/alice";
        let signed = |arn: &str, id: &str| authorizer(json!({"iam": {"userArn": arn, "userId": id, "accountId": "123456789012"}}));
        let ops = rule("groups", "ops");
        for (arn, principal) in
            [(format!("{ROLE}/session-1"), ROLE), (format!("{ROLE}/a,b@c"), ROLE), (ROLE.into(), ROLE), (USER.into(), USER)]
        {
            let found = identify(Some(&signed(&arn, "AROA1:session-1")), None, Some(&ops)).unwrap();
            assert_eq!((found.principal.as_str(), found.is_operator), (principal, false), "{arn}");
        }
        let is_operator = |session: &str, claim: &str, value: &str| {
            let signed = signed(&format!("{ROLE}/{session}"), &format!("AROA1:{session}"));
            identify(Some(&signed), None, Some(&rule(claim, value))).unwrap().is_operator
        };
        assert!(is_operator("s", "userArn", ROLE) && is_operator("s", "userArn", &format!("{ROLE}/s")));
        assert!(is_operator("s", "userId", "AROA1") && is_operator("s", "accountId", "123456789012"));
        assert!(!is_operator("s", "userArn", USER) && !is_operator("s", "userId", "AROA2") && !is_operator("s", "principalOrgId", "o-1"));
        // The caller can choose this name.
        assert!(!is_operator("x,muster-operators", "userArn", "muster-operators") && !is_operator("x,ops", "userId", "ops"));
    }

    #[test]
    fn a_caller_without_a_valid_name_is_refused() {
        let unknown = [
            None,
            Some(authorizer(json!({"jwt": {"claims": {"groups": "ops"}}}))),
            Some(authorizer(json!({"jwt": {"claims": {"sub": "a b"}}}))),
            Some(authorizer(json!({"jwt": {"claims": {"sub": ""}}}))),
            Some(authorizer(json!({"jwt": {"claims": {"sub": "muster"}}}))),
            Some(authorizer(json!({"jwt": {"claims": {"sub": "muster:expiry"}}}))),
            Some(authorizer(json!({"iam": {}}))),
        ];
        for authorizer in unknown {
            assert_eq!(identify(authorizer.as_ref(), None, None).unwrap_err().kind.status, 401, "{authorizer:?}");
        }
    }

    #[test]
    fn the_dev_principal_applies_only_without_an_authorizer() {
        let dev = Principal::parse("dev").unwrap();
        let found = identify(None, Some(&dev), Some(&rule("groups", "dev"))).unwrap();
        assert_eq!((found.principal.as_str(), found.is_operator), ("dev", true));
        assert!(!identify(None, Some(&dev), Some(&rule("groups", "ops"))).unwrap().is_operator);
        let alice = authorizer(json!({"jwt": {"claims": {"sub": "alice"}}}));
        assert_eq!(identify(Some(&alice), Some(&dev), None).unwrap().principal.as_str(), "alice");
    }
}
