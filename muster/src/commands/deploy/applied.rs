//! `muster get --applied`: finds the newest applied value in the history of a key.

use api::deploys::{HistoryEntry, HistoryPage, PresentValue};
use api::values::FoundValue;
use model::request::FileEdit;
use model::state::ApplyStatus;

use super::past::state_in_words;
use super::wrong;
use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::screen::Screen;

pub(super) async fn value(
    client: &Client,
    target: &str,
    FileEdit { path, edit }: &FileEdit,
    screen: &Screen,
) -> Result<FoundValue, Failure> {
    let key = edits::place(&edit.at);
    let place = format!("{path} {key}").trim_end().to_owned();
    let mut named = vec![("path", path.clone()), ("target", target.to_owned())];
    if !key.is_empty() {
        named.push(("key", key.clone()));
    }
    named.extend(edit.named.clone().or(edit.document.map(|number| number.to_string())).map(|document| ("document", document)));
    let mut query = named.clone();
    loop {
        let page: HistoryPage = client.read(Call { query, ..Call::get("/values/history") }).await?.typed;
        if page.present.iter().any(|present| !present.key.ends_with(&key)) {
            return Err(wrong(format!("{place} is a list or a map; name one value")));
        }
        let [present] = &page.present[..] else {
            return Err(wrong(format!("{place} has a history in several documents; name one, as in {path}#Deployment/shop")));
        };
        if let Some(entry) =
            page.changes.iter().find(|entry| entry.apply.as_ref().is_some_and(|apply| apply.status == ApplyStatus::Applied))
        {
            if entry.operation_id.as_ref() != Some(&present.operation_id) {
                screen.progress(&on_branch(present));
            }
            return found(entry, &place);
        }
        let Some(cursor) = page.next_cursor else {
            return Err(Failure::new(Kind::NotFound, format!("no value of {place} is known to be applied. {}", on_branch(present))));
        };
        query = named.iter().cloned().chain([("cursor", cursor)]).collect();
    }
}

fn found(entry: &HistoryEntry, place: &str) -> Result<FoundValue, Failure> {
    let Some(value) = entry.applied_value.clone() else {
        let why = "it has removed the key, or Muster does not keep the value";
        return Err(Failure::new(Kind::NotFound, format!("the newest applied change of {place} has no value: {why}")));
    };
    Ok(FoundValue { value, commit: entry.apply.as_ref().and_then(|apply| apply.commit.clone()).unwrap_or_default(), is_generated: false })
}

fn on_branch(present: &PresentValue) -> String {
    let state = match (&present.apply, &present.commit) {
        (Some(apply), _) => state_in_words(apply),
        (None, Some(commit)) => format!("by commit {commit:.8}, whose checks Muster does not follow"),
        (None, None) => "no check applies it; see `muster partition set --applied-by`".to_owned(),
    };
    format!("The branch has {} ({state}).", present.value.as_deref().unwrap_or("a newer value"))
}
