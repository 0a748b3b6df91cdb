//! `muster setup`: prepares Muster for the repository of a checkout, through the commands `partition set`, `adopt` and `doctor`.

mod forge;
mod partition;
mod renamed;

use std::collections::BTreeMap;
use std::io::IsTerminal;

use adapters::config::Secret;
use adapters::forge::{ForgeKind, ProjectRef};
use clap::{Args, Parser};
use serde_json::{Value, json};

use super::ClientCommand;
use super::look::{given, text};
use super::operate::event;
use super::paged::items;
use crate::client::credentials::Credentials;
use crate::client::failure::{Failure, Kind};
use crate::client::{Client, Connection};
use crate::installation::{CONFIGURATION, Installation};
use crate::remote::Remote;
use crate::screen::Screen;
use crate::serve::{Installed, forge_kind};
use crate::{home, input, typed};

const REASON: &str = "--reason=muster setup";
const NEW_FILE: &str =
    "# Settings of `muster serve`. Without a webhook, it asks the forge at each sweep.\nsweep_every_s = 10\nround_every_s = 10\n";
const NEXT: &str = "\nMuster is set up. Start it with `muster serve`, and use `muster grant` or `muster set` in another terminal.
Next steps for a team: sign-in for other people, rules for approvals, and a webhook. See docs/guides/INSTALL.md#next-steps.";

#[derive(Debug, Args)]
#[command(after_help = "The command asks for a token of your forge, unless FORGE_TOKEN is set.")]
pub struct Setup {
    /// Kind of your forge: gitlab, github, or gitea for Gitea and Forgejo [default: Muster asks the forge]
    #[arg(long, value_name = "KIND", value_parser = forge_kind)]
    forge: Option<ForgeKind>,
    /// Address of your forge [default: from the Git remote]
    #[arg(long, value_name = "URL")]
    forge_url: Option<String>,
    /// mysql://user:password@host:port/database [default: Muster keeps its own MySQL; DATABASE_URL does not count]
    #[arg(long, value_name = "URL")]
    database: Option<String>,
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    partition: partition::Options,
}

#[derive(Parser)]
#[command(no_binary_name = true)]
struct Step {
    #[command(subcommand)]
    command: ClientCommand,
}

fn wrong(why: impl std::fmt::Display) -> Failure {
    Failure::new(Kind::Usage, format!("{why:#}"))
}

/// The file is written last. So an interrupted first run is repeated whole, and a wrong token never replaces a right one.
pub async fn setup(options: &Setup, screen: &Screen) -> Result<(), Failure> {
    let remote = Remote::of_checkout().map_err(wrong)?;
    let installation = Installation::of(&remote).filter(|found| !found.folder.starts_with(&remote.root));
    let mut installation = installation.ok_or_else(|| wrong("Muster needs a folder outside the checkout; set XDG_DATA_HOME to one"))?;
    if !installation.configuration().exists() {
        installation = renamed::find(options, &remote, screen).await?.unwrap_or(installation);
    }
    let path = installation.configuration();
    let is_first = !path.exists();
    let stored = settings_of(&installation)?;
    let forge = forge::find(options, &remote, &stored).await?;
    let mut changes = forge.settings.clone();
    changes.extend(options.database.clone().map(|url| ("DATABASE_URL", url)));
    changes.retain(|name, value| stored(name).as_ref() != Some(&*value));

    let planned = if is_first { Some(partition::plan(&options.partition, &remote, &forge, screen).await?) } else { None };
    if !changes.is_empty() {
        screen.say(&format!("Settings for {}", path.display()));
        for (name, value) in &changes {
            let value = if matches!(*name, "FORGE_TOKEN" | "DATABASE_URL") { "(hidden)" } else { value };
            screen.say(&format!("  {} = {value}", name.to_lowercase()));
        }
        if is_first && options.database.is_none() {
            screen.say("Muster keeps its own MySQL beside that file. If this machine has none, Muster downloads it.");
        }
        confirm(options)?;
    }
    let work = async |url: String, token: String| -> Result<(), Failure> {
        let connection = Connection { url: Some(url), profile: None };
        let client = || Ok::<_, Failure>(Client::without_credentials(&connection)?.with(Credentials::Local(Secret::new(&token).into())));
        let run = async |words: Vec<String>| -> Result<(), Failure> {
            let step = Step::try_parse_from(words).map_err(wrong)?;
            Box::pin(super::call_with(client()?, &connection, step.command, screen)).await
        };
        let known = default_partition(&client()?).await?;
        let has_accesses = if let Some(known) = &known {
            screen.say("The partition default exists, and stays as it is. `muster partition set` changes it.");
            if !changes.is_empty() {
                forge.preflight(&ProjectRef::new(text(&known["project"]), None, text(&known["target_branch"]))).await?;
            }
            ["places", "entry_template", "path_template"].iter().any(|name| !known[name].is_null())
        } else {
            let plan = match planned {
                Some(plan) => plan,
                None => {
                    partition::plan(&options.partition, &remote, &forge, screen).await.and_then(|plan| confirm(options).map(|()| plan))?
                }
            };
            run(plan.words).await?;
            plan.has_accesses
        };
        // What `adopt` and `doctor` find decides the exit code, but does not stop the setup.
        let adopted = if has_accesses && (is_first || known.is_none()) { run(vec!["adopt".into(), REASON.into()]).await } else { Ok(()) };
        store(&installation, &changes)?;
        if let Some(id) = default_partition(&client()?).await?.and_then(|partition| given(&partition["project_id"])) {
            installation.note_project_id(&id).map_err(wrong)?;
        }
        let examined = run(vec!["doctor".into()]).await;
        screen.say(NEXT);
        adopted.map_err(|failure| failure.then("Run `muster adopt` again while `muster serve` runs.")).and(examined)
    };
    match installation.running().filter(|_| changes.is_empty()) {
        Some((url, token)) => work(url, token).await,
        None => Installed::serve_for(&installation, changes.clone(), work).await.map_err(wrong)?,
    }
}

async fn default_partition(client: &Client) -> Result<Option<Value>, Failure> {
    let listed = client.order(event("list_partitions", &[])).await?;
    Ok(items(&listed["partitions"]).iter().find(|one| one["partition"] == "default").cloned())
}

/// The stored settings, by the names of their variables. A new installation has none.
fn settings_of(installation: &Installation) -> Result<impl Fn(&str) -> Option<String> + use<>, Failure> {
    let path = installation.configuration();
    let stored = if path.exists() { input::settings(&path).map_err(wrong)? } else { toml::Table::new() };
    Ok(move |name: &str| stored.get(&name.to_lowercase())?.as_str().map(str::to_owned))
}

/// Changes only these settings, so the user's other settings and comments stay.
fn store(installation: &Installation, changes: &BTreeMap<&'static str, String>) -> Result<(), Failure> {
    if changes.is_empty() {
        return Ok(());
    }
    let path = installation.configuration();
    let before = if path.exists() { input::unicode(&path).map_err(wrong)? } else { NEW_FILE.to_owned() };
    let edits = changes.iter().map(|(name, value)| serde_json::from_value(json!({ "at": [name.to_lowercase()], "set": value })));
    let applied = edits::apply(CONFIGURATION, Some(&before), &[edits.collect::<Result<Vec<edits::Edit>, _>>().map_err(wrong)?]);
    applied.outcomes.into_iter().try_for_each(|outcome| outcome.map(drop)).map_err(wrong)?;
    let written = home::write_private(&installation.folder, CONFIGURATION, &applied.text.unwrap_or(before));
    written.map(drop).map_err(|why| wrong(format!("cannot write {}: {why}", path.display())))
}

fn confirm(options: &Setup) -> Result<(), Failure> {
    if options.yes {
        return Ok(());
    }
    match answer("Continue? [y/n] ").map(|typed| typed.to_lowercase()).as_deref() {
        Some("y" | "yes") => Ok(()),
        Some(_) => Err(Failure::new(Kind::No, "nothing was done")),
        None => Err(wrong("nothing was done, because there is no terminal to confirm it: add --yes")),
    }
}

/// The next line of the terminal that is not empty. So the line break of a pasted token answers no question.
fn answer(question: &str) -> Option<String> {
    let terminal = Some(std::io::stdin()).filter(IsTerminal::is_terminal)?;
    eprint!("{question}");
    terminal.lines().map_while(Result::ok).map(|line| typed::trimmed(&line).to_owned()).find(|line| !line.is_empty())
}
