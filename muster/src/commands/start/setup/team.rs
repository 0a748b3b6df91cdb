//! `muster setup --team`: lets other people sign in. It turns rules on first, so nobody signs in while a repository has none.

mod at_forge;
mod lists;
mod own_settings;
mod providers;
mod questions;
mod rules;
mod sign_in;
mod this_machine;

use std::collections::BTreeMap;

use clap::{Args, ValueEnum};

use super::forge::project_at;
use super::{Changes, Setup, confirm};
use crate::client::Client;
use crate::client::failure::Failure;
use crate::remote::Remote;
use crate::screen::Screen;
use providers::Provider;
use questions::Questions;
use rules::RulesPlan;
use sign_in::SignInPlan;
pub use this_machine::on_this_machine;

#[derive(Debug, Args)]
#[command(next_help_heading = "The team")]
#[group(conflicts_with_all = ["forge", "database", "separate", "branch", "places", "allowed", "checks", "no_checks"])]
pub struct TeamOptions {
    /// Add sign-in, first rules and chat to a Muster that is set up; at a terminal, it asks for the options below
    #[arg(long)]
    pub team: bool,
    /// The address at which people open Muster, such as https://muster.example.com
    #[arg(long, value_name = "URL", requires = "team")]
    public_url: Option<String>,
    /// Where people sign in [default: your Gitea or GitLab]
    #[arg(long, value_name = "NAME", requires = "team", ignore_case = true)]
    provider: Option<Provider>,
    /// Address of the provider, as in the claim iss [default: that of your Gitea or GitLab]
    #[arg(long, value_name = "URL", requires = "team")]
    issuer: Option<String>,
    /// The groups that may sign in, with commas; for Google, your domain [default: the repository's organization]
    #[arg(long, value_name = "GROUPS", requires = "team")]
    members: Option<String>,
    /// The group that operates Muster, and approves in the first rules; for Google, one address [default: ORG:owners on Gitea]
    #[arg(long, value_name = "GROUP", requires = "team")]
    operators: Option<String>,
    /// In the first rules, let each member read the values of the files for deploys, and propose changes
    #[arg(long, requires = "team")]
    members_read_values: bool,
    /// How Muster names people [default: as most entries of your lists do]
    #[arg(long, value_name = "KIND", requires = "team")]
    names: Option<Names>,
    /// Muster's client at the provider [default: Muster registers one, if FORGE_TOKEN or the stored token may do that]
    #[arg(long, value_name = "ID", requires = "team")]
    client_id: Option<String>,
    /// The second client that Dex, Okta, Auth0 and Google need for `muster login`; give Google's secret as LOGIN_CLIENT_SECRET
    #[arg(long, value_name = "ID", requires = "team")]
    login_client_id: Option<String>,
    /// The chat that gets Muster's messages; give the address of its webhook as NOTIFY_URL
    #[arg(long, value_name = "KIND", requires = "team", value_parser = questions::CHATS)]
    chat: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Names {
    Logins,
    Addresses,
}

/// What a server or a stack has before the command.
pub struct Before {
    /// By the names of their variables, with the forge's token.
    pub settings: BTreeMap<String, String>,
    /// The names of the API tokens. They can still deploy under the first rules.
    pub api_tokens: Vec<String>,
}

impl Before {
    pub fn get(&self, name: &str) -> Option<&str> {
        self.settings.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    fn has_sign_in(&self) -> bool {
        self.get("JWT_ISSUER").is_some() && self.get("PAGE_CLIENT_ID").is_some()
    }

    /// The wanted settings that differ from these.
    fn changes(&self, mut wanted: Changes) -> Changes {
        wanted.retain(|name, value| self.get(name).unwrap_or_default() != value.as_str());
        wanted
    }
}

/// All that the command will do. Making it changes nothing.
pub struct TeamPlan {
    pub public_url: String,
    /// The wanted settings, except those of the sign-in.
    pub settings: Changes,
    pub warnings: Vec<String>,
    sign_in: SignInPlan,
    rules: RulesPlan,
}

/// What remains when the rules are on.
pub struct Rest {
    pub changes: Changes,
    /// What only the user can do.
    pub steps: Vec<String>,
}

impl TeamPlan {
    pub async fn make(client: &Client, before: &Before, options: &Setup, remote: &Remote) -> Result<Self, Failure> {
        let questions = Questions::new(options);
        let project = options.partition.project_or(remote, &project_at(before.get("FORGE_URL").unwrap_or_default(), remote))?;
        let mut rules = RulesPlan::read(client, remote, &project.path).await?;
        let public_url = questions.public_url(before)?;
        let names = lists::kind_of_names(&remote.root, &rules.own);
        let sign_in = SignInPlan::ask(&questions, before, &public_url, rules.organization(), names).await?;
        rules.propose(remote, sign_in.approver(before), &before.api_tokens, &questions)?;
        let mut settings = questions.chat(before)?;
        settings.insert("PUBLIC_URL", public_url.clone());
        Ok(Self { public_url, settings, warnings: Vec::new(), sign_in, rules })
    }

    pub fn changes(&self, before: &Before) -> Changes {
        before.changes(self.settings.clone().into_iter().chain(self.sign_in.settings.clone()).collect())
    }

    pub fn show(&self, before: &Before, screen: &Screen) {
        screen.say("Plan");
        for line in self.sign_in.describe().into_iter().chain(self.rules.describe()) {
            screen.say(&format!("  {line}"));
        }
        for warning in self.sign_in.warnings.iter().chain(&self.warnings) {
            screen.say(&format!("  Warning: {warning}"));
        }
        let changes = self.changes(before);
        screen.say(if changes.is_empty() { "The settings stay as they are." } else { "Settings" });
        for (name, value) in &changes {
            let shown = if *name == "NOTIFY_URL" { "(hidden)" } else { value };
            let old = before.get(name).filter(|_| *name != "NOTIFY_URL").map(|old| format!(" (before: {old})")).unwrap_or_default();
            screen.say(&format!("  {} = {}{old}", name.to_lowercase(), if value.is_empty() { "(removed)" } else { shown }));
        }
    }

    /// Does all but storing the settings. After an interruption, the command can run again.
    pub async fn apply(mut self, client: &Client, before: &Before, options: &Setup, screen: &Screen) -> Result<Rest, Failure> {
        if self.rules.has_work() || !self.changes(before).is_empty() {
            confirm(options)?;
        }
        self.sign_in.register(screen).await?;
        self.rules.write()?;
        self.rules.turn_on(client, screen).await?;
        Ok(Rest { changes: self.changes(before), steps: [self.rules.steps(), self.sign_in.steps].concat() })
    }
}

pub fn say_steps(steps: &[String], public_url: &str, screen: &Screen) {
    if !steps.is_empty() {
        screen.say("\nOnly you can do the rest:");
    }
    for (number, step) in (1..).zip(steps) {
        screen.say(&format!("{number}. {}", step.replace('\n', "\n   ")));
    }
    screen.say(&format!("\n`muster doctor` shows what is missing, also in its warnings. When all is done, send your team to {public_url}"));
}
