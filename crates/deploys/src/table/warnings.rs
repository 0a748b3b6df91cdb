//! Names the declared files that do not give the table what the team expects of them.

use std::collections::BTreeSet;

use api::doubts::{Code, Doubt};
use model::paths::SERVICES_FILE;

use super::Table;

/// Sentences of one kind.
const NAMED_MAX: usize = 10;

/// A file that does not work as the layout suggests.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Flaw {
    pub path: String,
    pub cause: FlawCause,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FlawCause {
    /// An empty tag stands for the version of this chart.
    UnreadableChart { chart: String },
    /// The list of the environment lacks the files of this folder.
    UnlistedBase { base: String, environment: String },
    /// An entry of `images` has a name that an earlier file has replaced.
    IdleEntry { image: String, renamed_by: String, new_name: String },
    /// No resource of the kustomization has the image of an entry.
    UnusedEntry { image: String },
    /// The name of an entry has a tag, so it overrides a container only while that has this tag.
    EntryWithTag { name: String },
    /// The kustomization beside the file sets or renames this image, and the list of the environment lacks it.
    UnlistedKustomization { image: String, kustomization: String },
    /// The templates of this chart may take another default for the empty tag.
    OtherDefault { chart: String, key: String },
    /// The file has a patch that the table has not applied.
    UnappliedPatch { is_listed: bool, has_keys: bool },
    /// The target of a listed patch may match several objects.
    WidePatch,
    /// An operation gives the container at some position an image with a new name.
    NewImage,
    /// A replacement, a transformer, a component or a second entry may override the `images` of the file.
    UnsureEntry,
    /// The kustomization of its folder does not apply the file.
    UnlistedFile,
    /// The templates take the other key instead.
    PreferredKey { key: String, other: String },
    /// No template reads this tag.
    UnreadTag { key: String },
    /// Helm prints this number in another form.
    Number { key: String },
}

/// The path, if the reader may know it.
pub(crate) fn shown_path<'p>(path: &'p str, may_read: &dyn Fn(&str) -> bool) -> &'p str {
    if may_read(path) { path } else { "(a file that you may not read)" }
}

fn of_forbidden_file() -> String {
    format!("a file that you may not read does not fit {SERVICES_FILE}; an operator sees the cause with `muster deploys`")
}

impl Flaw {
    /// `None`: it concerns all images of the file.
    pub fn image(&self) -> Option<&str> {
        match &self.cause {
            FlawCause::IdleEntry { image, .. } | FlawCause::UnusedEntry { image } => Some(image),
            FlawCause::UnreadableChart { .. }
            | FlawCause::UnlistedKustomization { .. }
            | FlawCause::UnlistedBase { .. }
            | FlawCause::OtherDefault { .. }
            | FlawCause::UnappliedPatch { .. }
            | FlawCause::WidePatch
            | FlawCause::EntryWithTag { .. }
            | FlawCause::NewImage
            | FlawCause::UnsureEntry
            | FlawCause::UnlistedFile
            | FlawCause::PreferredKey { .. }
            | FlawCause::UnreadTag { .. }
            | FlawCause::Number { .. } => None,
        }
    }

    /// The doubt of a change that this flaw makes useless.
    pub fn doubt(&self, may_read: &dyn Fn(&str) -> bool) -> Doubt {
        let code = match self.cause {
            _ if !may_read(&self.path) => Code::NotCompared,
            FlawCause::UnlistedKustomization { .. } => Code::Overridden,
            FlawCause::UnappliedPatch { .. } | FlawCause::WidePatch | FlawCause::NewImage => Code::UnclearObject,
            _ => Code::IgnoredField,
        };
        code.because(self.in_words_for(may_read))
    }

    /// A sentence without its full stop, for a reader of all files of the table.
    pub fn in_words(&self) -> String {
        self.in_words_for(&|_| true)
    }

    /// It has nothing of the files that the reader may not read.
    pub fn in_words_for(&self, may_read: &dyn Fn(&str) -> bool) -> String {
        let path = &self.path;
        if !may_read(path) {
            return of_forbidden_file();
        }
        match &self.cause {
            FlawCause::UnreadableChart { chart } => {
                let chart = shown_path(chart, may_read);
                format!("an empty tag in {path} stands for the appVersion of {chart}, which Muster cannot read; correct that chart")
            }
            FlawCause::UnlistedBase { base, environment } => {
                format!("{path} builds on {base}, so {SERVICES_FILE} must also list the files there for {environment}")
            }
            FlawCause::UnlistedKustomization { image, kustomization } if may_read(kustomization) => {
                format!("{kustomization} sets or renames the image {image}, so {SERVICES_FILE} must list it after {path}")
            }
            FlawCause::UnlistedKustomization { .. } => of_forbidden_file(),
            FlawCause::OtherDefault { chart, key } => {
                let chart = shown_path(chart, may_read);
                format!("the templates of {chart} do not show that an empty {key} stands for its appVersion; set a tag to see a version")
            }
            FlawCause::UnsureEntry => {
                format!("Muster shows no tag of {path} that a replacement, a transformer, a component or a second entry may override")
            }
            FlawCause::UnlistedFile => {
                format!("Kustomize ignores {path}, because the kustomization beside it does not list it, or gives it another target")
            }
            FlawCause::PreferredKey { key, other } => {
                format!("Muster does not show {key} of {path}, because the templates prefer {other}, which has a value")
            }
            FlawCause::UnreadTag { key } => format!("Muster does not show {key} of {path}, because no template of its chart reads it"),
            FlawCause::Number { key } => format!("Helm prints {key} of {path} in another form, as 1.1 for 1.10; put that tag in quotes"),
            FlawCause::UnappliedPatch { is_listed, has_keys } => {
                let cure = match (is_listed, has_keys) {
                    (false, true) => format!("list that patch in {SERVICES_FILE}"),
                    (true, true) => format!("give the files in {SERVICES_FILE} the order of the patches"),
                    (_, false) => format!("move that inline patch to a file, and list it in {SERVICES_FILE}"),
                };
                format!("a patch in {path} may override a version of its environment; {cure}")
            }
            FlawCause::WidePatch => {
                format!("Muster shows no version that the patch in {path} may override; give its target the name of one object")
            }
            FlawCause::NewImage => {
                format!(
                    "a patch in {path} sets an image by its position, so Muster cannot tell its container; set that image in `images` instead"
                )
            }
            FlawCause::EntryWithTag { name } => {
                format!("images[name={name}] of {path} matches only one tag; write that name without the tag")
            }
            FlawCause::UnusedEntry { image } => format!("images[name={image}] of {path} matches no image; correct the name of that entry"),
            FlawCause::IdleEntry { image, renamed_by, new_name } => {
                let name = if may_read(renamed_by) { format!("name: {new_name}") } else { "the new name".to_owned() };
                let renamed_by = shown_path(renamed_by, may_read);
                format!("images[name={image}] of {path} matches no image, because {renamed_by} renames it; write {name} there")
            }
        }
    }
}

impl Table {
    /// Sentences about the files of the table. They have only paths that the caller may read.
    pub fn warnings(&self) -> Vec<String> {
        let mut unreadable = Vec::new();
        let chains = self.parts.iter().flat_map(|part| &part.chains);
        for path in chains.flat_map(|chain| &chain.files).collect::<BTreeSet<_>>() {
            let Some(outline) = self.known.outlines.get(path).filter(|outline| outline.is_unknown) else { continue };
            let cause = outline.cause.as_deref().unwrap_or("it is a symbolic link, or no text");
            unreadable
                .push(format!("{path}: {cause}. Muster shows no version that this file could set, and does not promote its service."));
        }

        let flaws = self.flaws.iter().map(|flaw| format!("{}.", flaw.in_words())).collect();
        [first_of(unreadable, "files cannot be read"), first_of(flaws, "files do not fit the layout")].concat()
    }

    /// Sentences about the parts of the layout that fit nothing. The table must have all files of the branch.
    pub fn slips(&self) -> Vec<String> {
        let slips = self.known.layout.as_ref().map(|layout| layout.slips(&self.known.outlines)).unwrap_or_default();
        first_of(slips, "parts of the layout fit nothing")
    }

    pub fn all_warnings(&self) -> Vec<String> {
        [self.slips(), self.warnings()].concat()
    }
}

fn first_of(mut sentences: Vec<String>, what: &str) -> Vec<String> {
    if sentences.len() > NAMED_MAX {
        let more = sentences.len() - NAMED_MAX;
        sentences.truncate(NAMED_MAX);
        sentences.push(format!("{more} more {what}."));
    }
    sentences
}
