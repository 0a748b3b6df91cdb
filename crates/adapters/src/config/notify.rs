//! Variables of `notify`: which events it sends to which receiver, and in which form.

use super::reading::{Reading, is_web};
use super::{ConfigError, Lookup, Secret};

/// Events that are sent by default: how requests and proposals end, and what needs an operator or an owner.
pub const USUAL_EVENTS: [&str; 20] = [
    "request.merged",
    "request.rejected",
    "request.failed",
    "request.apply_failed",
    "request.apply_not_confirmed",
    "request.apply_replaced",
    "batch.blocked",
    "request.break_glass",
    "proposal.opened",
    "proposal.approved",
    "proposal.denied",
    "proposal.withdrawn",
    "proposal.expired",
    "proposal.refused",
    "access.ending",
    "review.overdue",
    "review.due",
    "batch.review_needed",
    "partition.paused",
    "partition.resumed",
];
/// All other events that Muster publishes.
pub const OTHER_EVENTS: [&str; 7] =
    ["request.admitted", "request.withdrawn", "request.superseded", "request.applied", "batch.claimed", "batch.succeeded", "batch.failed"];

/// Form of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    /// The event as it is on the queue `events`.
    Json,
    /// For an incoming webhook of Slack.
    Slack,
    /// For a Teams workflow that takes webhook requests.
    Teams,
}

#[derive(Debug, Clone)]
pub struct NotifyConfig {
    /// `NOTIFY_URL`. Everyone who knows it can post there, so it is a secret.
    pub url: Secret,
    /// `NOTIFY_FORM`: `json`, `slack` or `teams`.
    pub form: Form,
    /// `NOTIFY_EVENTS`: types, separated by commas. Other events are not sent.
    pub events: Vec<String>,
    /// `PUBLIC_URL`: the address at which people open Muster's page, without a slash at its end. Messages link to proposals there.
    pub public_url: Option<String>,
}

impl NotifyConfig {
    /// # Errors
    /// Names every variable that is missing or malformed.
    pub fn from(lookup: &Lookup<'_>) -> Result<Self, ConfigError> {
        Reading::all(lookup, Self::read)
    }

    fn read(reading: &mut Reading<'_>) -> Self {
        let url = reading.secret("NOTIFY_URL", "the webhook address that messages are posted to");
        if !url.expose().is_empty() && !is_web(url.expose()) {
            reading.refuse("NOTIFY_URL is not an http or https address".to_owned());
        }
        let form = reading.one_of("NOTIFY_FORM", &[("json", Form::Json), ("slack", Form::Slack), ("teams", Form::Teams)]);
        let events = reading.optional("NOTIFY_EVENTS").unwrap_or_else(|| USUAL_EVENTS.join(","));
        let events: Vec<String> = events.split(',').map(|one| one.trim().to_owned()).filter(|one| !one.is_empty()).collect();
        let known = || USUAL_EVENTS.into_iter().chain(OTHER_EVENTS);
        for unknown in events.iter().filter(|one| known().all(|event| event != one.as_str())) {
            let known = known().collect::<Vec<_>>().join(", ");
            reading.refuse(format!("NOTIFY_EVENTS names {unknown:?}, which is not an event; the events are {known}"));
        }
        let public_url = reading.optional("PUBLIC_URL").map(|url| url.trim().trim_end_matches(['/', '#']).to_owned());
        if let Some(wrong) = public_url.as_ref().filter(|url| !is_web(url) || url.contains(['?', '#', ' '])) {
            reading.refuse(format!("PUBLIC_URL is {wrong:?}; give the address of Muster's page, such as https://muster.example.com"));
        }
        Self { url, form: form.unwrap_or(Form::Json), events, public_url }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(pairs: &[(&str, &str)]) -> Result<NotifyConfig, ConfigError> {
        NotifyConfig::from(&|name| pairs.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned()))
    }

    #[test]
    fn a_receiver_needs_only_an_address() {
        let config = read(&[("NOTIFY_URL", "https://hooks.example.com/T0/secret"), ("NOTIFY_FORM", "")]).expect("valid");
        assert_eq!((config.form, config.events), (Form::Json, USUAL_EVENTS.map(str::to_owned).to_vec()));
        let chosen = read(&[("NOTIFY_URL", "http://h"), ("NOTIFY_FORM", "slack"), ("NOTIFY_EVENTS", "request.merged, batch.failed")]);
        assert_eq!(chosen.expect("valid").events, ["request.merged", "batch.failed"]);
    }

    #[test]
    fn the_public_address_may_be_copied_from_a_browser() {
        let public = |url: &str| read(&[("NOTIFY_URL", "http://h"), ("PUBLIC_URL", url)]).map(|config| config.public_url).ok();
        for typed in ["https://muster.example.com", "https://muster.example.com/", " https://muster.example.com/#/\r\n"] {
            assert_eq!(public(typed), Some(Some("https://muster.example.com".to_owned())), "{typed:?}");
        }
        assert_eq!([public("muster.example.com"), public("https://muster.example.com/#/accesses")], [None, None]);
    }

    #[test]
    fn each_wrong_setting_is_named_without_showing_the_address() {
        let wrong = [("NOTIFY_URL", "hooks.example.com/secret"), ("NOTIFY_FORM", "mail"), ("NOTIFY_EVENTS", "request.mergd")];
        let error = read(&wrong).expect_err("all is wrong");
        assert_eq!(error.problems.len(), 3, "{error}");
        assert!(!error.to_string().contains("example.com"), "{error}");
        assert_eq!(read(&[]).expect_err("nothing is set").problems.len(), 1);
    }
}
