//! Reads the rights and the expiry of our token.

use std::time::SystemTime;

use serde::Deserialize;
use time::macros::format_description;
use time::{Date, OffsetDateTime};

use super::client::Client;
use super::reply::Reply;
use crate::forge::{ForgeError, TokenTerm};

/// A token is reported as a problem from this many days before its expiry: some people need weeks to get a new one.
const EXPIRES_SOON_DAYS: i64 = 30;
const DAY_S: i64 = 86_400;

/// The only scope of a fine-grained token.
const FINE_GRAINED: &str = "granular";
const FINE_GRAINED_NEEDS: &str = "Muster's token is fine-grained, so Muster cannot check its permissions. It must read its user and the project, \
    and read and write the repository, branches, commits, merge requests, pipelines and jobs. `muster doctor --trial` tries most of that.";

#[derive(Debug, Deserialize)]
struct Token {
    #[serde(default)]
    scopes: Vec<String>,
    active: Option<bool>,
    #[serde(default)]
    revoked: bool,
    expires_at: Option<String>,
}

impl Token {
    fn has_scope(&self, wanted: &str) -> bool {
        self.scopes.iter().any(|scope| scope == wanted)
    }
}

/// Works for personal, project and group access tokens. `None`: the token is fine-grained, and may not read itself.
async fn read(client: &Client) -> Result<Option<Reply>, ForgeError> {
    match client.get("read our token", "personal_access_tokens/self").await {
        Err(ForgeError::Unauthorized { detail, .. }) if detail.contains("insufficient_granular_scope") => Ok(None),
        reply => reply.map(Some),
    }
}

pub(super) async fn term(client: &Client) -> Result<TokenTerm, ForgeError> {
    let Some(reply) = read(client).await? else { return Ok(TokenTerm::default()) };
    let token: Option<Token> = (reply.status == 200).then(|| reply.parse()).transpose()?;
    let expires_at = token.and_then(|token| token.expires_at);
    let days_left = expires_at.as_deref().and_then(|date| days_left(date, reply.clock?));
    Ok(TokenTerm { expires_at, days_left })
}

/// What is wrong with our token, or may be, in full sentences.
pub(super) struct Findings {
    pub problems: Vec<String>,
    pub warning: Option<String>,
}

pub(super) async fn examine(client: &Client) -> Result<Findings, ForgeError> {
    let unreadable = |detail: String| Findings {
        problems: vec![format!(
            "Muster's token cannot be read ({detail}), so its scope and expiry are unknown; check that it has the scope `api`."
        )],
        warning: None,
    };
    let reply = match read(client).await {
        Ok(Some(reply)) => reply,
        Ok(None) => {
            let warning = format!("{FINE_GRAINED_NEEDS} The token may not read its own details, so Muster cannot warn before it expires.");
            return Ok(Findings { problems: Vec::new(), warning: Some(warning) });
        }
        Err(ForgeError::Unauthorized { detail, .. }) => return Ok(unreadable(detail)),
        Err(error) => return Err(error),
    };
    if reply.status != 200 {
        return Ok(unreadable(reply.text()));
    }
    let token: Token = reply.parse()?;
    let warning = token.has_scope(FINE_GRAINED).then(|| FINE_GRAINED_NEEDS.to_owned());
    Ok(Findings { problems: of_facts(&token, reply.clock), warning })
}

fn of_facts(token: &Token, now: Option<SystemTime>) -> Vec<String> {
    let mut problems = Vec::new();
    if !token.has_scope("api") && !token.has_scope(FINE_GRAINED) {
        problems.push(format!("Muster's token has the scopes {:?} and not `api`; create a token with this scope.", token.scopes));
    }
    let until = token.expires_at.as_deref();
    let left = until.and_then(|date| days_left(date, now?));
    if token.revoked || token.active == Some(false) {
        let until = until.unwrap_or("never");
        problems.push(format!("Muster's token is not active (revoked: {}, expires: {until}); create a new token.", token.revoked));
    } else if let (Some(date), Some(left)) = (until, left.filter(|left| *left < EXPIRES_SOON_DAYS)) {
        problems.push(format!(
            "Muster's token expires on {date}, in {left} days. After that, Muster cannot open, merge or settle merge requests; create a \
             new token and deploy it before this date."
        ));
    }
    problems
}

/// Whole days until the day `date` (`YYYY-MM-DD`) begins in UTC, when GitLab ends a token. `None` if it is no date.
fn days_left(date: &str, now: SystemTime) -> Option<i64> {
    let day = Date::parse(date, format_description!("[year]-[month]-[day]")).ok().filter(|day| day.year() >= 1970)?;
    Some((day.midnight().assume_utc() - OffsetDateTime::from(now)).whole_seconds().div_euclid(DAY_S))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    fn at(http_date: &str) -> SystemTime {
        httpdate::parse_http_date(http_date).unwrap()
    }

    #[test]
    fn days_left_are_right_across_leap_days_and_years() {
        for (now, date, left) in [
            ("Tue, 01 Dec 2026 00:00:00 GMT", "2026-12-01", 0),
            ("Tue, 01 Dec 2026 00:00:01 GMT", "2026-12-01", -1),
            ("Tue, 01 Dec 2026 00:00:00 GMT", "2027-01-01", 31),
            ("Mon, 28 Feb 2028 12:00:00 GMT", "2028-03-01", 1),
            ("Sun, 28 Feb 2027 12:00:00 GMT", "2027-03-01", 0),
            ("Thu, 01 Jan 1970 00:00:00 GMT", "2000-03-01", 11_017),
        ] {
            assert_eq!(days_left(date, at(now)), Some(left), "{now} to {date}");
        }
        for date in ["", "never", "2026-12", "2026-13-01", "2026-00-01", "2026-01-32", "0000-01-01", "2026-01-01T00:00:00Z"] {
            assert_eq!(days_left(date, at("Tue, 01 Dec 2026 00:00:00 GMT")), None, "{date}");
        }
    }

    #[test]
    fn a_token_that_expires_within_a_month_is_a_problem() {
        let token = |expires_at: &str| Token {
            scopes: vec!["api".into()],
            active: Some(true),
            revoked: false,
            expires_at: Some(expires_at.into()),
        };
        let now = Some(at("Tue, 01 Dec 2026 10:00:00 GMT"));
        assert_eq!(of_facts(&token("2027-01-01"), now), Vec::<String>::new());
        let soon = of_facts(&token("2026-12-31"), now);
        assert!(soon.len() == 1 && soon[0].contains("expires on 2026-12-31, in 29 days"), "{soon:?}");
        assert_eq!(of_facts(&token("2026-12-31"), None), Vec::<String>::new(), "where GitLab shows no clock, nothing is claimed");
        assert_eq!(of_facts(&Token { expires_at: None, ..token("") }, now), Vec::<String>::new());
    }
}
