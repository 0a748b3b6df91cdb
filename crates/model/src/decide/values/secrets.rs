//! Takes the secrets out of the changes and the refusals that people read.

use std::collections::{BTreeMap, BTreeSet};

use edits::{Action, Cause, Edit, Refusal, Step};
use serde_json::Value;

use crate::decide::claim::render::{Members, RenderedFile};
use crate::decide::values::changed::ChangedValue;
use crate::files::BaseFiles;
use crate::request::ChangedPlace;
use crate::request::{Change, FileEdit};
use crate::secrets::{
    Audience, InFile, NOT_SHOWN, Origin, Patterns, SecretPlaces, depends_on_file, is_secret, shown_edit, without_declared,
};

/// A shorter value occurs in a log by chance.
const QUOTED_BYTES_MIN: usize = 4;

/// The Secrets that the edited files have before or after a batch. The texts about a batch have a wide audience.
#[derive(Debug, Default)]
pub struct SecretFiles {
    files: BTreeMap<String, SecretPlaces>,
    patterns: Patterns,
    audience: Audience,
    /// The files and the places of the edits that set values. All other edits belong to accesses.
    value_places: BTreeSet<(String, String)>,
    access_words: BTreeSet<String>,
}

impl SecretFiles {
    pub fn of_batch(members: &Members, base: &BaseFiles, rendered: &[RenderedFile], patterns: &Patterns) -> Self {
        let edits = members.iter().flat_map(|(_, change)| change.all_edits());
        let formats: BTreeMap<&str, _> = edits.map(|file| (file.path.as_str(), file.edit.format)).collect();
        let written: BTreeMap<&str, &str> =
            rendered.iter().filter_map(|file| Some((file.path.as_str(), file.content.as_deref()?))).collect();
        let mut files = BTreeMap::new();
        for (path, format) in formats {
            let before = base.get(path).and_then(|file| file.text.as_ref()?.as_deref().ok());
            files.insert(path.to_owned(), SecretPlaces::of(path, before.into_iter().chain(written.get(path).copied()), format, patterns));
        }
        let of_values = members.iter().filter(|(_, change)| change.sets_values()).flat_map(|(_, change)| change.all_edits());
        let value_places = of_values.map(|file| (file.path.clone(), edits::place(&file.edit.at))).collect();
        Self { files, patterns: patterns.clone(), value_places, ..Self::default() }
    }

    #[must_use]
    pub fn read_by(self, audience: Audience) -> Self {
        Self { audience, ..self }
    }

    /// Also shows these [words](crate::secrets::access_words) in the entries of accesses.
    #[must_use]
    pub fn with_access_words(self, access_words: BTreeSet<String>) -> Self {
        Self { access_words, ..self }
    }

    pub fn in_file<'f>(&'f self, path: &'f str, edit: &Edit) -> InFile<'f> {
        let file = self.patterns.in_file(path, self.origin(path, edit)).read_by(self.audience);
        if self.value_places.contains(&(path.to_owned(), edits::place(&edit.at))) { file } else { file.in_entry_of(&self.access_words) }
    }

    pub fn origin(&self, path: &str, edit: &Edit) -> Origin {
        self.files.get(path).map_or(Origin::Stored, |places| places.origin(edit))
    }
}

/// The origin of an edit's value for a reader who does not have the file. Muster has kept the `values` of the change only outside a
/// Secret. So one of them also shows that its neighbours are outside.
pub fn origin_by_values(change: &Change, file: &FileEdit, values: &[ChangedValue], patterns: &Patterns) -> Origin {
    if !change.sets_values() {
        return Origin::Stored;
    }
    let is_kept = |other: &FileEdit| {
        values.iter().any(|value| value.new.is_some() && value.path == other.path && value.key == ChangedPlace(Some(&other.edit)).key())
    };
    let needs_file = |edit: &Edit| shown_edit(edit, patterns.in_file(&file.path, Origin::Unread)).action != edit.action;
    let is_neighbour = |other: &&FileEdit| other.path == file.path && parent(&other.edit) == parent(&file.edit);
    if depends_on_file(&file.edit) && change.edits().iter().filter(is_neighbour).any(|other| is_kept(other) && needs_file(&other.edit)) {
        return Origin::OutsideSecret;
    }
    Origin::Unread
}

/// An item of a list says nothing about its neighbours.
fn parent(edit: &Edit) -> &[Step] {
    match edit.at.as_slice() {
        [map @ .., Step::Key(_)] => map,
        whole => whole,
    }
}

/// The refusal of these edits, without the secrets that it quotes from the file or from the edits.
pub fn without_secret(mut refusal: Refusal, text: &str, edits: &[Edit], patterns: &Patterns) -> Refusal {
    let secrets = quotable_secrets(&refusal, text, edits, patterns);
    if secrets.is_empty() {
        return refusal;
    }
    match &mut refusal.cause {
        Cause::Changed { found, expected } | Cause::ChangedSincePlan { found, expected } | Cause::OtherValues { found, expected } => {
            *found = format!("another one {NOT_SHOWN}");
            *expected = format!("the given one {NOT_SHOWN}");
        }
        Cause::Unfit(unfit) if secrets.iter().any(|secret| bare(&unfit.value).contains(&bare(secret))) => unfit.hidden_as = Some(NOT_SHOWN),
        _ => {}
    }
    refusal
}

fn bare(value: &Value) -> String {
    value.as_str().map_or_else(|| edits::in_words(value), str::to_owned)
}

/// The present, expected and new values at the refused place that have a secret.
fn quotable_secrets(refusal: &Refusal, text: &str, edits: &[Edit], patterns: &Patterns) -> Vec<Value> {
    let places = SecretPlaces::of(&refusal.file, [text], edits.first().and_then(|edit| edit.format), patterns);
    let refused = edits.iter().filter(|edit| edits::place(&edit.at).starts_with(&refusal.place));
    let wholes: Vec<Edit> = refused.map(of_whole_text).collect();
    let present = edits::values_at(&refusal.file, text, &wholes.iter().collect::<Vec<_>>());
    let mut secrets = Vec::new();
    for (edit, present) in wholes.iter().zip(present) {
        let file = patterns.in_file(&refusal.file, places.origin(edit));
        let old = present.ok().flatten().into_iter().chain(edit.was.clone().flatten());
        secrets.extend(old.filter(|value| is_secret(&edit.at, value, file)));
        if let Action::Set(value) | Action::Add { value, .. } | Action::Remove { value, .. } = &edit.action
            && shown_edit(edit, file).action != edit.action
        {
            secrets.push(value.clone());
        }
    }
    secrets
}

/// The refusal of `|tag`, `|name` or `|ref` quotes the whole text.
fn of_whole_text(edit: &Edit) -> Edit {
    match edit.at.as_slice() {
        [text @ .., Step::Key(part)] if [edits::TAG, edits::NAME, edits::REF].contains(&part.as_str()) => {
            Edit { at: text.to_vec(), ..edit.clone() }
        }
        _ => edit.clone(),
    }
}

/// A job's output about one change, without the values that the patterns call secret.
pub fn output_without_declared(output: &str, change: &Change, patterns: &Patterns) -> String {
    let mut output = output.to_owned();
    // An error can quote a value without its name.
    for FileEdit { path, edit } in change.edits() {
        if let Action::Set(value) | Action::Add { value, .. } = &edit.action
            && shown_edit(edit, patterns.in_file(path, Origin::OutsideSecret)).action != edit.action
        {
            let text = bare(value);
            for line in text.lines().map(str::trim).filter(|line| line.len() >= QUOTED_BYTES_MIN) {
                output = output.replace(line, NOT_SHOWN);
            }
        }
    }
    for path in change.writes().paths() {
        output = output.lines().map(|line| without_declared(line, path, patterns)).collect::<Vec<_>>().join("\n");
    }
    output
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::secrets::stored::{quotes_value, rejection};

    fn refused(text: &str, edit: Value) -> (Refusal, Vec<Edit>) {
        let own: Vec<Edit> = vec![serde_json::from_value(edit).expect("an edit")];
        let mistake = edits::mistakes("a.yaml", text, &[&own]).remove(0);
        let refusal = mistake.or_else(|| edits::apply("a.yaml", Some(text), std::slice::from_ref(&own)).outcomes.remove(0).err());
        (refusal.expect("a refusal"), own)
    }

    #[test]
    fn a_refusal_quotes_a_value_unless_it_is_secret() {
        for (text, at, new, expected) in [
            (
                "port: 80",
                json!(["port"]),
                "81",
                "the value is a number, and the new one is a text; send a JSON number (command line: KEY:=NUMBER)",
            ),
            (
                "password: 73914682",
                json!(["password"]),
                "58203917",
                "and the new one is a text; send a JSON number (command line: KEY:=NUMBER)",
            ),
            ("password: hunter2x", json!(["password"]), "hun/ter3:", "a part of (not shown) is empty; check the variable that gives it"),
            ("password: hunter2x", json!(["password", "|tag"]), "v2", "written there: (not shown) has no tag; set the whole text"),
            ("image: shop", json!(["image", "|tag"]), "v2", "written there: \"shop\" has no tag; set the whole text"),
        ] {
            let (refusal, own) = refused(text, json!({ "at": at, "set": new }));
            let said = without_secret(refusal, text, &own, &Patterns::default()).to_string();
            assert!(said.ends_with(expected), "{said}");
        }
    }

    #[test]
    fn a_secret_is_found_in_the_sentences_that_only_older_releases_store() {
        let patterns = Patterns { secret: vec!["a.yaml:door".to_owned()], ..Patterns::default() };
        for (stored, expected) in [
            ("number, and \"4711\" is a text; write KEY:=4711", "number, and (not shown) is a text; write KEY:=(not shown)"),
            ("number, and \"4711x\" is a text; write KEY:=NUMBER", "number, and (not shown) is a text; write KEY:=NUMBER"),
            (
                "boolean, and \"off\" is a text; write KEY:=true or KEY:=false",
                "boolean, and (not shown) is a text; write KEY:=true or KEY:=false",
            ),
        ] {
            let [stored, expected] = [stored, expected].map(|end| format!("a.yaml: door: the value is a {end}"));
            assert!(quotes_value(&stored), "{stored}");
            assert_eq!(rejection(&stored, &patterns), expected);
        }
    }

    /// A pattern can be newer than a refusal. If a sentence gets other words, its reader must learn them too.
    #[test]
    fn a_secret_is_found_in_the_stored_sentences_of_this_release() {
        let set = |text: &str, at: &[&str], new: &str| refused(text, json!({ "at": at, "set": new })).0.cause;
        let add = |item: &str| serde_json::from_value::<Edit>(json!({ "at": ["args"], "add": item })).expect("an edit");
        let half_of_option = edits::mistakes("a.yaml", "args: [x]", &[&[add("-p4711"), add("x")]]).remove(0).expect("a refusal");
        let patterns = Patterns { secret: vec!["a.yaml:door".to_owned()], ..Patterns::default() };
        for (cause, value) in [
            (Cause::Changed { found: "4711".into(), expected: "47110".into() }, "4711"),
            (Cause::ChangedSincePlan { found: "4711".into(), expected: "47110".into() }, "4711"),
            (Cause::OtherValues { found: "4711".into(), expected: "47110".into() }, "4711"),
            (half_of_option.cause, "4711"),
            (set("port: 80", &["apps/env"], "4711/v.yaml"), "4711"),
            (set("image: shop:v1", &["image"], "shop4711:"), "4711"),
            (set("image: shop:v1", &["image"], "v4711"), "4711"),
            (set("image: shop4711", &["image", "|tag"], "v2"), "4711"),
            (set("source: shop4711", &["source", "|ref"], "v2"), "4711"),
            (set("image: shop:v1", &["image", "|tag"], "v 4711"), "4711"),
            (refused("ann\n", json!({ "at": [], "format": "lines", "add": "4711\nben" })).0.cause, "4711"),
        ] {
            let stored = Refusal { file: "a.yaml".into(), place: "door".into(), cause, line: None }.to_string();
            assert!(stored.contains(value) && quotes_value(&stored), "{stored}");
            assert_eq!(rejection(&stored, Patterns::NONE), stored);
            let shown = rejection(&stored, &patterns);
            assert!(shown.starts_with("a.yaml: door: ") && !shown.contains(value), "{shown}");
        }
    }
}
