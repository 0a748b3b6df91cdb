//! Chooses the files that a round must read for the doubts of [`Environments`](super::Environments).

use std::collections::BTreeSet;

use edits::Action;
use edits::images::KeyKind;
use model::request::FileEdit;

use super::environments::{chains_with, is_digest, sets_digest, tag_of};
use super::may_be_ignored;
use super::patches::Patch;
use super::templates::is_unread;
use crate::file_names::is_kustomization;
use crate::inheritance::Readers;
use crate::layout::Chain;
use crate::outline::{Outline, kustomize_image};
use crate::preferred;
use crate::table::Table;

impl Readers {
    /// Keeps only the files that could give these edits a doubt, as far as the database knows them.
    /// So the usual change of the values of a chart, or of an entry of `images`, needs no other file.
    ///
    /// Returns the charts that seem to ignore a tag, or to prefer another key. A commit may just have changed their templates.
    pub fn keep_files_for_doubts(&mut self, edits: &[&FileEdit]) -> BTreeSet<String> {
        let table = Table::new(self.known.clone());
        let mut tags = BTreeSet::new();
        let mut with_equal_tags = BTreeSet::<&String>::new();
        for (line, cell) in table.lines.iter().flat_map(|line| line.cells.iter().map(move |cell| (line, cell))) {
            if tag_of(&table, cell).is_some_and(|tag| !tags.insert((line.part, &line.service, &cell.environment, tag))) {
                with_equal_tags.extend(&cell.chain.files);
            }
        }
        let with_digests: BTreeSet<&String> = table.known.keys.iter().filter(|key| is_digest(key)).map(|key| &key.path).collect();

        // The entries of Kustomize's `images` that are known to match a container.
        let mut matching = BTreeSet::new();
        for cell in table.lines.iter().flat_map(|line| &line.cells) {
            let keys = || cell.value.keys.iter().map(|key| &table.known.keys[*key]);
            if keys().any(|key| !is_kustomization(&key.path)) {
                matching.extend(keys().filter_map(|key| Some((&key.path, kustomize_image(key.place.as_ref()?)?))));
            }
        }

        let outlines = &table.known.outlines;
        let mut wanted = BTreeSet::<&String>::new();
        let mut patches = BTreeSet::new();
        let mut charts = BTreeSet::new();
        for file @ FileEdit { path, edit } in edits.iter().copied().filter(|file| matches!(file.edit.action, Action::Set(_))) {
            let chains = chains_with(&table, path);
            let files = || chains.iter().copied().flat_map(Chain::paths);
            let kind = KeyKind::of_place(&edit.at);

            let has_later_files = chains.iter().all(|chain| chain.after(path).iter().any(|later| outlines.contains_key(later)));
            let may_meet_patch = kind.selects_release() && kustomize_image(edit).is_none() && files().any(|file| is_kustomization(file));
            let may_have_other_use = kind.selects_release() && with_equal_tags.contains(path);
            let may_be_pinned = kind == KeyKind::Tag
                && files().any(|file| with_digests.contains(file))
                && !edits.iter().any(|other| sets_digest(other, file));
            let may_yield = chains.iter().any(|chain| !preferred::candidates(&table, chain, edit).is_empty());
            let seems_unread = is_unread(&table, &chains, path, edit);

            let has_inline_version = outlines.get(path).is_some_and(|own| own.patches.iter().any(Patch::has_inline_version));
            let meets_unlisted = chains.iter().any(|chain| table.known.kustomization_against(chain, path, edit).is_some());
            let may_be_idle = kustomize_image(edit).is_some_and(|name| has_inline_version || !matching.contains(&(path, name)));

            if has_later_files
                || meets_unlisted
                || may_be_idle
                || may_meet_patch
                || may_have_other_use
                || may_be_pinned
                || may_yield
                || seems_unread
                || may_be_ignored(edit)
            {
                wanted.extend(chains.iter().copied().flat_map(Chain::paths));
            }
            if may_meet_patch {
                patches.extend(files().filter_map(|file| outlines.get(file)).flat_map(Outline::patch_files).cloned());
            }
            if seems_unread || may_yield {
                charts.extend(chains.iter().filter_map(|chain| chain.chart.clone()));
            }
        }
        self.paths.retain(|path| wanted.contains(path));
        self.paths.append(&mut patches);
        charts
    }
}
