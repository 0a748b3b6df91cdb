//! Names the declared files that do not give the table what the team expects of them.

use std::collections::BTreeSet;

use super::Table;

/// Sentences of one kind.
const NAMED_MAX: usize = 10;

/// An entry of Kustomize's `images` that has no effect, because an earlier file has renamed its image.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct IdleEntry {
    pub path: String,
    pub name: String,
    pub renamed_by: String,
    pub new_name: String,
}

impl IdleEntry {
    pub fn in_words(&self) -> String {
        let Self { path, name, renamed_by, new_name } = self;
        format!("images[name={name}] of {path} matches no image, because {renamed_by} renames it; write name: {new_name} there")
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

        let idle = self.idle_entries.iter().map(|entry| format!("{}.", entry.in_words())).collect();
        [first_of(unreadable, "files cannot be read"), first_of(idle, "entries match no image")].concat()
    }

    /// As [`Self::warnings`], with the slips of the layout itself. The table must have all files of the branch.
    pub fn all_warnings(&self) -> Vec<String> {
        let slips = self.known.layout.as_ref().map(|layout| layout.slips(&self.known.outlines)).unwrap_or_default();
        [first_of(slips, "parts of the layout fit nothing"), self.warnings()].concat()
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
