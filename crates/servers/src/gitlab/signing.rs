//! Signatures of the Standard Webhooks specification, as GitLab sends them from 19.1.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use hmac::{KeyInit as _, Mac as _};

const PREFIX: &str = "whsec_";

/// The value of `webhook-signature`. `None`: the secret is a plain token, which is sent instead of a signature.
pub fn signature(secret: &str, id: &str, timestamp: &str, body: &str) -> Option<String> {
    let key = BASE64_STANDARD.decode(secret.strip_prefix(PREFIX)?).ok()?;
    let mut mac = hmac::Hmac::<sha2::Sha256>::new_from_slice(&key).ok()?;
    mac.update(format!("{id}.{timestamp}.{body}").as_bytes());
    Some(format!("v1,{}", BASE64_STANDARD.encode(mac.finalize().into_bytes())))
}

/// Another secret of the same kind.
pub fn another(secret: &str) -> String {
    if secret.starts_with(PREFIX) { format!("{PREFIX}{}", BASE64_STANDARD.encode([7; 32])) } else { format!("not-{secret}") }
}
