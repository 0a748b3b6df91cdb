//! `muster setup --stack` for a stack that does not exist: works out the command that deploys it. It changes nothing.

use std::collections::BTreeMap;

use adapters::forge::ForgeKind;
use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use reqwest::Url;
use serde_json::json;

use super::aws::Account;
use super::xml::Description;
use super::{network, sam};
use crate::client::Connection;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::shell::quoted;
use crate::commands::start::setup::question::Question;
use crate::commands::start::setup::{Setup, forge, wrong};
use crate::environment::variable;
use crate::remote::Remote;
use crate::screen::Screen;

pub const NONE: &str = "none";
/// What template.yaml reserves with its defaults.
const RESERVED_EXECUTIONS: u32 = 41;
/// Lambda refuses a reservation that leaves fewer.
const UNRESERVED_EXECUTIONS_MIN: u32 = 100;
/// The names of functions and schedules begin with it, and have at most 64 characters.
const NAME_CHARS_MAX: usize = 40;

pub type Parameters = BTreeMap<&'static str, String>;

#[derive(Debug, Args)]
#[command(next_help_heading = "A stack that does not exist yet")]
#[group(conflicts_with_all = ["database", "separate", "team", "callers"])]
pub struct InstallOptions {
    /// The stack with the VPC and the database, or none for your own [default: the only one in the region]
    #[arg(long, value_name = "STACK", requires = "stack", value_parser = NonEmptyStringValueParser::new())]
    pub network: Option<String>,
    /// Who gets the alarms, or none
    #[arg(long, value_name = "ADDRESS", requires = "stack")]
    alarm_email: Option<String>,
}

impl InstallOptions {
    pub fn are_given(&self) -> bool {
        self.network.is_some() || self.alarm_email.is_some()
    }
}

/// It ends with "not found" also after it has printed the command, so a script with a wrong name or region stops.
pub async fn propose(account: &Account, name: &str, options: &Setup, connection: &Connection, screen: &Screen) -> Result<(), Failure> {
    let region = account.region();
    let advice = "If you expected it, check its name, AWS_REGION and AWS_PROFILE.";
    let missing = Failure::new(Kind::NotFound, format!("the stack {name} does not exist in {region}"));
    let mut again = format!("muster setup --stack {name}");
    if let Some(profile) = connection.profile.as_deref().map(quoted) {
        screen.progress(&format!(
            "Warning: --profile and MUSTER_PROFILE name the profile that Muster adds after the deployment. For a profile of AWS, set AWS_PROFILE={profile}."
        ));
        again += &format!(" --profile {profile}");
    }
    if !options.can_ask() && !options.install.are_given() {
        return Err(missing.then(advice).then("To get the command that deploys it, add --alarm-email ADDRESS."));
    }
    check_name(name)?;
    let remote = Remote::of_checkout().map_err(wrong)?;
    screen.progress(&format!("There is no stack {name} in {region}, so Muster plans a new one. {advice}"));
    let stacks = other_stacks(account, screen).await?;
    let mut parameters = network::parameters(account, name, &stacks, options, screen).await?;
    parameters.extend(forge_parameters(options, &remote, screen).await?);
    let given = options.install.alarm_email.as_deref();
    let question = Question { text: "The e-mail address that gets the alarms, or none", option: "--alarm-email", given, default: None };
    parameters.extend(question.ask(options.can_ask(), email)?.map(|address| ("AlarmEmail", address)));
    parameters.insert("CallersSignInWith", "tokens".to_owned());
    parameters.insert("ReserveConcurrency", can_reserve(account, screen).await?.to_string());

    let command = sam::deploy(name, region, &parameters);
    let missing = missing.then(&format!("Deploy it. Then run `{again}` here again."));
    let mut answer = missing.to_json();
    answer["command"] = json!(command);
    answer["parameters"] = json!(parameters);
    screen.answer(&answer, |screen| {
        screen.progress("\nRun this in the folder of Muster's source, after `sam build`:\n");
        screen.say(&command);
        screen.progress("");
    });
    Err(missing.shown())
}

fn check_name(name: &str) -> Result<(), Failure> {
    let is_plain = name.starts_with(|c: char| c.is_ascii_alphabetic()) && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    if is_plain && name.len() <= NAME_CHARS_MAX {
        return Ok(());
    }
    Err(wrong(format!("--stack: give a new stack a name of up to {NAME_CHARS_MAX} letters, digits and hyphens, with a letter first")))
}

/// It names those of Muster, because the user may have meant one of them.
async fn other_stacks(account: &Account, screen: &Screen) -> Result<Vec<Description>, Failure> {
    let stacks = match account.stacks().await {
        Err(failure) if failure.kind() == Kind::SignIn => {
            screen.progress(&format!("Warning: you may not list the stacks ({}).", failure.message()));
            Vec::new()
        }
        stacks => stacks?,
    };
    for stack in stacks.iter().filter(|stack| stack.outputs.contains_key("ClaimRoundFunction")) {
        screen.progress(&format!("This region already has a Muster: the stack {}.", stack.name));
    }
    Ok(stacks)
}

async fn forge_parameters(options: &Setup, remote: &Remote, screen: &Screen) -> Result<Parameters, Failure> {
    let (kind, url) = forge::locate(options.forge, forge::given_url(options), remote).await?;
    let address = Url::parse(&url).map_err(|why| wrong(format!("--forge-url: {why}")))?;
    if address.path().trim_end_matches(".git").trim_matches('/') == remote.path {
        return Err(wrong(format!("--forge-url: {url} is the repository; give the address of its forge, such as {}", remote.site)));
    }
    if options.forge.is_some()
        && url == remote.site
        && let Ok(found) = forge::kind_at(&url).await
    {
        forge::refuse_other_kind(kind, found, &url)?;
    }
    screen.progress(&format!("Forge: {} at {url}, for this checkout of {}.", kind.key(), forge::project_at(&url, remote)));
    if address.port_or_known_default() != Some(443) {
        screen.progress("Warning: the functions reach a forge only on port 443. Give such an address with --forge-url.");
    }
    let mut parameters = Parameters::from([("Forge", kind.key().to_owned()), ("ForgeUrl", url)]);
    if kind == ForgeKind::GitHub {
        let given = variable("FORGE_APP_ID");
        let text = "The App ID of your GitHub App, or none for a personal token";
        let question = Question { text, option: "FORGE_APP_ID", given: given.as_deref(), default: Some(NONE) };
        parameters.extend(question.ask(options.can_ask(), app_id)?.map(|id| ("ForgeAppId", id)));
    }
    Ok(parameters)
}

async fn can_reserve(account: &Account, screen: &Screen) -> Result<bool, Failure> {
    let needed = RESERVED_EXECUTIONS + UNRESERVED_EXECUTIONS_MIN;
    let why = match account.unreserved_executions().await {
        Ok(free) if free >= needed => return Ok(true),
        Ok(free) => format!("your account has {free} free concurrent executions of Lambda, and not {needed}"),
        Err(failure) if failure.kind() == Kind::SignIn => format!("you may not read Lambda's limit ({})", failure.message()),
        Err(failure) => return Err(failure),
    };
    screen.progress(&format!("Warning: {why}. So the stack reserves none, and many callers at once can delay its rounds."));
    Ok(false)
}

fn email(text: &str) -> Result<Option<String>, String> {
    if text.eq_ignore_ascii_case(NONE) {
        return Ok(None);
    }
    let is_part = |part: &str| !part.is_empty() && part.chars().all(|c| c.is_ascii_graphic() && !"@,;:<>\"\\".contains(c));
    match text.split_once('@') {
        Some((user, domain)) if is_part(user) && is_part(domain) && domain.contains('.') => Ok(Some(text.to_owned())),
        _ => Err("give one address such as ops@example.com, or none".to_owned()),
    }
}

fn app_id(text: &str) -> Result<Option<String>, String> {
    if text.eq_ignore_ascii_case(NONE) {
        return Ok(None);
    }
    if (1..=64).contains(&text.len()) && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '.') {
        return Ok(Some(text.to_owned()));
    }
    Err("give the App ID from the App's settings, such as 123456".to_owned())
}
