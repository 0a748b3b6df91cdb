//! Finds the server that a repository joins: an installation on this machine, or the server that the user has named.

use adapters::config::Secret;
use api::ops::orders::ListPartitions;

use super::{Join, TOKEN_STAYS};
use crate::client::credentials::Credentials;
use crate::client::failure::Failure;
use crate::client::{Client, Connection};
use crate::commands::base::send_order::ask;
use crate::commands::base::shell::quoted;
use crate::commands::start::setup::{Changes, Setup, calls, forge, settings_of, wrong};
use crate::environment::variable;
use crate::installation::Installation;
use crate::remote::Remote;
use crate::screen::Screen;
use crate::serve::Installed;
use crate::typed::trimmed;

const OTHER_WAYS: &str = "For a stack on AWS, run `muster setup --stack NAME`. For an installation on this machine, name no server.";

/// The user's installation for the forge of this checkout. Among several, it is the one that runs.
pub fn find(options: &Setup, remote: &Remote) -> Result<Option<Installation>, Failure> {
    let on_host = Installation::on_host_of(remote);
    let mut found = Vec::new();
    for installation in Installation::complete() {
        let Ok(stored) = settings_of(&installation) else { continue };
        // The forge can have another address than the remotes of its checkouts.
        let has_host = options.forge_url.is_none() && on_host.iter().any(|one| one.folder == installation.folder);
        let has_forge = stored("FORGE_URL").is_some_and(|url| has_host || forge::is_at(&url, options, remote));
        if has_forge && (options.database.is_none() || options.database == stored("DATABASE_URL")) {
            found.push(installation);
        }
    }
    if found.len() < 2 {
        return Ok(found.pop());
    }
    let described = |one: &Installation| {
        format!("\n  {} ({})", one.folder.display(), one.running().map_or_else(|| "stopped".to_owned(), |(url, _)| url))
    };
    let list: String = found.iter().map(described).collect();
    found.retain(|one| one.running().is_some());
    if found.len() == 1 {
        return Ok(found.pop());
    }
    let advice = "To join one, start it, and name it with --url. For another installation, add --separate.";
    Err(wrong(format!("nothing was done, because this machine has several installations for that forge:{list}")).then(advice))
}

/// It changes no setting of the installation. A stopped one runs until the repository has joined.
pub async fn on_this_machine(installation: &Installation, options: &Setup, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
    let stored = settings_of(installation)?;
    let url = stored("FORGE_URL").unwrap_or_default();
    let project = options.partition.project_or(remote, &forge::project_at(&url, remote))?;
    let given_token = variable("FORGE_TOKEN").map(|token| trimmed(&token).to_owned());
    if given_token.is_some() && given_token != stored("FORGE_TOKEN") {
        screen.say(TOKEN_STAYS);
    }
    let forge = forge::find(options, remote, &stored).await?;
    let running = installation.running();
    let start = Vec::from_iter(running.is_none().then(|| "muster serve   # in another terminal".to_owned()));
    let work = async |url: String, token: String| -> Result<(), Failure> {
        let connection = Connection { url: Some(url), profile: None };
        let client = Client::without_credentials(&connection)?.with(Credentials::Local(Secret::new(&token).into()));
        // An older release has noted no number, and a later run needs it to tell a renamed repository from one that has joined.
        if !options.dry_run
            && let Some(id) = calls::default_partition(&client).await?.and_then(|partition| partition.project_id)
        {
            installation.note_project_id(&id).map_err(wrong)?;
        }
        let join = Join { client: &client, options, remote, project, forge: Some(&forge), start, screen };
        Box::pin(join.run(|| installation.add_name(remote).map_err(wrong))).await
    };
    match running {
        Some((url, token)) => work(url, token).await,
        None => Installed::serve_for(installation, Changes::new(), options.purpose(), work).await.map_err(wrong)?,
    }
}

/// Joins the server of `--url` or `--profile`, where the user is an operator.
pub async fn named(connection: &Connection, options: &Setup, screen: &Screen) -> Result<(), Failure> {
    if options.separate {
        return Err(not_changed(connection));
    }
    let remote = &Remote::of_checkout().map_err(wrong)?;
    let unusable = |failure: Failure| failure.then(OTHER_WAYS);
    let url = Client::without_credentials(connection).map_err(unusable)?.profile().url.clone();
    if let Some(installation) = Installation::complete().find(|one| one.running().is_some_and(|(own, _)| own == url)) {
        let stored = settings_of(&installation)?;
        if options.database.is_some() && options.database != stored("DATABASE_URL") {
            return Err(not_changed(connection));
        }
        forge::refuse_another(&url, &stored("FORGE_URL").unwrap_or_default(), options, remote)?;
        if let Some(own) = Installation::of(remote).filter(|own| own.folder.exists()) {
            return Err(wrong(format!("nothing was done, because an unfinished setup has left {}; move it away", own.folder.display())));
        }
        return Box::pin(on_this_machine(&installation, options, remote, screen)).await;
    }
    if options.database.is_some() {
        return Err(not_changed(connection));
    }
    let unasked = |failure: Failure| unusable(wrong(format!("the repository cannot join {url}: {}", failure.message())));
    let client = Client::connect(connection).await.map_err(unasked)?;
    let list = ask(&client, &ListPartitions {}).await.map_err(unasked)?.typed;
    if list.partitions.is_empty() {
        return Err(not_changed(connection));
    }
    let forge_url = list.forge_url;
    forge::refuse_another(&url, &forge_url, options, remote)?;
    if variable("FORGE_TOKEN").is_some() {
        screen.say(TOKEN_STAYS);
    }
    let project = options.partition.project_or(remote, &forge::project_at(&forge_url, remote))?;
    let names = [("MUSTER_URL", &connection.url), ("MUSTER_PROFILE", &connection.profile)];
    let start = names.into_iter().filter_map(|(name, value)| Some(format!("export {name}={}", quoted(value.as_ref()?)))).collect();
    let join = Join { client: &client, options, remote, project, forge: None, start, screen };
    Box::pin(join.run(|| Ok(()))).await
}

pub fn not_changed(connection: &Connection) -> Failure {
    let named = if connection.url.is_some() { "--url or MUSTER_URL" } else { "--profile or MUSTER_PROFILE" };
    wrong(format!("nothing was done, because {named} names a server that `setup` would not change")).then(OTHER_WAYS)
}
