//! Names the files of a declared service that the layout does not have, and tells of those that the caller may not read.

use std::collections::BTreeMap;

use api::doubts::Code;
use model::decide::values::stages::{is_in, without_region};
use model::paths::SERVICES_FILE;

use super::Direction;
use super::pairs::Service;
use crate::file_names::lock_of;
use crate::table::{Table, Undeclared};

/// Whether a file of this environment or region can decide what the named one gets.
fn concerns(environment: &str, named: &str) -> bool {
    is_in(environment, named) || environment == without_region(named)
}

pub(super) fn name_files(table: &Table, Direction { from, to }: Direction<'_>, services: &mut BTreeMap<String, Service>) {
    for Undeclared { path, service, environment } in table.undeclared_files() {
        let Some(service) = services.get_mut(service) else { continue };
        let Some(environment) = environment else {
            // Usually all environments read such a file, as they do a chart. Then nothing stays behind.
            if lock_of(path).is_none() {
                service.notes.insert(format!("{path} has a version, and {SERVICES_FILE} does not say which environments read it."));
            }
            continue;
        };

        let is_paired = service.sides.iter().flatten().flatten().any(|file| file == path);
        if is_paired && concerns(&environment, to) {
            service.notes.insert(format!("{SERVICES_FILE} does not name {path}, so Muster has paired it by its path. Declare it there."));
        } else if !is_paired && [from, to].iter().any(|named| concerns(&environment, named)) {
            let words = format!("{path} has a version that Muster has not compared; declare that file in {SERVICES_FILE}");
            service.doubts.insert(Code::NotCompared.because(words));
        }
    }

    for reader in table.hidden_readers() {
        let Some(service) = services.get_mut(&reader.service) else { continue };
        for named in [from, to].into_iter().filter(|named| concerns(&reader.environment, named)) {
            let words = format!("you may not read all its files in {named}, so Muster has not compared them all");
            service.doubts.insert(Code::NotCompared.because(words));
        }

        // Each region of the destination might get the versions of a wrong region.
        if concerns(&reader.environment, from) && reader.entry.is_some_and(|entry| service.compared_entries.contains(&entry)) {
            service.obstacle =
                Some(format!("you may not read all its files in {from}; name a region that you may read, or ask for that right"));
        }
    }
}
