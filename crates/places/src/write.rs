//! Applies a batch of wishes in waves.
//!
//! A wave has wishes that do not depend on each other. It plans all of them on one reading of the files, and edits each file once. Then it
//! reads the changed files again, and refuses each wish whose result the reader does not find.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use edits::{Cause, Edit, Refusal, folded};

use crate::plan::Plan;
use crate::revoke::Earlier;
use crate::scan::{Scan, scan};
use crate::survey::{Survey, key};
use crate::{Files, Outcome, Places, Wish, Written};

type Texts = BTreeMap<String, Option<String>>;
type Refusals = BTreeMap<usize, String>;

/// What the wishes of one person do in a wave.
#[derive(Default)]
struct Person {
    is_granted: bool,
    reads: BTreeSet<String>,
    writes: BTreeSet<String>,
    ended: usize,
    /// Whether a wish waits for the next wave. The later ones must wait too.
    waits: bool,
}

#[derive(Default)]
struct Wave {
    plans: BTreeMap<usize, Result<Outcome, String>>,
    waiting: Vec<usize>,
}

impl Places {
    /// Applies the wishes of a batch as if one after another, each completely or not at all.
    pub fn write(&self, files: &Files, wishes: &[Wish]) -> Written {
        let mut scans = self.scans(files);
        let survey = Survey::new(self, &scans);
        let before: Vec<_> = wishes.iter().map(|wish| survey.attributes(survey.entries(&wish.access))).collect();
        let mut texts = Texts::new();
        let mut outcomes = BTreeMap::new();
        let mut open: Vec<usize> = (0..wishes.len()).collect();
        // A refusal counts only in the wave that found it. If the wish has to wait, it is planned again.
        let mut refused = Refusals::new();
        while !open.is_empty() {
            let wave = self.plan(&Survey::new(self, &scans), wishes, &open, &refused);
            match apply(files, &texts, &wave).and_then(|changed| self.confirm(&mut scans, changed, wishes, &wave)) {
                Ok(changed) => {
                    texts.extend(changed);
                    outcomes.extend(wave.plans);
                    open = wave.waiting;
                    refused.clear();
                }
                Err(refusals) => refused.extend(refusals),
            }
        }
        texts.retain(|path, text| files.get(path).map(Result::as_ref) != text.as_ref().map(Ok));
        let outcomes = outcomes.into_values().zip(before).map(|(outcome, before)| outcome.map(|outcome| Outcome { before, ..outcome }));
        Written { files: texts, outcomes: outcomes.collect() }
    }

    /// For each wish: whether the files have its result. A revoke holds only if nothing that cannot be read may hide an entry.
    pub fn holds(&self, files: &Files, wishes: &[Wish]) -> Vec<Result<(), String>> {
        let scans = self.scans(files);
        let survey = Survey::new(self, &scans);
        wishes.iter().map(|wish| survey.holds(wish)).collect()
    }

    fn scans(&self, files: &Files) -> BTreeMap<String, Scan> {
        files.iter().map(|(path, text)| (path.clone(), scan(self, path, text.as_deref().map_err(String::as_str)))).collect()
    }

    fn plan(&self, survey: &Survey<'_>, wishes: &[Wish], open: &[usize], refused: &Refusals) -> Wave {
        let mut wave = Wave::default();
        let mut persons: HashMap<String, Person> = HashMap::new();
        let mut growth = HashMap::new();
        let mut closed = BTreeSet::new();
        // If a list can vanish with its last entry, the order of different persons' wishes decides whether a grant finds it.
        let keeps_order = self.places().any(|place| place.removes_empty && !place.is_below_person());
        for (number, wish) in open.iter().map(|number| (*number, &wishes[*number])) {
            let (subject, target) = key(&wish.access);
            let is_granted = wish.attributes.is_some();
            let person = persons.entry(subject).or_insert_with(|| Person { is_granted, ..Person::default() });
            person.waits |=
                person.is_granted != is_granted && !person.writes.is_empty() || person.writes.contains(&target) || closed.contains(&target);
            let plan = (!person.waits).then(|| match &wish.attributes {
                Some(attributes) => survey.grant(wish, attributes),
                None => survey.revoke(wish, &Earlier { growth: &growth, ended: person.ended }),
            });
            match plan {
                // An earlier wish of the person may bring what this one lacks, such as a required target.
                Some(Err(why)) if person.writes.is_empty() => drop(wave.plans.insert(number, Err(why))),
                Some(Ok(plan)) if person.allows(&plan) && plan.reads.is_disjoint(&closed) && plan.writes.is_disjoint(&closed) => {
                    if let Some(why) = refused.get(&number) {
                        wave.plans.insert(number, Err(why.clone()));
                        continue;
                    }
                    plan.growth.into_iter().for_each(|(list, by)| *growth.entry(list).or_default() += by);
                    closed.extend(plan.closes);
                    person.is_granted = is_granted;
                    person.ended += plan.ended;
                    person.reads.extend(plan.reads.into_iter().filter(|target| !target.is_empty()));
                    person.writes.extend(plan.writes);
                    wave.plans.insert(number, Ok(plan.outcome));
                }
                _ => {
                    person.waits = true;
                    closed.extend(keeps_order.then(|| folded(&wish.access.target)));
                    wave.waiting.push(number);
                }
            }
        }
        wave
    }

    /// Reads the changed files. If a wish does not hold in them, `scans` stays as it was.
    fn confirm(&self, scans: &mut BTreeMap<String, Scan>, changed: Texts, wishes: &[Wish], wave: &Wave) -> Result<Texts, Refusals> {
        let mut swap = |path: &String, scan: Option<Scan>| match scan {
            Some(scan) => scans.insert(path.clone(), scan),
            None => scans.remove(path),
        };
        let old: Vec<_> =
            changed.iter().map(|(path, text)| (path, swap(path, text.as_ref().map(|text| scan(self, path, Ok(text)))))).collect();
        let survey = Survey::new(self, scans);
        let mut refusals = Refusals::new();
        for (number, outcome) in &wave.plans {
            let Some(outcome) = outcome.as_ref().ok().filter(|outcome| !outcome.edits.is_empty()) else { continue };
            if let Err(why) = std::iter::once(&wishes[*number]).chain(&outcome.implied).try_for_each(|wish| survey.holds(wish)) {
                refusals.insert(*number, format!("the change would not have the wanted result, so make it by hand: {why}"));
            }
        }
        if refusals.is_empty() {
            return Ok(changed);
        }
        for (path, scan) in old {
            scans.remove(path);
            scans.extend(scan.map(|scan| (path.clone(), scan)));
        }
        Err(refusals)
    }
}

impl Person {
    fn allows(&self, plan: &Plan) -> bool {
        plan.reads.is_disjoint(&self.writes) && plan.writes.is_disjoint(&self.writes) && plan.writes.is_disjoint(&self.reads)
    }
}

/// The editor's advice for an anchor is meant for the edits of callers.
fn worded(refusal: &Refusal) -> String {
    let advice = "a YAML anchor repeats this part in another place; give its place \"anchors\": \"edit\", or edit the file by hand";
    if matches!(refusal.cause, Cause::Shared) {
        format!("{}: {}: {advice}{}", refusal.file, refusal.place, refusal.line_in_words())
    } else {
        refusal.to_string()
    }
}

/// The files that a wave changes.
fn apply(files: &Files, texts: &Texts, wave: &Wave) -> Result<Texts, Refusals> {
    let mut by_path: BTreeMap<&String, (Vec<usize>, Vec<Vec<Edit>>)> = BTreeMap::new();
    for (number, outcome) in &wave.plans {
        for (path, edits) in outcome.iter().flat_map(|outcome| &outcome.edits) {
            let (numbers, members) = by_path.entry(path).or_default();
            numbers.push(*number);
            members.push(edits.clone());
        }
    }
    let mut changed = Texts::new();
    let mut refusals = Refusals::new();
    for (path, (numbers, members)) in by_path {
        let text = match (texts.get(path), files.get(path)) {
            _ if members.iter().any(Vec::is_empty) => {
                changed.insert(path.clone(), None);
                continue;
            }
            (Some(text), _) => text.as_deref(),
            (None, Some(Ok(text))) => Some(text.as_str()),
            (None, None) => None,
            (None, Some(Err(why))) => {
                refusals.extend(numbers.into_iter().map(|number| (number, format!("{path}: {why}"))));
                continue;
            }
        };
        let applied = edits::apply(path, text, &members);
        refusals.extend(numbers.into_iter().zip(applied.outcomes).filter_map(|(number, outcome)| Some((number, worded(&outcome.err()?)))));
        changed.insert(path.clone(), applied.text);
    }
    if refusals.is_empty() { Ok(changed) } else { Err(refusals) }
}
