//! Chooses and reads a public key that an issuer publishes.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::errors::Result;
use jsonwebtoken::{Algorithm, DecodingKey, Header};
use serde::Deserialize;
use serde_json::Value;

/// The key for the token's method with the token's key id. If the token names none, the only key for its method.
/// Other keys are not read, so they can be of any kind.
pub fn pick(keys: &[Value], header: &Header) -> Option<Value> {
    let (member, kind) = match header.alg {
        Algorithm::ES256 => ("crv", "P-256"),
        Algorithm::ES384 => ("crv", "P-384"),
        Algorithm::EdDSA => ("crv", "Ed25519"),
        _ => ("kty", "RSA"),
    };
    let is_named = |key: &Value| header.kid.as_ref().is_none_or(|name| key["kid"] == *name);
    let mut fitting = keys.iter().filter(|key| key[member] == kind && key["use"] != "enc" && is_named(key));
    let first = fitting.next()?;
    if header.kid.is_none() && fitting.next().is_some() {
        return None;
    }
    Some(first.clone())
}

/// The verifier needs each number of a key in the exact length of RFC 7518, and some issuers publish another length. Gitea omits the
/// leading zeros of a coordinate, which one of 128 keys has. Some Java libraries write a zero before an RSA modulus.
///
/// # Errors
/// If a number is missing, or not in base64url.
pub fn read(key: &Value) -> Result<DecodingKey> {
    let number = |name: &str| String::deserialize(&key[name]);
    let point = |length| -> Result<DecodingKey> {
        DecodingKey::from_ec_components(&padded(&number("x")?, length)?, &padded(&number("y")?, length)?)
    };
    match key["crv"].as_str() {
        Some("P-256") => point(32),
        Some("P-384") => point(48),
        Some("Ed25519") => DecodingKey::from_ed_components(number("x")?.trim_end_matches('=')),
        _ => Ok(DecodingKey::from_rsa_raw_components(&without_leading_zeros(&number("n")?)?, &without_leading_zeros(&number("e")?)?)),
    }
}

fn without_leading_zeros(number: &str) -> Result<Vec<u8>> {
    let bytes = URL_SAFE_NO_PAD.decode(number.trim_end_matches('='))?;
    Ok(bytes.into_iter().skip_while(|byte| *byte == 0).collect())
}

fn padded(number: &str, length: usize) -> Result<String> {
    let digits = without_leading_zeros(number)?;
    let mut bytes = vec![0; length.saturating_sub(digits.len())];
    bytes.extend(digits);
    Ok(URL_SAFE_NO_PAD.encode(bytes))
}
