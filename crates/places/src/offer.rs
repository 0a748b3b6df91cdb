//! Finds the places and forms that can hold a grant, without the files.

use serde_json::Value;

use crate::form::Form;
use crate::place::{Place, Template};
use crate::text::{Capture, Marks, ROLE, SUBJECT, is_same, scalar};
use crate::unfit::AttributeFault::{Invalid, Missing, NotStored};
use crate::{Access, Attributes, Places, Unfit};

/// A way to write a grant.
pub(crate) struct Offer<'p> {
    pub place: &'p Place,
    /// The number of the form.
    pub form: usize,
    /// The ids, and the attributes that the entry or its location has.
    pub marks: Marks,
}

impl Offer<'_> {
    pub fn role(&self) -> Option<Value> {
        self.place.attributes(&self.marks).remove(ROLE)
    }
}

/// Whether a new person who names no role may get this one, although there are others.
pub(crate) fn is_member(role: &str) -> bool {
    matches!(role, "member" | "members")
}

pub(crate) fn missing(name: &str, marks: &Marks) -> String {
    without_value(name, marks).sentence
}

fn without_value(name: &str, marks: &Marks) -> Unfit {
    if marks.contains_key(name) {
        Unfit::of(name, Invalid, format!("attributes.{name} is not a text, a number or a boolean"))
    } else {
        Unfit::of(name, Missing, format!("attributes.{name} is missing; the partition of this target stores it with the person"))
    }
}

impl Places {
    /// Checks a grant without the files: a place can have its target, its role is known, no attribute is missing, and each attribute has a
    /// place. The attributes of a `record` are needed only for a new record, so [`write`](Self::write) checks them.
    pub fn check_grant(&self, access: &Access, attributes: &Attributes) -> Result<(), Unfit> {
        if !self.needs_texts() {
            return Ok(());
        }
        let wanted = self.entry_attributes(access, attributes)?;
        let kept = Attributes::new();
        self.offers(access, &wanted, &kept).map(drop).or_else(|why| {
            // Only the files show which places have the target, and so whether a role is its only one.
            let is_only = |role: &str| self.scopes_of(access).iter().any(|(place, _)| self.all[*place].roles() == [role]);
            let fits = |role: &str| (is_member(role) || is_only(role)) && self.offers_as(access, role, &wanted, &kept).is_ok();
            if !attributes.contains_key(ROLE) && self.roles(access).into_iter().any(fits) { Ok(()) } else { Err(why) }
        })
    }

    /// Whether a place of the target takes this name as a person.
    pub fn allows_name(&self, access: &Access) -> bool {
        self.scopes_of(access).iter().any(|(place, _)| self.all[*place].is_person(&access.subject))
    }

    /// Whether a place can have a target of this name.
    pub fn can_have(&self, target: &str) -> bool {
        !self.scopes_of(&Access { subject: String::new(), target: target.to_owned() }).is_empty()
    }

    /// Whether the same places can have these two targets.
    pub fn have_same_places(&self, target: &str, other: &str) -> bool {
        let has = |place: &Place, target: &str| !place.marks_of(&Access { subject: String::new(), target: target.to_owned() }).is_empty();
        self.places().all(|place| has(place, target) == has(place, other))
    }

    /// Like [`check_grant`](Self::check_grant), for a person who has the access. The entry keeps the attributes that the grant does not name.
    pub fn check_change(&self, access: &Access, attributes: &Attributes) -> Result<(), Unfit> {
        let wanted = self.entry_attributes(access, attributes)?;
        let unnamed = self.places().flat_map(Place::captures).filter(|capture| !capture.is_id && !attributes.contains_key(&capture.name));
        let kept = unnamed.map(|capture| (capture.name.clone(), capture.choices.first().cloned().unwrap_or_default().into())).collect();
        // Without a role, only the files show which form the entry has.
        if attributes.contains_key(ROLE) { self.offers(access, &wanted, &kept).map(drop) } else { Ok(()) }
    }

    /// The offers for a role that Muster has chosen. A place that takes every role does not get it.
    pub(crate) fn offers_as(&self, access: &Access, role: &str, wanted: &Attributes, kept: &Attributes) -> Result<Vec<Offer<'_>>, Unfit> {
        let mut wanted = wanted.clone();
        wanted.insert(ROLE.to_owned(), role.into());
        let mut offers = self.offers(access, &wanted, kept)?;
        offers.retain(|offer| offer.place.roles().contains(&role) && !offer.place.requires_own_target());
        if offers.is_empty() { Err(without_value(ROLE, &Marks::new())) } else { Ok(offers) }
    }

    /// The attributes of a grant that belong to its entry. `Err`: one of them has no place.
    pub(crate) fn entry_attributes(&self, access: &Access, attributes: &Attributes) -> Result<Attributes, Unfit> {
        let scopes = self.scopes_of(access);
        if scopes.is_empty() {
            return Err(Unfit::general(format!("no place of this partition can have the target {:?}", access.target)));
        }
        if !self.allows_name(access) {
            return Err(Unfit::general(format!("{:?} is no person: the places have this name in \"not_persons\"", access.subject)));
        }
        let mut wanted = Attributes::new();
        for (name, value) in attributes.iter().filter(|(_, value)| !value.is_null()) {
            let in_record = |place: &Place| place.record.as_ref().is_some_and(|(_, form)| form.has(name));
            if scopes.iter().any(|(place, _)| self.all[*place].has_attribute(name)) {
                wanted.insert(name.clone(), value.clone());
            } else if let Some(Template { value: entry, .. }) = &self.all[0].template {
                // A caller may send back the whole entry, as `GET /accesses` shows it.
                if entry.get(name) != Some(value) {
                    return Err(Unfit::of(
                        name,
                        NotStored,
                        format!(
                            "attributes.{name} has no place in the entries of this partition; leave it out, or ask an operator to add \
                         {{attributes.{name}}} to the partition's entry_template"
                        ),
                    ));
                }
            } else if !self.places().any(in_record) {
                return Err(Unfit::of(
                    name,
                    NotStored,
                    format!(
                        "attributes.{name} has no place in the entries of the target {:?}; leave it out, or ask an operator to add {{{name}}} \
                     to the partition's places",
                        access.target
                    ),
                ));
            }
        }
        Ok(wanted)
    }

    /// The ways to write an entry with the `wanted` attributes, in the order of the places. `kept` has values for other attributes.
    pub(crate) fn offers(&self, access: &Access, wanted: &Attributes, kept: &Attributes) -> Result<Vec<Offer<'_>>, Unfit> {
        let mut offers = Vec::new();
        let mut lacks = None;
        let mut has_role = false;
        let role = wanted.get(ROLE);
        for (place, ids) in self.scopes_of(access).into_iter().map(|(place, ids)| (&self.all[place], ids)) {
            for (number, form) in place.forms().iter().enumerate().filter(|(_, form)| place.takes_role(form, role)) {
                has_role = true;
                let has = |name: &str| place.location().chain(form.captures()).any(|capture| capture.name == *name);
                let mut marks: Marks =
                    kept.iter().chain(wanted).filter(|(name, _)| has(name)).map(|(n, v)| (n.clone(), v.clone())).collect();
                marks.extend(ids.clone());
                if let Some(name) = wanted.keys().find(|name| *name != ROLE && !has(name)) {
                    lacks.get_or_insert(Unfit::of(
                        name,
                        NotStored,
                        format!("attributes.{name} has no place in an entry with this role; leave it out"),
                    ));
                } else if let Some(problem) = place.lacks(form, &marks) {
                    lacks.get_or_insert(problem);
                } else {
                    offers.push(Offer { place, form: number, marks });
                }
            }
        }
        let known = self.roles(access).join(", ");
        match (role, lacks) {
            _ if !offers.is_empty() => Ok(offers),
            (_, Some(problem)) if has_role => Err(problem),
            (Some(role), _) => Err(Unfit::of(
                ROLE,
                Invalid,
                format!("the role {role} is unknown for the target {:?}; the known roles are: {known}", access.target),
            )),
            (None, _) if known.is_empty() => Err(without_value(ROLE, &Marks::new())),
            (None, _) => Err(Unfit::of(
                ROLE,
                Missing,
                format!("attributes.role is missing; the known roles of the target {:?} are: {known}", access.target),
            )),
        }
    }

    /// The role of a new person who names none. `None`: there is none, or it depends on which file has the target.
    pub fn default_role(&self, access: &Access) -> Option<&str> {
        let mut places: Vec<&Place> = self.scopes_of(access).iter().map(|(place, _)| &self.all[*place]).collect();
        places.retain(|place| !place.requires_own_target());
        let named: Vec<&str> = places.iter().copied().flat_map(Place::roles).collect();
        let role = named.iter().copied().find(|role| is_member(role) || named.iter().all(|other| other == role))?;
        let gives_role = |place: &&Place| {
            let has_role_beside = places.iter().any(|other| other.roles().contains(&role) && other.has_each_target_of(place));
            has_role_beside && !place.roles().is_empty() && !place.forms().iter().any(|form| place.takes_role(form, None))
        };
        places.iter().all(gives_role).then_some(role)
    }

    /// The roles that the places of the target name.
    pub fn roles(&self, access: &Access) -> Vec<&str> {
        let mut roles = Vec::new();
        for role in self.scopes_of(access).iter().flat_map(|(place, _)| self.all[*place].roles()) {
            if !roles.contains(&role) {
                roles.push(role);
            }
        }
        roles
    }
}

impl Place {
    /// Whether this place can get a list for each target of the other one, with any of its roles.
    fn has_each_target_of(&self, other: &Self) -> bool {
        let way = &self.at[..self.needed_steps()];
        self.path == other.path && other.at.starts_with(way) && !self.path.has(ROLE) && !way.iter().any(|step| step.has(ROLE))
    }

    fn has_attribute(&self, name: &str) -> bool {
        name == ROLE && self.role.is_some() || self.captures().any(|capture| capture.name == name && !capture.is_id)
    }

    /// Whether an entry of this form can have this role, or none.
    pub(crate) fn takes_role(&self, form: &Form, role: Option<&Value>) -> bool {
        let captures: Vec<&Capture> = self.location().chain(form.captures()).filter(|one| one.name == ROLE && !one.is_id).collect();
        match (role, &self.role) {
            (Some(role), Some(fixed)) => is_same(role, &fixed.as_str().into()),
            (Some(role), None) => !captures.is_empty() && captures.iter().all(|capture| capture.allows(&scalar(role).unwrap_or_default())),
            (None, fixed) => fixed.is_none() && captures.is_empty(),
        }
    }

    /// Why an entry of this form cannot be written with these values. The files may still show an attribute above the target's list.
    fn lacks(&self, form: &Form, marks: &Marks) -> Option<Unfit> {
        let steps = self.at[self.needed_steps()..].iter().map(|way| way.fill(marks).map(drop));
        let path = Some(&self.path).filter(|path| path.has(SUBJECT) && self.template.is_none()).map(|path| path.fill(marks).map(drop));
        let unfilled = steps.chain(path).chain([form.fill(marks).map(drop)]).find_map(Result::err);
        let refused = |capture: &Capture| {
            let value = marks.get(&capture.name).filter(|value| !capture.allows(&scalar(value).unwrap_or_default()))?;
            Some(Unfit::of(
                &capture.name,
                Invalid,
                format!("attributes.{} is {value}, but must be one of: {}", capture.name, capture.choices.join(", ")),
            ))
        };
        unfilled.map(|name| without_value(&name, marks)).or_else(|| self.location().chain(form.captures()).find_map(refused))
    }
}
