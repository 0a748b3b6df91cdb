//! `muster setup --stack`: prepares a deployed stack for the repository of a checkout.
//!
//! Its orders invoke the function `ops` with the user's AWS credentials, because a new stack may know no operator yet.

mod aws;
mod callers;
mod connection;
mod deployed;
mod install;
mod network;
mod profile;
mod sam;
mod team;
mod xml;

use super::forge::{self, ChosenForge};
use super::join::{Join, TOKEN_STAYS};
use super::partition::{self, Plan};
use super::{DRY_RUN, Setup, asking, calls, confirm, first_commands, known, wrong};
use crate::client::failure::{Failure, Kind};
use crate::client::{Client, Connection};
use crate::commands::base::shell::quoted;
use crate::remote::Remote;
use crate::screen::{Output, Screen};
use aws::{Account, SecretKey};
use deployed::Stack;
pub use install::InstallOptions;
use profile::NewProfile;

const TOKEN_DELAY: &str = "The functions use the new token within a minute.";

pub async fn setup(name: &str, options: &Setup, connection: &Connection, screen: &Screen) -> Result<(), Failure> {
    let account = Account::find(options.can_ask()).await?;
    let stack = match account.describe(name).await {
        Err(failure) if failure.kind() == Kind::NotFound && !options.team.team && options.callers.is_none() => {
            return Box::pin(install::propose(&account, name, options, connection, screen)).await;
        }
        description => Stack::of(description?, account.region())?,
    };
    Box::pin(prepare(account, stack, options, connection, &Screen::new(Output::Text))).await.map_err(Failure::shown)
}

async fn prepare(account: Account, stack: Stack, options: &Setup, connection: &Connection, screen: &Screen) -> Result<(), Failure> {
    refuse_contradictions(&stack, options, connection)?;
    if options.install.are_given() {
        screen.progress("The stack exists, so --network and --alarm-email change nothing.");
    }
    if let Some(path) = &options.callers {
        return callers::store(&account, &stack, path, options, screen).await;
    }
    let remote = Remote::of_checkout().map_err(wrong)?;
    forge::refuse_another(&format!("the stack {}", stack.name), &stack.forge_url, options, &remote)?;
    if options.team.team {
        return Box::pin(team::setup(&account, &stack, options, &remote, screen)).await;
    }
    Box::pin(connect_repository(&account, &stack, options, connection, &remote, screen)).await?;
    callers::check_stored(&account, &stack, screen).await
}

/// It stores a token only after the forge has accepted it.
async fn connect_repository(
    account: &Account,
    stack: &Stack,
    options: &Setup,
    connection: &Connection,
    remote: &Remote,
    screen: &Screen,
) -> Result<(), Failure> {
    let profile_name = connection.profile.as_ref().unwrap_or(&stack.name);
    let profile = NewProfile::plan(profile_name, stack)?;
    screen.say(&format!("Stack {} in {}: {}", stack.name, account.region(), stack.url));

    let stored_token = account.read(&stack.forge_token).await?;
    let forge = forge_of(stack, stored_token.as_deref(), options, remote).await?;
    let new_token = forge.settings.get("FORGE_TOKEN").filter(|token| Some(token.as_str()) != stored_token.as_deref().map(str::trim));
    if new_token.is_some() && stack.parameter("SecretVersionId").is_some() {
        return Err(wrong("nothing was done, because the stack would not read a new token; deploy it with an empty SecretVersionId"));
    }
    let client = Client::without_credentials(&Connection { url: Some(stack.url.clone()), profile: None })?;
    let client = client.invoking(&stack.name, &stack.api_id, account.region()).await?;

    let project = options.partition.project(remote, &forge)?;
    // Without a token, `ops` answers no order.
    let all = if stored_token.is_some() { calls::partitions(&client).await? } else { Vec::new() };
    let known = calls::partition_of(&all, &project.path).cloned();
    let joins = match &known {
        Some(known) => {
            known.partition != calls::PARTITION && all.iter().any(|one| one.partition == calls::PARTITION && one.closed_at.is_none())
        }
        None => !all.is_empty(),
    };
    if let Some(profile) = &profile {
        screen.say(&format!("Muster adds the profile {profile_name} to {}.", profile.path.display()));
    }
    if joins {
        if new_token.is_some() {
            screen.say(TOKEN_STAYS);
        }
        let start = vec![format!("export MUSTER_PROFILE={}", quoted(profile_name))];
        let join = Join { client: &client, options, remote, project, forge: Some(&forge), start, screen };
        return Box::pin(join.run(|| profile.as_ref().map_or(Ok(()), NewProfile::write))).await;
    }
    let mut plan = None;
    match known {
        Some(known) => {
            known::say_that_it_stays(&known, screen);
            known::check(all, &forge).await?;
        }
        None => plan = Some(partition::plan(&options.partition, remote, &forge, asking(options), screen).await?),
    }
    if new_token.is_some() {
        let verb = if stored_token.is_some() { "replaces" } else { "stores" };
        screen.say(&format!("Muster {verb} the forge's token in the secret {}.", stack.forge_token.secret));
    }
    if options.dry_run {
        screen.say(DRY_RUN);
        return Ok(());
    }
    if plan.is_some() || new_token.is_some() || profile.is_some() {
        confirm(options)?;
    }

    if let Some(profile) = &profile {
        profile.write()?;
    }
    if let Some(token) = new_token {
        account.write(&stack.forge_token, token).await?;
    }
    let replaces_token = new_token.is_some() && stored_token.is_some();
    // `doctor` would still report the calls that the old token has failed.
    if replaces_token && plan.is_none() {
        screen.say(&format!("The new token works, and is stored. {TOKEN_DELAY} Revoke the old one after that."));
        return Ok(());
    }
    let done = finish(&client, plan, remote, screen, |commands| next_steps(stack, profile_name, account.region(), commands)).await;
    done.map_err(|failure| if replaces_token { failure.then(&format!("{TOKEN_DELAY} Then run this command again.")) } else { failure })
}

fn refuse_contradictions(stack: &Stack, options: &Setup, connection: &Connection) -> Result<(), Failure> {
    let Stack { name, url, forge, .. } = stack;
    if let Some(given) = connection.url.as_ref().filter(|given| !stack.has_address(given)) {
        let why = format!("nothing was done, because the stack {name} has the address {url}, and not {given}");
        return Err(wrong(why).then("Leave out --url, and unset MUSTER_URL."));
    }
    if options.forge.is_some_and(|given| given != *forge) {
        return Err(wrong(format!("nothing was done, because the stack {name} has Forge={}; leave out --forge", forge.key())));
    }
    Ok(())
}

async fn forge_of(stack: &Stack, token: Option<&str>, options: &Setup, remote: &Remote) -> Result<ChosenForge, Failure> {
    let app_id = stack.parameter("ForgeAppId");
    let settings = [
        ("FORGE", Some(stack.forge.key())),
        ("FORGE_URL", Some(stack.forge_url.as_str())),
        ("FORGE_TOKEN", token),
        ("FORGE_APP_ID", app_id),
    ];
    let stored = |name: &str| settings.iter().find(|(known, _)| *known == name)?.1.map(str::to_owned);
    let forge = forge::find(options, remote, &stored).await?;
    if forge.settings.get("FORGE_APP_ID").map(String::as_str) == app_id {
        return Ok(forge);
    }
    Err(wrong(match app_id {
        Some(id) => format!("the stack signs in as the GitHub App {id}; set FORGE_TOKEN to its private key, and unset FORGE_APP_ID"),
        None => "the stack signs in with a token; unset FORGE_APP_ID, or deploy the stack with ForgeAppId".to_owned(),
    }))
}

async fn finish(
    client: &Client,
    mut plan: Option<Plan>,
    remote: &Remote,
    screen: &Screen,
    next_steps: impl FnOnce(&[String]) -> String,
) -> Result<(), Failure> {
    // A new stack can have the database of an earlier installation.
    let all = calls::partitions(client).await?;
    if let Some(new) = &plan
        && let Some(first) = all.first()
    {
        let Some(known) = calls::partition_of(&all, &new.project.path) else {
            let why = format!("this Muster is set up for {}, and not for {}", first.project, new.project.path);
            return Err(Failure::new(Kind::No, why).then("To add this repository, run the command again."));
        };
        known::say_that_it_stays(known, screen);
        plan = None;
    }
    let mut adopted = Ok(());
    if let Some(plan) = &plan {
        calls::apply(client, plan).await?;
        partition::write_files(plan, remote, screen);
        adopted = calls::adopt(client, plan, screen).await;
    }
    let examined = calls::examine(client, screen).await;
    screen.say(&next_steps(&first_commands(plan.as_ref(), calls::grant_arguments(client, calls::PARTITION).await?)));
    adopted.map_err(|failure| failure.then("Run `muster adopt` again.")).and(examined)
}

fn next_steps(stack: &Stack, profile: &str, region: &str, commands: &[String]) -> String {
    let mut lines =
        vec![format!("\nThe stack {} is set up. Send a request:", stack.name), format!("  export MUSTER_PROFILE={}", quoted(profile))];
    let takes_tokens = stack.parameter("CallersSignInWith") != Some("iam");
    if takes_tokens {
        let has_login = stack.parameter("PageClientId").or_else(|| stack.parameter("LoginClientId")).is_some();
        lines.push(if has_login { "  muster login" } else { "  export MUSTER_TOKEN=YOUR_TOKEN" }.to_owned());
    }
    lines.extend(commands.iter().map(|command| format!("  {command}")));
    if let Some(policy) = stack.output("CallerPolicyArn") {
        lines.push(format!("Callers need the policy {policy}."));
    }
    if stack.output(callers::OUTPUT).is_some() {
        lines.push(format!("Store the entries of `muster token`, and the issuers of CI jobs, with `{}`.", callers::command(stack)));
    }
    if let Some((url, at)) = stack.output("WebhookUrl").zip(stack.output("WebhookTokenSecret").and_then(SecretKey::parse)) {
        lines.push(format!("For faster merges, add the webhook {url} to the repository. Its secret is {} in:", at.key));
        lines.push(format!("  aws secretsmanager get-secret-value --region {region} --secret-id {}", quoted(&at.secret)));
    }
    lines.push(format!("To let other people sign in, run `muster setup --team --stack {}`.", quoted(&stack.name)));
    lines.join("\n")
}
