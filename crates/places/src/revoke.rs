//! Plans a revoke.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use edits::{Action, Edit, Step, folded};

use crate::place::{Shape, Way, YAML};
use crate::plan::{PERSON, Plan, at_beside, container, hidden};
use crate::scan::{Found, Node};
use crate::survey::Survey;
use crate::text::{SUBJECT, agree};
use crate::{Access, Wish};

/// What earlier wishes do to the files that the survey has read.
pub(crate) struct Earlier<'e> {
    pub growth: &'e HashMap<String, isize>,
    /// The number of this person's accesses that they end.
    pub ended: usize,
}

impl Survey<'_> {
    pub fn revoke(&self, wish: &Wish, earlier: &Earlier<'_>) -> Result<Plan, String> {
        let access = &wish.access;
        if let Some(problem) = self.obstacle(access, true).or_else(|| self.dependent_obstacle(access)) {
            return Err(hidden(&problem.sentence, wish));
        }
        let mut plan = Plan { reads: BTreeSet::from([folded(&access.target), PERSON.to_owned()]), ..Plan::default() };
        if self.entries(access).is_empty() {
            plan.outcome.looked_at = self.looked_at(access);
            plan.outcome.is_file_missing = self.is_file_missing(access);
        }
        let mut removed = Vec::new();
        let mut leaving = Vec::new();
        for (target, entries) in self.with_dependents(access) {
            let (of, is_own) = (&entries[0].access, target == folded(&access.target));
            let left: Vec<&Found> = self.entries(of).iter().copied().filter(|found| !has(&entries, found)).collect();
            if !is_own {
                let access = Access { subject: access.subject.clone(), target: of.target.clone() };
                plan.outcome.implied.push(Wish { access, attributes: self.attributes(&left) });
            }
            if left.is_empty() {
                plan.ended += 1;
                leaving.extend(&entries);
            }
            removed.extend(entries);
        }
        for found in &removed {
            plan.changes(&found.node, &found.access.target, 0);
        }
        self.remove_all(&mut plan, &removed, earlier);
        let is_last = earlier.ended + plan.ended == self.count_accesses(&access.subject);
        leaving.into_iter().try_for_each(|found| self.add_leaver(&mut plan, found, is_last))?;
        Ok(plan)
    }

    /// The entries of an access, and those that cannot stay without it, by folded target.
    fn with_dependents(&self, access: &Access) -> BTreeMap<String, Vec<&Found>> {
        let mut removed: BTreeMap<String, Vec<&Found>> = BTreeMap::new();
        let mut open: Vec<&Found> = self.entries(access).iter().chain(self.dependents(access)).rev().copied().collect();
        while let Some(found) = open.pop() {
            let entries = removed.entry(folded(&found.access.target)).or_default();
            if !has(entries, found) {
                entries.push(found);
                if entries.len() == self.entries(&found.access).len() {
                    open.extend(self.dependents(&found.access));
                }
            }
        }
        removed
    }

    fn remove_all(&self, plan: &mut Plan, removed: &[&Found], earlier: &Earlier<'_>) {
        // For each entry that empties its list: the number of steps to the outermost list or parent that goes.
        let mut emptied: Vec<(&Found, usize)> = Vec::new();
        let mut counted = BTreeSet::new();
        for found in removed.iter().filter(|found| counted.insert((container(&found.node, found.node.at.len()), found.position))) {
            let (place, node) = (self.place(found), &found.node);
            let person = place.at.iter().position(|way: &Way| way.has(SUBJECT)).map_or(node.at.len(), |step| node.ends[step]);
            let mut outermost = None;
            for steps in (0..=node.at.len()).rev().filter(|_| place.shape != Shape::File) {
                let key = container(node, steps);
                let before = earlier.growth.get(&key).copied().unwrap_or_default();
                let growth = plan.growth.entry(key).or_default();
                *growth -= 1;
                let is_empty = node.sizes[steps].checked_add_signed(before + *growth) == Some(0);
                if !place.removes_empty
                    || !is_empty
                    || node.is_fragile
                    || steps < person.max(1)
                    || node.at[steps - 1] == Step::Key(YAML.to_owned())
                {
                    break;
                }
                outermost = Some(steps);
            }
            emptied.extend(outermost.map(|steps| (*found, steps)));
        }
        let goes_with = |node: &Node, steps: usize, (outer, end): &(&Found, usize)| {
            *end <= steps
                && outer.node.path == node.path
                && outer.node.document == node.document
                && outer.node.at[..*end] == node.at[..*end]
        };
        for found in removed.iter().filter(|found| !emptied.iter().any(|outer| goes_with(&found.node, found.node.at.len(), outer))) {
            plan.remove(self.place(found), found, true);
        }
        for (found, steps) in emptied.iter().filter(|(found, steps)| !emptied.iter().any(|outer| goes_with(&found.node, steps - 1, outer)))
        {
            let (place, node) = (self.place(found), &found.node);
            let edit = match &node.at[steps - 1] {
                Step::Key(_) => place.edit(node.document, node.at[..*steps].to_vec(), Action::Unset),
                Step::Item(pairs) => {
                    place.edit(node.document, node.at[..steps - 1].to_vec(), Action::Remove { value: pairs.clone().into(), by: None })
                }
            };
            plan.push(&node.path, edit);
            if !place.is_below_person() {
                plan.closes.insert(folded(&found.access.target));
            }
        }
    }

    fn add_leaver(&self, plan: &mut Plan, found: &Found, is_last: bool) -> Result<(), String> {
        let (place, node) = (self.place(found), &found.node);
        let Some((leavers, _)) = place.leavers.filter(|(_, only_last)| is_last || !only_last) else { return Ok(()) };
        let at = at_beside(&self.places.all[leavers], place, node, &found.marks)?;
        if !self.beside(leavers, &found.access.subject).iter().any(|leaver| leaver.node.path == node.path && leaver.node.at == at) {
            let add = place.edit(node.document, at, Action::Add { value: found.access.subject.as_str().into(), by: None });
            plan.push(&node.path, Edit { create: true, any_case: true, order: place.order, ..add });
        }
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

fn has(entries: &[&Found], found: &Found) -> bool {
    entries.iter().any(|entry| std::ptr::eq(*entry, found))
}
