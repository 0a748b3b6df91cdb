//! Where the API is: GitHub's own service has a host for it, and an Enterprise Server has a path.

use super::API;
use crate::forge::BadForgeOptions;
use crate::forge::http::address::base_url;

/// Paths below the API's address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Roots {
    /// Empty, or it ends with a slash.
    pub rest: &'static str,
    pub graphql: &'static str,
}

/// `given` is the address of the web pages or of the API.
pub(super) fn of_api(given: &str) -> Result<(String, Roots), BadForgeOptions> {
    let url = base_url(given, API.root)?;
    let host = url.host_str().unwrap_or_default();
    let site = host.strip_prefix("api.").or_else(|| host.strip_prefix("www.")).unwrap_or(host);
    Ok(if site == "github.com" || site.ends_with(".ghe.com") {
        (format!("https://api.{site}/"), Roots { rest: "", graphql: "graphql" })
    } else {
        (url.into(), Roots { rest: "api/v3/", graphql: "api/graphql" })
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_api_is_found_from_each_form_of_the_address() {
        for (given, rest, graphql) in [
            ("https://github.com", "https://api.github.com/", "https://api.github.com/graphql"),
            ("http://api.github.com/", "https://api.github.com/", "https://api.github.com/graphql"),
            ("https://acme.ghe.com", "https://api.acme.ghe.com/", "https://api.acme.ghe.com/graphql"),
            ("https://git.example/api/v3/", "https://git.example/api/v3/", "https://git.example/api/graphql"),
            ("https://github.com.example", "https://github.com.example/api/v3/", "https://github.com.example/api/graphql"),
        ] {
            let (base, roots) = super::of_api(given).expect("an address");
            assert_eq!([base.clone() + roots.rest, base + roots.graphql], [rest, graphql]);
        }
    }
}
