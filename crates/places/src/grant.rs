//! Plans a grant: which entries stay, change or go, and which targets it requires.

mod add;
mod change;
mod role;

use std::collections::BTreeSet;

use edits::folded;
use serde_json::Value;

use crate::offer::Offer;
use crate::place::Place;
use crate::plan::{PERSON, Plan, Removes, hidden, shown};
use crate::scan::ScannedEntry;
use crate::survey::{Survey, WishKind};
use crate::text::{Marks, ROLE, agree, is_same};
use crate::{Access, Attributes, Wish};

/// Most targets that one grant may require. A longer chain is a cycle that makes ever longer names.
pub(crate) const REQUIRED_MAX: usize = 30;

/// A grant, compared with the entries of its access.
struct Compared<'s> {
    /// The attributes of the entry afterwards.
    wanted: Attributes,
    /// The entry that already has them.
    keeper: Option<&'s ScannedEntry>,
    /// The entries with another role or another value of an attribute.
    others: Vec<&'s ScannedEntry>,
}

impl<'s> Survey<'s> {
    fn compare(&self, access: &Access, attributes: &Attributes) -> Result<Compared<'s>, String> {
        let mut wanted = self.places.entry_attributes(access, attributes)?;
        let entries = self.entries(access);
        if let Some(ScannedEntry { node, item, .. }) = entries.iter().find(|found| found.is_misfit) {
            return Err(format!(
                "{}: the list already has {item}, which differs from the entry_template; change or remove it first",
                shown(node)
            ));
        }
        let keeps_role = !attributes.contains_key(ROLE);
        let has_unwanted = |found: &ScannedEntry| found.attributes.keys().any(|name| attributes.get(name).is_some_and(Value::is_null));
        if keeps_role && wanted.is_empty() && !entries.iter().any(|found| has_unwanted(found)) {
            return Ok(Compared { wanted, keeper: entries.first().copied(), others: Vec::new() });
        }
        if keeps_role && let Some(role) = self.attributes(entries).and_then(|mut now| now.remove(ROLE)) {
            wanted.insert(ROLE.to_owned(), role);
        }
        let has_role = |found: &ScannedEntry| match (found.attributes.get(ROLE), wanted.get(ROLE)) {
            (Some(has), Some(wanted)) => is_same(has, wanted),
            (has, wanted) => has.is_none() && wanted.is_none_or(|role| role == ""),
        };
        let has = |found: &ScannedEntry, name: &str, value: &Value| found.attributes.get(name).map(|has| is_same(has, value));
        let has_all = |found: &ScannedEntry| wanted.iter().all(|(name, value)| has(found, name, value).unwrap_or(value == ""));
        let differs = |found: &ScannedEntry| {
            !has_role(found) || has_unwanted(found) || wanted.iter().any(|(name, value)| has(found, name, value) == Some(false))
        };
        let keeper = entries.iter().copied().find(|found| !differs(found) && has_all(found));
        let others = entries.iter().copied().filter(|found| differs(found)).collect();
        Ok(Compared { wanted, keeper, others })
    }

    /// Whether an entry with another role stays, because the place of the wanted entry requires it.
    fn stays(&self, other: &ScannedEntry, place: &Place) -> bool {
        place.requires_own_target() && !self.place(other).requires_own_target()
    }

    pub fn has_grant(&self, access: &Access, attributes: &Attributes) -> Result<(), String> {
        let Compared { keeper, others, .. } = self.compare(access, attributes)?;
        let other = match keeper {
            Some(keeper) => others.iter().find(|other| !self.stays(other, self.place(keeper))),
            None => others.first().or(self.entries(access).first()),
        };
        match (other, keeper, self.broken_file(access)) {
            (Some(other), ..) => Err(format!(
                "{} has {:?} with the attributes {}",
                shown(&other.node),
                access.subject,
                Value::from(other.attributes.clone())
            )),
            (None, Some(_), _) => Ok(()),
            (None, None, Some(problem)) => Err(problem.sentence.clone()),
            (None, None, None) => Err(format!("{} has no entry of {:?}", self.looked_at(access), access.subject)),
        }
    }

    pub fn grant(&self, wish: &Wish, attributes: &Attributes) -> Result<Plan, String> {
        let access = &wish.access;
        let mut plan = Plan { reads: BTreeSet::from([folded(&access.target), PERSON.to_owned()]), ..Plan::default() };
        let Compared { wanted, keeper, mut others } = self.compare(access, attributes)?;
        let (place, marks) = match keeper {
            Some(keeper) => (self.place(keeper), keeper.marks.clone()),
            None => {
                self.refuse_hidden(access)?;
                let entries = self.entries(access);
                let mut kept = self.attributes(entries).unwrap_or_default();
                // An empty cell of a line is no attribute, but the changed line needs it.
                let cells = entries
                    .iter()
                    .filter(|found| found.item.is_string())
                    .flat_map(|found| self.place(found).forms()[found.form].captures());
                for cell in cells.filter(|cell| !cell.is_id && cell.name != ROLE) {
                    kept.entry(&cell.name).or_insert_with(|| "".into());
                }
                kept.retain(|name, _| !attributes.contains_key(name));
                let offers = self.places.offers(access, &wanted, &kept).map_err(String::from);
                let offers = offers.map_err(|why| self.wrong_role(access, wanted.get(ROLE)).unwrap_or(why));
                let needs_role = entries.is_empty() && !attributes.contains_key(ROLE);
                let offers = if needs_role { self.offers_without_role(access, offers, &wanted, &kept) } else { offers }?;
                match changeable(entries, &offers) {
                    Some((found, offer)) => {
                        others.retain(|other| !std::ptr::eq(*other, found));
                        (offer.place, self.change(&mut plan, found, offer, &mut others)?)
                    }
                    None => self.add(&mut plan, access, &offers, attributes)?,
                }
            }
        };
        for other in others.iter().filter(|other| !self.stays(other, place)) {
            plan.changes(&other.node, &access.target, -1);
            plan.remove(self.place(other), other, Removes::SameAttributes);
        }
        let mut open = vec![(place, marks)];
        if place.requires_own_target() {
            let mut base =
                self.entries(access).iter().filter(|found| self.stays(found, place)).map(|found| (self.place(found), found.marks.clone()));
            open.push(base.next().map_or_else(|| self.add_required(&mut plan, access, attributes).map(|(entry, _)| entry), Ok)?);
        }
        self.require(&mut plan, access, attributes, open)?;
        Ok(plan)
    }

    fn refuse_hidden(&self, access: &Access) -> Result<(), String> {
        self.obstacle(access, WishKind::Grant).map_or(Ok(()), |problem| Err(hidden(&problem.sentence, access)))
    }

    /// Adds the person to the targets that these entries require, and to those that they require.
    fn require(&self, plan: &mut Plan, access: &Access, attributes: &Attributes, mut open: Vec<(&'s Place, Marks)>) -> Result<(), String> {
        let known = plan.reads.len();
        while let Some((place, marks)) = open.pop() {
            let Some(Ok(target)) = place.requires.as_ref().map(|required| required.fill(&marks)) else { continue };
            if !plan.reads.insert(folded(&target)) {
                continue;
            }
            if plan.reads.len() > known + REQUIRED_MAX {
                return Err(format!("the target {:?} requires more than {REQUIRED_MAX} other targets; check \"requires\"", access.target));
            }
            let required = Access { subject: access.subject.clone(), target };
            open.extend(self.entries(&required).iter().map(|found| (self.place(found), found.marks.clone())));
            if self.entries(&required).is_empty() {
                let (entry, written) = self.add_required(plan, &required, attributes).map_err(|why| {
                    format!("the target {:?} requires the target {:?}, so grant that first: {why}", access.target, required.target)
                })?;
                open.push(entry);
                plan.outcome.implied.push(Wish { access: required, attributes: Some(written), skips_unreadable: false });
            }
        }
        Ok(())
    }

    /// Adds an entry that no request has asked for.
    fn add_required(&self, plan: &mut Plan, access: &Access, given: &Attributes) -> Result<((&'s Place, Marks), Attributes), String> {
        self.refuse_hidden(access)?;
        let mut kept = given.clone();
        kept.retain(|name, value| name != ROLE && !value.is_null());
        let wanted = Attributes::new();
        let plain = self.places.offers(access, &wanted, &kept).map_err(String::from).and_then(|mut offers| {
            offers.retain(|offer| !offer.place.requires_own_target());
            if offers.is_empty() { Err(format!("no place has the plain members of {:?}", access.target)) } else { Ok(offers) }
        });
        let offers = self.offers_without_role(access, plain, &wanted, &kept)?;
        let (place, marks) = self.add(plan, access, &offers, given)?;
        let written = place.attributes(&marks);
        Ok(((place, marks), written))
    }
}

/// An entry that can get the wanted attributes where it is. Its present form comes first.
fn changeable<'s, 'o>(entries: &[&'s ScannedEntry], offers: &'o [Offer<'s>]) -> Option<(&'s ScannedEntry, &'o Offer<'s>)> {
    entries.iter().find_map(|found| {
        let here = offers.iter().filter(|offer| offer.place.index == found.node.place && agree(&offer.marks, &found.node.marks));
        here.min_by_key(|offer| offer.form != found.form).map(|offer| (*found, offer))
    })
}
