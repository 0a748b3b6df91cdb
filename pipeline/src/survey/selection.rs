//! A survey of a few targets or accesses. It reads only the files that can have them.

use std::collections::{BTreeMap, BTreeSet};

use model::ids::{SubjectId, TargetKey};
use model::paths::is_excluded;
use places::{Places, Sources};
use shared::read::access::recorded::Recorded;

use super::part::Findings;
use super::{Only, Part, files_of, read};
use crate::contents::Text;
use crate::forge::{At, FolderEntry, ForgeResult, Kind};
use crate::sources::refuse_too_many;

/// A target, and one person or all.
pub type Selected = (TargetKey, Option<SubjectId>);

/// Files of the commit that need no call, by path: the id and the text. `None`: there is no such file.
pub type Known = BTreeMap<String, Option<(String, Text)>>;

pub struct Selection<'s> {
    pub places: &'s Places,
    /// The allowed prefixes of the partition.
    pub prefixes: &'s [String],
    pub selected: &'s BTreeSet<Selected>,
    /// The stored accesses among them. Their files may have names in another letter case.
    pub recorded: &'s [Recorded],
}

impl Selection<'_> {
    /// # Errors
    /// The forge could not be asked, or too many files may have the entries.
    pub async fn read(&self, at: At<'_>, known: &Known) -> ForgeResult<Part> {
        let places = self.places;
        let targets: BTreeSet<String> = self.selected.iter().map(|(target, _)| target.folded()).collect();
        let is_wanted = |path: &str| {
            let may_have_target = places.target_of_path(path).is_none_or(|target| targets.contains(&edits::folded(&target)));
            may_have_target && places.is_source(path, None) && !is_excluded(path, self.prefixes)
        };
        let mut sources = Sources::default();
        for (target, person) in self.selected {
            places.add_sources_of(target.as_str(), person.as_ref().map(SubjectId::as_str), &mut sources);
        }
        let in_force = self.recorded.iter().filter(|access| access.row.in_force);
        let mut expected: BTreeSet<&str> = in_force.flat_map(|access| access.granted.paths()).collect();
        expected.retain(|path| is_wanted(path) && !known.contains_key(*path));
        sources.paths.extend(expected.iter().map(ToString::to_string));
        sources.paths.retain(|path| !known.contains_key(path));
        let mut files = files_of(at, sources).await?;
        // An earlier commit may have changed only the letter case of its name.
        if places.needs_texts() && expected.iter().any(|path| !files.contains_key(*path)) {
            files = files_of(at, places.sources(None)).await?;
        }
        files.retain(|path, _| is_wanted(path) && !known.contains_key(path));
        refuse_too_many(files.keys().filter(|path| places.target_of_path(path).is_none()).count())?;
        let mut findings = read(at, places, Only::default(), files.values().collect()).await?;
        for (path, file) in known {
            let Some((blob_id, text)) = file.clone().filter(|_| is_wanted(path)) else { continue };
            findings.add(
                places,
                Only::default(),
                &FolderEntry { path: path.clone(), kind: Kind::File, blob_id, is_executable: false },
                text,
            );
        }
        let mut part = Part::of(places, findings, &Findings::default(), (None, None), 0);
        let names: BTreeSet<_> =
            self.selected.iter().map(|(target, person)| (target.folded(), person.as_ref().map(SubjectId::folded))).collect();
        part.accesses
            .retain(|(person, target), _| [None, Some(person.folded())].into_iter().any(|one| names.contains(&(target.folded(), one))));
        part.targets.retain(|target| targets.contains(&target.folded()));
        Ok(part)
    }
}
