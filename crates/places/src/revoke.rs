//! Plans a revoke.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use edits::{Action, Edit, Format, Step, folded};

use crate::grant::REQUIRED_MAX;
use crate::place::{Shape, YAML};
use crate::plan::{PERSON, Plan, Removes, at_beside, container, file_beside, hidden, removal_at};
use crate::scan::{Node, ScannedEntry};
use crate::survey::{Survey, WishKind};
use crate::text::{SUBJECT, agree};
use crate::{Access, Wish};

/// What earlier wishes do to the files that the survey has read.
pub(crate) struct Earlier<'e> {
    pub growth: &'e HashMap<String, isize>,
    /// The number of this person's accesses that they end.
    pub ended: usize,
}

/// A list or a parent that goes, because a revoke removes its last entry.
struct Emptied<'s> {
    entry: &'s ScannedEntry,
    /// It is at the first so many steps of the entry's list.
    steps: usize,
}

impl Emptied<'_> {
    /// Whether it is, or contains, what the first `steps` of this node name.
    fn contains(&self, node: &Node, steps: usize) -> bool {
        let own = &self.entry.node;
        let is_same_document = own.path == node.path && own.document == node.document;
        is_same_document && self.steps <= steps && own.at[..self.steps] == node.at[..self.steps]
    }
}

impl Survey<'_> {
    pub fn revoke(&self, wish: &Wish, earlier: &Earlier<'_>) -> Result<Plan, String> {
        let access = &wish.access;
        let going = self.with_dependents(&wish.access);
        self.check_is_read(access)?;
        let obstacle = self.obstacle(access, WishKind::Revoke).or_else(|| self.dependent_obstacle(access));
        if let Some(problem) = obstacle
            && (!wish.skips_unreadable || going.is_empty())
        {
            return Err(hidden(&problem.sentence, access));
        }
        let mut plan = Plan { reads: BTreeSet::from([folded(&access.target), PERSON.to_owned()]), ..Plan::default() };
        if self.entries(access).is_empty() {
            plan.outcome.looked_at = self.looked_at(access);
            plan.outcome.is_file_missing = self.is_file_missing(access);
        }
        let mut removed = Vec::new();
        let mut leaving = Vec::new();
        for (target, entries) in going {
            let of = &entries[0].access;
            if entries.len() == self.entries(of).len() {
                plan.ended += 1;
                leaving.extend(&entries);
                if target != folded(&access.target) {
                    plan.outcome.implied.push(Wish { access: Access { target: of.target.clone(), ..access.clone() }, ..wish.clone() });
                }
            }
            removed.extend(entries);
        }
        for found in &removed {
            plan.changes(&found.node, &found.access.target, 0);
        }
        self.remove_all(&mut plan, &removed, earlier);
        let is_last = earlier.ended + plan.ended == self.count_accesses(&access.subject);
        leaving.into_iter().try_for_each(|found| self.add_leaver(&mut plan, found, is_last, wish))?;
        Ok(plan)
    }

    /// `Err`: the places skip this name, so the files may have entries that the survey lacks.
    pub fn check_is_read(&self, access: &Access) -> Result<(), String> {
        let scopes = self.places.scopes_of(access);
        if !scopes.is_empty() && scopes.iter().all(|(place, _)| !self.places.all[*place].is_person(&access.subject)) {
            return Err(format!("the places have {:?} in \"not_persons\", so Muster cannot find its entries", access.subject));
        }
        Ok(())
    }

    /// The entries of an access, and those that cannot stay without it, by folded target.
    pub fn with_dependents(&self, access: &Access) -> BTreeMap<String, Vec<&ScannedEntry>> {
        let revoked = folded(&access.target);
        let lost = self.dependents(&access.subject).filter(|(required, _)| self.is_lost(&access.subject, required, &revoked, &[]));
        let dependents = lost.flat_map(|(_, entries)| entries).filter(|found| folded(&found.access.target) != revoked);
        let mut removed: BTreeMap<String, Vec<&ScannedEntry>> = BTreeMap::new();
        for found in self.entries(access).iter().chain(dependents) {
            removed.entry(folded(&found.access.target)).or_default().push(found);
        }
        removed
    }

    /// Whether the person loses a target with the revoked one: each of its entries requires a target that is lost. An entry that requires
    /// its own target does not keep it. If the person lacks this link of the chain, the lists of the target show what it requires.
    fn is_lost(&self, subject: &str, target: &str, revoked: &str, chain: &[&str]) -> bool {
        if target == revoked || chain.contains(&target) || chain.len() > REQUIRED_MAX {
            return target == revoked;
        }
        let access = Access { subject: subject.to_owned(), target: target.to_owned() };
        let is_other = |required: &Option<String>| required.as_deref() != Some(target);
        let of_entries = self.entries(&access).iter().map(|found| self.place(found).required(&found.marks));
        let mut required: BTreeSet<Option<String>> = of_entries.filter(is_other).collect();
        if required.is_empty() {
            let mut scopes = self.places.scopes_of(&access);
            scopes.retain(|(place, marks)| self.nodes(&access).any(|node| node.place == *place && agree(&node.marks, marks)));
            required.extend(scopes.iter().map(|(place, marks)| self.places.all[*place].required(marks)).filter(is_other));
        }
        let chain = [chain, &[target]].concat();
        !required.is_empty() && required.iter().all(|one| one.as_ref().is_some_and(|one| self.is_lost(subject, one, revoked, &chain)))
    }

    /// Removes each emptied list or parent as a whole, and the other entries one by one.
    fn remove_all(&self, plan: &mut Plan, removed: &[&ScannedEntry], earlier: &Earlier<'_>) {
        let mut emptied = Vec::new();
        let mut counted = BTreeSet::new();
        for &entry in removed {
            let is_new = counted.insert((container(&entry.node, entry.node.at.len()), entry.position));
            if is_new && self.place(entry).shape != Shape::File {
                emptied.extend(self.count_removal(plan, entry, earlier));
            }
        }
        let goes_anyway = |node: &Node, steps: usize| emptied.iter().any(|outer| outer.contains(node, steps));

        for entry in removed {
            if !goes_anyway(&entry.node, entry.node.at.len()) {
                plan.remove(self.place(entry), entry, Removes::AnyAttributes);
            }
        }

        for &Emptied { entry, steps } in &emptied {
            if goes_anyway(&entry.node, steps - 1) {
                continue;
            }
            let place = self.place(entry);
            plan.push(&entry.node.path, removal_at(place, &entry.node, steps));
            if !place.is_below_person() {
                plan.closes.insert(folded(&entry.access.target));
            }
        }
    }

    /// Lowers the size of the entry's list. If the list then goes, it also lowers the size of its parent, and so on. Returns the outermost
    /// one that goes.
    fn count_removal<'s>(&self, plan: &mut Plan, entry: &'s ScannedEntry, earlier: &Earlier<'_>) -> Option<Emptied<'s>> {
        let mut outermost = None;
        for steps in (0..=entry.node.at.len()).rev() {
            let key = container(&entry.node, steps);
            let before = earlier.growth.get(&key).copied().unwrap_or_default();
            let growth = plan.growth.entry(key).or_default();
            *growth -= 1;

            let is_empty = entry.node.sizes[steps].checked_add_signed(before + *growth) == Some(0);
            if !is_empty || !self.goes_when_empty(entry, steps) {
                break;
            }
            outermost = Some(Emptied { entry, steps });
        }
        outermost
    }

    /// The top of a document always stays, also that of YAML inside a text. So does all that is above the person.
    fn goes_when_empty(&self, entry: &ScannedEntry, steps: usize) -> bool {
        let place = self.place(entry);
        let node = &entry.node;
        if !place.removes_empty || node.is_fragile {
            return false;
        }

        let is_top = steps == 0 || node.at[steps - 1] == Step::Key(YAML.to_owned());
        let is_above_person = steps < place.steps_to_person(node).unwrap_or(node.at.len());
        !is_top && !is_above_person
    }

    fn add_leaver(&self, plan: &mut Plan, found: &ScannedEntry, is_last: bool, wish: &Wish) -> Result<(), String> {
        let place = self.place(found);
        let node = &found.node;
        let Some(leavers) = place.leavers.filter(|leavers| is_last || !leavers.only_last) else { return Ok(()) };
        let leavers = &self.places.all[leavers.index];
        let (path, document) = file_beside(leavers, node, &found.marks)?;
        let at = at_beside(leavers, place, node, &found.marks)?;
        let is_there = self.beside(leavers.index, &found.access.subject).iter().any(|one| *one.node.path == *path && one.node.at == at);
        if is_there || wish.skips_unreadable && self.cannot_parse(&path) {
            return Ok(());
        }
        // A line moves with all its columns.
        let is_line = [place.format_of(&node.path), leavers.format_of(&path)] == [Some(Format::Lines); 2];
        let value = if is_line { found.item.clone() } else { found.access.subject.as_str().into() };
        let add = leavers.edit(document, at, Action::Add { value, by: None });
        plan.push(&path, Edit { create: true, any_case: true, order: place.order, ..add });
        Ok(())
    }

    /// Whether the target's list should exist, but no file has it.
    fn is_file_missing(&self, access: &Access) -> bool {
        let scopes = self.places.scopes_of(access);
        let is_explained = |scope: &(usize, _)| {
            let place = &self.places.all[scope.0];
            let is_named = !place.path.has_wildcard() && place.path.fill(&scope.1).is_ok();
            let may_lack_list = is_named || place.is_below_person() || place.removes_empty;
            place.path.has(SUBJECT)
                || may_lack_list && self.files(access, scope).next().is_some()
                || self.nodes(access).any(|node| node.place == scope.0 && agree(&node.marks, &scope.1))
        };
        !scopes.is_empty() && !scopes.iter().any(is_explained)
    }
}
