//! Text of the commits and the merge request of a batch.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::claim::render::Members;
use model::decide::claim::words::asked_from;
use model::decide::values::secrets::SecretFiles;
use model::message::{Message, Values, message, wrapped};
use model::request::Change;
use model::secrets::Audience;
use model::state::Action;
use shared::StoreError;
use shared::read::claim::changes::{changes, without_idle_edits};
use shared::read::settle::batch::Batch;
use shared::read::settle::requesters::Requested;
use shared::store::Store;

use super::description::{inert, listed};

/// Longest list of changes in a title, in characters.
const SUMMARY_MAX: usize = 200;
/// Most files that a title names.
const SUMMARY_FILES_MAX: usize = 3;
/// Most bytes of the lines with the changed values, and of those with the revokes.
const LIST_BYTES_MAX: usize = 30_000;
/// A run of this many hexadecimal digits is a commit's id or a digest.
const HASH_DIGITS_MIN: usize = 32;
const SHORT_HASH_DIGITS: usize = 12;

/// The message lists the values that changes set, and the revokes: a revert of the commit would restore these accesses. `usual` is the
/// title if the partition has no template, and the values do not fit into a title.
pub(super) fn text(batch: &Batch, requested: &[Requested], changes: &Members, secrets: &SecretFiles, usual: String) -> Message {
    let lines = asked_from(
        changes.iter().map(|(_, change)| change),
        |_, file| secrets.origin(&file.path, &file.edit),
        &batch.secrets,
        Audience::Wide,
    );
    let named = if requested.iter().all(|one| one.action == Action::Change) { lines.as_slice() } else { &[] };
    let mut text = match &batch.message_template {
        None => Message::titled(summaries(named, "Change").into_iter().next().unwrap_or(usual)),
        Some(template) => {
            let verb = if template.starts_with("{changes}") { "Change" } else { "change" };
            let values = Values {
                approval_refs: requested.iter().filter_map(|one| one.approval_ref.clone()).collect(),
                changes: [summaries(named, verb), short_summaries(named, verb), vec![counted(requested)]].concat(),
                count: requested.len(),
                partition: batch.partition.to_string(),
                batch_id: batch.id.to_string(),
            };
            message(template, &values)
        }
    };
    let revokes = requested.iter().filter(|one| one.action == Action::Revoke);
    let revokes: Vec<String> = revokes.map(|one| format!("revoke of {} for {}", one.target_key, one.subject_id)).collect();
    text.add(&list(&lines, "files"));
    text.add(&list(&revokes, "revokes"));
    text
}

/// The changes of the requests that set values.
pub(super) async fn value_changes(store: &Store, requested: &[Requested]) -> Result<Members, StoreError> {
    let ids: Vec<_> = requested.iter().filter(|one| one.action == Action::Change).map(|one| &one.operation_id).collect();
    changes(store, &ids).await
}

/// The parts of these changes that change a file. `written`: the files of the batch's commit.
pub(super) async fn effective(store: &Store, batch: &Batch, changes: Members, written: &BTreeSet<String>) -> Result<Members, StoreError> {
    let mut changes = without_idle_edits(store, batch.id, changes).await?;
    for (_, change) in &mut changes {
        if let Change::Value(value) = change {
            value.writes.files.retain(|file| written.contains(&file.path));
        }
    }
    Ok(changes)
}

/// With the dash, no line is a trailer, whatever the name of its file is.
fn list(lines: &[String], what: &str) -> String {
    listed(lines.iter().map(|line| wrapped(&format!("- {}", inert(line)))), lines.len(), LIST_BYTES_MAX, what)
}

/// Such as `2 requests`.
pub(super) fn counted(requested: &[Requested]) -> String {
    format!("{} {}", requested.len(), if requested.len() == 1 { "request" } else { "requests" })
}

/// The changes of a few files, and one change of many files, as far as they are short enough for a title.
fn summaries(lines: &[String], verb: &str) -> Vec<String> {
    let Some((_, first)) = lines.first().and_then(|line| line.split_once(": ")) else { return Vec::new() };
    let is_same = lines.iter().all(|line| line.split_once(": ").is_some_and(|(_, change)| change == first));
    let each = (lines.len() <= SUMMARY_FILES_MAX).then(|| lines.join("; "));
    let together = (is_same && lines.len() > 1).then(|| format!("{} files: {first}", lines.len()));
    let all = [each, together].into_iter().flatten().map(|text| inert(&format!("{verb} {text}")));
    all.filter(|text| text.chars().count() <= SUMMARY_MAX).collect()
}

/// For a title with little room: the changes with shortened hashes, and then only the path of a single file.
fn short_summaries(lines: &[String], verb: &str) -> Vec<String> {
    let mut all = summaries(&lines.iter().map(|line| with_short_hashes(line)).collect::<Vec<_>>(), verb);
    if let [line] = lines
        && let Some((path, _)) = line.split_once(": ")
    {
        all.push(inert(&format!("{verb} {path}")));
    }
    all
}

pub(super) fn with_short_hashes(line: &str) -> String {
    let mut text = String::new();
    for part in line.split_inclusive(|character: char| !character.is_ascii_hexdigit()) {
        let digits = part.bytes().take_while(u8::is_ascii_hexdigit).count();
        if digits < HASH_DIGITS_MIN {
            text += part;
        } else {
            text += &format!("{}…{}", &part[..SHORT_HASH_DIGITS], &part[digits..]);
        }
    }
    text
}

/// A line for each request. Requests with the same requester and approvers share a heading, which keeps the text of a large batch short.
pub(super) fn requests(requested: &[Requested]) -> String {
    let mut lines: BTreeMap<String, String> = BTreeMap::new();
    for one in requested {
        *lines.entry(heading(one)).or_default() += &format!("{}{}\n", crate::forge::trailer::REQUEST_LINE, one.operation_id);
    }
    lines.iter().map(|(heading, lines)| format!("{}\n{lines}\n", wrapped(&format!("{heading}:")))).collect()
}

fn heading(one: &Requested) -> String {
    let approval = one.clearance().map(|clearance| {
        let approval = match clearance.approvers.join(", ") {
            _ if clearance.is_break_glass => "BREAK-GLASS without approval".to_owned(),
            approvers if approvers.is_empty() => "no approval needed".to_owned(),
            approvers => format!("approved by {approvers}"),
        };
        format!(", {approval} (rule {})", clearance.rule)
    });
    // The name of a requester must not look like the words about the approval.
    let requester = if one.requester().contains(' ') { format!("{:?}", one.requester()) } else { one.requester().to_owned() };
    inert(&format!("Requested by {requester}{}", approval.unwrap_or_default()))
}
