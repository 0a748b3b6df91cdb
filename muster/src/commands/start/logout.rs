//! `muster logout`: deletes the stored session.

use serde_json::json;

use crate::client::failure::Failure;
use crate::client::provider::Provider;
use crate::client::session::Session;
use crate::client::{Client, Connection};
use crate::screen::Screen;

pub async fn logout(connection: &Connection, screen: &Screen) -> Result<(), Failure> {
    let client = Client::without_credentials(connection)?;
    let file = client.profile().session()?;
    let url = &client.profile().url;
    let had_session = file.exists();
    if had_session
        && let Some(Session { settings, tokens }) = file.remove().await?
        && let Some(refresh) = tokens.refresh
        && let Err(failure) = async { Provider::discover(&settings).await?.revoke(&refresh).await }.await
    {
        screen.progress(&format!("warning: the refresh token is deleted here, but not revoked: {}", failure.message()));
    }
    screen.answer(&json!({ "url": url, "had_session": had_session }), |screen| {
        screen.say(&if had_session { format!("You are signed out of {url}.") } else { format!("You were not signed in to {url}.") });
    });
    Ok(())
}
