//! The doubts that the files of an environment show without a second state. So the plan of a promotion finds them as its round does.

use std::collections::BTreeMap;

use api::doubts::{Code, Doubt, Doubts};
use edits::Action;
use edits::images::KeyKind;
use model::request::{ChangedPlace, FileEdit};

use super::entries::{idle_entry, matches_nothing};
use super::unexplained;
use crate::file::{File, Files};
use crate::file_names::is_kustomization;
use crate::layout::Chain;
use crate::outline::kustomize_image;
use crate::preferred::instead_of;
use crate::table::{Flaw, FlawCause, Table};

/// The declared environments with their files.
pub struct Layers<'l, 'f> {
    table: &'l Table,
    files: &'l Files<'f>,
    /// By file.
    chains: BTreeMap<&'l str, Vec<&'l Chain>>,
}

impl<'l, 'f> Layers<'l, 'f> {
    pub fn new(table: &'l Table, files: &'l Files<'f>) -> Self {
        Self { table, files, chains: table.chains_by_file() }
    }

    /// The doubts about the edits of one change. `may_read` says which files its sender may read.
    pub fn doubts(&self, edits: &[FileEdit], may_read: &dyn Fn(&str) -> bool) -> Doubts {
        let mut doubts = Doubts::new();
        for file in edits.iter().filter(|file| matches!(file.edit.action, Action::Set(_))) {
            let Some(chains) = self.chains.get(file.path.as_str()) else { continue };
            doubts.extend(self.idle_entry(file, chains, may_read));
            doubts.extend(self.unlisted_file(file, chains, may_read));
            doubts.extend(self.unlisted_kustomization(file, chains, may_read));
            doubts.extend(self.other_key(file, edits, chains, may_read));
        }
        doubts
    }

    fn file(&self, path: &str) -> Option<&'l File<'f>> {
        self.files.get(path)?.as_ref().ok()
    }

    /// A doubt if the edit sets an entry of Kustomize's `images` that matches no container.
    fn idle_entry(&self, file: &FileEdit, chains: &[&Chain], may_read: &dyn Fn(&str) -> bool) -> Option<Doubt> {
        if !is_kustomization(&file.path) {
            return None;
        }
        let name = kustomize_image(&file.edit)?;
        if let Some(flaw) = self.table.flaws.iter().find(|flaw| flaw.path == file.path && flaw.image() == Some(name)) {
            return Some(flaw.doubt(may_read));
        }

        let is_idle = |chain: &&Chain| {
            let layers: Vec<&File<'_>> = chain.files.iter().filter_map(|path| self.file(path)).collect();
            matches_nothing(name, &file.path, &layers)
        };
        chains.iter().all(is_idle).then(|| idle_entry(file))
    }

    /// A doubt if the edit sets a version in a file that Kustomize ignores.
    fn unlisted_file(&self, FileEdit { path, edit }: &FileEdit, chains: &[&Chain], may_read: &dyn Fn(&str) -> bool) -> Option<Doubt> {
        let is_idle = KeyKind::of_place(&edit.at).selects_release() && chains.iter().all(|chain| self.table.is_unlisted(chain, path, edit));
        is_idle.then(|| Flaw { path: path.clone(), cause: FlawCause::UnlistedFile }.doubt(may_read))
    }

    /// A doubt if a kustomization that the layout lacks makes the version useless in each environment.
    fn unlisted_kustomization(&self, file: &FileEdit, chains: &[&Chain], may_read: &dyn Fn(&str) -> bool) -> Option<Doubt> {
        let mut flaw = None;
        for chain in chains {
            flaw = Some(self.table.known.kustomization_against(chain, &file.path, &file.edit)?);
        }
        Some(flaw?.doubt(may_read))
    }

    /// A doubt if each environment gets its version from a key that the templates prefer, and that the change leaves as it is.
    fn other_key(&self, file: &FileEdit, all: &[FileEdit], chains: &[&Chain], may_read: &dyn Fn(&str) -> bool) -> Option<Doubt> {
        let mut preferred = None;
        for chain in chains {
            let other = instead_of(self.table, chain, &file.edit, |path, place| self.file(path)?.raw_value(place).ok()?)?;
            if all.iter().any(|own| chain.reads(&own.path) && edits::collide(&own.edit, &other)) {
                return None;
            }
            preferred = Some(edits::place(&other.at));
        }
        let key = preferred?;

        if !chains.iter().flat_map(|chain| chain.paths()).all(|path| may_read(path)) {
            return Some(unexplained(file));
        }
        Some(Code::Overridden.because(format!(
            "the templates of its chart prefer {key} to {}, and that key has a value; set it instead, or make it empty",
            ChangedPlace(Some(&file.edit)).in_words(&file.path)
        )))
    }
}
