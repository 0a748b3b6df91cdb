//! What the commands share that read the history of a file.

use std::path::Path;

use api::apply::Apply;
use edits::Format;
use model::state::ApplyStatus;

use super::location::Location;
use super::{assignment, wrong};
use crate::client::Client;
use crate::client::failure::Failure;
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
    let path = Location::current().and_then(|location| location.repository_path(typed)).map_err(wrong)?;
    model::paths::check_path(&path).map_err(wrong)?;
    let at = key.map(assignment::place).transpose().map_err(wrong)?;
    let to = which.choose(client, Files(&[path.as_str()]), screen).await?;
    let mut query = vec![("path", path), ("target", to.target.clone())];
    query.extend(of_document.map(|(_, document)| ("document", document.to_owned())));
    query.extend(at.map(|at| ("key", edits::place(&at))));
    Ok((query, to))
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
