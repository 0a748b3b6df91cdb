//! The questions of `muster setup --team`.

use reqwest::Url;

use super::{Before, TeamOptions};
use crate::address::is_protected;
use crate::client::failure::Failure;
use crate::commands::start::setup::question::{Question, given_up};
use crate::commands::start::setup::{Changes, Setup, wrong};
use crate::environment::variable;
use crate::typed::trimmed;

pub const CHATS: [&str; 3] = ["slack", "teams", "none"];

pub struct Questions<'q> {
    pub options: &'q TeamOptions,
    pub can_ask: bool,
}

impl<'q> Questions<'q> {
    pub fn new(options: &'q Setup) -> Self {
        Self { options: &options.team, can_ask: options.can_ask() }
    }

    pub fn ask<T>(&self, question: &Question<'_>, parse: impl Fn(&str) -> Result<T, String>) -> Result<T, Failure> {
        question.ask(self.can_ask, parse)
    }

    pub fn public_url(&self, before: &Before) -> Result<String, Failure> {
        let default = before.get("PUBLIC_URL");
        let given = self.options.public_url.as_deref().or(if before.has_sign_in() { default } else { None });
        self.ask(&Question { text: "The address at which people open Muster", option: "--public-url", given, default }, address)
    }

    pub fn members_read_values(&self) -> Result<bool, Failure> {
        let text = "May each member read the values in your files for deploys, and propose changes: yes or no";
        let given = self.options.members_read_values.then_some("yes");
        self.ask(&Question { text, option: "--members-read-values", given, default: Some("no") }, |answer| {
            match answer.to_lowercase().as_str() {
                "y" | "yes" => Ok(true),
                "n" | "no" => Ok(false),
                _ => Err("give yes or no".to_owned()),
            }
        })
    }

    /// The address is a secret, so it has no option, and no message repeats it.
    pub fn chat(&self, before: &Before) -> Result<Changes, Failure> {
        let given = self.options.chat.as_deref();
        let stored = before.get("NOTIFY_URL").map(str::to_owned);
        let exported = variable("NOTIFY_URL");
        let is_decided = before.has_sign_in() || stored.is_some() || before.get("NOTIFY_FORM").is_some();
        if given.is_none() && is_decided && (exported.is_none() || exported == stored) {
            return Ok(Changes::new());
        }
        let default = if exported.is_some() { None } else { Some("none") };
        let known =
            |text: &str| CHATS.into_iter().find(|one| one.eq_ignore_ascii_case(text)).ok_or_else(|| "give slack, teams or none".to_owned());
        let form = self.ask(&Question { text: "Your chat: slack, teams or none", option: "--chat", given, default }, known)?;
        if form == "none" {
            return Ok([("NOTIFY_FORM", String::new()), ("NOTIFY_URL", String::new())].into());
        }
        let url = match (exported, stored) {
            (Some(url), _) => url,
            (None, _) if self.can_ask => rpassword::prompt_password("The address of its webhook (not shown): ").map_err(|_| given_up())?,
            (None, Some(url)) if before.get("NOTIFY_FORM") == Some(form) => url,
            (None, _) => return Err(wrong("nothing was done; set NOTIFY_URL to the address of the chat's webhook")),
        };
        let url = trimmed(&url);
        if url.contains(char::is_whitespace) || !(url.starts_with("https://") || url.starts_with("http://")) || Url::parse(url).is_err() {
            return Err(wrong("nothing was done, because the address of the chat's webhook is not an http or https address"));
        }
        Ok([("NOTIFY_FORM", form.to_owned()), ("NOTIFY_URL", url.to_owned())].into())
    }
}

/// An address as a browser writes it, because the provider compares it letter by letter.
pub fn address(text: &str) -> Result<String, String> {
    let text = text.trim_end_matches(['/', '#']);
    let url = Url::parse(&if text.contains("://") { text.to_owned() } else { format!("https://{text}") }).ok();
    let url = url.filter(|url| url.query().is_none() && url.fragment().is_none() && url.username().is_empty() && url.password().is_none());
    let url = url.ok_or("give an address such as https://host.example.com")?;
    if !is_protected(url.as_str()) {
        return Err("sign-in needs https, except on 127.0.0.1".to_owned());
    }
    Ok(url.as_str().trim_end_matches('/').to_owned())
}

/// One name of a group or a client.
pub fn name(text: &str) -> Result<String, String> {
    if text.is_empty() || text.contains([',', '"', '\'', '[', '{', '*']) || text.contains(char::is_control) {
        return Err(format!("{text:?} is not one name; leave out commas, quotes, brackets and *"));
    }
    Ok(text.to_owned())
}
