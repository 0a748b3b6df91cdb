//! Finds the versions that a kustomization makes useless, if it lies beside a file of their environment and the layout lacks it there.

use edits::Edit;
use model::paths::file_name;

use super::{Cell, Flaw, FlawCause, Known, Table};
use crate::layout::{Chain, folder_of};
use crate::outline::{Outline, is_set_by_kustomize, kustomize_image};

fn has_entry(outline: &Outline, image: &str) -> bool {
    outline.all().any(|version| kustomize_image(&version.place) == Some(image))
}

impl Known {
    /// `place` is an image of a container in `path`, or an entry of `images` there.
    pub(crate) fn kustomization_against(&self, chain: &Chain, path: &str, place: &Edit) -> Option<Flaw> {
        if chain.unlisted_kustomizations.is_empty() || !is_set_by_kustomize(place) {
            return None;
        }
        let entry = kustomize_image(place);
        let image = entry.or_else(|| self.outlines.get(path)?.any_at(place)?.image.as_deref())?;
        let own_position = chain.position(path)?;

        chain.unlisted_kustomizations.iter().find_map(|kustomization| {
            let outline = self.outlines.get(kustomization)?;
            let is_its_file = |file: &String| {
                folder_of(file) == folder_of(kustomization)
                    && outline.named_files.as_ref().is_none_or(|names| names.contains(file_name(file)))
            };
            let position = chain.files.iter().rposition(is_its_file)?;

            let new_name = outline.new_names.get(image);
            let is_useless = if position < own_position {
                entry.is_some() && new_name.is_some()
            } else {
                let mut later =
                    chain.files[position..].iter().chain(&chain.unlisted_kustomizations).filter_map(|file| self.outlines.get(file));
                has_entry(outline, image) || new_name.is_some_and(|name| later.any(|other| has_entry(other, name)))
            };
            let cause = FlawCause::UnlistedKustomization { image: image.to_owned(), kustomization: kustomization.clone() };
            is_useless.then(|| Flaw { path: chain.files[position].clone(), cause })
        })
    }
}

impl Table {
    pub(crate) fn kustomization_against(&self, cell: &Cell) -> Option<Flaw> {
        let key = self.written_key(cell);
        self.known.kustomization_against(&cell.chain, &key.path, key.place.as_ref()?)
    }

    /// Those that stop a promotion. If another entry of the layout has the kustomization, the promotion copies its versions too.
    pub(super) fn undeclared_kustomizations(&self) -> Vec<Flaw> {
        let is_declared = |path: &str| self.known.layout.as_ref().is_some_and(|layout| layout.declared(path).is_some());
        let flaws = self.lines.iter().flat_map(|line| &line.cells).filter_map(|cell| self.kustomization_against(cell));
        flaws
            .filter(|flaw| matches!(&flaw.cause, FlawCause::UnlistedKustomization { kustomization, .. } if !is_declared(kustomization)))
            .collect()
    }
}
