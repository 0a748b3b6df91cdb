//! Compares the versions of one service in the files of two environments, and decides what to copy. A service lands whole, or not at all.

mod one_sided;
mod request;

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::{self, Code, Doubts};
use model::decide::values::Kept;
use model::decide::values::order::Mark;
use model::paths::SERVICES_FILE;
use model::request::ChangedPlace;
use model::request::FileEdit;

use super::copied::{Copied, is_same_key, is_same_version, is_set, with_partners};
use super::files::check_readable;
use super::hidden::quoted;
use super::pairs::{Lacking, Service, Version, Writing, has_version};
use super::settings::{follows_others, is_setting};
use super::trials::{self, Trial};
use super::{Direction, Pair, State, guessed, left, names, notes, overrides, underway};
use crate::doubts::FollowedChart;
use crate::file::Files;
use crate::table::{Table, slot_of};

/// The promotion of one service.
#[derive(Debug)]
pub struct Plan {
    pub state: State,
    pub reason: Option<String>,
    /// Whether the source, and whether the destination has a version of the service.
    pub presence: [bool; 2],
    pub values: Vec<Copied>,
    /// One for each value that is no YAML alias.
    pub edits: Vec<FileEdit>,
    /// The keys that the plan has read in the destination, and does not set. See [`ValueChange`](model::request::ValueChange).
    pub expects: Vec<FileEdit>,
    pub notes: BTreeSet<String>,
    pub doubts: Doubts,
    /// The empty tags on whose meaning the result rests. Only the templates of their charts can confirm it.
    pub followed_charts: BTreeSet<FollowedChart>,
    /// Undeclared files of both environments have an empty tag, and would have these charts beside them.
    pub undeclared_charts: Vec<[String; 2]>,
    pub(super) has_version_in_both: bool,
    /// The names that differ by more than their registries.
    pub other_image: Option<String>,
    /// By path. All services of a file are tried together.
    trials: BTreeMap<String, Trial>,
}

impl Plan {
    /// Leaves the whole service out.
    pub fn refuse(&mut self, reason: String) {
        self.state = State::Refused;
        self.reason = Some(reason);
        self.values.clear();
        self.edits.clear();
        self.expects.clear();
        self.trials.clear();
        self.doubts.clear();
        self.followed_charts.clear();
    }

    /// For a caller who has not accepted them.
    pub fn stop_for_doubts(&mut self) {
        if matches!(self.state, State::Ready | State::Same) && !self.doubts.is_empty() {
            self.state = State::Doubtful;
            self.reason = Some(doubts::in_words(&self.doubts));
        }
    }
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

    /// One plan for each service, by its name.
    pub fn plans(mut self, services: BTreeMap<String, Service>) -> Vec<(String, Plan)> {
        let mut plans: Vec<(String, Plan)> = services.into_iter().map(|(name, service)| (name, self.plan(&service))).collect();

        let mut by_path = BTreeMap::<&str, (Vec<usize>, Vec<&Trial>)>::new();
        for (number, (_, plan)) in plans.iter().enumerate() {
            for (path, trial) in &plan.trials {
                let (numbers, trials) = by_path.entry(path).or_default();
                numbers.push(number);
                trials.push(trial);
            }
        }

        let mut refused = BTreeMap::new();
        for (path, (numbers, trials)) in by_path {
            let Some(Ok(file)) = self.files.get(path) else { continue };
            refused.extend(numbers.into_iter().zip(trials::refusals(file, &trials)).filter_map(|(number, why)| Some((number, why?))));
        }
        for (number, reason) in refused {
            plans[number].1.refuse(reason);
        }
        for (_, plan) in &mut plans {
            super::hidden::withhold(plan, self.files);
        }
        plans
    }

    fn plan(&mut self, service: &Service) -> Plan {
        let mut plan = Plan {
            state: State::Ready,
            reason: None,
            presence: service.presence.unwrap_or_default(),
            values: Vec::new(),
            edits: Vec::new(),
            expects: Vec::new(),
            notes: service.notes.clone(),
            doubts: service.doubts.clone(),
            followed_charts: service.followed_charts.clone(),
            undeclared_charts: Vec::new(),
            has_version_in_both: false,
            other_image: None,
            trials: BTreeMap::new(),
        };
        if let Err(reason) = self.fill(service, &mut plan) {
            plan.refuse(reason);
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
        let exists = |path: &String| self.files.contains_key(path.as_str());
        let has_files = |sides: &[Vec<String>; 2]| service.presence.is_some() || sides.iter().flatten().all(exists);
        let has_files_in_both = service.is_named_by_path && service.sides.iter().any(has_files);
        for (path, Lacking { environment, has_version }) in &service.lacking {
            // The caller may not learn whether a forbidden file exists.
            if let Some(Err(why)) = self.files.get(path.as_str()) {
                plan.doubts.insert(Code::NotCompared.because(why));
            } else if *has_version || !has_files_in_both {
                plan.doubts.insert(Code::StaysBehind.because(format!("{environment} lacks {path}")));
            }
        }
        for path in &service.possible_parts {
            if let Some(Err(why)) = self.files.get(path.as_str()) {
                plan.doubts.insert(Code::NotCompared.because(format!("the layout may give it another part, but {why}")));
            }
        }
        if let Some(obstacle) = &service.obstacle {
            return Err(obstacle.clone());
        }
        if let Some(flaw) = &service.flaw {
            return Err(flaw.in_words());
        }

        // A version that is in both environments can use the place of one that is not, and then says all about it.
        let mut seen = Vec::new();
        let mut one_sided = Vec::new();
        let mut is_in_source = service.presence == Some([true, false]) && service.lacking.values().any(|lacking| lacking.has_version);
        for version in &service.versions {
            if !version.is_sure && is_setting(&version.pair, self.files) {
                plan.notes.extend(self.differing_setting(&version.pair));
                continue;
            }

            let copies = with_partners(version, self.files)?;
            let presence = [copies.iter().any(|one| is_set(&one.new)), copies.iter().any(|one| one.old != Kept::Missing)];
            plan.presence = [plan.presence[0] || presence[0], plan.presence[1] || presence[1]];
            is_in_source |= presence[0];
            if presence == [true; 2] {
                plan.has_version_in_both = true;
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
                self.name_one_sided(version, &copied, plan)?;
            }
        }

        if !plan.has_version_in_both && !has_files_in_both {
            self.leave_out_as_missing(service, is_in_source, plan);
            return Ok(());
        }
        for sides in &service.sides {
            if service.presence.is_none() {
                plan.undeclared_charts.extend(self.charts_of_empty_tags(sides));
            }
            if self.compared.insert(sides.clone()) {
                left::name_unknown_versions(sides, self.files, &self.known, self.direction, plan);
            }
        }
        if !plan.has_version_in_both && plan.doubts.is_empty() {
            plan.notes.insert(format!("Muster knows no version that both have. {SERVICES_FILE} can name its key under versions."));
        }
        self.finish(service, plan)
    }

    /// Adds a version that both environments have, with the digest or the tag beside it.
    fn copy(&self, version: &Version, mut copies: Vec<Copied>, plan: &mut Plan) -> Result<(), String> {
        let Direction { from, to } = self.direction;
        if let Some(tracked) = copies.iter().find(|one| follows_others(one)) {
            if !tracked.stays() {
                let old = quoted(&tracked.old, &tracked.pair.to, self.files);
                let new = quoted(&tracked.new, &tracked.pair.from, self.files);
                let words = format!("{} is {old} in {to}, and {new} in {from}. Muster copies no branch and no range", tracked.shown().key);
                plan.doubts.insert(Code::StaysBehind.because(words));
            }
            return Ok(());
        }

        let must_override: Vec<bool> = copies.iter_mut().map(|one| self.choose_place(version, one)).collect();

        let has_new_version = copies.iter().any(Copied::is_new_version);
        plan.followed_charts.extend(notes::followed_charts(version, has_new_version));
        for name in names::other_names(version, self.files, self.direction) {
            if name.is_other_image && has_new_version {
                plan.other_image.get_or_insert(name.words);
            } else {
                plan.notes.insert(format!("{}. That name stays.", name.words));
            }
        }
        if !has_new_version {
            for pinned in copies.iter().filter(|one| is_set(one.replaced()) && !one.stays()) {
                let (key, old) = (pinned.shown().key, quoted(&pinned.old, &pinned.pair.to, self.files));
                plan.notes.insert(format!("{key} is {old} in {to}, which pins the image more exactly than {from}. That value stays."));
            }
            return Ok(());
        }

        if let Writing::Layered(_) = version.writing {
            let places = copies.iter().flat_map(Copied::deciding);
            plan.expects.extend(places.flat_map(|place| underway::conditions(place, self.open, self.files)));
        } else {
            guessed::check_digest(version, self.files, self.direction)?;
        }

        plan.doubts.extend(notes::doubts(version, &copies, self.files, to));

        for (one, must_override) in copies.into_iter().zip(must_override) {
            if !is_set(one.replaced()) && !is_set(&one.old) && !is_set(&one.new) || must_override && one.stays() {
                continue;
            }
            if must_override && one.added.is_none() {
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
                    plan.notes.extend(notes::of(&one, to));
                    plan.values.push(one);
                }
            }
        }
        Ok(())
    }

    /// Decides into which file the value goes, and after which open change. Returns whether it needs an override.
    fn choose_place(&self, version: &Version, one: &mut Copied) -> bool {
        let other_value = |place: &FileEdit, one: &Copied| underway::other_value(place, one, self.open, self.files);
        one.underway = one.later.iter().rev().find_map(|place| other_value(place, one));

        let mut must_override = false;
        if let Writing::Layered(layered) = &version.writing {
            let is_last = version.sides[1].last() == Some(&one.pair.to.path);
            must_override = !layered.own_files.contains(&one.pair.to.path) || one.underway.is_some() && !is_last;
            if must_override {
                one.added = overrides::find(one, layered, self.files);
            }
        }

        one.follows_change = other_value(one.place(), one).is_some();
        let in_chart = || other_value(&one.followed.as_ref()?.app_version, one);
        one.underway = one.underway.clone().or_else(|| other_value(&one.pair.to, one)).or_else(in_chart);
        must_override
    }
}

fn is_same_place(one: &FileEdit, other: &FileEdit) -> bool {
    one.path == other.path && is_same_key(&one.edit, &other.edit)
}
