//! Finds the edits that give a service the version that a job names. They go where a promotion would write.

mod images;
mod obstacle;
mod writing;

use std::collections::{BTreeMap, BTreeSet};

use edits::images::is_image_tag;
use model::decide::values::stages::{is_in, without_region};
use model::request::FileEdit;

use super::files::check_readable;
use super::pairs::{Lacking, has_version};
use super::{Direction, Selection, Service, select};
use crate::app_version::is_empty;
use crate::doubts::Overlay;
use crate::file::Files;
use crate::services::{self, UnclearName};
use crate::table::{Known, Table};
use obstacle::Obstacle;
pub use writing::NewVersion;

/// What a job asks for.
#[derive(Debug, Clone, Copy)]
pub struct Given<'g> {
    pub service: &'g str,
    pub environment: &'g str,
    /// The name or the key of an image or a chart.
    pub image: Option<&'g str>,
    pub version: NewVersion<'g>,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Unplanned {
    Name(UnclearName),
    /// The job must name one of these images.
    Image(Vec<String>),
    /// The environment does not have the service.
    Absent,
    /// The caller may not read the file that would get the version.
    Forbidden,
    Refused(String),
}

#[derive(Debug, Default)]
pub struct Planned {
    pub edits: Vec<FileEdit>,
    pub notes: BTreeSet<String>,
}

/// One service with its parts, in one environment.
pub struct Deploy<'d> {
    table: &'d Table,
    given: Given<'d>,
    /// The whole name of the service, as `red/shop` is for `shop`.
    name: String,
    services: BTreeMap<String, Service>,
    may_read: &'d (dyn Fn(&str) -> bool + Sync),
}

/// A file that only one environment of a service reads.
struct OwnFile<'t> {
    service: &'t str,
    environment: &'t str,
    path: &'t str,
}

/// The table for a deploy. An empty tag without a chart shows no version, but a job can mean it. So it counts as if a job had set it.
pub fn table_of(mut known: Known) -> Table {
    for key in &mut known.keys {
        key.is_requested |= is_empty(&key.value) && key.place.as_ref().is_some_and(|place| is_image_tag(&place.at));
    }
    Table::new(known)
}

impl<'d> Deploy<'d> {
    /// `table` has all files, because a job may usually read only the one that it changes. It gets to know only the services of such files.
    pub fn find(table: &'d Table, given: Given<'d>, may_read: &'d (dyn Fn(&str) -> bool + Sync)) -> Result<Self, Unplanned> {
        let own = own_files(table);
        let visible: BTreeSet<&str> = own.iter().filter(|file| may_read(file.path)).map(|file| file.service).collect();
        let names = services::named(given.service, &visible).map_err(Unplanned::Name)?;

        let typed: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        let in_place = Direction { from: given.environment, to: given.environment };
        let services = select(table, Selection::Named(&typed), in_place).map_err(Unplanned::Name)?;

        let here: Vec<&OwnFile<'_>> =
            own.iter().filter(|file| names.contains(file.service) && is_in(file.environment, given.environment)).collect();
        if here.is_empty() {
            return Err(Unplanned::Absent);
        }
        if !here.iter().any(|file| may_read(file.path)) {
            return Err(Unplanned::Forbidden);
        }
        Ok(Self { table, given, name: whole_name(&typed[0], given.service), services, may_read })
    }

    /// The files whose texts the plan needs.
    pub fn paths(&self) -> BTreeSet<String> {
        let undeclared = images::undeclared_keys(self).into_iter().map(|key| key.path.clone());
        self.services.values().flat_map(Service::paths).chain(undeclared).collect()
    }

    /// Whether a new file at this path would belong to the service.
    pub fn would_have(&self, path: &str) -> bool {
        self.table.is_file_of(path, |service| self.services.contains_key(service))
    }

    pub fn plan(&self, files: &Files<'_>) -> Result<Planned, Unplanned> {
        self.services.values().try_for_each(|service| check(service, files)).map_err(|why| self.refusal(why))?;

        let image = images::choose(self, files)?;
        let planned = writing::plan(&image, self.given, files).map_err(|why| self.refusal(why))?;
        if !planned.edits.iter().all(|file| (self.may_read)(&file.path)) {
            return Err(Unplanned::Forbidden);
        }
        // An entry of Kustomize's `images` reaches each container.
        if let Some(path) = image.undeclared
            && !planned.edits.iter().any(Overlay::has_entry)
        {
            return Err(self.refusal(Obstacle::StaysBehind(path)));
        }
        Ok(planned)
    }

    fn refusal(&self, obstacle: Obstacle) -> Unplanned {
        Unplanned::Refused(obstacle.in_words_for(self.given.environment, self.may_read))
    }
}

/// `part` is a name that `typed` has selected.
fn whole_name(part: &str, typed: &str) -> String {
    let end = format!("/{part}/").find(&format!("/{typed}/")).map_or(part.len(), |start| start + typed.len());
    part[..end].to_owned()
}

fn own_files(table: &Table) -> Vec<OwnFile<'_>> {
    let mut files = Vec::new();
    for part in &table.parts {
        let Some(service) = part.service() else { continue };
        for chain in part.chains.iter().filter(|chain| chain.is_present) {
            let own = chain.files.iter().filter(|path| chain.is_own(path, without_region(&chain.environment)));
            files.extend(own.map(|path| OwnFile { service, environment: &chain.environment, path }));
        }
    }

    // The keys can name the services, and the guess has no parts.
    for line in table.lines.iter().filter(|line| has_version(table, line)) {
        for cell in &line.cells {
            let path = cell.chain.files.last().unwrap_or(&table.key(cell).path);
            files.extend(cell.environment.as_deref().map(|environment| OwnFile { service: &line.service, environment, path }));
        }
    }
    files
}

fn check(service: &Service, files: &Files<'_>) -> Result<(), Obstacle> {
    for path in service.sides.iter().flatten().flatten() {
        check_readable(path, files, service.presence.is_some()).map_err(|cause| Obstacle::InFiles { paths: vec![path.clone()], cause })?;
    }
    if let Some((path, Lacking { environment, .. })) = service.lacking.first_key_value() {
        return Err(Obstacle::NoOwnFile { environment: environment.clone(), path: path.clone() });
    }
    if let Some(cause) = service.obstacle.clone() {
        return Err(Obstacle::InFiles { paths: service.paths().into_iter().collect(), cause });
    }
    service.flaw.clone().map_or(Ok(()), |flaw| Err(Obstacle::Flaw(flaw)))
}

#[cfg(test)]
mod tests;
