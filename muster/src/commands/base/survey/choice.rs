//! Shows each proposed place, lets a person decide, and makes the text of the file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::{Value, json};

use super::checkout::Checkout;
use super::draft::Draft;
use super::matches::{self, Example, Matches};
use super::sources::Sources;
use super::{evidence, notes, propose};
use crate::client::failure::{Failure, Kind};
use crate::screen::{Screen, plain};

/// Sentences of one kind that are printed for a place. `--json` has all.
const SHOWN_MAX: usize = 10;
/// Paths that the file names for one reason.
const PATHS_MAX: usize = 50;

const PREFIX: &str = "# Another repository has the same targets, so these have the prefix ";
const NO_ACCESS: &str = "
# Folders and files in which a name gives no access, such as [\"votes/\"]. `muster offboard` does not search them.
no_access: []
";
const LEFT_OUT: &str = "
# No place reads these lists. If one gives access, add a place for it. If a whole file gives none, add it to no_access.
";

/// Answers a question with yes or no. `None`: the places without a doubt are taken.
pub type Asking<'a> = Option<&'a dyn Fn(&str) -> bool>;

/// The places that a checkout may have, and the decision about each.
pub struct Choice {
    pub files: usize,
    pub found: Vec<Matches>,
    /// For each of `found`: why it is not taken.
    declined: Vec<Option<String>>,
    /// The files that may have accesses and have no place, by the reason.
    paths: BTreeMap<String, BTreeSet<String>>,
    /// Files with accesses or roles that neither `found` nor `paths` must have.
    other_files: BTreeSet<String>,
    /// Sentences about the folders and places that are left out.
    others: Vec<String>,
    prefix: Option<String>,
}

impl Choice {
    /// Prints each place with its examples, and then what is left out. `prefix`: that of the targets, if it is known.
    pub fn make(folder: &Path, prefix: Option<&str>, asking: Asking<'_>, screen: &Screen) -> Result<Self, Failure> {
        Self::make_with_objections(folder, prefix, &|_| None, asking, screen)
    }

    /// As [`Self::make`]. `objection` says why a place cannot be taken, and then the command does not ask about it.
    pub fn make_with_objections(
        folder: &Path,
        prefix: Option<&str>,
        objection: &dyn Fn(&Value) -> Option<String>,
        asking: Asking<'_>,
        screen: &Screen,
    ) -> Result<Self, Failure> {
        let mut choice = Self::survey(folder)?;
        if let Some(prefix) = prefix {
            screen.say(&format!("The targets keep their prefix {prefix}."));
            choice.add_prefix(prefix);
        }
        let mut has_required = true;
        for (at, one) in choice.found.iter().enumerate() {
            let requires = one.place.requires.is_some();
            screen.say(&format!("Place {} of {}\n{}", at + 1, choice.found.len(), described(one)));
            let objected = objection(&json!(one.place));
            let declined = match asking {
                _ if requires && !has_required => Some("it requires a place that is not taken".to_owned()),
                _ if objected.is_some() => objected,
                Some(ask) if ask("Use this place") => None,
                Some(_) => Some("you declined it".to_owned()),
                None => one.doubts.first().cloned(),
            };
            if let Some(why) = &declined {
                screen.say(&format!("Place {} is not taken: {why}.\n", at + 1));
            }
            if !requires {
                has_required = declined.is_none();
            }
            choice.declined.push(declined);
        }
        choice.left_out().iter().for_each(|sentence| screen.say(&format!("left out: {sentence}")));
        Ok(choice)
    }

    /// All proposed places, without a decision. It prints nothing.
    pub fn proposals(folder: &Path) -> Result<Vec<Value>, Failure> {
        Ok(Self::survey(folder)?.found.iter().map(|one| json!(one.place)).collect())
    }

    /// Each file that names persons or binds roles, also if no place can read it.
    pub(super) fn files_with_persons(&self) -> BTreeSet<String> {
        let listed = self.found.iter().flat_map(|one| &one.listed).map(|entry| &entry.path);
        listed.chain(self.paths.values().flatten()).chain(&self.other_files).cloned().collect()
    }

    pub(super) fn survey(folder: &Path) -> Result<Self, Failure> {
        let checkout = Checkout::open(folder).map_err(|why| Failure::new(Kind::Usage, format!("{}: {why}", folder.display())))?;
        let (lists, mut evidence) = evidence::gather(&checkout);
        let mut found = Vec::new();
        let mut others = checkout.unlisted.clone();
        let mut has_required = true;
        let mut taken = BTreeSet::new();
        let mut sources = Sources::new(&checkout);
        for place in propose::places(lists, evidence.leavers.clone()) {
            let name = format!("{} at {}", place.path, place.at);
            let requires = place.requires.is_some();
            let before = found.len();
            let is_possible = has_required || !requires;
            match is_possible.then(|| matches::of(&mut sources, &evidence, &mut taken, place)) {
                Some(Ok(matches)) => found.push(matches),
                Some(Err(why)) => others.push(format!("{name}: {why}")),
                None => others.push(format!("{name}: it requires a place that is left out")),
            }
            has_required = if requires { has_required } else { found.len() > before };
        }
        for (at, note) in notes::requirements(&found).into_iter().enumerate() {
            found[at].notes.extend(note);
        }
        evidence.leave_out_others(&checkout, &found.iter().flat_map(|one| &one.listed).map(|entry| &entry.path).collect());
        let other_files = &evidence.files | &evidence.role_bindings;
        Ok(Self { files: checkout.paths.len(), found, declined: Vec::new(), paths: evidence.left_out, other_files, others, prefix: None })
    }

    /// Puts the prefix before the name of each target, also in the places that are not taken.
    pub fn add_prefix(&mut self, prefix: &str) {
        for one in &mut self.found {
            one.place.add_prefix(prefix);
            one.examples.iter_mut().for_each(|example| example.target_key.insert_str(0, prefix));
        }
        self.prefix = Some(prefix.to_owned());
    }

    /// The prefix that [`Self::file`] has noted in this text.
    pub fn prefix_in(text: &str) -> Option<&str> {
        text.lines().find_map(|line| line.strip_prefix(PREFIX)).map(str::trim)
    }

    pub fn taken(&self) -> Vec<&Draft> {
        self.found.iter().zip(&self.declined).filter(|(_, declined)| declined.is_none()).map(|(one, _)| &one.place).collect()
    }

    /// One sentence for each reason.
    pub fn left_out(&self) -> Vec<String> {
        let sentence = |(why, paths): (&String, &BTreeSet<String>)| {
            let more = if paths.len() > 1 { format!(" and {} more", paths.len() - 1) } else { String::new() };
            Some(format!("{}{more}: {why}", paths.first()?))
        };
        self.paths.iter().filter_map(sentence).chain(self.others.iter().cloned()).collect()
    }

    /// The text of the file. Everything that is not taken is a comment.
    pub fn file(&self) -> String {
        let mut text = self.prefix.as_ref().map(|prefix| format!("{PREFIX}{prefix}\n")).unwrap_or_default();
        text += "places:\n";
        for (one, declined) in self.found.iter().zip(&self.declined) {
            let Some(why) = declined else {
                text += &one.place.yaml();
                continue;
            };
            text += &comment(&format!("Not taken: {why}. To use this place, remove the # from its lines."));
            text.extend(one.place.yaml().lines().map(|line| format!("#{line}\n")));
        }
        text += NO_ACCESS;
        if !self.paths.is_empty() || !self.others.is_empty() {
            text += LEFT_OUT;
        }
        for (why, paths) in &self.paths {
            text += &comment(&format!("{why}:"));
            text.extend(paths.iter().take(PATHS_MAX).map(|path| comment(&format!("  {path}"))));
            if paths.len() > PATHS_MAX {
                text += &comment(&format!("  and {} more", paths.len() - PATHS_MAX));
            }
        }
        text.extend(self.others.iter().map(|sentence| comment(sentence)));
        text
    }
}

/// A line break in the name of a file must not end the comment.
fn comment(text: &str) -> String {
    format!("# {}\n", plain(text).replace(['\n', '\u{2028}', '\u{2029}'], " "))
}

fn described(found: &Matches) -> String {
    let Matches { place, files, targets, entries, examples, unreadable, notes, doubts, .. } = found;
    let mut lines = vec![format!("files: {files}, targets: {targets}, entries: {entries}")];
    for Example { subject_id, target_key, attributes, path } in examples {
        let attributes = if attributes.is_empty() { String::new() } else { format!(" ({})", admit::csv::words(&json!(attributes))) };
        lines.push(format!("example: {subject_id} has {target_key}{attributes} in {path}"));
    }
    lines.extend(notes.iter().map(|sentence| format!("note: {sentence}")));
    lines.extend(unreadable.iter().take(SHOWN_MAX).map(|sentence| format!("not read: {sentence}")));
    if unreadable.len() > SHOWN_MAX {
        lines.push(format!("not read: {} more; --json lists all", unreadable.len() - SHOWN_MAX));
    }
    lines.extend(doubts.iter().map(|sentence| format!("doubt: {sentence}")));
    format!("{}\n  {}\n", place.yaml(), lines.join("\n  "))
}
