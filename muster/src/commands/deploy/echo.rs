//! The values that `set` repeats in its first line. That line goes into the log of a job, and only the server knows what is secret.

use std::collections::BTreeSet;
use std::time::Duration;

use api::admissions::{Admitted, NewRequest};
use serde::Deserialize;

use crate::client::{Call, Client};
use crate::screen::Screen;

const READ_LIMIT: Duration = Duration::from_secs(10);

/// The change in the server's words. `None`: the line has no value that the user has typed.
pub async fn by_server(client: &Client, body: &NewRequest, admitted: &Admitted, screen: &Screen) -> Option<String> {
    let change = body.change.as_ref()?;
    let edits = change["edits"].as_array()?;
    if screen.is_json() || change.get("written_in").is_some() {
        return None;
    }
    let list = if matches!(admitted, Admitted::Request(_)) { "requests" } else { "proposals" };
    let answer = tokio::time::timeout(READ_LIMIT, client.call(Call::get(format!("/{list}/{}", admitted.id())))).await;
    let lines = answer.ok().and_then(Result::ok).and_then(|answer| Vec::<String>::deserialize(&answer["changes"]).ok()).unwrap_or_default();
    let paths: BTreeSet<&str> = edits.iter().filter_map(|edit| edit["path"].as_str()).collect();
    let line_of = |path: &str| lines.iter().find(|line| line.starts_with(&format!("{path}: "))).map_or(path, String::as_str).to_owned();
    Some(paths.into_iter().map(line_of).collect::<Vec<_>>().join("; "))
}
