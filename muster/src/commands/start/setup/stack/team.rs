//! `muster setup --team --stack`. The settings are parameters of the stack, so the user deploys them.

use std::collections::BTreeMap;

use super::aws::{Account, SecretKey};
use super::deployed::Stack;
use super::{callers, sam};
use crate::client::failure::Failure;
use crate::client::{Client, Connection};
use crate::commands::base::shell::quoted;
use crate::commands::start::setup::team::{Before, TeamPlan, say_steps};
use crate::commands::start::setup::{Changes, DRY_RUN, Setup, wrong};
use crate::remote::Remote;
use crate::screen::Screen;

/// The variables that the command reads or sets, and that have a parameter of the same name.
const VARIABLES: &str = "CALLERS_SIGN_IN_WITH JWT_ISSUER JWT_AUDIENCE JWT_SCOPES PAGE_CLIENT_ID PAGE_SCOPE PAGE_TOKEN PAGE_AUDIENCE \
    PAGE_TOKEN_ORIGIN LOGIN_CLIENT_ID LOGIN_CLIENT_SECRET LOGIN_PORT PERSON_CLAIM NAMES_CLAIM GROUPS_CLAIM ASSUME_EMAIL_VERIFIED \
    MEMBER_CLAIMS OPERATOR_CLAIM OPERATOR_VALUE NOTIFY_FORM PUBLIC_URL FORGE";

pub async fn setup(account: &Account, stack: &Stack, options: &Setup, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
    let has_own_secrets = stack.parameter("DatabaseHost").is_none();
    let chat_secret = if has_own_secrets {
        Some(SecretKey { secret: stack.forge_token.secret.clone(), key: "notify_url".to_owned() })
    } else {
        stack.output("NotifyUrlSecret").and_then(SecretKey::parse)
    };
    let before = read(account, stack, chat_secret.as_ref(), screen).await?;
    let client = Client::without_credentials(&Connection { url: Some(stack.url.clone()), profile: None })?;
    let client = client.invoking(&stack.name, &stack.api_id, account.region()).await?;

    let mut plan = TeamPlan::make(&client, &before, options, remote).await?;
    let changes = plan.changes(&before);
    if changes.contains_key("NOTIFY_URL") && stack.parameter("SecretVersionId").is_some() {
        return Err(wrong(
            "nothing was done, because the stack would not read the chat's address; deploy it with an empty SecretVersionId",
        ));
    }
    let signs = before.get("CALLERS_SIGN_IN_WITH") == Some("iam");
    if signs || changes.contains_key("JWT_ISSUER") {
        plan.settings.extend([("CALLERS_SIGN_IN_WITH", "tokens".to_owned()), ("JWT_SCOPES", String::new())]);
    }
    if signs {
        plan.warnings.push("after the deployment, callers need a token; AWS credentials then work only for `muster setup`".to_owned());
    }
    plan.show(&before, screen);
    if options.dry_run {
        screen.say(DRY_RUN);
        return Ok(());
    }
    let public_url = plan.public_url.clone();
    let form = plan.settings.get("NOTIFY_FORM").cloned().unwrap_or_default();
    let mut rest = plan.apply(&client, &before, options, screen).await?;

    let chat_url = rest.changes.remove("NOTIFY_URL").filter(|url| !url.is_empty());
    if let Some((url, at)) = chat_url.as_ref().zip(chat_secret.as_ref()) {
        account.write(at, url).await?;
        screen.say(&format!("Stored the chat's address in the secret {}.", at.secret));
        if has_own_secrets {
            rest.changes.insert("SECRETS_READ_AT", jsonwebtoken::get_current_timestamp().to_string());
        }
    }
    if !rest.changes.is_empty() {
        rest.steps.push(deployment(stack, account.region(), &rest.changes));
    }
    if chat_url.is_some() && chat_secret.is_none() {
        let again = format!("muster setup --team --stack {} --chat {form}", quoted(&stack.name));
        rest.steps.push(format!("Store the chat's address. Its secret exists only after the deployment:\n  {again}"));
    }
    if rest.changes.contains_key("PAGE_CLIENT_ID") {
        rest.steps.push("Sign in with `muster login`.".to_owned());
    }
    say_steps(&rest.steps, &public_url, screen);
    Ok(())
}

async fn read(account: &Account, stack: &Stack, chat_secret: Option<&SecretKey>, screen: &Screen) -> Result<Before, Failure> {
    let token = account.read(&stack.forge_token).await?;
    let token = token.ok_or_else(|| wrong("nothing was done, because the stack is not set up; run this command without --team first"))?;
    let given = |name: &str| Some((name.to_owned(), stack.parameter(&parameter(name))?.to_owned()));
    let mut settings: BTreeMap<String, String> = VARIABLES.split_whitespace().filter_map(given).collect();
    settings.insert("FORGE_URL".to_owned(), stack.forge_url.clone());
    settings.insert("FORGE_TOKEN".to_owned(), token);
    let address = stack.parameter("DomainName").map_or_else(|| stack.url.clone(), |domain| format!("https://{domain}"));
    settings.entry("PUBLIC_URL".to_owned()).or_insert(address);
    if let Some(at) = chat_secret {
        settings.insert("NOTIFY_URL".to_owned(), account.read(at).await?.unwrap_or_default());
    }
    Ok(Before { settings, api_tokens: callers::token_names(account, stack, screen).await })
}

/// `JwtIssuer` for `JWT_ISSUER`.
fn parameter(variable: &str) -> String {
    variable.split('_').map(|word| word[..1].to_owned() + &word[1..].to_lowercase()).collect()
}

/// `sam deploy --guided` saves all parameters, and a plain `sam deploy` would set them again. `--save-params` replaces them with these.
fn deployment(stack: &Stack, region: &str, changes: &Changes) -> String {
    let command = sam::deploy(&stack.name, region, changes.iter().map(|(name, value)| (parameter(name), value)));
    format!("Deploy the settings, in the folder of the last deployment:\n  {command} --save-params")
}
