//! `GET /`: the web page. It is one file without data, and reads the same API as other clients.
//!
//! Its import map contains each module as a `data:` address. So the page needs no second route and no second call of the function, and
//! all modules are of one release. The policy allows only scripts with the nonce of this answer. A module passes it on to its imports.

use std::sync::LazyLock;

use adapters::config::SignIn;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::Response;
use http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HeaderName, HeaderValue, REFERRER_POLICY};
use rand::distr::{Alphanumeric, SampleString};
use serde_json::{Map, Value, json};
use sha2::{Digest, Sha256};

const SHELL: &str = include_str!("../../../page/page.html");
const STYLE: &str = include_str!("../../../page/page.css");
/// 24 letters and digits have more than 128 bits.
const NONCE_LENGTH: usize = 24;

macro_rules! modules {
    ($($name:ident)+) => {
        [$((stringify!($name), include_str!(concat!("../../../page/", stringify!($name), ".js")))),+]
    };
}

/// Name and text of each module. Other modules import it as `muster/NAME.js`.
const MODULES: &[(&str, &str)] = &modules!(
    accesses address api apply ask ask_form attention behind changes charts commits demo deploys elements forms hand_edits header inbox
    lanes lengths main my_requests notices offers one_time orders past_accesses past_deploys persons problems promote promotions proposals queue reasons requests reviews
    rollback rules search session sign_in tabs targets titles unfinished values withdraw words
);

static PAGE: LazyLock<String> = LazyLock::new(|| {
    let entry = |(name, text): &(&str, &str)| {
        // With `sourceURL`, a browser shows the name in errors and in its debugger.
        let encoded = STANDARD.encode(format!("{text}//# sourceURL={name}.js"));
        (format!("muster/{name}.js"), json!(format!("data:text/javascript;base64,{encoded}")))
    };
    let imports: Map<_, _> = MODULES.iter().map(entry).collect();
    SHELL.replace("{{style}}", STYLE).replace("{{modules}}", &json!({ "imports": imports }).to_string())
});
static STYLE_HASH: LazyLock<String> = LazyLock::new(|| STANDARD.encode(Sha256::digest(STYLE)));

/// The page with its content security policy.
pub fn page(sign_in: Option<&SignIn>) -> Response<String> {
    with_persons(sign_in, &[])
}

/// As [`page`], with a switch between the persons who have these claims.
pub fn with_persons(sign_in: Option<&SignIn>, persons: &[Map<String, Value>]) -> Response<String> {
    let mut settings = json!({ "persons": persons });
    if let Some(one) = sign_in {
        settings["issuer"] = json!(one.issuer);
        settings["client_id"] = json!(one.client_id);
        settings["scope"] = json!(one.scope);
        settings["audience"] = json!(one.audience);
        settings["token"] = json!(one.token());
    }
    let nonce = Alphanumeric.sample_string(&mut rand::rng(), NONCE_LENGTH);
    let body = PAGE.replace("{{nonce}}", &nonce).replace("{{settings}}", &attribute(&settings.to_string()));
    let mut answer = Response::new(body);
    let policy = format!(
        "default-src 'none'; script-src 'nonce-{nonce}'; style-src 'sha256-{}'; connect-src 'self'{}; img-src data:; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
        *STYLE_HASH,
        sign_in.map(origins).unwrap_or_default()
    );
    let headers = [
        (CONTENT_TYPE, "text/html; charset=utf-8"),
        (CACHE_CONTROL, "no-cache"),
        (REFERRER_POLICY, "no-referrer"),
        (HeaderName::from_static("x-content-type-options"), "nosniff"),
        (CONTENT_SECURITY_POLICY, policy.as_str()),
    ];
    for (name, value) in headers {
        if let Ok(value) = HeaderValue::from_str(value) {
            answer.headers_mut().insert(name, value);
        }
    }
    answer
}

/// Escapes text for an attribute in double quotes.
fn attribute(text: &str) -> String {
    text.replace('&', "&amp;").replace('"', "&quot;").replace('<', "&lt;")
}

/// The origins that the page calls to sign in, each with a space before it.
fn origins(sign_in: &SignIn) -> String {
    let issuer = origin(&sign_in.issuer);
    let token = sign_in.token_origin.as_deref().and_then(origin).filter(|token| Some(*token) != issuer);
    issuer.into_iter().chain(token).map(|origin| format!(" {origin}")).collect()
}

/// Scheme, host and port of an address. Other characters are refused, so that no setting can add a directive to the policy.
fn origin(address: &str) -> Option<&str> {
    let host_at = address.find("://")? + 3;
    let end = address[host_at..].find('/').map_or(address.len(), |at| host_at + at);
    let is_plain = address[..end].bytes().all(|byte| byte.is_ascii_alphanumeric() || b":/.-[]".contains(&byte));
    is_plain.then_some(&address[..end])
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    fn sign_in(issuer: &str, token_origin: Option<&str>) -> SignIn {
        SignIn { issuer: issuer.into(), client_id: "a\"b<c".into(), token_origin: token_origin.map(str::to_owned), ..SignIn::default() }
    }

    fn policy(answer: &Response<String>) -> String {
        answer.headers()[CONTENT_SECURITY_POLICY].to_str().unwrap().to_owned()
    }

    #[test]
    fn only_the_script_of_the_page_can_run() {
        let answer = page(None);
        let text = answer.body();
        let nonce = text.split("nonce=\"").nth(1).unwrap().split('"').next().unwrap();
        assert!(nonce.len() == NONCE_LENGTH && policy(&answer).contains(&format!("script-src 'nonce-{nonce}';")));
        assert_eq!((text.matches("<script").count(), text.matches(nonce).count()), (2, 2));
        assert!(!policy(&page(None)).contains(nonce), "two answers have the same nonce");
        assert!(!["{{style}}", "{{modules}}", "{{nonce}}", "{{settings}}"].iter().any(|part| text.contains(part)), "a part is missing");
    }

    /// An import has the nonce of its module, so the policy would allow every address in it.
    #[test]
    fn a_module_imports_only_modules_of_the_page() {
        for (name, text) in MODULES {
            assert!(!text.contains("import(") && !text.contains("import \""), "{name}");
            for line in text.lines().filter(|line| !line.contains("@import")) {
                let Some((_, address)) = line.split_once(" from \"") else { continue };
                assert!(MODULES.iter().any(|(known, _)| address == format!("muster/{known}.js\";")), "{name}: {line}");
            }
        }
    }

    #[test]
    fn the_page_can_call_only_its_api_and_the_sign_in_service() {
        assert!(policy(&page(None)).contains("connect-src 'self';"));
        let two = page(Some(&sign_in("https://issuer.example.com/pool", Some("https://login.example.com"))));
        assert!(policy(&two).contains("connect-src 'self' https://issuer.example.com https://login.example.com;"));
        let bad = page(Some(&sign_in("https://issuer.example.com;script-src *", None)));
        assert!(policy(&bad).contains("connect-src 'self';"), "{}", policy(&bad));
    }

    #[test]
    fn settings_in_the_page_are_escaped() {
        let answer = page(Some(&sign_in("https://issuer.example.com", None)));
        let text = answer.body();
        assert!(text.contains(r"&quot;client_id&quot;:&quot;a\&quot;b&lt;c&quot;"));
    }
}
