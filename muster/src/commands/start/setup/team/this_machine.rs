//! `muster setup --team` for the installation of this machine.

use adapters::config::Secret;
use reqwest::Url;

use super::{Before, TeamPlan, say_steps};
use crate::address::is_here;
use crate::client::credentials::Credentials;
use crate::client::failure::Failure;
use crate::client::{Call, Client, Connection};
use crate::commands::start::setup::{Changes, DRY_RUN, Setup, store, wrong};
use crate::input;
use crate::installation::Installation;
use crate::remote::Remote;
use crate::screen::Screen;
use crate::serve::Installed;

/// A proxy needs a port that stays the same.
const BEHIND_PROXY: &str = "127.0.0.1:8080";

pub async fn on_this_machine(connection: &Connection, options: &Setup, screen: &Screen) -> Result<(), Failure> {
    let remote = Remote::of_checkout().map_err(wrong)?;
    let advice = "Run `muster setup` first, or run this command on the server's machine. For a stack on AWS, add --stack NAME.";
    let missing = || wrong("nothing was done, because this machine has no Muster for this repository").then(advice);
    let installation = Installation::of_checkout().ok_or_else(missing)?;
    let before = read(&installation)?;
    let running = installation.running();
    if connection.url.is_some() || connection.profile.is_some() {
        let named = Client::without_credentials(connection)?.profile().url.clone();
        let own = [running.as_ref().map(|(url, _)| url.as_str()), before.get("PUBLIC_URL"), options.team.public_url.as_deref()];
        if !own.into_iter().flatten().any(|url| url.trim_end_matches('/') == named) {
            let advice = "For the Muster of this machine, name no server. For a stack on AWS, add --stack NAME.";
            return Err(wrong(format!("nothing was done, because `setup --team` would not change the server {named}")).then(advice));
        }
    }
    let is_running = running.is_some();
    let work = async |url: String, token: String| -> Result<(), Failure> {
        let client = Client::without_credentials(&Connection { url: Some(url), profile: None })?;
        let client = client.with(Credentials::Local(Secret::new(&token).into()));
        let mut plan = TeamPlan::make(&client, &before, options, &remote).await?;
        let public_url = plan.public_url.clone();
        let direct = direct_address(&public_url);
        let kept = if before.get("PUBLIC_URL") == Some(public_url.as_str()) { before.get("LISTEN") } else { None };
        let listen = kept.or(direct.as_deref()).or(before.get("LISTEN")).unwrap_or(BEHIND_PROXY);
        plan.settings.insert("LISTEN", listen.to_owned());
        plan.show(&before, screen);
        if options.dry_run {
            screen.say(DRY_RUN);
            return Ok(());
        }
        let mut rest = plan.apply(&client, &before, options, screen).await?;
        store(&installation, &rest.changes)?;
        if !rest.changes.is_empty() {
            screen.say(&format!(
                "Wrote {}. In this checkout you stay an operator. Run `muster login` before you send a request that needs approval.",
                installation.configuration().display()
            ));
        }
        if direct.is_none() && rest.changes.contains_key("PUBLIC_URL") {
            rest.steps.push(format!("Let a proxy with TLS pass {public_url} to http://{listen}"));
        }
        if !is_running {
            rest.steps.push("Start `muster serve`.".to_owned());
        } else if !rest.changes.is_empty() || client.call(Call::get("/sign-in")).await.is_err() {
            rest.steps.push("Restart `muster serve`. Until then, it has its old settings.".to_owned());
        }
        say_steps(&rest.steps, &public_url, screen);
        Ok(())
    };
    match running {
        Some((url, token)) => work(url, token).await,
        None => Installed::serve_for(&installation, Changes::new(), options.purpose(), work).await.map_err(wrong)?,
    }
}

fn read(installation: &Installation) -> Result<Before, Failure> {
    let file: toml::Table = input::settings(&installation.configuration()).map_err(wrong)?;
    let text = |value: &toml::Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let tokens = file.get("token").and_then(toml::Value::as_array).into_iter().flatten();
    Ok(Before {
        settings: file.iter().map(|(name, value)| (name.to_uppercase(), text(value))).collect(),
        api_tokens: tokens.filter_map(|token| token.get("name")).map(text).collect(),
    })
}

/// Where the server listens if people call it without a proxy, as in a trial on one machine.
fn direct_address(public_url: &str) -> Option<String> {
    let url = Url::parse(public_url).ok().filter(|url| url.scheme() == "http" && url.path() == "/" && is_here(url.as_str()))?;
    Some(format!("{}:{}", url.host_str()?.replace("localhost", "127.0.0.1"), url.port()?))
}
