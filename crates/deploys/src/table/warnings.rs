//! Names the declared files that do not give the table what the team expects of them.

use std::collections::BTreeSet;

use super::Table;

/// Sentences of one kind.
const NAMED_MAX: usize = 10;

/// A file that does not work as the layout suggests.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Flaw {
    pub path: String,
    /// `None`: it concerns all images of the file.
    pub image: Option<String>,
    /// A sentence without its full stop.
    pub words: String,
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

        let flaws = self.flaws.iter().map(|flaw| format!("{}.", flaw.words)).collect();
        [first_of(unreadable, "files cannot be read"), first_of(flaws, "files do not fit the layout")].concat()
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
