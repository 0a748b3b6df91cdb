//! `muster setup`: prepares Muster for the repository of a checkout. It makes its partition, records the accesses, and checks all.

mod calls;
mod exclusions;
mod forge;
mod generated;
mod join;
mod known;
mod partition;
mod question;
mod renamed;
mod stack;
mod team;
mod titles;
mod unpushed;

use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::path::PathBuf;

use adapters::config::Secret;
use adapters::forge::ForgeKind;
use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use serde_json::json;

use crate::client::credentials::Credentials;
use crate::client::failure::{Failure, Kind};
use crate::client::{Client, Connection};
use crate::commands::base::shell::quoted;
use crate::commands::base::survey::choice::Asking;
use crate::installation::{CONFIGURATION, Installation};
use crate::remote::Remote;
use crate::screen::{Output, Screen};
use crate::serve::{Installed, Purpose, forge_kind};
use crate::{home, input, typed};
use partition::{AccessLayout, Plan};

const NEW_FILE: &str = "# Settings of `muster serve`. Without a webhook, it finds the end of a pipeline by a sweep.\nsweep_every_s = 10\n";
const DRY_RUN: &str = "This is a dry run, so nothing was done.";
/// A running server takes new values of these settings from the file.
const OF_TOKEN: [&str; 2] = ["FORGE_TOKEN", "FORGE_APP_ID"];

/// Settings by the names of their variables. An empty value removes one.
type Changes = BTreeMap<&'static str, String>;

#[derive(Debug, Args)]
#[command(after_help = "The command asks for a token of your forge, unless FORGE_TOKEN is set.")]
pub struct Setup {
    /// Prepare this stack on AWS with your AWS credentials, or print the command that deploys it [default: prepare `muster serve` on this machine]
    #[arg(long, value_name = "NAME", conflicts_with = "database", value_parser = NonEmptyStringValueParser::new())]
    stack: Option<String>,
    /// Show the plan, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Check this file of API tokens and issuers of CI jobs, and store it in the stack
    #[arg(long, value_name = "FILE", requires = "stack", conflicts_with_all = ["database", "separate", "team", "Options"])]
    callers: Option<PathBuf>,
    /// Kind of your forge: gitlab, github, or gitea for Gitea and Forgejo [default: Muster asks the forge]
    #[arg(long, value_name = "KIND", value_parser = forge_kind)]
    forge: Option<ForgeKind>,
    /// Address of your forge [default: from the Git remote]
    #[arg(long, value_name = "URL")]
    forge_url: Option<String>,
    /// mysql://user:password@host:port/database [default: Muster keeps its own MySQL; DATABASE_URL does not count]
    #[arg(long, value_name = "URL")]
    database: Option<String>,
    /// Make another installation [default: the repository joins this machine's installation for its forge]
    #[arg(long, conflicts_with = "stack")]
    separate: bool,
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    partition: partition::Options,
    #[command(flatten)]
    team: Box<team::TeamOptions>,
    #[command(flatten)]
    install: Box<stack::InstallOptions>,
}

impl Setup {
    fn purpose(&self) -> Purpose {
        if self.dry_run { Purpose::DryRun } else { Purpose::Work }
    }

    fn can_ask(&self) -> bool {
        !self.yes && std::io::stdin().is_terminal()
    }
}

fn wrong(why: impl std::fmt::Display) -> Failure {
    Failure::new(Kind::Usage, format!("{why:#}"))
}

pub async fn setup(connection: &Connection, options: &Setup, screen: &Screen) -> Result<(), Failure> {
    if let Some(name) = &options.stack {
        return Box::pin(stack::setup(name, options, connection, screen)).await;
    }
    // Only the command for a new stack has a form in JSON.
    without_stack(connection, options, &Screen::new(Output::Text)).await.map_err(Failure::shown)
}

async fn without_stack(connection: &Connection, options: &Setup, screen: &Screen) -> Result<(), Failure> {
    if options.team.team {
        return Box::pin(team::on_this_machine(connection, options, screen)).await;
    }
    if connection.url.is_some() || connection.profile.is_some() {
        if Installation::of_checkout().is_none() {
            return Box::pin(join::server::named(connection, options, screen)).await;
        }
        // The address of the team may be exported in the shell in which its installation gets a new token.
        if is_stack(connection).await {
            return Err(join::server::not_changed(connection));
        }
        screen.say("`setup` works on this checkout's installation on this machine, whichever server you have named.");
    }
    on_this_machine(options, screen).await
}

async fn is_stack(connection: &Connection) -> bool {
    let Ok(client) = Client::without_credentials(connection) else { return false };
    client.profile().url.contains("execute-api") || matches!(client.profile().stack().await, Ok(Some(_)))
}

/// The file is written last. So an interrupted first run is repeated whole, and a wrong token never replaces a right one.
async fn on_this_machine(options: &Setup, screen: &Screen) -> Result<(), Failure> {
    let remote = Remote::of_checkout().map_err(wrong)?;
    let installation = Installation::of(&remote).filter(|found| !found.folder.starts_with(&remote.root));
    let mut installation = installation.ok_or_else(|| wrong("Muster needs a folder outside the checkout; set XDG_DATA_HOME to one"))?;
    if installation.has_added_name(&remote) && !installation.folder.exists() {
        if options.dry_run {
            screen.say(&format!("The installation {} is gone, so `setup` begins again. {DRY_RUN}", installation.folder.display()));
            return Ok(());
        }
        installation = installation.remove_name(&remote).map_err(wrong)?;
    }
    if !installation.configuration().exists() {
        installation = renamed::find(options, &remote, screen).await?.unwrap_or(installation);
    }
    // A folder without settings is left from an interrupted run, which this one repeats.
    if !installation.folder.exists()
        && !options.separate
        && let Some(other) = join::server::find(options, &remote)?
    {
        screen.say(&format!("This machine has a Muster for that forge, in {}. --separate makes another one.", other.folder.display()));
        return Box::pin(join::server::on_this_machine(&other, options, &remote, screen)).await;
    }
    let path = installation.configuration();
    let is_first = !path.exists();
    let stored = settings_of(&installation)?;
    let forge = forge::find(options, &remote, &stored).await?;
    let mut changes = forge.settings.clone();
    changes.extend(options.database.clone().map(|url| ("DATABASE_URL", url)));
    changes.entry("FORGE_APP_ID").or_default();
    changes.retain(|name, value| stored(name).unwrap_or_default() != *value);
    if installation.has_added_name(&remote) && !renamed::has_number(&installation, options, &remote, &forge).await? {
        if options.separate || changes.keys().any(|name| !OF_TOKEN.contains(name)) {
            let why = format!("nothing was done, because this repository has joined the Muster in {}", installation.folder.display());
            return Err(wrong(why).then(&format!(
                "Change its settings in the checkout of its first repository. To leave it, run `muster partition remove`, and delete {}.",
                installation.name_file(&remote).display()
            )));
        }
        return Box::pin(join::server::on_this_machine(&installation, options, &remote, screen)).await;
    }

    let asking = asking(options);
    let plan = if is_first { Some(partition::plan(&options.partition, &remote, &forge, asking, screen).await?) } else { None };
    // The partition of a given database may serve a team already. In the own MySQL, it is left from an interrupted run.
    let replaces_partition = options.database.is_none();
    if is_first && !replaces_partition {
        screen.say("If the database has a partition default already, it stays as it is, and this plan is not applied.");
    } else if is_first && installation.folder.join("mysql").exists() {
        screen.say("An earlier run has left a database. This plan replaces the settings of its partition default.");
    }
    if !changes.is_empty() {
        screen.say(&format!("Settings for {}", path.display()));
        for (name, value) in &changes {
            let shown = if matches!(*name, "FORGE_TOKEN" | "DATABASE_URL") { "(hidden)" } else { value };
            screen.say(&format!("  {} = {}", name.to_lowercase(), if value.is_empty() { "(removed)" } else { shown }));
        }
        if is_first && options.database.is_none() {
            screen.say("Muster keeps its own MySQL beside that file. If this machine has none, Muster downloads it.");
            screen.say("To add the repository to a Muster that runs elsewhere, name that with --url or --stack.");
        }
        confirm(options)?;
    }
    let is_only_token = changes.keys().all(|name| OF_TOKEN.contains(name));
    // Such a run would start a new database, or a server with other settings.
    if options.dry_run && (is_first || !is_only_token) {
        screen.say(DRY_RUN);
        return Ok(());
    }
    let work = async |url: String, token: String| -> Result<(), Failure> {
        let connection = Connection { url: Some(url), profile: None };
        let client = Client::without_credentials(&connection)?.with(Credentials::Local(Secret::new(&token).into()));
        let plan = match (calls::default_partition(&client).await?, plan) {
            (None, Some(plan)) => Some(plan),
            (None, None) => {
                let plan = partition::plan(&options.partition, &remote, &forge, asking, screen).await?;
                confirm(options)?;
                Some(plan)
            }
            (Some(_), Some(plan)) if replaces_partition => Some(plan),
            (Some(known), _) => {
                let all = calls::partitions(&client).await?;
                known::say_that_it_stays(calls::partition_of(&all, &forge.project).unwrap_or(&known), screen);
                if !changes.is_empty() {
                    known::check(all, &forge).await?;
                }
                None
            }
        };
        if options.dry_run {
            screen.say(DRY_RUN);
            return Ok(());
        }
        // What `adopt` and `doctor` find decides the exit code, but does not stop the setup.
        let mut adopted = Ok(());
        if let Some(plan) = &plan {
            calls::apply(&client, plan).await?;
            partition::write_files(plan, &remote, screen);
            adopted = calls::adopt(&client, plan, screen).await;
        }
        store(&installation, &changes)?;
        if let Some(id) = calls::default_partition(&client).await?.and_then(|partition| partition.project_id) {
            installation.note_project_id(&id).map_err(wrong)?;
        }
        // `doctor` would still report the calls that the old token has failed.
        if plan.is_none() && !changes.is_empty() && is_only_token {
            screen.say("The new token works, and is stored. A running server of this version takes it from the file at once.");
            return Ok(());
        }
        let examined = calls::examine(&client, screen).await;
        screen.say(&next_steps(&first_commands(plan.as_ref(), calls::grant_arguments(&client, calls::PARTITION).await?)));
        adopted.map_err(|failure| failure.then("Run `muster adopt` again while `muster serve` runs.")).and(examined)
    };
    match installation.running() {
        Some((url, token)) if is_only_token => work(url, token).await,
        _ => Installed::serve_for(&installation, changes.clone(), options.purpose(), work).await.map_err(wrong)?,
    }
}

/// Commands with the names of this repository.
fn first_commands(plan: Option<&Plan>, grant_arguments: Option<String>) -> Vec<String> {
    let mut commands = Vec::new();
    if let Some((file, key)) = plan.and_then(|plan| plan.example.as_ref()) {
        commands.push(format!("muster set {} {key}=NEW_VALUE --wait", quoted(file)));
    }
    let takes_new_targets = plan.is_some_and(|plan| matches!(plan.layout, AccessLayout::FileForEach(_)));
    if let Some(arguments) = grant_arguments.or_else(|| takes_new_targets.then(|| "TARGET".to_owned())) {
        commands.push(format!("muster grant PERSON {arguments} --wait"));
    }
    if commands.len() < 2 {
        commands.push("muster status".to_owned());
    }
    commands
}

fn next_steps(commands: &[String]) -> String {
    format!(
        "\nMuster is set up. Start it, and send a request from another terminal:\n  muster serve\n  {}\n\
         To let other people sign in, run `muster setup --team`.",
        commands.join("\n  ")
    )
}

/// The stored settings, by the names of their variables. A new installation has none.
fn settings_of(installation: &Installation) -> Result<impl Fn(&str) -> Option<String> + use<>, Failure> {
    let path = installation.configuration();
    let stored = if path.exists() { input::settings(&path).map_err(wrong)? } else { toml::Table::new() };
    Ok(move |name: &str| stored.get(&name.to_lowercase())?.as_str().map(str::to_owned))
}

/// Changes only these settings, so the user's other settings and comments stay.
fn store(installation: &Installation, changes: &Changes) -> Result<(), Failure> {
    if changes.is_empty() {
        return Ok(());
    }
    let path = installation.configuration();
    let before = if path.exists() { input::unicode(&path).map_err(wrong)? } else { NEW_FILE.to_owned() };
    let edits = changes.iter().map(|(name, value)| {
        let at = [name.to_lowercase()];
        serde_json::from_value(if value.is_empty() { json!({ "at": at, "unset": true }) } else { json!({ "at": at, "set": value }) })
    });
    let applied = edits::apply(CONFIGURATION, Some(&before), &[edits.collect::<Result<Vec<edits::Edit>, _>>().map_err(wrong)?]);
    applied.outcomes.into_iter().try_for_each(|outcome| outcome.map(drop)).map_err(wrong)?;
    let written = home::write_private(&installation.folder, CONFIGURATION, &applied.text.unwrap_or(before));
    written.map(drop).map_err(|why| wrong(format!("cannot write {}: {why}", path.display())))
}

fn confirm(options: &Setup) -> Result<(), Failure> {
    if options.yes || options.dry_run {
        return Ok(());
    }
    match answer("Continue? [y/n] ").map(|typed| typed.to_lowercase()).as_deref() {
        Some("y" | "yes") => Ok(()),
        Some(_) => Err(Failure::new(Kind::No, "nothing was done")),
        None => Err(wrong("nothing was done, because there is no terminal to confirm it: add --yes")),
    }
}

fn asking(options: &Setup) -> Asking<'static> {
    if options.can_ask() { Some(&is_agreed) } else { None }
}

fn is_agreed(question: &str) -> bool {
    answer(&format!("{question}? [y/n] ")).is_some_and(|typed| matches!(typed.to_lowercase().as_str(), "y" | "yes"))
}

/// The next line of the terminal that is not empty. So the line break of a pasted token answers no question.
fn answer(question: &str) -> Option<String> {
    let terminal = Some(std::io::stdin()).filter(IsTerminal::is_terminal)?;
    eprint!("{question}");
    terminal.lines().map_while(Result::ok).map(|line| typed::trimmed(&line).to_owned()).find(|line| !line.is_empty())
}
