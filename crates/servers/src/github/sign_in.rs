//! The App: its key, its installation, and the tokens of that installation.

use anyhow::{Result, anyhow};
use aws_lc_rs::encoding::{AsDer, Pkcs8V1Der};
use aws_lc_rs::rsa::KeySize;
use aws_lc_rs::signature::{KeyPair, RSA_PKCS1_2048_8192_SHA256, RsaKeyPair, UnparsedPublicKey};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use serde_json::{Value, json};
use time::format_description::well_known::Rfc3339;
use time::{Duration, OffsetDateTime};

use super::server::{StatusAndBody, not_found, refused};
use super::world::{APP_ID, BOT, SOME_TIME, World};

const INSTALLATION: u64 = 9;
/// In a PKCS #8 document of an RSA key with 2,048 bits, the key in PKCS #1 begins at this byte.
const PKCS1_START: usize = 26;

impl World {
    /// Replaces the App's key, and returns the private one as GitHub does: PKCS #1 in PEM.
    ///
    /// # Errors
    /// If the machine gives no random numbers.
    pub fn new_app_key(&mut self) -> Result<String> {
        let key = RsaKeyPair::generate(KeySize::Rsa2048).map_err(|_| anyhow!("no key could be made"))?;
        self.app_key = key.public_key().as_ref().to_vec();
        let der: Pkcs8V1Der<'static> = key.as_der().map_err(|_| anyhow!("the key cannot be written"))?;
        let lines: Vec<String> = der.as_ref()[PKCS1_START..].chunks(48).map(|line| STANDARD.encode(line)).collect();
        let label = "RSA PRIVATE KEY";
        Ok(format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", lines.join("\n")))
    }

    fn is_app(&self, jwt: &str) -> Option<bool> {
        let (signed, signature) = jwt.rsplit_once('.')?;
        let key = UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, &self.app_key);
        key.verify(signed.as_bytes(), &URL_SAFE_NO_PAD.decode(signature).ok()?).ok()?;
        let json = |part: &str| serde_json::from_slice::<Value>(&URL_SAFE_NO_PAD.decode(part).ok()?).ok();
        let (header, claims) = signed.split_once('.')?;
        let header = json(header)?;
        let claims = json(claims)?;
        let now = OffsetDateTime::now_utc().unix_timestamp();
        let is_in_time = claims["iat"].as_i64()? <= now && (now..=now + 600).contains(&claims["exp"].as_i64()?);
        Some(header["alg"] == "RS256" && claims["iss"] == APP_ID && is_in_time)
    }

    pub(super) fn answer_app(&mut self, jwt: &str, path: &str, is_our_repository: bool) -> Result<StatusAndBody> {
        if self.is_app(jwt) != Some(true) {
            return Ok(refused(401, "A JSON web token could not be decoded"));
        }
        if path == format!("app/installations/{INSTALLATION}/access_tokens") {
            let token = format!("installation-token-{}", self.calls.len());
            let expires_at = (OffsetDateTime::now_utc() + Duration::seconds(self.token_lasts_s)).format(&Rfc3339)?;
            self.tokens.push(token.clone());
            return Ok((201, json!({ "token": token, "expires_at": expires_at, "permissions": self.permissions })));
        }
        if !is_our_repository || self.is_hidden {
            return Ok(not_found());
        }
        let url = &self.url;
        let installation = json!({
            "id": INSTALLATION, "account": null, "repository_selection": "selected", "access_tokens_url": url, "repositories_url": url,
            "html_url": url, "app_id": APP_ID, "app_slug": BOT, "target_id": 1, "target_type": "Organization", "events": [],
            "permissions": self.permissions, "created_at": SOME_TIME, "updated_at": SOME_TIME, "single_file_name": null,
            "suspended_by": null, "suspended_at": null,
        });
        Ok((200, installation))
    }
}
