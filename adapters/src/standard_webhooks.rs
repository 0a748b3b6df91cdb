//! The signature of Standard Webhooks: HMAC-SHA256 over `<webhook-id>.<webhook-timestamp>.<raw body>`.
//!
//! GitLab signs its deliveries in this way, and Muster its events.

use std::fmt;

use base64::Engine;
use base64::alphabet::STANDARD;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest, Sha256};

pub const ID_HEADER: &str = "webhook-id";
pub const TIMESTAMP_HEADER: &str = "webhook-timestamp";
pub const SIGNATURE_HEADER: &str = "webhook-signature";
/// It stands before the base64 of a key.
pub const KEY_PREFIX: &str = "whsec_";
const KEY_BYTES_MIN: usize = 16;
/// The part of an event's hash that identifies its message.
const ID_BYTES: usize = 18;

/// Secrets may be written with or without padding.
pub(crate) const BASE64: GeneralPurpose =
    GeneralPurpose::new(&STANDARD, GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent));

/// A keyed HMAC, which never shows in logs.
#[derive(Clone)]
pub struct SigningKey(Hmac<Sha256>);

impl SigningKey {
    /// Parses the base64 after `whsec_`.
    pub fn parse(text: &str) -> Option<Self> {
        let key = BASE64.decode(text).ok().filter(|key| key.len() >= KEY_BYTES_MIN)?;
        Hmac::new_from_slice(&key).ok().map(Self)
    }

    pub(crate) fn mac(&self, parts: [&[u8]; 3]) -> Hmac<Sha256> {
        let [id, timestamp, body] = parts;
        let mut mac = self.0.clone();
        for part in [id, b".", timestamp, b".", body] {
            mac.update(part);
        }
        mac
    }

    /// One entry of the header `webhook-signature`.
    pub fn signature(&self, id: &str, timestamp: &str, body: &[u8]) -> String {
        let mac = self.mac([id.as_bytes(), timestamp.as_bytes(), body]);
        format!("v1,{}", BASE64.encode(mac.finalize().into_bytes()))
    }
}

impl fmt::Debug for SigningKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SigningKey(hidden)")
    }
}

/// The headers that sign the body of an event with each of the keys. `now_s` counts the seconds since 1970.
pub fn headers(keys: &[SigningKey], event_id: &str, now_s: u64, body: &[u8]) -> [(&'static str, String); 3] {
    // The id of an event has dots, which separate the signed parts.
    let id = format!("msg_{}", URL_SAFE_NO_PAD.encode(&Sha256::digest(event_id)[..ID_BYTES]));

    let timestamp = now_s.to_string();
    let signatures: Vec<String> = keys.iter().map(|key| key.signature(&id, &timestamp, body)).collect();
    [(ID_HEADER, id), (TIMESTAMP_HEADER, timestamp), (SIGNATURE_HEADER, signatures.join(" "))]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_example_of_the_specification_gets_its_signature() {
        let key = SigningKey::parse("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw").expect("a key");
        let signature = key.signature("msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", br#"{"test": 2432232314}"#);
        assert_eq!(signature, "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
    }

    #[test]
    fn a_message_keeps_its_id_when_it_is_sent_again() {
        let id = |event_id: &str, now_s: u64| headers(&[], event_id, now_s, b"{}")[0].1.clone();
        assert_eq!(id("request.merged:a:3", 1), id("request.merged:a:3", 2));
        assert_ne!(id("request.merged:a:3", 1), id("request.merged:a:4", 1));
        assert!(!id("request.merged:a:3", 1).contains('.'));
    }
}
