//! What the commands share that read the history of a file.

use std::path::Path;

use api::StatusView;
use api::apply::Apply;
use api::deploys::HistoryPage;
use edits::Format;
use model::state::ApplyStatus;

use super::location::Location;
use super::{assignment, wrong};
use crate::client::failure::Failure;
use crate::client::{Call, Client};
use crate::commands::base::repository::{Destination, Files, WhichBranch};
use crate::screen::Screen;

/// Parameters of a query.
pub(super) type Parameters = Vec<(&'static str, String)>;

/// The query for FILE or FILE#DOCUMENT, and KEY, in the repository that the user means.
pub(super) async fn file_and_key(
    client: &Client,
    file: &str,
    key: Option<&str>,
    which: &WhichBranch,
    screen: &Screen,
) -> Result<(Parameters, Destination), Failure> {
    let of_document = file.rsplit_once('#').filter(|(file, _)| Format::of(file) == Some(Format::Yaml));
    let typed = Path::new(of_document.map_or(file, |(file, _)| file));
    let path = Location::find(client, which).await?.repository_path(typed).map_err(wrong)?;
    model::paths::check_path(&path).map_err(wrong)?;
    let at = key.map(assignment::place).transpose().map_err(wrong)?;
    let to = which.choose(client, Files(&[path.as_str()]), screen).await?;
    let mut query = vec![("path", path), ("target", to.target.clone())];
    query.extend(of_document.map(|(_, document)| ("document", document.to_owned())));
    query.extend(at.map(|at| ("key", edits::place(&at))));
    Ok((query, to))
}

/// Where the earlier file of this path has moved. `None` also if the caller may not read it, or if the path is in use again.
pub(super) async fn new_path(client: &Client, to: &Destination, path: &str) -> Option<String> {
    let query = vec![("path", path.to_owned()), ("target", to.target.clone())];
    let page: HistoryPage = match client.read(Call { query, ..Call::get("/values/history") }).await {
        Ok(answer) => answer.typed,
        Err(failure) => return failure.to_json()["moved_to"].as_str().map(str::to_owned),
    };

    let has_one_change = page.changes.windows(2).all(|two| two[0].merge_sha == two[1].merge_sha);
    page.moves.into_iter().next().filter(|moved| moved.from == path && has_one_change).map(|moved| moved.to)
}

/// The words FILE and KEY of a suggested command, for a key as the history names it.
pub(super) fn file_and_key_for_shell(file: &str, key: Option<&str>) -> Vec<String> {
    let Some(key) = key else { return vec![for_shell(file)] };
    let Some((document, key)) = key.strip_prefix('#').and_then(|key| key.split_once(' ')) else {
        return vec![for_shell(file), for_shell(key)];
    };
    let file = file.rsplit_once('#').map_or(file, |(file, _)| file);
    vec![for_shell(&format!("{file}#{document}")), for_shell(key)]
}

pub(super) fn for_shell(word: &str) -> String {
    if word.chars().all(|c| c.is_alphanumeric() || "/._-:=".contains(c)) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

pub(super) fn state_in_words(apply: &Apply) -> String {
    match apply.status.known() {
        _ if apply.has_failed() => "failed to apply".to_owned(),
        Some(ApplyStatus::Pending) => "not applied yet".to_owned(),
        _ => apply.status.to_string().to_lowercase().replace('_', " "),
    }
}

/// Warns if a list may be out of date. The list is of use also for a caller who may not read the status.
pub(super) async fn tell_if_behind(client: &Client, screen: &Screen) {
    if let Ok(status) = client.read::<StatusView>(Call::get("/status")).await {
        status.behind.iter().for_each(|behind| screen.progress(&behind.to_string()));
    }
}
