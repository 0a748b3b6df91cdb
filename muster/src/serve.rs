//! `muster serve`: one process that does the work of all functions, through the same handlers.

mod api_tokens;
mod background;
mod bodies;
mod connections;
#[cfg_attr(not(all(feature = "demo", unix)), path = "serve/no_demo.rs")]
mod demo;
mod download;
mod forge_token;
pub mod http;
mod installed;
mod listener;
pub(crate) mod metrics;
mod outbound;
mod schema;
mod settings;
pub mod sign_in;
mod tasks;

use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use adapters::config::Provider;
use adapters::forge::ForgeKind;
use adapters::queue::Queue;
use adapters::rounds::Rounds;
use admit::AdmitState;
use admit::bearer::Claims;
use anyhow::{Context, Result};
use notify::Notifier;
use tokio::sync::mpsc;
use webhook::WebhookState;

use self::metrics::Metrics;
use crate::environment::variable;
use crate::installation::Installation;
use crate::interrupt::Interrupts;
use crate::logs;
use crate::screen::tell;
use background::{Background, Rhythm};
use bodies::Bodies;
use download::OwnProgram;
use forge_token::CurrentForge;
use http::Handlers;
use installed::Upgrade;
pub(crate) use installed::{Installed, Purpose};
pub use listener::{Reach, listen};
use outbound::Within;
pub(crate) use settings::tokens_in;
use settings::{Settings, Sources};
use sign_in::SignIn;
use tasks::Tasks;

/// Time for work under way after SIGTERM; Kubernetes and systemd kill later than that.
const GRACE: Duration = Duration::from_secs(25);
/// Hints and follow-up rounds that can wait in the process. If there are more, the sweep does their work.
const WITHIN_MAX: usize = 1_000;

#[derive(Debug, clap::Args)]
pub struct ServeOptions {
    /// Start a demo with its own MySQL and forge (a GitLab stand-in, or Gitea); both are deleted at the end
    #[arg(long)]
    demo: bool,
    /// Fill the demo with teams, rules, requests and three persons
    #[arg(long, requires = "demo")]
    samples: bool,
    /// mysql://user:password@host:port/database; set DATABASE_URL instead if the address has a password
    #[arg(long, value_name = "URL")]
    database: Option<String>,
    /// Kind of your forge: gitlab, github, or gitea for Gitea and Forgejo [default: gitlab]
    #[arg(long, value_name = "KIND", value_parser = forge_kind)]
    forge: Option<ForgeKind>,
    /// Address of your forge; set its token in FORGE_TOKEN
    #[arg(long, value_name = "URL", conflicts_with = "gitlab")]
    forge_url: Option<String>,
    /// Address of your GitLab, in place of --forge-url; the same as GITLAB_URL
    #[arg(long, value_name = "URL")]
    gitlab: Option<String>,
    /// Address and port to listen on [default: 127.0.0.1:8080; a free port for a demo, and after `muster setup`]
    #[arg(long, value_name = "ADDRESS:PORT")]
    listen: Option<String>,
    /// Post the results of requests to this address; give a secret address as NOTIFY_URL
    #[arg(long, value_name = "URL")]
    notify: Option<String>,
    /// A TOML file with settings, their names in lower case [default: in a checkout, the file of `muster setup`]
    #[arg(long, value_name = "FILE", env = "MUSTER_CONFIG")]
    config: Option<PathBuf>,
    /// First update the database to the schema of this version
    #[arg(long)]
    migrate: bool,
    /// Let a later series of MySQL upgrade the data of `muster setup`; Muster first makes a copy
    #[arg(long, conflicts_with = "demo")]
    upgrade_mysql: bool,
}

pub(crate) fn forge_kind(text: &str) -> Result<ForgeKind, &'static str> {
    ForgeKind::parse(text).ok_or("give gitlab, github, or gitea for Gitea and Forgejo")
}

/// The settings are wrong, so starting again does not help.
#[derive(Debug)]
pub struct WrongSettings(String);

impl std::fmt::Display for WrongSettings {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        to.write_str(&self.0)
    }
}

pub(crate) fn wrong(why: impl std::fmt::Display) -> anyhow::Error {
    anyhow::Error::msg(WrongSettings(format!("{why:#}")))
}

/// Serves until SIGTERM or Ctrl-C.
///
/// # Errors
/// If a setting is missing or wrong, or a part does not start. The message says what to do.
pub async fn run(options: ServeOptions) -> Result<ExitCode> {
    // MUSTER_CONFIG names the file of a real server, and must not stop a demo.
    let has_config_option = options.config.is_some() && options.config != variable("MUSTER_CONFIG").map(PathBuf::from);
    if options.demo && has_config_option {
        return Err(wrong("a demo takes no settings from a file; leave out --config. To receive its events, unsigned, give --notify URL"));
    }

    let metrics = Metrics::default();
    logs::init(options.demo || std::io::stdout().is_terminal(), metrics.clone());
    adapters::aws::use_default_chain();
    // This comes first, because nothing needs to be stopped yet if it fails.
    let mut interrupts = Interrupts::catch()?;
    let demo = if options.demo {
        tokio::select! {
            demo = demo::start(options.database.as_deref(), options.forge.unwrap_or(ForgeKind::GitLab), options.samples) => Some(demo?),
            code = interrupts.next() => return Ok(ExitCode::from(code)),
        }
    } else {
        None
    };
    let given = [
        ("DATABASE_URL", options.database),
        ("FORGE", options.forge.map(|forge| forge.key().to_owned())),
        ("FORGE_URL", options.forge_url),
        ("GITLAB_URL", options.gitlab),
        ("LISTEN", options.listen),
        ("NOTIFY_URL", options.notify),
    ];
    let mut given: BTreeMap<&'static str, String> = given.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
    if options.migrate {
        given.insert("MIGRATE", "true".to_owned());
    }
    let find = || options.config.as_deref().map_or_else(Installation::of_checkout, Installation::with_configuration);
    // The token that `muster setup` has stored must not go to another forge.
    let names_forge = given.contains_key("FORGE_URL") || given.contains_key("GITLAB_URL");
    let installation = if options.demo || names_forge { None } else { find() };
    if installation.is_none() && options.config.is_none() && !options.demo && !names_forge {
        Installation::check_for_copies().map_err(wrong)?;
    }
    let upgrade = if options.upgrade_mysql { Upgrade::Asked } else { Upgrade::NotAsked };
    let (mut installed, sources) = match (&demo, &installation) {
        (Some(demo), _) => (None, Sources::only(demo.settings(given))),
        (None, Some(installation)) => tokio::select! {
            opened = Installed::open(installation, given, upgrade, Purpose::Work) => opened.map(|(installed, sources)| (Some(installed), sources))?,
            code = interrupts.next() => return Ok(ExitCode::from(code)),
        },
        (None, None) => (None, Sources::new(given, options.config.as_deref()).map_err(wrong)?),
    };
    let persons = demo.as_ref().map(demo::Demo::persons).unwrap_or_default();
    let data_folder = installed.as_ref().and_then(Installed::data_folder);
    let server = Server::start(sources.settings().map_err(wrong)?, metrics, persons, data_folder).await?;
    let announced =
        installation.as_ref().zip(installed.as_ref()).map(|(folder, own)| folder.announce(&server.url, &own.token)).transpose()?;
    tell(&server.announcement());
    if let Some(installation) = &installation {
        tell(&format!("  Its settings are in {}. `muster page` opens its page.", installation.configuration().display()));
    }
    if let Some(demo) = &demo {
        demo.open(&server).await?;
    }
    tokio::select! {
        _ = interrupts.next() => drop(announced),
        failure = Installed::failure(installed.as_mut()) => return Err(failure),
    }
    tell(&format!("Muster is stopping, and waits up to {} s for running work. A second signal stops it at once.", GRACE.as_secs()));
    tokio::select! {
        () = server.end() => {}
        _ = interrupts.next() => {}
    }
    if let Some(demo) = demo {
        demo.end().await?;
    }
    if let Some(installed) = installed {
        installed.end().await?;
    }
    // A person or the supervisor has ended the server, so this is no failure.
    Ok(ExitCode::SUCCESS)
}

/// A running server.
struct Server {
    url: String,
    /// Callers do not sign in.
    is_open: bool,
    takes_webhooks: bool,
    warnings: Vec<String>,
    background: Arc<Background>,
}

impl Server {
    async fn start(settings: Settings, metrics: Metrics, persons: Vec<Claims>, data_folder: Option<PathBuf>) -> Result<Self> {
        schema::prepare(&settings).await?;
        let sign_in = SignIn::new(&settings, persons).context("cannot create the HTTP client for the token issuer")?;
        let is_open = sign_in.is_open() && sign_in.persons().is_empty();
        let reach = if sign_in.is_open() { Reach::ThisMachine } else { Reach::AnyMachine };
        let listener = listen(&settings.listen, reach).await?;
        let url = format!("http://{}", listener.local_addr()?);

        let (hint, hints) = mpsc::channel(WITHIN_MAX);
        let (follow_up, follow_ups) = mpsc::channel(WITHIN_MAX);
        let rounds = Arc::new(Rounds::within(follow_up.clone()));
        let issuer = settings.admit.callers.issuer.clone();
        let mut admit = AdmitState::starting(Some(rounds), settings.admit).context("the database cannot be used")?;
        admit.commit = Some(env!("BUILT_COMMIT")).filter(|commit| !commit.is_empty());
        let provider =
            issuer.map(|issuer| Provider::new(&issuer.url, &settings.runner, admit.operators.as_ref(), &admit.claim_names.members));
        let warnings = if let Some(provider) = &provider { sign_in::warnings(&admit.store, provider).await } else { Vec::new() };
        let forge = CurrentForge::new(settings.runner.clone(), settings.file).map_err(anyhow::Error::msg)?;
        let queue = settings.events_queue.then(|| adapters::runner::cloud(&settings.runner));
        let mut notifiers = BTreeMap::new();
        for (receiver, config) in settings.addresses {
            notifiers.insert(receiver, Notifier::new(config).map_err(anyhow::Error::msg)?);
        }
        let notifies = queue.is_some() || !notifiers.is_empty();
        let tasks = Tasks::default();
        let outbound = Within {
            queue,
            notifiers,
            rounds: follow_up,
            hints: hint.clone(),
            takes_webhooks: settings.takes_webhooks,
            tasks: tasks.clone(),
        };
        metrics.set_takes_webhooks(settings.takes_webhooks);
        let background = Arc::new(Background { store: admit.store.clone(), forge, outbound: Arc::new(outbound), metrics, tasks });
        let read = settings.hints_queue.as_ref().map(Queue::connect);
        let hints_queue = settings.hints_queue.map_or_else(|| Queue::within(hint), Queue::connect);
        let webhook = WebhookState { queue: hints_queue, ..WebhookState::new(settings.webhook).map_err(anyhow::Error::msg)? };

        let rhythm = Rhythm { round_every: settings.round_every, sweep_every: settings.sweep_every };
        if settings.works {
            background::start(&background, &rhythm, hints, follow_ups);
            if let Some(queue) = read {
                background.tasks.spawn(background::read(Arc::clone(&background), queue));
            }
        }
        let deployment = ops::Deployment { provider, notifies, data_folder };
        let handlers = Arc::new(Handlers {
            admit,
            webhook,
            sign_in,
            deployment,
            background: Arc::clone(&background),
            program: OwnProgram::open(),
            takes_webhooks: settings.takes_webhooks,
            calls: Bodies::of_callers(),
            deliveries: Bodies::of_deliveries(),
        });
        let tasks = background.tasks.clone();
        background.tasks.spawn(connections::serve(listener, http::router(handlers), async move { tasks.stopping().await }));
        Ok(Self { url, is_open, takes_webhooks: settings.takes_webhooks, warnings, background })
    }

    /// Text for the person who has started it.
    fn announcement(&self) -> String {
        let mut text = format!("Muster serves {}", self.url);
        if self.is_open {
            text += "\n  Sign-in is not configured: only this machine can call Muster, and every caller is an operator.";
        }
        for warning in &self.warnings {
            text += &format!("\n  Warning: {warning}");
        }
        if !self.takes_webhooks {
            let forge = self.background.forge.get().words().name;
            text += &format!("\n  WEBHOOK_TOKEN is not set: Muster accepts no webhooks, and asks {forge} about the batches.");
        }
        text
    }

    async fn end(self) {
        if !self.background.tasks.stop(GRACE).await {
            tracing::warn!(event = "cut_off", "another server, or the next start, finishes the interrupted work");
        }
        adapters::telemetry::flush();
    }
}
