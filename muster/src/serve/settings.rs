//! Settings of `muster serve`: from options, then the environment, then a file. They have the names of the functions' variables.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use adapters::config::{AdmitConfig, ConfigError, NotifyConfig, RunnerConfig, WebhookConfig, from_toml};
use admit::bearer::Entries;
use admit::bearer::jobs::JobIssuer;
use admit::bearer::tokens::{self, Token, new_secret};
use anyhow::{Result, anyhow, bail};
use pipeline::outbound::Receiver;
use serde::Deserialize;

use crate::environment::variable;
use crate::input;
use crate::near::nearest;

/// Requests that one process handles at once; they share its connections.
const CONCURRENCY: &str = "64";
const METRICS_TOKEN_CHARS_MIN: usize = 16;
const EVERY_S_MAX: u64 = 86_400;

/// All settings of a server.
pub struct Settings {
    pub admit: AdmitConfig,
    pub runner: RunnerConfig,
    pub webhook: WebhookConfig,
    /// `false`: no secret was given, so no delivery is authentic.
    pub takes_webhooks: bool,
    /// `false`: events go to no queue.
    pub events_queue: bool,
    /// `None`: hints stay within the process.
    pub hints_queue: Option<String>,
    pub listen: String,
    pub entries: Entries,
    /// The token of the user who has run `muster setup`. It is among the entries, but not in the file.
    pub own_token: Option<Token>,
    /// `METRICS_TOKEN`.
    pub scraper: Option<Token>,
    pub round_every: Duration,
    pub sweep_every: Duration,
    pub migrate: bool,
    /// `false`: the server only answers calls, and starts no round or sweep.
    pub works: bool,
    /// The addresses that get events.
    pub addresses: BTreeMap<Receiver, NotifyConfig>,
    /// The file of the settings.
    pub file: Option<PathBuf>,
}

/// The file: any variable's name in lower case, the tokens, and the issuers of jobs.
#[derive(Debug, Default, Deserialize)]
struct File {
    #[serde(default, rename = "token")]
    tokens: Vec<Token>,
    #[serde(default, rename = "job_issuer")]
    job_issuers: Vec<JobIssuer>,
    #[serde(flatten)]
    values: BTreeMap<String, toml::Value>,
}

impl File {
    fn parse(text: &str) -> Result<Self, String> {
        // Only an entry refuses a name. In TOML, each line below the heading of an entry belongs to it.
        from_toml(text).map_err(|why| match why.split_once("unknown field `").and_then(|(_, rest)| rest.split_once('`')) {
            Some((name, _)) => {
                format!("{why}. If {name} is a setting of the server, move it up, above the first [[token]] or [[job_issuer]]")
            }
            None => why,
        })
    }

    fn read(path: &Path) -> Result<Self> {
        let text = input::unicode(path).map_err(|why| anyhow!("the configuration {} cannot be read: {why}", path.display()))?;
        Self::parse(&text).map_err(|why| anyhow!("the configuration {} is not valid: {why}", path.display()))
    }
}

/// The API tokens in the text of a file of settings.
pub fn tokens_in(text: &str) -> Result<Vec<Token>, String> {
    File::parse(text).map(|file| file.tokens)
}

/// Sources of the settings, and the names that were read.
pub struct Sources {
    /// By the variable's name; an option wins over the environment.
    options: BTreeMap<&'static str, String>,
    file: File,
    own_token: Option<Token>,
    path: String,
    /// Variables whose names begin with one of these texts are ignored.
    ignored: &'static [&'static str],
    asked: RefCell<BTreeSet<String>>,
}

impl Sources {
    /// # Errors
    /// If there is no such file, or it is not TOML.
    pub fn new(options: BTreeMap<&'static str, String>, path: Option<&Path>) -> Result<Self> {
        let file = path.map(File::read).transpose()?.unwrap_or_default();
        let path = path.map(|path| path.display().to_string()).unwrap_or_default();
        Ok(Self { options, file, own_token: None, path, ignored: &[], asked: RefCell::default() })
    }

    /// Uses only these settings, because the settings of another server must not affect a demo.
    pub fn only(options: BTreeMap<&'static str, String>) -> Self {
        Self { options, file: File::default(), own_token: None, path: String::new(), ignored: &[""], asked: RefCell::default() }
    }

    /// For a server of `muster setup`. A shell in a checkout often has these variables for other programs, or from a committed file.
    pub fn installed(mut self, operator: Token) -> Self {
        self.file.tokens.push(operator.clone());
        Self { own_token: Some(operator), ignored: &["FORGE", "GITLAB_", "DATABASE_", "STAGE"], ..self }
    }

    /// Gives a value to a setting that has none.
    pub fn or(&mut self, name: &'static str, value: &str) {
        let value = self.get(name).unwrap_or_else(|| value.to_owned());
        self.options.insert(name, value);
    }

    pub fn get(&self, name: &str) -> Option<String> {
        self.asked.borrow_mut().insert(name.to_lowercase());
        let is_ignored = self.ignored.iter().any(|start| name.starts_with(start));
        let given = self.options.get(name).cloned().or_else(|| if is_ignored { None } else { variable(name) });
        given.or_else(|| self.file.values.get(&name.to_lowercase()).map(text_of)).filter(|value| !value.trim().is_empty())
    }

    /// # Errors
    /// Names all missing or wrong settings, each with what to give.
    pub fn settings(self) -> Result<Settings> {
        let hints_queue = self.get("MR_STATUS_QUEUE_URL");
        let takes_webhooks = self.get("WEBHOOK_TOKEN").is_some();
        let events_queue = self.get("EVENTS_QUEUE_URL").is_some();
        let unguessable = new_secret();
        let lookup = |name: &str| match name {
            // `serve` itself identifies the caller.
            "DEV_PRINCIPAL" | "CALLERS" | "STACK_NAME" | "API_ID" => None,
            "CALLERS_SIGN_IN_WITH" => Some("tokens".to_owned()),
            "PAGE_ISSUER" => self.get(name).or_else(|| self.get("PAGE_CLIENT_ID").and(self.get("JWT_ISSUER"))),
            "STAGE" => self.get(name).or_else(|| Some(self.stage().to_owned())),
            "AWS_LAMBDA_MAX_CONCURRENCY" => self.get(name).or_else(|| Some(CONCURRENCY.to_owned())),
            "WEBHOOK_TOKEN" => self.get(name).or_else(|| Some(unguessable.clone())),
            // Without an address the queue is not used, so any valid address is enough here.
            "EVENTS_QUEUE_URL" | "MR_STATUS_QUEUE_URL" => self.get(name).or_else(|| Some("http://localhost".to_owned())),
            // `serve` posts the messages itself.
            "NOTICES_QUEUE_URL" | "PROGRAM_QUEUE_URL" => None,
            // `serve` sends its own program.
            "COMMAND_URL" => None,
            "CLAIM_ROUND_FUNCTION" => Some("muster-claim-round".to_owned()),
            _ => self.get(name),
        };
        let mut problems = Vec::new();
        let admit = noted(AdmitConfig::from(&lookup), &mut problems);
        let runner = noted(RunnerConfig::from(&lookup), &mut problems);
        let webhook = noted(WebhookConfig::from(&lookup), &mut problems);
        let entries = Entries { tokens: self.file.tokens.clone(), job_issuers: self.file.job_issuers.clone() };
        problems.extend(entries.problems(admit.as_ref().and_then(|admit| admit.callers.issuer.as_ref())));
        self.check_sign_in(&mut problems);
        let scraper = self.scraper(&mut problems);
        let round_every = self.seconds("ROUND_EVERY_S", 60, &mut problems);
        let sweep_every = self.seconds("SWEEP_EVERY_S", 60, &mut problems);
        let listen = self.get("LISTEN").unwrap_or_else(|| "127.0.0.1:8080".to_owned());
        let migrate = self.get("MIGRATE").is_some_and(|value| value == "true");
        let mut addresses = BTreeMap::new();
        for (receiver, url, config) in [
            (Receiver::Chat, "NOTIFY_URL", NotifyConfig::from(&lookup)),
            (Receiver::Program, "EVENTS_URL", NotifyConfig::of_program(&lookup)),
        ] {
            if self.get(url).is_some() {
                addresses.extend(noted(config, &mut problems).map(|config| (receiver, config)));
            }
        }
        self.unread(&mut problems);
        if self.path.is_empty() && self.get("DATABASE_URL").is_none() && self.get("FORGE_URL").or(self.get("GITLAB_URL")).is_none() {
            bail!(
                "Muster is not set up here. Run `muster setup` in a checkout of your repository, or try `muster serve --demo --samples`.\n\
                 Without them, `muster serve` needs these settings:\n  - {}",
                problems.join("\n  - ")
            );
        }
        let (Some(admit), Some(runner), Some(webhook), true) = (admit, runner, webhook, problems.is_empty()) else {
            let setup = if self.path.is_empty() { "\nIn a checkout of your repository, `muster setup` writes the settings." } else { "" };
            bail!("`muster serve` cannot start with these settings:\n  - {}{setup}", problems.join("\n  - "));
        };
        Ok(Settings {
            admit,
            runner,
            webhook,
            takes_webhooks,
            events_queue,
            hints_queue,
            listen,
            entries,
            own_token: self.own_token,
            scraper,
            round_every,
            sweep_every,
            migrate,
            works: true,
            addresses,
            file: (!self.path.is_empty()).then(|| self.path.into()),
        })
    }

    /// The stage decides only whether the database gets TLS.
    fn stage(&self) -> &'static str {
        let options = self.get("DATABASE_URL").and_then(|url| shared::addressed(&url).ok());
        if options.is_some_and(|options| options.ssl_opts().is_none()) { "local" } else { "prod" }
    }

    /// A proxy on this machine would bring everybody in, so it is not enough that the server listens only here.
    fn check_sign_in(&self, problems: &mut Vec<String>) {
        let is_allowed = self.get("ALLOW_NO_SIGN_IN").is_some_and(|value| value == "true");
        let has_sign_in = self.get("JWT_ISSUER").is_some() || !self.file.tokens.is_empty() || !self.file.job_issuers.is_empty();
        if !has_sign_in && !is_allowed {
            problems.push(
                "no caller can sign in; set JWT_ISSUER and JWT_AUDIENCE, or add the entry of `muster token NAME --operator` to the file of \
                 --config. To make every caller on this machine an operator instead, set ALLOW_NO_SIGN_IN=true"
                    .into(),
            );
        }
    }

    fn scraper(&self, problems: &mut Vec<String>) -> Option<Token> {
        let secret = self.get("METRICS_TOKEN")?;
        let secret = secret.trim();
        if secret.len() < METRICS_TOKEN_CHARS_MIN || !secret.bytes().all(|byte| byte.is_ascii_graphic()) {
            problems.push(format!(
                "METRICS_TOKEN is not valid; give {METRICS_TOKEN_CHARS_MIN} or more random ASCII characters without a space"
            ));
        }
        if tokens::find(&self.file.tokens, secret).is_some() || self.get("WEBHOOK_TOKEN").is_some_and(|other| other.trim() == secret) {
            problems
                .push("METRICS_TOKEN is also an API token or the webhook's secret, so it can do more than read; give a new value".into());
        }
        Some(Token::of("metrics", secret))
    }

    fn seconds(&self, name: &str, default: u64, problems: &mut Vec<String>) -> Duration {
        let Some(value) = self.get(name) else { return Duration::from_secs(default) };
        match value.parse() {
            Ok(seconds @ 1..=EVERY_S_MAX) => Duration::from_secs(seconds),
            _ => {
                problems.push(format!("{name} is {value:?}; give seconds from 1 to {EVERY_S_MAX}"));
                Duration::from_secs(default)
            }
        }
    }

    /// An unused name is a typing error, which would otherwise have no effect and no message.
    fn unread(&self, problems: &mut Vec<String>) {
        let asked = self.asked.borrow();
        for name in self.file.values.keys().filter(|name| !asked.contains(*name)) {
            let meant = nearest(name, asked.iter().map(String::as_str)).map(|one| format!("; did you mean {one}?")).unwrap_or_default();
            problems.push(format!("{} sets {name}, which is not a setting of Muster{meant}", self.path));
        }
    }
}

fn noted<T>(read: Result<T, ConfigError>, problems: &mut Vec<String>) -> Option<T> {
    match read {
        Ok(config) => Some(config),
        Err(error) => {
            // Two functions may need the same missing variable.
            for problem in error.problems {
                if !problems.contains(&problem) {
                    problems.push(problem);
                }
            }
            None
        }
    }
}

pub(super) fn text_of(value: &toml::Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
