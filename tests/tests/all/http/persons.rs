//! How the function finds the person in a token that API Gateway has verified.

use adapters::config::MemberClaims;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use muster_tests::World;
use serde_json::{Value, json};

use crate::http::{ALICE, Api, event, with_header};

/// `GET /me` with a token that has these claims. `passed`: the claims as the authorizer passes them.
async fn me(world: &World, claims: &Value, passed: Value) -> Value {
    let mut api = Api::of(world);
    api.state.claim_names.person = Some("email".into());
    let token = format!("Bearer e30.{}.c2ln", URL_SAFE_NO_PAD.encode(claims.to_string()));
    let mut event = with_header(event("00ua", "GET", "/me", "", None), "authorization", &token);
    event["requestContext"]["authorizer"]["jwt"]["claims"] = passed;
    api.send(&event).await.body
}

#[tokio::test]
async fn only_a_verified_address_names_a_person() {
    let world = World::new().await;
    for (is_verified, person) in [(true, json!(ALICE)), (false, Value::Null)] {
        let claims = json!({ "sub": "00ua", "email": ALICE, "email_verified": is_verified });
        let found = me(&world, &claims, json!({ "sub": "00ua", "email": ALICE, "email_verified": is_verified.to_string() })).await;
        assert_eq!((&found["person"], found["warnings"].to_string().contains("not verified")), (&person, !is_verified), "{found}");
    }
    let claims = json!({ "sub": "00ua", "email": ALICE });
    let found = me(&world, &claims, claims.clone()).await;
    assert!(found["person"].is_null() && found["warnings"].to_string().contains("ASSUME_EMAIL_VERIFIED"), "{found}");
}

#[tokio::test]
async fn a_token_adds_no_group_that_the_authorizer_has_not_seen() {
    let world = World::new().await;
    let claims = json!({ "sub": "00ua", "groups": ["developers", "operators"] });
    for (passed, is_operator) in [("[developers operators]", true), ("[developers]", false)] {
        assert_eq!(me(&world, &claims, json!({ "sub": "00ua", "groups": passed })).await["is_operator"], is_operator, "{passed}");
    }
}

#[tokio::test]
async fn only_a_token_with_the_claims_of_members_signs_in() {
    let world = World::new().await;
    let mut api = Api::of(&world);
    for (required, mut claims, status) in [
        ("hd=example.com", json!({}), 401),
        ("hd=example.com", json!({ "hd": "example.com.example.org", "groups": ["operators"] }), 401),
        ("hd=example.com", json!({ "hd": "example.com" }), 200),
        ("hd=example.com,groups=dev", json!({ "hd": "example.com" }), 401),
        ("groups=dev,groups=ops", json!({ "groups": ["sales", "ops"] }), 200),
        ("groups=ops", json!({ "groups": ["former ops"] }), 401),
        ("email=a@example.com", json!({ "email": "a@example.com", "email_verified": false }), 401),
        ("email=a@example.com", json!({ "email": "a@example.com", "email_verified": true }), 200),
    ] {
        api.state.claim_names.members = MemberClaims::parse(required).expect("claims");
        claims["sub"] = json!("00ua");
        let token = format!("Bearer e30.{}.c2ln", URL_SAFE_NO_PAD.encode(claims.to_string()));
        let mut event = with_header(event("00ua", "GET", "/status", "", None), "authorization", &token);
        let passed = |(name, value): (&String, &Value)| (name.clone(), value.to_string().replace('"', "").replace(',', " "));
        event["requestContext"]["authorizer"]["jwt"]["claims"] = claims.as_object().expect("claims").iter().map(passed).collect();
        assert_eq!(api.send(&event).await.status, status, "{required}: {claims}");
    }
}
