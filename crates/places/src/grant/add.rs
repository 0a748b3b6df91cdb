//! Adds a new entry: chooses its list, creates the person's record, and takes the person out of the leavers.

use edits::{Action, Edit, Format, Order, Step, folded};
use serde_json::Value;

use crate::form::{Form, MERGE, has_alias};
use crate::offer::{Offer, missing};
use crate::place::{Place, Shape};
use crate::plan::{PERSON, Plan, Removes, at_beside, below, file_beside, shown};
use crate::scan::{Node, ScannedEntry};
use crate::sources::new_path;
use crate::survey::Survey;
use crate::text::{Marks, Mode, SUBJECT, agree};
use crate::{Access, Attributes, lines};

impl<'s> Survey<'s> {
    /// Returns the place and the marks of the new entry.
    pub(super) fn add(
        &self,
        plan: &mut Plan,
        access: &Access,
        offers: &[Offer<'s>],
        given: &Attributes,
    ) -> Result<(&'s Place, Marks), String> {
        let (offer, node) = self.choose(access, offers)?.ok_or_else(|| self.no_list(access, offers[0].role().as_ref()))?;
        let place = offer.place;
        let form = &offer.place.forms()[offer.form];
        if place.shape == Shape::File {
            return Err(format!("{}: a grant must bring the content of this file", node.path));
        }
        // Names keep the spelling that the files have.
        let mut marks = offer.marks.clone();
        marks.extend(self.entries(access).first().map(|found| (SUBJECT.to_owned(), found.access.subject.as_str().into())));
        marks.extend(node.marks.clone());
        let rest = place.at[node.ends.len()..].iter().map(|way| way.fill(&marks).map_err(|name| missing(&name, &marks)));
        let at = node.at.iter().cloned().map(Ok).chain(rest).collect::<Result<Vec<_>, _>>()?;
        let is_in_resource = place.format_of(&node.path) == Some(Format::Hcl) && at.first() == Some(&Step::Key("resource".to_owned()));
        let is_object = matches!(place.shape, Shape::Item(_)) && !form.pairs().is_empty();
        if is_in_resource && is_object && !node.is_list && place.template.is_none() {
            return Err(format!(
                "{}: {} is missing and may be a block; blocks can be changed and removed, but not added",
                node.path,
                edits::place(&at)
            ));
        }
        // An entry that moves to the list of another role keeps the rest of its line, or its other keys.
        let moved = self.entries(access).iter().find(|found| found.node.place == place.index && found.form == offer.form);
        marks.extend(moved.iter().flat_map(|found| found.marks.clone()).filter(|(name, _)| name.starts_with('*')));
        let mut value = item(place, form, &marks, &node.path, &node.neighbour)?;
        if let (Some(new), Some(old)) = (value.as_object_mut(), moved.and_then(|found| found.item.as_object())) {
            for (key, kept) in old.iter().filter(|(key, kept)| *key != MERGE && !has_alias(kept) && place.template.is_none()) {
                new.entry(key).or_insert_with(|| kept.clone());
            }
        }
        let create = place.template.as_ref().map_or(!node.is_list, |template| template.create);
        // A new list is the same for all who plan it, but the person's own parent or file could get two spellings.
        if place.is_below_person() && !node.is_list {
            plan.writes.insert(PERSON.to_owned());
        }
        plan.changes(&Node { at: at.clone(), ..node.clone() }, &access.target, 1);
        plan.push(&node.path, Edit { create, ..addition(place, form, node.document, at, &marks, value)? });
        self.add_record(plan, place, &node, &marks, given)?;
        let leavers = place.leavers.iter().flat_map(|leavers| self.beside(leavers.index, &access.subject));
        for leaver in leavers {
            let shared = self.place(leaver).at.iter().zip(&place.at).take_while(|(a, b)| a == b).count().min(node.ends.len());
            let start = |node: &Node| node.at[..shared.checked_sub(1).map_or(0, |last| node.ends[last])].to_vec();
            let is_here = || leaver.node.path == node.path && leaver.node.document == node.document && start(&leaver.node) == start(&node);
            // A line of leavers may have older attributes than the grant.
            let mut ids = leaver.marks.clone();
            ids.retain(|name, _| place.target.has(name) || leaver.node.marks.contains_key(name));
            if agree(&ids, &marks) && (self.place(leaver).has_own_path || is_here()) {
                plan.writes.insert(PERSON.to_owned());
                plan.remove(self.place(leaver), leaver, Removes::AnyAttributes);
            }
        }
        Ok((place, marks))
    }

    /// The offer whose list exists, or else the one with the fewest steps to create. `None`: no place of these offers has the target.
    pub(super) fn choose<'o>(&self, access: &Access, offers: &'o [Offer<'s>]) -> Result<Option<(&'o Offer<'s>, Node)>, String> {
        let fits = |offer: &Offer<'_>, node: &Node| node.place == offer.place.index && agree(&node.marks, &offer.marks);
        let mut found: Vec<(&Offer<'_>, &Node)> =
            offers.iter().flat_map(|offer| self.nodes(access).filter(|node| fits(offer, node)).map(move |node| (offer, node))).collect();
        // A target that has a list for one role may get the list for another role beside it, but only in the same place.
        let siblings: Vec<&Node> =
            if found.is_empty() { self.nodes(access).filter(|node| self.is_of(node, access)).collect() } else { Vec::new() };
        for sibling in siblings.iter().filter(|sibling| offers.iter().any(|offer| offer.place.index == sibling.place)) {
            for node in self.nodes_in(&sibling.path).into_iter().flatten().filter(|node| node.place == sibling.place) {
                found.extend(offers.iter().filter(|offer| fits(offer, node)).map(|offer| (offer, node)));
            }
        }
        let now = self.entries(access).first().map(|found| &found.node.path);
        let rank = |(offer, node): &(&Offer<'_>, &Node)| {
            let names = node.marks.keys().filter(|name| *name == SUBJECT || offer.place.target.has(name)).count();
            let is_of_target = self.is_of(node, access);
            (
                !node.is_list,
                !is_of_target,
                names == 0,
                offer.place.index,
                usize::MAX - node.ends.len(),
                now != Some(&node.path),
                node.at.len(),
            )
        };
        found.sort_by_key(rank);
        if let Some(first @ (offer, node)) = found.first() {
            let twin = found.iter().find(|other| rank(other) == rank(first) && !std::ptr::eq(other.1, *node));
            let next_is_person = offer.place.at.get(node.ends.len()).is_some_and(|way| way.has(SUBJECT));
            let twin = if node.is_list || next_is_person { None } else { twin };
            return match twin {
                Some(_) if offer.place.template.is_some() => Ok(Some((offer, Node { document: None, ..(*node).clone() }))),
                Some((_, twin)) => Err(format!(
                    "the target {:?} has no list yet, and {} is not its only possible location: {} is another; add an empty list by hand",
                    access.target,
                    shown(node),
                    twin.document.map_or_else(|| shown(twin), |number| format!("document {number} of {}", twin.path))
                )),
                None => Ok(Some((offer, (*node).clone()))),
            };
        }
        let folder = |path: &str| path.rsplit_once('/').map(|(folder, _)| folder.to_owned());
        Ok(offers.iter().filter(|offer| offer.place.wild_steps() == 0).find_map(|offer| {
            let place = offer.place;
            let path = new_path(offer.place, &offer.marks)?;
            let has_role_in_path = place.role.is_some() || place.path.captures().any(|capture| !capture.is_id);
            // The file of another place counts only if both places have the same folders, and show the target by the path alone.
            let is_by_path = |place: &Place| place.needed_steps() == 0 && place.path.captures().any(|capture| capture.is_id);
            let is_like = |other: &Place| is_by_path(place) && is_by_path(other) && folder(&other.pattern) == folder(&place.pattern);
            let is_near = |sibling: &Node| is_like(&self.places.all[sibling.place]) && folder(&sibling.path) == folder(&path);
            let is_beside = has_role_in_path && siblings.iter().any(|sibling| sibling.place == place.index || is_near(sibling));
            let may_create = place.template.is_some() || (place.path.has(SUBJECT) || is_beside) && self.nodes_in(&path).is_none();
            let document = place.template.as_ref().and_then(|template| template.document);
            may_create.then(|| (offer, Node { place: place.index, path: path.into(), document, ..Node::default() }))
        }))
    }

    fn no_list(&self, access: &Access, role: Option<&Value>) -> String {
        self.wrong_role(access, role).unwrap_or_else(|| {
            let broken = self.broken_file(access).map(|problem| format!("; {}", problem.sentence)).unwrap_or_default();
            format!(
                "no file has a list for this grant of the target {:?}; Muster looked at {}{broken}",
                access.target,
                self.looked_at(access)
            )
        })
    }

    fn is_of(&self, node: &Node, access: &Access) -> bool {
        self.places.all[node.place].target.fill(&node.marks).is_ok_and(|target| folded(&target) == folded(&access.target))
    }

    fn add_record(&self, plan: &mut Plan, place: &Place, node: &Node, marks: &Marks, given: &Attributes) -> Result<(), String> {
        let Some((records, form)) = place.record.as_ref().map(|(records, form)| (&self.places.all[*records], form)) else { return Ok(()) };
        let subject = marks.get(SUBJECT).and_then(Value::as_str).unwrap_or_default();
        let is_there = |found: &&ScannedEntry| agree(&found.marks, marks) && (records.has_own_path || found.node.path == node.path);
        if self.beside(records.index, subject).iter().any(is_there) {
            return Ok(());
        }
        let mut all: Marks = given.clone().into_iter().filter(|(_, value)| !value.is_null()).collect();
        all.extend(marks.clone());
        let lacks = |name: String| format!("attributes.{name} is missing; {subject:?} has no record in {} yet", records.show(&all));
        let value = form.fill(&all).map_err(lacks)?;
        let (path, document) = file_beside(records, node, &all).map_err(|why| format!("{why} for a record"))?;
        let at = at_beside(records, place, node, &all)?;
        let edits = match (&records.shape, value) {
            (Shape::File, Value::Object(pairs)) => {
                pairs.into_iter().map(|(key, value)| records.edit(None, below(&at, &key), Action::Set(value))).collect()
            }
            (_, value) => vec![addition(records, &records.forms()[0], document, at, &all, value)?],
        };
        edits.into_iter().for_each(|edit| plan.push(&path, Edit { create: true, ..edit }));
        plan.writes.insert(PERSON.to_owned());
        Ok(())
    }
}

/// A new item, or the value of a new key. Refuses one that the reader would take for another person or target.
pub(super) fn item(place: &Place, form: &Form, marks: &Marks, path: &str, neighbour: &str) -> Result<Value, String> {
    let separators = lines::separators(place.forms());
    let (value, mode) = match form {
        Form::Text(text) if place.template.is_none() && place.format_of(path) == Some(Format::Lines) => {
            (lines::fill(text, marks, neighbour, &separators).map(Value::from), Mode::Line(&separators))
        }
        _ => (form.fill(marks), Mode::Value),
    };
    let value = value.map_err(|name| missing(&name, marks))?;
    let read = form.matches(&value, &Marks::new(), mode).into_iter().next().map(|mut read| {
        read.retain(|name, _| !name.starts_with('*'));
        read
    });
    if place.template.is_none() && !read.is_some_and(|read| agree(&read, marks)) {
        return Err(format!("{path}: the entry {value} would be read with other values; a name or an attribute contains a separator"));
    }
    Ok(value)
}

/// The edit that puts an entry into the list or map at `at`.
pub(super) fn addition(
    place: &Place,
    form: &Form,
    document: Option<usize>,
    at: Vec<Step>,
    marks: &Marks,
    value: Value,
) -> Result<Edit, String> {
    if let Shape::Pair(key, _) = &place.shape {
        let key = key.fill(marks).map_err(|name| missing(&name, marks))?;
        let set = place.edit(document, below(&at, &key), Action::Set(value));
        return Ok(Edit { was: Some(None), order: place.order.or(Some(Order::Kept)), ..set });
    }
    let by = place.template.as_ref().and_then(|template| template.by.clone()).or(form.by().map(str::to_owned));
    Ok(Edit { order: place.order, ..place.edit(document, at, Action::Add { value, by }) })
}
