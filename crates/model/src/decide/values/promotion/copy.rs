//! Compares the versions of one service in the files of two environments, and decides what to copy. A service lands whole, or not at all.

use std::collections::{BTreeMap, BTreeSet};

use edits::Edit;

use super::copied::{Copied, is_same_key, is_same_version, is_set, with_partners};
use super::files::{Files, check_readable, try_edits};
use super::overrides::{self, Inherited};
use super::pairs::{Service, Version, Writing, has_version};
use super::settings::{follows_others, is_setting};
use super::{Direction, Pair, State, aliases, inheritance, left, locks, names, notes};
use crate::decide::order::{ChangedPlace, Mark};
use crate::decide::values::Kept;
use crate::decide::values::table::{Table, slot_of};
use crate::paths::SERVICES_FILE;
use crate::request::FileEdit;

/// The promotion of one service.
#[derive(Debug)]
pub struct Plan {
    pub state: State,
    pub reason: Option<String>,
    /// Whether the source, and whether the destination has a version of the service.
    pub presence: [bool; 2],
    pub values: Vec<Copied>,
    /// One for each value.
    pub edits: Vec<FileEdit>,
    pub notes: BTreeSet<String>,
    /// Sentences, without their full stops, about what differs after the promotion.
    pub left: BTreeSet<String>,
    /// The names that differ by more than their registries.
    pub other_image: Option<String>,
}

/// Plans the services of one promotion.
pub struct Planner<'p> {
    files: &'p Files<'p>,
    direction: Direction<'p>,
    /// The marks of the changes that have not ended, the oldest first.
    open: &'p [&'p Mark],
    /// Whether an edit may change a value that YAML aliases repeat.
    anchors: bool,
    /// The file and the slot of each version that the table has.
    known: BTreeSet<(&'p str, String)>,
    /// Several services can share their files. Only the first names the unknown values of those.
    compared: BTreeSet<[Vec<String>; 2]>,
    readable: BTreeSet<String>,
}

impl<'p> Planner<'p> {
    pub fn new(table: &'p Table, files: &'p Files<'p>, direction: Direction<'p>, open: &'p [&'p Mark], anchors: bool) -> Self {
        let sure = table.known.keys.iter().filter(|key| table.known.version(key).is_some());
        let cells = table.lines.iter().filter(|line| has_version(table, line)).flat_map(|line| &line.cells);
        let known = sure
            .chain(cells.map(|cell| table.key(cell)))
            .filter_map(|key| Some((key.path.as_str(), slot_of(key.place.as_ref()?))))
            .collect();
        Self { files, direction, open, anchors, known, compared: BTreeSet::new(), readable: BTreeSet::new() }
    }

    pub fn plan(&mut self, service: &Service) -> Plan {
        let mut plan = Plan {
            state: State::Ready,
            reason: None,
            presence: service.presence.unwrap_or_default(),
            values: Vec::new(),
            edits: Vec::new(),
            notes: BTreeSet::new(),
            left: service.left.clone(),
            other_image: None,
        };
        if let Err(reason) = self.fill(service, &mut plan) {
            return Plan { state: State::Refused, reason: Some(reason), values: Vec::new(), edits: Vec::new(), ..plan };
        }
        plan
    }

    fn fill(&mut self, service: &Service, plan: &mut Plan) -> Result<(), String> {
        for path in service.sides.iter().flatten().flatten() {
            if !self.readable.contains(path) {
                check_readable(path, self.files, service.presence.is_some())?;
                self.readable.insert(path.clone());
            }
        }
        for path in &service.possible_parts {
            if let Some(Err(why)) = self.files.get(path.as_str()) {
                plan.left.insert(format!("the layout may give it another part, but {why}"));
            }
        }
        if let Some(obstacle) = &service.obstacle {
            return Err(obstacle.clone());
        }

        let mut is_in_both = service.presence.is_some() && !service.sides.is_empty();
        // A version that is in both environments can use the place of one that is not, and then says all about it.
        let mut seen = Vec::new();
        let mut one_sided = Vec::new();
        for version in &service.versions {
            if !version.is_sure && is_setting(&version.pair, self.files) {
                plan.left.extend(self.differing_setting(&version.pair));
                continue;
            }

            let mut copies = with_partners(&version.pair, self.files)?;
            copies.retain(|one| !inheritance::is_overridden_partner(one, version, self.files));
            let presence = [copies.iter().any(|one| is_set(&one.new)), copies.iter().any(|one| one.old != Kept::Missing)];
            plan.presence = [plan.presence[0] || presence[0], plan.presence[1] || presence[1]];
            if presence == [true; 2] {
                is_in_both = true;
                seen.extend(copies.iter().map(|one| one.pair.clone()));
                self.copy(version, copies, plan)?;
            } else {
                one_sided.extend(copies.into_iter().next().map(|copied| (version, copied)));
            }
        }
        for (version, copied) in one_sided {
            let Pair { from, to } = &copied.pair;
            let is_done = |done: &FileEdit, own: &FileEdit| {
                is_same_place(done, own) || done.path == own.path && edits::belong_together(&done.edit, &own.edit)
            };
            if !seen.iter().any(|pair| if is_set(&copied.new) { is_done(&pair.from, from) } else { is_done(&pair.to, to) }) {
                plan.left.extend(self.one_sided(version, &copied)?);
            }
        }

        if !is_in_both {
            let lacking = Vec::from_iter(std::mem::take(&mut plan.left)).join(", and ");
            plan.state = State::Missing;
            plan.reason = Some(if lacking.is_empty() { format!("{} has no version of it", self.direction.from) } else { lacking });
            return Ok(());
        }
        if seen.is_empty() {
            plan.left.insert(format!("Muster knows no version that both have. {SERVICES_FILE} can name its key under versions"));
        }
        for sides in &service.sides {
            if self.compared.insert(sides.clone()) {
                plan.left.extend(left::unknown_versions(sides, self.files, &self.known, self.direction));
            }
        }
        self.finish(plan)
    }

    /// Adds a version that both environments have, with the digest or the tag beside it.
    fn copy(&self, version: &Version, mut copies: Vec<Copied>, plan: &mut Plan) -> Result<(), String> {
        let Direction { from, to } = self.direction;
        if let Some(tracked) = copies.iter().find(|one| follows_others(one)) {
            if !tracked.stays() {
                let [old, new] = [&tracked.old, &tracked.new].map(|value| value.in_words().unwrap_or_default());
                plan.left
                    .insert(format!("{} is {old} in {to}, and {new} in {from}. Muster copies no branch and no range", tracked.shown().key));
            }
            return Ok(());
        }

        for one in &mut copies {
            if let Writing::Override { own_files, object, image, may_set_image } = &version.writing {
                let inherited = Inherited { own_files, object: object.as_deref(), image: image.as_deref(), may_set_image: *may_set_image };
                one.added = overrides::find(one, inherited, self.files);
            }
            one.find_underway(self.open);
        }

        let has_new_version = copies.iter().any(Copied::is_new_version);
        for name in names::other_names(version, self.files, self.direction) {
            if name.is_other_image && has_new_version {
                plan.other_image.get_or_insert(name.words);
            } else {
                plan.notes.insert(format!("{}. That name stays.", name.words));
            }
        }
        if !has_new_version {
            for pinned in copies.iter().filter(|one| is_set(&one.old) && !one.stays()).map(Copied::shown) {
                let old = pinned.old.unwrap_or_default();
                plan.notes
                    .insert(format!("{} is {old} in {to}, which pins the image more exactly than {from}. That value stays.", pinned.key));
            }
            return Ok(());
        }

        inheritance::check_digest(version, self.files, self.direction)?;

        let is_inherited = matches!(version.writing, Writing::Override { .. });
        for one in copies {
            if !is_set(&one.old) && !is_set(&one.new) || is_inherited && one.stays() {
                continue;
            }
            if is_inherited && one.added.is_none() {
                let place = ChangedPlace(Some(&one.pair.to.edit)).in_words(&one.pair.to.path);
                return Err(format!(
                    "{to} inherits {place}, and no file of its own can override only that value; add the override to {} by a commit",
                    version.sides[1].last().unwrap_or(&one.pair.to.path)
                ));
            }
            match plan.values.iter().find(|other| is_same_place(other.place(), one.place())) {
                Some(other) if is_same_version(&other.new, &one.new) => {}
                Some(_) => return Err(format!("{from} has several values for {}", one.shown().file_and_key())),
                None => {
                    plan.notes.extend(notes::of(version, &one, self.files, to));
                    plan.values.push(one);
                }
            }
        }
        Ok(())
    }

    /// What to say about a version that only one environment has. An error stops the whole service.
    fn one_sided(&self, version: &Version, copied: &Copied) -> Result<Option<String>, String> {
        let Direction { from, to } = self.direction;
        let place = copied.shown().file_and_key();
        if !is_set(&copied.new) {
            let old = copied.old.in_words().unwrap_or_default();
            return Ok(is_set(&copied.old).then(|| format!("{place} is {old} in {to}, and {from} has no such value")));
        }

        let has_file = self.files.contains_key(copied.pair.to.path.as_str());
        match &version.writing {
            Writing::ProbablyInherited { path, value, layout } if has_file && !is_same_version(value, &copied.new) => Err(format!(
                "{to} lacks {place}, and probably inherits {} from {path}. To let Muster add an override, declare that in {SERVICES_FILE}:\n{layout}",
                value.in_words().unwrap_or_default()
            )),
            Writing::ProbablyInherited { path, .. } if has_file => {
                Ok(Some(format!("{to} lacks {place}, and probably inherits the same from {path}")))
            }
            Writing::ProbablyInherited { .. } | Writing::InPlace | Writing::Override { .. } => Ok(Some(format!("{to} lacks {place}"))),
        }
    }

    fn differing_setting(&self, pair: &Pair) -> Option<String> {
        let setting = Copied::read(pair.clone(), self.files).ok()?;
        let differs = is_set(&setting.old) && !setting.stays();
        differs.then(|| {
            format!("{} is a setting, and no version of an image or a chart. It stays in {}", setting.shown().key, self.direction.to)
        })
    }

    fn finish(&self, plan: &mut Plan) -> Result<(), String> {
        if plan.values.is_empty() {
            plan.state = State::Same;
        }
        let locks = locks::copies(&plan.values, self.files, self.direction)?;
        plan.values.extend(locks);

        let mut by_path = BTreeMap::<String, Vec<Edit>>::new();
        for FileEdit { path, edit } in plan.values.iter().map(Copied::edit) {
            let edit = if self.anchors { Edit { anchors: true, anchored_value: true, ..edit } } else { edit };
            by_path.entry(path.clone()).or_default().push(edit.clone());
            plan.edits.push(FileEdit { path, edit });
        }
        for (path, own) in by_path {
            let must_change = plan.values.iter().any(|one| one.place().path == path && one.underway.is_none() && !one.stays());
            try_edits(&path, own.clone(), must_change, self.files)?;
            if self.anchors {
                let source = plan.values.iter().find(|one| one.place().path == path).map_or(&path, |one| &one.pair.from.path);
                plan.notes.extend(aliases::changed(&path, own, source, self.files, self.direction)?);
            }
        }
        Ok(())
    }
}

fn is_same_place(one: &FileEdit, other: &FileEdit) -> bool {
    one.path == other.path && is_same_key(&one.edit, &other.edit)
}
