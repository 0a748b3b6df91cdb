//! Verifies tokens of an OpenID Connect issuer.

use adapters::config::Issuer;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Algorithm, Validation, decode, decode_header};
use serde_json::{Map, Value};

use super::issuer_keys::IssuerKeys;
use super::public_key;

/// Algorithms with a private key, which only the issuer has.
const ALGORITHMS: [Algorithm; 9] = [
    Algorithm::RS256,
    Algorithm::RS384,
    Algorithm::RS512,
    Algorithm::PS256,
    Algorithm::PS384,
    Algorithm::PS512,
    Algorithm::ES256,
    Algorithm::ES384,
    Algorithm::EdDSA,
];

/// Why a token does not identify a caller.
#[derive(Debug, PartialEq, Eq)]
pub enum Refusal {
    /// What is wrong with the token.
    Token(String),
    /// The issuer did not return its keys.
    Issuer(String),
}

/// Checks tokens of one issuer.
pub struct Verifier {
    issuer: Issuer,
    keys: IssuerKeys,
}

impl Verifier {
    /// Sends nothing before the first token.
    ///
    /// # Errors
    /// If no HTTP client can be created.
    pub fn new(issuer: Issuer) -> reqwest::Result<Self> {
        Ok(Self { keys: IssuerKeys::new(&issuer.url)?, issuer })
    }

    /// The claims of an authentic token.
    ///
    /// # Errors
    /// If it is not authentic, not valid now or not for this server, or if the issuer does not return its keys.
    pub async fn claims(&self, token: &str) -> Result<Map<String, Value>, Refusal> {
        let header = decode_header(token).ok().filter(|header| ALGORITHMS.contains(&header.alg)).ok_or_else(|| unreadable(token))?;
        let key = self.keys.find(|keys| public_key::pick(keys, &header)).await.map_err(Refusal::Issuer)?;
        let key =
            key.ok_or_else(|| Refusal::Token(format!("{} has no key with the token's key id for {:?}", self.issuer.url, header.alg)))?;
        let key = public_key::read(&key).map_err(|why| Refusal::Issuer(format!("the issuer's key is not usable ({why})")))?;
        let mut validation = Validation::new(header.alg);
        validation.set_issuer(&[&self.issuer.url]);
        validation.set_audience(&self.issuer.audiences);
        validation.set_required_spec_claims(&["exp", "iss", "aud"]);
        validation.validate_nbf = true;
        let checked = decode::<Map<String, Value>>(token, &key, &validation);
        checked.map(|token| token.claims).map_err(|why| Refusal::Token(self.explain(why.kind())))
    }

    pub fn issuer(&self) -> &Issuer {
        &self.issuer
    }

    fn explain(&self, why: &ErrorKind) -> String {
        match why {
            ErrorKind::ExpiredSignature => "the token has expired".into(),
            ErrorKind::ImmatureSignature => "the token is not valid yet".into(),
            ErrorKind::InvalidIssuer => format!("the token was not issued by {}", self.issuer.url),
            ErrorKind::InvalidAudience => format!("the token is not for {}", self.issuer.audiences.join(" or ")),
            ErrorKind::InvalidSignature => "the token's signature is wrong".into(),
            other => format!("the token is not valid ({other:?})"),
        }
    }
}

fn unreadable(token: &str) -> Refusal {
    let header = token.split_once('.').and_then(|(header, _)| URL_SAFE_NO_PAD.decode(header).ok()).unwrap_or_default();
    let header: Value = serde_json::from_slice(&header).unwrap_or_default();
    let is_supported = |name: &str| name.parse().is_ok_and(|method: Algorithm| ALGORITHMS.contains(&method));
    Refusal::Token(match header["alg"].as_str().filter(|name| !is_supported(name)) {
        Some(name) => format!("the token is signed with {name:.20}, and Muster accepts only {ALGORITHMS:?}"),
        None => "the bearer token is neither an API token nor a JWT".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use base64::engine::general_purpose::URL_SAFE;
    use jsonwebtoken::jwk::Jwk;
    use jsonwebtoken::{EncodingKey, Header, encode, get_current_timestamp};
    use rcgen::SigningKey;
    use serde_json::json;

    use super::*;

    struct Signer {
        key: EncodingKey,
        name: &'static str,
    }

    impl Signer {
        fn new(name: &'static str) -> Self {
            Self { key: EncodingKey::from_ec_der(&rcgen::KeyPair::generate().unwrap().serialize_der()), name }
        }

        fn jwk(&self) -> Jwk {
            let mut jwk = Jwk::from_encoding_key(&self.key, Algorithm::ES256).unwrap();
            jwk.common.key_id = Some(self.name.to_owned());
            jwk
        }

        fn sign(&self, claims: &Value) -> String {
            encode(&Header { kid: Some(self.name.to_owned()), ..Header::new(Algorithm::ES256) }, claims, &self.key).unwrap()
        }
    }

    /// An issuer on this machine that publishes this key, after some that Muster cannot use.
    async fn issuer(key: Value) -> Verifier {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let found = json!({ "issuer": url, "jwks_uri": format!("{url}/keys") });
        let keys = json!({ "keys": [
            { "kty": "OKP", "crv": "X25519", "kid": "k1", "x": "AA" },
            { "kty": "EC", "crv": "secp256k1", "kid": "k1", "x": "AA", "y": "AA" },
            { "kty": "RSA", "use": "enc", "n": "AQAB", "e": "AQAB" },
            { "kty": "AKP", "alg": "ML-DSA-44" },
            null,
            key,
        ] });
        let routes = axum::Router::new()
            .route("/.well-known/openid-configuration", axum::routing::get(async move || axum::Json(found)))
            .route("/keys", axum::routing::get(async move || axum::Json(keys)));
        tokio::spawn(async move { axum::serve(listener, routes).await });
        Verifier::new(Issuer { url, audiences: vec!["muster".into()] }).unwrap()
    }

    #[tokio::test]
    async fn a_token_needs_the_right_issuer_audience_and_time() {
        let ours = Signer::new("k1");
        let foreign = Signer::new("k1");
        let verifier = issuer(json!(ours.jwk())).await;
        let now = get_current_timestamp();
        let claims = |change: Value| {
            let mut claims = json!({ "iss": verifier.issuer.url, "aud": "muster", "sub": "ann", "exp": now + 600, "groups": ["ops"] });
            claims.as_object_mut().unwrap().extend(change.as_object().unwrap().clone());
            claims
        };
        let found = verifier.claims(&ours.sign(&claims(json!({})))).await.unwrap();
        assert_eq!((&found["sub"], &found["groups"]), (&json!("ann"), &json!(["ops"])));
        for (token, why) in [
            (ours.sign(&claims(json!({ "exp": now - 600 }))), "has expired"),
            (ours.sign(&claims(json!({ "nbf": now + 600 }))), "not valid yet"),
            (ours.sign(&claims(json!({ "aud": "another" }))), "not for muster"),
            (ours.sign(&claims(json!({ "iss": "http://example.com" }))), "not issued by"),
            (foreign.sign(&claims(json!({}))), "signature is wrong"),
            (Signer::new("k2").sign(&claims(json!({}))), "no key with the token's key id"),
            (encode(&Header::default(), &claims(json!({})), &EncodingKey::from_secret(b"x").unwrap()).unwrap(), "HS256"),
            (URL_SAFE_NO_PAD.encode(r#"{"alg":"ES256K"}"#) + ".e30.AA", "signed with ES256K"),
            ("nonsense".to_owned(), "neither an API token nor a JWT"),
        ] {
            match verifier.claims(&token).await {
                Err(Refusal::Token(reason)) => assert!(reason.contains(why), "{reason:?} instead of {why:?}"),
                other => panic!("{other:?} instead of {why:?}"),
            }
        }
    }

    fn claims_of_ann(verifier: &Verifier) -> Value {
        json!({ "iss": verifier.issuer().url, "aud": "muster", "sub": "ann", "exp": get_current_timestamp() + 600 })
    }

    #[tokio::test]
    async fn a_key_works_if_the_issuer_omits_the_leading_zero_of_a_coordinate() {
        for coordinate in ["x", "y"] {
            let bytes_of = |signer: &Signer| URL_SAFE_NO_PAD.decode(json!(signer.jwk())[coordinate].as_str().unwrap()).unwrap();
            let signer = std::iter::repeat_with(|| Signer::new("k1")).find(|signer| bytes_of(signer)[0] == 0).unwrap();
            let mut key = json!(signer.jwk());
            key[coordinate] = json!(URL_SAFE_NO_PAD.encode(&bytes_of(&signer)[1..]));
            let verifier = issuer(key).await;
            let claims = claims_of_ann(&verifier);
            assert_eq!(verifier.claims(&signer.sign(&claims)).await.unwrap()["sub"], "ann");
            let forged = verifier.claims(&Signer::new("k1").sign(&claims)).await;
            assert_eq!(forged, Err(Refusal::Token("the token's signature is wrong".into())));
        }
    }

    #[tokio::test]
    async fn a_key_works_if_its_modulus_has_a_leading_zero_or_base64_padding() {
        let pair = rcgen::KeyPair::generate_rsa_for(&rcgen::PKCS_RSA_SHA256, rcgen::RsaKeySize::_2048).unwrap();
        // In DER, the modulus follows two headers of four bytes, and begins with a zero.
        let with_zero = &pair.public_key_raw()[8..265];
        assert_eq!(with_zero[0], 0);
        for modulus in [URL_SAFE_NO_PAD.encode(&with_zero[1..]), URL_SAFE_NO_PAD.encode(with_zero), URL_SAFE.encode(&with_zero[1..])] {
            let verifier = issuer(json!({ "kty": "RSA", "n": modulus, "e": "AQAB" })).await;
            let header = URL_SAFE_NO_PAD.encode(r#"{"alg":"RS256"}"#);
            let signed = format!("{header}.{}", URL_SAFE_NO_PAD.encode(claims_of_ann(&verifier).to_string()));
            let signature = URL_SAFE_NO_PAD.encode(pair.sign(signed.as_bytes()).unwrap());
            assert_eq!(verifier.claims(&format!("{signed}.{signature}")).await.unwrap()["sub"], "ann", "{modulus}");
        }
    }

    #[tokio::test]
    async fn an_unavailable_issuer_is_not_reported_as_a_wrong_token() {
        let refused = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let verifier = Verifier::new(Issuer { url: format!("http://{refused}"), audiences: vec!["muster".into()] }).unwrap();
        let answer = verifier.claims(&Signer::new("k1").sign(&json!({}))).await;
        assert!(matches!(&answer, Err(Refusal::Issuer(why)) if why.contains("did not return its keys")), "{answer:?}");
    }
}
