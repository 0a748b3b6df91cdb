#![allow(clippy::unwrap_used)]

use reqwest::header::HeaderValue;

use super::*;

fn judged(status: u16, body: &str) -> Result<Reply, ForgeError> {
    judge("x", "", status, &HeaderMap::new(), body.as_bytes().to_vec())
}

#[test]
fn status_and_body_determine_the_common_errors() {
    use ForgeError::{RateLimited, Unauthorized, Unreachable};
    assert!(matches!(judged(408, r#"{"error":"Request timed out"}"#), Err(Unreachable { .. })));
    assert!(matches!(judged(500, ""), Err(Unreachable { symptom: Symptom::Status(500), .. })));
    assert!(is_timeout(&judged(504, "").unwrap_err()));
    assert!(!is_timeout(&ForgeError::unreachable("504 files are missing".into())));
    assert!(matches!(judged(502, "<html>"), Err(Unreachable { .. })));
    assert!(matches!(judged(200, "<html>sign in</html>"), Err(Unreachable { .. })));
    assert!(matches!(judged(404, "<html>"), Err(Unreachable { .. })));
    assert!(matches!(judged(401, r#"{"message":"401 Unauthorized"}"#), Err(Unauthorized { status: Some(401), .. })));
    assert!(matches!(judged(403, r#"{"error":"insufficient_scope"}"#), Err(Unauthorized { .. })));
    let read_only = r#"{"message":"You cannot perform write operations on a read-only instance"}"#;
    assert!(matches!(judged(403, read_only), Err(Unreachable { .. })));
    assert_eq!(judged(429, "Retry later").unwrap_err(), RateLimited { retry_after_s: 30 });
    for status in [200, 201, 204, 400, 404, 405, 406, 409, 413, 422] {
        assert_eq!(judged(status, r#"{"message":"m"}"#).unwrap().status, status);
    }
    assert_eq!(judged(413, "<html>413</html>").unwrap().status, 413);
}

#[test]
fn a_redirect_of_a_renamed_project_is_not_followed() {
    let headers = HeaderMap::from_iter([(LOCATION, HeaderValue::from_static("https://h/api/v4/projects/7"))]);
    let error = judge("x", "", 301, &headers, Vec::new()).unwrap_err();
    assert!(matches!(&error, ForgeError::NotFound { what } if what.contains("projects/7")), "{error}");
}

#[test]
fn the_next_page_comes_from_the_link_header_without_its_host() {
    let link = r#"<https://inner.example/api/v4/x?page=1&per_page=2>; rel="first", <https://inner.example/api/v4/x?page=3&per_page=2>; rel="next""#;
    let headers = HeaderMap::from_iter([(LINK, HeaderValue::from_static(link))]);
    assert_eq!(next_page(&headers).as_deref(), Some("page=3&per_page=2"));
    assert_eq!(next_page(&HeaderMap::new()), None);
}
