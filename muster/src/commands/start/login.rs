//! `muster login`: signs in, and stores the session.

mod browser;

use adapters::config::Secret;
use api::caller::{Me, SignInSettings};

use crate::client::credentials::Credentials;
use crate::client::failure::{Failure, Kind};
use crate::client::provider::Provider;
use crate::client::session::Session;
use crate::client::{Call, Client, Connection};
use crate::environment::variable;
use crate::screen::Screen;

#[derive(Debug, clap::Args)]
pub struct Login {
    /// Show a code to enter in a browser on another device
    #[arg(long)]
    device: bool,
}

pub async fn login(connection: &Connection, login: Login, screen: &Screen) -> Result<(), Failure> {
    let client = Client::without_credentials(connection)?;
    let file = client.profile().session()?;
    if !crate::address::is_protected(&client.profile().url) {
        screen.progress("warning: the server's address has no TLS, so others on the network can read your token");
    }
    let settings = settings(&client).await?;
    let provider = Provider::discover(&settings).await?;
    let tokens = if login.device {
        provider.by_device(|address, code| screen.progress(&format!("Open {address} and enter the code {code}"))).await?
    } else {
        browser::sign_in(&provider, settings.port, screen).await?
    };
    // A token that the server refuses is not stored.
    let client = client.with(Credentials::Unstored(Secret::new(&tokens.bearer)));
    let me = client.call(Call::get("/me")).await?;
    file.store(&Session { settings, tokens }).await?;
    let shown = screen.typed_answer(&me, |me: Me, screen| {
        screen.say(&format!("You are signed in to {} as {}.", client.profile().url, me.shown_name()));
        for warning in &me.warnings {
            screen.progress(&format!("warning: {warning}"));
        }
    });
    client.understood(shown).await?;
    if variable("MUSTER_TOKEN").is_some() || client.profile().token_command.is_some() {
        screen.progress("warning: commands do not use this session while MUSTER_TOKEN or the profile's token_command is set");
    }
    Ok(())
}

async fn settings(client: &Client) -> Result<SignInSettings, Failure> {
    let url = &client.profile().url;
    match client.call(Call::get("/sign-in")).await {
        Ok(answer) => serde_json::from_value(answer)
            .map_err(|why| Failure::new(Kind::Usage, format!("{url}/sign-in does not answer as a Muster server does ({why})"))),
        Err(failure) if failure.kind() == Kind::NotFound => Err(Failure::new(Kind::Usage, format!("{url} has no sign-in for people"))
            .then("An operator turns it on with the setting PAGE_CLIENT_ID. If you have an API token, set MUSTER_TOKEN to it.")),
        Err(failure) => Err(failure),
    }
}
