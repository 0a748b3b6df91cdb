//! Names two objects that may be one. Kustomize applies a patch to its `target`, whatever name the patch has.

use std::collections::BTreeMap;

use api::doubts::Code;
use model::decide::values::stages::is_in;

use super::Direction;
use super::pairs::Service;
use crate::outline::Version;
use crate::table::{Cell, Line, Table, slot_of};

/// The version of one Kubernetes object in one environment.
struct InObject<'t> {
    line: &'t Line,
    environment: &'t str,
    path: &'t str,
    kind: &'t str,
    name: &'t str,
    version: &'t Version,
}

impl<'t> InObject<'t> {
    fn of(table: &'t Table, line: &'t Line, cell: &'t Cell) -> Option<Self> {
        let key = table.key(cell);
        let version = table.known.outlines.get(&key.path)?.any_at(key.place.as_ref()?)?;
        let (kind, name) = version.object.as_deref()?.split_once('/')?;
        Some(Self { line, environment: &cell.chain.environment, path: &key.path, kind, name, version })
    }

    fn may_be(&self, other: &Self) -> bool {
        let is_beside = self.line.part == other.line.part && self.environment == other.environment && self.path != other.path;
        let is_related = self.line.service == other.line.service || self.name.contains(other.name) || other.name.contains(self.name);
        let is_alike = self.kind == other.kind && self.version.image == other.version.image;
        is_beside && is_related && is_alike && slot_of(&self.version.place) == slot_of(&other.version.place)
    }
}

/// If both environments have both objects, each gets its own version, and the result is right in any case.
pub(super) fn name_twins(table: &Table, Direction { from, to }: Direction<'_>, services: &mut BTreeMap<String, Service>) {
    let mut in_one = Vec::new();
    let mut in_both = Vec::new();
    for line in table.lines.iter().filter(|line| line.part.is_some() && line.is_version) {
        let [source, destination] =
            [from, to].map(|name| Vec::from_iter(line.cells.iter().filter(|cell| is_in(&cell.chain.environment, name))));
        let list = if source.is_empty() || destination.is_empty() { &mut in_one } else { &mut in_both };
        list.extend(source.into_iter().chain(destination).filter_map(|cell| InObject::of(table, line, cell)));
    }

    for one in &in_one {
        for other in in_both.iter().filter(|other| one.may_be(other)) {
            let InObject { environment, kind, .. } = one;
            let doubt = Code::UnclearObject.because(format!(
                "{environment} has {kind}/{} in {}, and {kind}/{} in {}, which may be one object; give a patch the name of its target",
                one.name, one.path, other.name, other.path
            ));
            for name in [&one.line.service, &other.line.service] {
                if let Some(service) = services.get_mut(name) {
                    service.doubts.insert(doubt.clone());
                }
            }
        }
    }
}
