//! Reads variables one by one and collects their problems.

use std::ops::RangeInclusive;

use model::ids::Principal;
use mysql_async::Opts;
use reqwest::Url;
use shared::Tls;
use shared::hot_row::{Limits, Merging, Mode};

use super::{ConfigError, DatabaseConfig, Lookup, OperatorRule, Secret, SecretKey, Stage};

/// Separates two secrets while they are rotated.
const ROTATION_SEPARATOR: char = ',';
const WEBHOOK_TOKENS_MAX: usize = 2;
pub(super) const MR_STATUS_QUEUE: &str = "the address of the SQS queue mr-status";
/// The roots of Amazon RDS in every region that has them (AWS's global-bundle.pem): valid until 2061 at least.
const RDS_AUTHORITIES: &[u8] = include_bytes!("../../certificates/rds.pem");

/// Reads one function's variables. A malformed variable gets a harmless value, and `all` then returns an error
/// instead of the configuration.
pub(super) struct Reading<'a> {
    pub lookup: &'a Lookup<'a>,
    problems: Vec<String>,
}

impl<'a> Reading<'a> {
    pub fn all<T>(lookup: &'a Lookup<'a>, read: impl FnOnce(&mut Self) -> T) -> Result<T, ConfigError> {
        let mut reading = Self { lookup, problems: Vec::new() };
        let config = read(&mut reading);
        if reading.problems.is_empty() { Ok(config) } else { Err(ConfigError { problems: reading.problems }) }
    }

    /// Records a problem with a value that was read.
    pub fn refuse(&mut self, problem: String) {
        self.problems.push(problem);
    }

    /// Unset and empty are the same, because the template passes an unset parameter as an empty text.
    pub fn optional(&self, name: &str) -> Option<String> {
        (self.lookup)(name).map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
    }

    fn required(&mut self, name: &str, meaning: &str) -> Option<String> {
        let value = self.optional(name);
        if value.is_none() {
            self.problems.push(format!("{name} is not set; give {meaning}"));
        }
        value
    }

    /// `None`: it is not set, or `parse` refuses it. The problem then quotes the value, and says what is `wanted`.
    pub fn parsed<T>(&mut self, name: &str, wanted: &str, parse: impl FnOnce(&str) -> Option<T>) -> Option<T> {
        let value = self.optional(name)?;
        let parsed = parse(&value);
        if parsed.is_none() {
            self.problems.push(format!("{name} is {value:?}; give {wanted}"));
        }
        parsed
    }

    pub fn one_of<T: Copy>(&mut self, name: &str, choices: &[(&str, T)]) -> Option<T> {
        let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
        let (last, others) = words.split_last()?;
        let meaning = |text: &str| choices.iter().find(|(word, _)| *word == text).map(|(_, meaning)| *meaning);
        self.parsed(name, &format!("{} or {last}", others.join(", ")), meaning)
    }

    pub fn database(&mut self, stage: Stage) -> DatabaseConfig {
        DatabaseConfig {
            url: self.database_url(),
            secret: self.database_secret(),
            tls: self.database_tls(stage),
            sandboxes: self.sandboxes(),
        }
    }

    fn database_secret(&mut self) -> Option<SecretKey> {
        self.parsed("DATABASE_SECRET", "SECRET#KEY, such as muster/admit#database_url", |text| {
            let (secret, key) = text.rsplit_once('#').filter(|(secret, key)| !secret.is_empty() && !key.is_empty())?;
            Some(SecretKey { secret: secret.into(), key: key.into() })
        })
    }

    pub fn database_tls(&mut self, stage: Stage) -> Tls {
        let given = match self.optional("DATABASE_CA").as_deref() {
            None => None,
            Some("rds") => Some(RDS_AUTHORITIES.to_vec()),
            Some(path) => {
                let unread = |why| format!("DATABASE_CA is {path:?}, which cannot be read ({why}); give rds, or the path of a PEM file");
                std::fs::read(path).map_err(|why| self.problems.push(unread(why))).ok()
            }
        };
        match (given, stage) {
            (None, Stage::Local) => Tls::AsAddressed,
            (given, _) => Tls::Always { authorities: given.unwrap_or_default() },
        }
    }

    /// CloudFormation cannot add numbers, so the variable holds a sum.
    fn sandboxes(&mut self) -> Option<u32> {
        let sum = |text: &str| text.split('+').try_fold(0_u32, |sum, part| sum.checked_add(part.trim().parse().ok()?));
        self.parsed("SANDBOXES", "numbers with + between them", sum)
    }

    /// The problem never quotes the value, because the value contains a password. In a malformed value, the place of the password is
    /// unknown.
    pub fn database_url(&mut self) -> Secret {
        const FORM: &str = "mysql://user:password@host:port/database, the password percent-encoded";
        let Some(value) = self.required("DATABASE_URL", FORM) else { return Secret::default() };
        let has_database = Opts::from_url(&value).is_ok_and(|opts| opts.db_name().is_some_and(|name| !name.is_empty()));
        if !has_database {
            self.problems.push(format!("DATABASE_URL is not of the form {FORM}"));
        }
        Secret::new(value)
    }

    pub fn stage(&mut self) -> Stage {
        self.required("STAGE", "local or prod");
        self.one_of("STAGE", &[("local", Stage::Local), ("prod", Stage::Prod)]).unwrap_or(Stage::Prod)
    }

    pub fn dev_principal(&mut self, stage: Stage) -> Option<Principal> {
        let value = self.optional("DEV_PRINCIPAL")?;
        if stage != Stage::Local {
            self.problems.push(
                "DEV_PRINCIPAL is set although STAGE is not local: every caller would be accepted without signing in; remove it".into(),
            );
        }
        Principal::parse(value).map_err(|why| self.problems.push(format!("DEV_PRINCIPAL: {why}"))).ok()
    }

    pub fn operators(&mut self) -> Option<OperatorRule> {
        match (self.optional("OPERATOR_CLAIM"), self.optional("OPERATOR_VALUE")) {
            (Some(claim), Some(value)) => Some(OperatorRule { claim, value }),
            (None, None) => None,
            (claim, _) => {
                let (has, lacks) = if claim.is_some() { ("CLAIM", "VALUE") } else { ("VALUE", "CLAIM") };
                self.problems
                    .push(format!("OPERATOR_{has} is set and OPERATOR_{lacks} is not; set both, or neither if there are no operators"));
                None
            }
        }
    }

    pub fn switch(&mut self, name: &str) -> bool {
        self.one_of(name, &[("true", true), ("false", false)]).unwrap_or(false)
    }

    /// A whole number within these bounds, or `default` if it is not set.
    pub fn number(&mut self, name: &str, default: usize, bounds: RangeInclusive<usize>) -> usize {
        let wanted = format!("a number from {} to {}", bounds.start(), bounds.end());
        self.parsed(name, &wanted, |text| text.parse().ok().filter(|number| bounds.contains(number))).unwrap_or(default)
    }

    /// Settings for merging operations on one popular row.
    pub fn merging(&mut self) -> Merging {
        let usual = Merging::default();
        let mode = self.one_of("HOT_ROW_MODE", &[("off", Mode::Off), ("auto", Mode::Auto)]).unwrap_or(Mode::Auto);
        let group_max = self.number("HOT_ROW_GROUP_MAX", usual.limits.group_max, 1..=1_000);
        let waiting_max = self.number("HOT_ROW_WAITING_MAX", usual.limits.waiting_max, 1..=100_000);
        Merging { mode, limits: Limits { group_max, waiting_max } }
    }

    pub fn mr_status_queue_url(&mut self) -> String {
        self.url("MR_STATUS_QUEUE_URL", MR_STATUS_QUEUE)
    }

    /// `None`: this function sends nothing to that queue.
    pub fn queue_url_or_none(&mut self, name: &str, meaning: &str) -> Option<String> {
        let value = self.optional(name)?;
        Some(self.web_address(name, &value, meaning))
    }

    pub fn url(&mut self, name: &str, meaning: &str) -> String {
        let Some(value) = self.required(name, meaning) else { return String::new() };
        self.web_address(name, &value, meaning)
    }

    /// An http or https address, without its last slash.
    fn web_address(&mut self, name: &str, value: &str, meaning: &str) -> String {
        if !is_web(value) {
            self.problems.push(format!("{name} is {value:?}, which is not an http or https address; give {meaning}"));
        }
        value.trim_end_matches('/').to_owned()
    }

    pub fn text(&mut self, name: &str, meaning: &str) -> String {
        self.required(name, meaning).unwrap_or_default()
    }

    pub fn secret(&mut self, name: &str, meaning: &str) -> Secret {
        let value = self.required(name, meaning).unwrap_or_default();
        if !value.bytes().all(|b| b.is_ascii_graphic()) {
            self.problems.push(format!("{name} contains a space or a character outside ASCII; give {meaning}"));
        }
        Secret::new(value)
    }

    pub fn webhook_tokens(&mut self) -> Vec<Secret> {
        const MEANING: &str = "the secret of the forge's webhook, or the old and the new one with a comma between them";
        let Some(value) = self.required("WEBHOOK_TOKEN", MEANING) else { return Vec::new() };
        let tokens: Vec<&str> = value.split(ROTATION_SEPARATOR).map(str::trim).collect();
        let usable = |token: &&str| !token.is_empty() && token.bytes().all(|b| b.is_ascii_graphic());
        if tokens.len() > WEBHOOK_TOKENS_MAX || !tokens.iter().all(usable) {
            self.problems.push(format!("WEBHOOK_TOKEN is not usable; give {MEANING}, in ASCII without spaces"));
        }
        tokens.into_iter().map(Secret::new).collect()
    }
}

pub(super) fn is_web(address: &str) -> bool {
    Url::parse(address).is_ok_and(|url| matches!(url.scheme(), "http" | "https") && url.has_host())
}
