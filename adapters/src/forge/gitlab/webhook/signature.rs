//! Verifies the signature of a delivery, by the Standard Webhooks specification.

use base64::Engine;
use hmac::Mac;
use reqwest::header::HeaderMap;
use subtle::Choice;

use super::only;
use crate::standard_webhooks::{BASE64, ID_HEADER, SIGNATURE_HEADER, SigningKey, TIMESTAMP_HEADER};

/// Seconds. An attacker may have recorded an older delivery and sent it again.
const WINDOW_S: u64 = 300;
/// A sender makes at most two signatures: one with its old key and one with its new key. More than this number are ignored.
const SIGNATURES_MAX: usize = 8;

/// Whether one of the keys made one of the signatures, within the window. Each key is tried with each signature, so
/// that the time shows only their number.
pub(super) fn is_signed(headers: &HeaderMap, body: &[u8], keys: &[SigningKey], now: i64) -> bool {
    let (Some(id), Some(timestamp), Some(signatures)) =
        (only(headers, ID_HEADER), only(headers, TIMESTAMP_HEADER), only(headers, SIGNATURE_HEADER))
    else {
        return false;
    };
    if id.is_empty() || !is_recent(timestamp, now) {
        return false;
    }
    let given = signatures_of(signatures);
    let mut any = Choice::from(0);
    for key in keys {
        for signature in &given {
            let is_right = key.mac([id, timestamp, body]).verify_slice(signature).is_ok();
            any |= Choice::from(u8::from(is_right));
        }
    }
    any.into()
}

/// Signatures of version 1; other versions are ignored.
fn signatures_of(header: &[u8]) -> Vec<Vec<u8>> {
    let Ok(text) = std::str::from_utf8(header) else { return Vec::new() };
    let of_version_1 = text.split_ascii_whitespace().take(SIGNATURES_MAX).filter_map(|one| one.strip_prefix("v1,"));
    of_version_1.filter_map(|one| BASE64.decode(one).ok()).collect()
}

fn is_recent(timestamp: &[u8], now: i64) -> bool {
    let seconds = std::str::from_utf8(timestamp).ok().and_then(|text| text.parse::<i64>().ok());
    seconds.is_some_and(|seconds| seconds.abs_diff(now) <= WINDOW_S)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use reqwest::header::HeaderValue;

    use super::*;

    const NOW: i64 = 1_800_000_000;
    const BODY: &[u8] = br#"{"object_kind":"merge_request"}"#;
    const OLD: &str = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=";
    const NEW: &str = "YWJjZGVmZ2hpamtsbW5vcHFyc3R1dnd4eXphYmNkZWY";

    fn key(text: &str) -> SigningKey {
        SigningKey::parse(text).unwrap()
    }

    fn sign(by: &str, id: &str, timestamp: &str, body: &[u8]) -> String {
        key(by).signature(id, timestamp, body)
    }

    fn headers(id: &str, timestamp: &str, signature: &str) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for (name, value) in [(ID_HEADER, id), (TIMESTAMP_HEADER, timestamp), (SIGNATURE_HEADER, signature)] {
            headers.insert(name, HeaderValue::from_str(value).unwrap());
        }
        headers
    }

    fn good(headers: &HeaderMap, body: &[u8]) -> bool {
        is_signed(headers, body, &[key(OLD), key(NEW)], NOW)
    }

    /// The example of the Standard Webhooks specification's reference libraries.
    #[test]
    fn the_example_of_the_specification_is_authentic() {
        let body = br#"{"test": 2432232314}"#;
        let signature = "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=";
        let headers = headers("msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", signature);
        let keys = [key("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")];
        assert!(is_signed(&headers, body, &keys, 1_614_265_330));
        assert!(!is_signed(&headers, br#"{"test": 2432232315}"#, &keys, 1_614_265_330));
    }

    #[test]
    fn only_the_two_keys_of_a_rotation_are_valid() {
        let now = NOW.to_string();
        let old = sign(OLD, "id-1", &now, BODY);
        let new = sign(NEW, "id-1", &now, BODY);
        let foreign = sign("Zm9yZWlnbmZvcmVpZ25mb3JlaWdu", "id-1", &now, BODY);
        for signatures in
            [old.clone(), new.clone(), format!("{foreign} {old}"), format!("v2,xyz {foreign} {new}"), format!("v1a,AAAA v1,! {new}")]
        {
            assert!(good(&headers("id-1", &now, &signatures), BODY), "{signatures}");
        }
        let bare = old.trim_start_matches("v1,").to_owned();
        let many = format!("{} {old}", [foreign.as_str(); SIGNATURES_MAX].join(" "));
        for signatures in [foreign, String::new(), bare.clone(), format!("v2,{bare}"), "v1,".into(), "v1,AAAA".into(), many] {
            assert!(!good(&headers("id-1", &now, &signatures), BODY), "{signatures}");
        }
        assert!(!is_signed(&headers("id-1", &now, &old), BODY, &[], NOW), "without a key nothing is authentic");
    }

    #[test]
    fn a_change_after_signing_is_detected() {
        let now = NOW.to_string();
        let signature = sign(OLD, "id-1", &now, BODY);
        assert!(good(&headers("id-1", &now, &signature), BODY));
        assert!(!good(&headers("id-1", &now, &signature), br#"{"object_kind":"merge_requesT"}"#));
        assert!(!good(&headers("id-1", &now, &signature), b""));
        assert!(!good(&headers("id-2", &now, &signature), BODY));
        assert!(!good(&headers("id-1", &(NOW + 1).to_string(), &signature), BODY));
        // The parts are joined by a dot. Moving text from one part to the next makes another delivery.
        assert!(!good(&headers("id", &now, &sign(OLD, "id.1", &now, BODY)), BODY));
    }

    #[test]
    fn a_delivery_is_valid_within_five_minutes_of_its_timestamp() {
        for (offset, expected) in [(0, true), (-300, true), (300, true), (-301, false), (301, false), (-86_400, false)] {
            let then = (NOW + offset).to_string();
            assert_eq!(good(&headers("id-1", &then, &sign(OLD, "id-1", &then, BODY)), BODY), expected, "{offset}");
        }
        for then in ["", "now", "1e9", "99999999999999999999", "-9223372036854775808"] {
            assert!(!good(&headers("id-1", then, &sign(OLD, "id-1", then, BODY)), BODY), "{then}");
        }
    }

    #[test]
    fn a_missing_or_repeated_header_makes_a_delivery_invalid() {
        let now = NOW.to_string();
        let signature = sign(OLD, "id-1", &now, BODY);
        for name in [ID_HEADER, TIMESTAMP_HEADER, SIGNATURE_HEADER] {
            let mut missing = headers("id-1", &now, &signature);
            missing.remove(name);
            assert!(!good(&missing, BODY), "{name}");
            let mut doubled = headers("id-1", &now, &signature);
            let value = doubled.get(name).unwrap().clone();
            doubled.append(name, value);
            assert!(!good(&doubled, BODY), "{name}");
        }
        assert!(!good(&headers("", &now, &sign(OLD, "", &now, BODY)), BODY));
    }
}
