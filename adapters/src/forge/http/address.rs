//! The forge's address, in each form in which people write it.

use reqwest::Url;

/// The forge cannot be called with these options; nothing was sent.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BadForgeOptions {
    #[error("the address is {given:?}, which is not an http or https URL; give the address of your forge, such as https://git.example.com")]
    BaseUrl { given: String },
    #[error("the token is empty or has characters that cannot stand in a header; copy it from the forge again")]
    Token,
    #[error("the App's private key is not an RSA key in PEM; give the content of the file that GitHub made")]
    AppKey,
}

pub(crate) fn base_url(given: &str, api_root: &str) -> Result<Url, BadForgeOptions> {
    let bad = || BadForgeOptions::BaseUrl { given: given.to_owned() };
    let trimmed = given.trim().trim_end_matches('/').trim_end_matches(&format!("/{api_root}"));
    let url = Url::parse(&format!("{trimmed}/")).map_err(|_| bad())?;
    let usable = matches!(url.scheme(), "http" | "https") && url.has_host() && url.query().is_none() && url.fragment().is_none();
    if usable { Ok(url) } else { Err(bad()) }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn a_base_url_is_accepted_in_each_usual_form() {
        for given in ["https://h.example", "https://h.example/", " https://h.example/api/v4/ "] {
            assert_eq!(base_url(given, "api/v4").unwrap().as_str(), "https://h.example/");
        }
        assert_eq!(base_url("http://127.0.0.1:80/git", "api/v4").unwrap().as_str(), "http://127.0.0.1/git/");
        for given in ["", "h.example", "ftp://h.example", "https://h.example/?x=1"] {
            assert!(base_url(given, "api/v4").is_err(), "{given}");
        }
    }
}
