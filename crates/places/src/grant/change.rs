//! Gives an entry other attributes where it is.

use edits::{Action, Edit, Step};
use serde_json::Value;

use super::add::{addition, item};
use crate::form::Form;
use crate::offer::Offer;
use crate::place::{Place, Shape};
use crate::plan::{Plan, Removes, below};
use crate::scan::{Node, ScannedEntry};
use crate::survey::Survey;
use crate::text::{Marks, is_same};

impl Survey<'_> {
    /// Returns the marks of the entry afterwards. Takes the entries that it removes out of `others`.
    pub(super) fn change(
        &self,
        plan: &mut Plan,
        found: &ScannedEntry,
        offer: &Offer<'_>,
        others: &mut Vec<&ScannedEntry>,
    ) -> Result<Marks, String> {
        let place = offer.place;
        let node = &*found.node;
        let form = &offer.place.forms()[offer.form];
        // The names keep their spelling, and a line keeps its rest.
        let is_kept =
            |name: &String| name.starts_with('*') && offer.form == found.form || place.captures().any(|one| one.is_id && one.name == *name);
        let mut marks = node.marks.clone();
        marks.extend(offer.marks.clone());
        marks.extend(found.marks.clone().into_iter().filter(|(name, _)| is_kept(name)));
        let new = item(place, form, &marks, &node.path, found.item.as_str().unwrap_or_default())?;
        let twins: Vec<&ScannedEntry> = others.extract_if(.., |other| found.key.is_none() && std::ptr::eq(&*other.node, node)).collect();
        plan.changes(node, &found.access.target, -twins.len().cast_signed());
        let is_in_place = twins.is_empty() && offer.form == found.form && !form.pairs().is_empty();
        match (&place.shape, &found.key) {
            (Shape::Pair(key, _), Some(old)) if key.fill(&marks).is_ok_and(|key| key == *old) => {
                set(plan, place, node, below(&node.at, old), form, Some(&found.item), &new);
            }
            _ if is_in_place && found.key.is_none() && place.template.is_none() => {
                let names = Form::Object(form.pairs().iter().filter(|(_, form)| form.captures().all(|one| one.is_id)).cloned().collect());
                if !names.has_id() {
                    return replace(plan, found, offer, new, marks);
                }
                let names = names.pairs_of(&found.item);
                set(plan, place, node, node.at.iter().cloned().chain([Step::Item(names)]).collect(), form, Some(&found.item), &new);
            }
            // With `by`, the editor changes only the values that differ.
            _ if is_in_place && found.key.is_none() => {
                plan.remove(place, found, Removes::AnyAttributes);
                plan.push(&node.path, addition(place, form, node.document, node.at.clone(), &marks, new)?);
            }
            _ => {
                twins.iter().for_each(|twin| plan.remove(place, twin, Removes::SameAttributes));
                return replace(plan, found, offer, new, marks);
            }
        }
        Ok(marks)
    }
}

fn replace(plan: &mut Plan, found: &ScannedEntry, offer: &Offer<'_>, new: Value, marks: Marks) -> Result<Marks, String> {
    let place = offer.place;
    let node = &found.node;
    plan.remove(place, found, Removes::SameAttributes);
    plan.push(&node.path, addition(place, &place.forms()[offer.form], node.document, node.at.clone(), &marks, new)?);
    Ok(marks)
}

/// Sets the values that differ. Other keys and comments stay.
fn set(plan: &mut Plan, place: &Place, node: &Node, at: Vec<Step>, form: &Form, old: Option<&Value>, new: &Value) {
    match old {
        Some(old) if is_same(old, new) => {}
        Some(old) if !form.pairs().is_empty() && old.is_object() && !edits::is_alias(old) => {
            for (key, form) in form.pairs() {
                set(plan, place, node, below(&at, key), form, old.get(key), &new[key]);
            }
        }
        _ => {
            // The editor replaces a list or a map only if the edit names it.
            let was = old.filter(|old| (old.is_array() || old.is_object()) && !edits::is_alias(old)).map(|old| Some(old.clone()));
            plan.push(&node.path, Edit { was, ..place.edit(node.document, at, Action::Set(new.clone())) });
        }
    }
}
