//! Describes the changes of a round in words, without their secrets.

use std::collections::BTreeMap;

use edits::Edit;
use places::Wish;
use serde::{Deserialize, Serialize};

use crate::decide::claim::render::RenderedFile;
use crate::decide::values::secrets::{SecretFiles, origin_by_values};
use crate::moment::Moment;
use crate::request::ChangedPlace;
use crate::request::{Change, FileEdit, Request};
use crate::secrets::{Audience, Origin, Patterns, shown_edit};
use crate::state::Action;

/// Most edits of one file that are listed. The rest is counted.
const NAMED_EDITS: usize = 20;
/// Most files that are listed. The rest is counted.
const NAMED_FILES: usize = 100;
/// Most files of a change that the audit keeps.
const RECORDED_FILES: usize = 3;
/// Longest role, and longest line about a file, that the audit keeps.
const RECORDED_BYTES: usize = 300;

/// A line for each file, such as `teams/core.yaml: members + ann@example.com, − ben@example.com`.
pub fn words(files: &[RenderedFile], secrets: &SecretFiles) -> Vec<String> {
    files.iter().map(|file| format!("{}: {}", file.path, change(file, secrets))).collect()
}

/// The requested changes, without regard to the branch: a line for each file.
pub fn asked<'c>(changes: impl IntoIterator<Item = &'c Change>, patterns: &Patterns) -> Vec<String> {
    asked_from(changes, |change, file| origin_by_values(change, file, &[], patterns), patterns, Audience::Trusted)
}

/// As [`asked`], for a caller that knows which edits are in a Secret.
pub fn asked_from<'c>(
    changes: impl IntoIterator<Item = &'c Change>,
    origin: impl Fn(&Change, &FileEdit) -> Origin,
    patterns: &Patterns,
    audience: Audience,
) -> Vec<String> {
    let mut whole = BTreeMap::new();
    let mut edited = BTreeMap::<&str, Vec<Edit>>::new();
    let mut wanted = Vec::new();
    for change in changes {
        if change.has_entries()
            && let Some(Wish { access, attributes, .. }) = change.wish()
        {
            let is_change = change.as_grant().is_some_and(|grant| grant.earlier_at(Moment::EPOCH).is_some());
            let sign = attributes.map_or("−", |_| if is_change { "new role or end for" } else { "+" });
            wanted.push(format!("entries of {}: {sign} {}", access.target, access.subject));
            // The edits of such a revoke only name where the entries were.
            continue;
        }
        whole.extend(change.all_files().map(|file| (file.path.as_str(), if file.content.is_some() { "written" } else { "deleted" })));
        for file in change.all_edits() {
            let in_file = patterns.in_file(&file.path, origin(change, file)).read_by(audience);
            edited.entry(&file.path).or_default().push(shown_edit(&file.edit, in_file));
        }
    }
    let whole = whole.into_iter().map(|(path, done)| format!("{path}: {done}"));
    let mut lines: Vec<String> = whole.chain(edited.into_iter().map(|(path, edits)| format!("{path}: {}", listed(&edits)))).collect();
    lines.extend(wanted);
    if lines.len() > NAMED_FILES {
        let more = lines.split_off(NAMED_FILES).len();
        lines.push(format!("and {more} more files"));
    }
    lines
}

/// The role of a grant, or the first values of a change. A long text is left out and not cut, because `forget` finds only whole names.
pub fn recorded(request: &Request, patterns: &Patterns) -> Content {
    let is_whole = |text: &String| text.len() <= RECORDED_BYTES && !text.contains(['…', '\\']);
    match request.action {
        Action::Grant => {
            let role = request.attributes.get("role").filter(|role| !role.is_null());
            Content { role: role.map(edits::in_words).filter(is_whole), changes: Vec::new() }
        }
        Action::Revoke => Content::default(),
        Action::Change => {
            let lines = asked_from(&request.change, |_, _| Origin::Unread, patterns, Audience::Wide);
            Content { role: None, changes: lines.into_iter().filter(is_whole).take(RECORDED_FILES).collect() }
        }
    }
}

/// The keys that a change has added, such as `apps/shop.yaml: image.tag`.
pub fn added(change: &Change) -> Vec<String> {
    change.undo().iter().map(|file| format!("{}: {}", file.path, edits::place(&file.edit.at))).collect()
}

/// The items that a change has not added, because their lists had them, such as `apps/shop.yaml: hosts[db]`.
pub fn left_out(change: &Change, patterns: &Patterns) -> Vec<String> {
    let Change::Value(value) = change else { return Vec::new() };
    let files = value.left_out.iter().filter_map(|number| change.edits().get(*number));
    files
        .map(|file| {
            format!(
                "{}: {}",
                file.path,
                ChangedPlace(Some(&shown_edit(&file.edit, patterns.in_file(&file.path, Origin::Unread)))).key_with_item()
            )
        })
        .collect()
}

fn listed(edits: &[Edit]) -> String {
    let (named, rest) = edits.split_at(edits.len().min(NAMED_EDITS));
    let more = if rest.is_empty() { String::new() } else { format!(", and {} more", rest.len()) };
    format!("{}{more}", edits::describe(named))
}

fn change(file: &RenderedFile, secrets: &SecretFiles) -> String {
    let shown = |edit: &Edit| shown_edit(edit, secrets.in_file(&file.path, edit));
    match (&file.content, file.exists) {
        _ if !file.edits.is_empty() => listed(&file.edits.iter().map(shown).collect::<Vec<_>>()),
        (Some(_), false) => "created".into(),
        (Some(_), true) => "replaced".into(),
        (None, _) => "deleted".into(),
    }
}

/// What the audit keeps of a request's content, which is deleted some time after its end.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Content {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The first files of a change, such as `apps/shop.yaml: image.tag = v42`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<String>,
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::json;

    #[test]
    fn a_changed_file_has_one_line_with_at_most_twenty_edits() {
        let secrets = SecretFiles::default().read_by(Audience::Trusted);
        let edit = |number: usize| serde_json::from_value(json!({ "at": ["members"], "add": format!("p{number}") })).unwrap();
        let edited = RenderedFile { path: "t.yaml".into(), content: Some("x".into()), exists: true, edits: (0..23).map(edit).collect() };
        let deleted = RenderedFile { path: "a".into(), content: None, exists: true, edits: Vec::new() };
        let [many, gone] = &words(&[edited, deleted], &secrets)[..] else { panic!() };
        assert!(many.starts_with("t.yaml: members + p0, + p1, ") && many.ends_with("+ p19, and 3 more"), "{many}");
        assert_eq!(gone, "a: deleted");
    }

    #[test]
    fn the_log_gets_no_value_that_may_be_the_data_of_a_secret() {
        let logged = |key: &str| {
            let edits = json!([{ "path": "a.yaml", "at": ["tag"], "set": "v2" }, { "path": "b.yaml", "at": [key, "pods"], "set": "2" }]);
            let body = json!({ "action": "change", "subject_id": "shop", "target_key": "default", "change": { "edits": edits } });
            recorded(&Request::parse(body.to_string().as_bytes()).unwrap(), Patterns::NONE).changes
        };
        assert_eq!(logged("spec"), ["a.yaml: tag = v2", "b.yaml: spec.pods = 2"]);
        assert_eq!(logged("data"), ["a.yaml: tag = v2", "b.yaml: data.pods = (not shown)"]);
    }

    #[test]
    fn requested_changes_are_listed_by_file() {
        let change = |written| Change::Grant(serde_json::from_value(written).unwrap());
        let ann = change(
            json!({ "files": [{ "path": "a/ann", "content": "x" }], "edits": [{ "path": "t.yaml", "at": ["members"], "add": "ann" }] }),
        );
        let ben = change(json!({ "edits": [{ "path": "t.yaml", "at": ["members"], "remove": "ben" }] }));
        assert_eq!(asked([&ann, &ben], Patterns::NONE), ["a/ann: written", "t.yaml: members + ann, − ben"]);
        let many: Vec<_> = (0..102).map(|number| json!({ "path": format!("f{number}"), "content": null })).collect();
        let lines = asked([&change(json!(many))], Patterns::NONE);
        assert_eq!((lines.len(), lines[0].as_str(), lines[100].as_str()), (101, "f0: deleted", "and 2 more files"));
    }
}
