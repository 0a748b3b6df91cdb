//! Seals the expiries, holds and build numbers of a commit.
//!
//! A person who can push to the branch of a batch can amend its message. Without a seal, she could drop an expiry unnoticed, or let an
//! earlier role return.

use hmac::{Hmac, KeyInit, Mac};
use model::ids::ClaimToken;
use model::message::restrictions::{Restrictions, SEAL};
use sha2::Sha256;

const SEAL_BYTES: usize = 16;

/// The trailers and their seal, each with the end of its line.
pub fn sealed(restrictions: &Restrictions, token: ClaimToken, key: &str) -> String {
    let trailers = restrictions.to_trailers();
    // Not all restrictions may fit, so the seal covers what a reader gets.
    let seal = seal_line(&Restrictions::of_message(&trailers), token, key);
    format!("{trailers}{seal}\n")
}

/// The restrictions in a message. Without a fitting seal they count as incomplete, and no earlier role returns.
pub fn trusted(message: &str, token: ClaimToken, key: &str) -> Restrictions {
    let mut restrictions = Restrictions::of_message(message);
    let seal = seal_line(&restrictions, token, key);
    if key.is_empty() || !message.lines().any(|line| line.trim_end() == seal) {
        restrictions.count = None;
        for expiry in &mut restrictions.expiries {
            expiry.is_temporary = false;
        }
    }
    restrictions
}

fn seal_line(restrictions: &Restrictions, token: ClaimToken, key: &str) -> String {
    let Ok(mac) = Hmac::<Sha256>::new_from_slice(key.as_bytes()) else { unreachable!("HMAC takes a key of any length") };
    let hash = mac.chain_update(token.0).chain_update(restrictions.to_trailers()).finalize().into_bytes();
    format!("{SEAL}: {}", hex::encode(&hash[..SEAL_BYTES]))
}
