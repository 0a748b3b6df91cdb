//! Finds the network and the database for a new stack, in the outputs of a stack of templates/network.yaml.

use super::aws::Account;
use super::install::{NONE, Parameters};
use super::xml::Description;
use crate::client::failure::{Failure, Kind};
use crate::commands::start::setup::question::Question;
use crate::commands::start::setup::{Setup, wrong};
use crate::screen::Screen;

/// Outputs that have a parameter of the same name.
const NEEDED: [&str; 5] = ["DatabaseHost", "DatabaseAdminSecret", "DatabaseSecurityGroup", "VpcId", "SubnetIds"];
const OPTIONAL: [&str; 3] = ["DatabasePort", "DatabaseName", "DatabaseInstance"];
/// The template refuses it, so a forgotten value creates nothing.
const PLACEHOLDER: &str = "FILL_IN";

/// `stacks`: those of the region.
pub async fn parameters(
    account: &Account,
    new_name: &str,
    stacks: &[Description],
    options: &Setup,
    screen: &Screen,
) -> Result<Parameters, Failure> {
    let Some(network) = choose(account, stacks, options).await? else {
        screen.progress(&format!("Network and database: your own. Replace each {PLACEHOLDER} in the command."));
        return Ok(NEEDED.map(|name| (name, PLACEHOLDER.to_owned())).into());
    };
    screen.progress(&format!("Network and database: those of the stack {}.", network.name));
    let output = |name| Some((name, network.outputs.get(name)?.clone()));
    let mut parameters: Parameters = NEEDED.into_iter().chain(OPTIONAL).filter_map(output).collect();
    let has_database =
        |other: &&Description| ["DatabaseHost", "DatabaseName"].into_iter().all(|name| other.parameters.get(name) == parameters.get(name));
    if let Some(other) = stacks.iter().find(has_database) {
        let own = format!("muster_{}", new_name.to_lowercase().replace('-', "_"));
        screen.progress(&format!("The stack {} uses the same MySQL server, so the new stack gets the database {own}.", other.name));
        parameters.insert("DatabaseName", own);
    }
    Ok(parameters)
}

/// `None`: the team has a network of its own.
async fn choose(account: &Account, stacks: &[Description], options: &Setup) -> Result<Option<Description>, Failure> {
    let region = account.region();
    let given = options.install.network.as_deref();
    let found: Vec<&Description> = stacks.iter().filter(|stack| problem(stack).is_none()).collect();
    match (given, found.as_slice()) {
        (None, [only]) => return Ok(Some((*only).clone())),
        (None, []) => {
            return Err(Failure::new(Kind::NotFound, format!("Muster finds no finished network stack in {region}")).then(&format!(
                "Create one in the folder of Muster's source. It costs about 90 USD a month:\n  \
                 aws cloudformation deploy --template-file templates/network.yaml --stack-name muster-network --region {region}\n\
                 Or name one with --network. For your own VPC and MySQL server, add --network {NONE}."
            )));
        }
        _ => {}
    }
    let names: Vec<&str> = found.iter().map(|stack| stack.name.as_str()).collect();
    let text = format!("The network stack: {} or {NONE}", names.join(", "));
    let name = Question { text: &text, option: "--network", given, default: None }.ask(options.can_ask(), |name| Ok(name.to_owned()))?;
    if name.eq_ignore_ascii_case(NONE) {
        return Ok(None);
    }
    let network = account.describe(&name).await?;
    match problem(&network) {
        Some(why) => Err(wrong(format!("the stack {name} {why}; name a finished stack of templates/network.yaml"))),
        None => Ok(Some(network)),
    }
}

fn problem(network: &Description) -> Option<String> {
    if network.status.starts_with("DELETE") || network.status == "CREATE_IN_PROGRESS" {
        return Some(format!("is {}", network.status));
    }
    NEEDED.iter().find(|name| !network.outputs.contains_key(**name)).map(|name| format!("has no output {name}"))
}
