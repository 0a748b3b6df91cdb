//! Variables of `notify`: which events it sends to which receiver, and in which form.

use super::reading::{Reading, is_web};
use super::{ConfigError, Lookup, Secret};
use crate::standard_webhooks::{KEY_PREFIX, SigningKey};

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

/// The old key and the new one.
const SIGNING_KEYS_MAX: usize = 2;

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

/// One address that gets events: that of a chat, or that of a program.
#[derive(Debug, Clone)]
pub struct NotifyConfig {
    /// `NOTIFY_URL` or `EVENTS_URL`. Everyone who knows a chat's address can post there, so it is a secret.
    pub url: Secret,
    /// `NOTIFY_FORM`: `json`, `slack` or `teams`.
    pub form: Form,
    /// `NOTIFY_EVENTS`: types, separated by commas. Other events are not sent.
    pub events: Vec<String>,
    /// `PUBLIC_URL`: the address at which people open Muster's page, without a slash at its end. Messages link to proposals there.
    pub public_url: Option<String>,
    /// `EVENTS_SIGNING_KEY`. Only the address of a program has keys.
    pub signing_keys: Vec<SigningKey>,
    /// `SOURCE_QUEUE_URL`: the queue from which a function gets its events.
    pub source_queue: Option<String>,
}

impl NotifyConfig {
    /// # Errors
    /// Names every variable that is missing or malformed.
    pub fn from(lookup: &Lookup<'_>) -> Result<Self, ConfigError> {
        Reading::all(lookup, Self::read)
    }

    /// The address of a program, which gets every event with a signature.
    ///
    /// # Errors
    /// Names every variable that is missing or malformed.
    pub fn of_program(lookup: &Lookup<'_>) -> Result<Self, ConfigError> {
        Reading::all(lookup, |reading| {
            let url = reading.secret("EVENTS_URL", "the address of your program, to which Muster posts its events");
            if !url.expose().is_empty() && !is_web(url.expose()) {
                reading.refuse("EVENTS_URL is not an http or https address".to_owned());
            }

            let events = USUAL_EVENTS.into_iter().chain(OTHER_EVENTS).map(str::to_owned).collect();
            let source_queue = reading.optional("SOURCE_QUEUE_URL");
            Self { url, form: Form::Json, events, public_url: None, signing_keys: signing_keys(reading), source_queue }
        })
    }

    /// A stack deploys `notify` once for each address, and gives only one of them `EVENTS_URL`.
    ///
    /// # Errors
    /// Names every variable that is missing or malformed.
    pub fn of_function(lookup: &Lookup<'_>) -> Result<Self, ConfigError> {
        if lookup("EVENTS_URL").is_some() { Self::of_program(lookup) } else { Self::from(lookup) }
    }

    pub fn is_for_program(&self) -> bool {
        !self.signing_keys.is_empty()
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
        let source_queue = reading.optional("SOURCE_QUEUE_URL");
        Self { url, form: form.unwrap_or(Form::Json), events, public_url, signing_keys: Vec::new(), source_queue }
    }
}

/// Secrets Manager cannot generate a key with its prefix, so the prefix is optional.
fn signing_keys(reading: &mut Reading<'_>) -> Vec<SigningKey> {
    const WANTED: &str = "give what `echo whsec_$(openssl rand -base64 32)` prints, or an old and a new key with a comma between them";
    let Some(value) = reading.optional("EVENTS_SIGNING_KEY") else {
        reading.refuse(format!("EVENTS_SIGNING_KEY is not set, but EVENTS_URL needs it; {WANTED}"));
        return Vec::new();
    };

    let parse = |key: &str| SigningKey::parse(key.strip_prefix(KEY_PREFIX).unwrap_or(key));
    match value.split(',').map(str::trim).map(parse).collect::<Option<Vec<_>>>() {
        Some(keys) if keys.len() <= SIGNING_KEYS_MAX => keys,
        _ => {
            reading.refuse(format!("EVENTS_SIGNING_KEY is not usable; {WANTED}"));
            Vec::new()
        }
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
    fn a_program_needs_one_or_two_keys_and_no_error_shows_them() {
        const KEY: &str = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=";
        let keys = |given: &str| {
            let lookup = |name: &str| Some(if name == "EVENTS_URL" { "https://portal.example.com/events" } else { given }.to_owned());
            NotifyConfig::of_function(&lookup).map(|config| config.signing_keys.len()).map_err(|error| error.to_string())
        };
        assert_eq!([keys(KEY), keys(&format!("whsec_{KEY}\n")), keys(&format!("whsec_{KEY}, {KEY}"))], [Ok(1), Ok(1), Ok(2)]);

        for wrong in ["", "whsec_", "whsec_MDEyMzQ1", "MDEy is no key", &format!("{KEY},"), &[KEY; 3].join(",")] {
            let error = keys(wrong).expect_err(wrong);
            assert!(error.contains("openssl rand") && !error.contains("MDEy"), "{error}");
        }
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
