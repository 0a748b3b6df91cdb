//! What the places demand of each grant for a target, whichever person it is for.

use crate::offer::is_member;
use crate::place::Place;
use crate::text::ROLE;
use crate::{Access, Places};

/// Stands for any person. Only the target selects the places.
const ANY_PERSON: &str = "person";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Demands {
    /// The roles that the places name.
    pub roles: Vec<String>,
    /// A place also takes roles that it does not name.
    pub takes_any_role: bool,
    pub needs_role: bool,
    /// The other attributes without which no entry can be written.
    pub attributes: Vec<String>,
}

impl Places {
    /// The demands for this target, or without a target those that hold for all. `None`: no place can have the target.
    pub fn demands(&self, target: Option<&str>) -> Option<Demands> {
        if !self.needs_texts() {
            return Some(Demands { roles: Vec::new(), takes_any_role: true, needs_role: false, attributes: Vec::new() });
        }
        let can_have = |place: &&Place| {
            target.is_none_or(|target| !place.marks_of(&Access { subject: ANY_PERSON.to_owned(), target: target.to_owned() }).is_empty())
        };
        let places: Vec<&Place> = self.places().filter(can_have).collect();
        let mut forms = places.iter().flat_map(|place| place.forms());
        let captured = forms.next()?.captures().filter(|capture| !capture.is_id && capture.name != ROLE);
        let needed = captured.filter(|capture| forms.clone().all(|form| form.has(&capture.name)));
        let attributes = needed.map(|capture| capture.name.clone()).collect();

        let mut roles: Vec<String> = places.iter().flat_map(|place| place.roles()).map(str::to_owned).collect();
        roles.sort();
        roles.dedup();
        let has_role_in_record = self.places().any(|place| place.record.as_ref().is_some_and(|(_, form)| form.has(ROLE)));
        Some(Demands {
            roles,
            takes_any_role: has_role_in_record || places.iter().any(|place| place.takes_any_role()),
            needs_role: places.iter().all(|place| place.needs_role()),
            attributes,
        })
    }
}

impl Place {
    fn takes_any_role(&self) -> bool {
        // A grant may repeat a fixed member of an `entry_template`.
        let is_in_template = self.template.as_ref().is_some_and(|template| template.value.get(ROLE).is_some());
        is_in_template || self.captures().any(|capture| capture.name == ROLE && !capture.is_id && capture.choices.is_empty())
    }

    /// Without a role, a grant gets the place's only role, or that of a member.
    fn needs_role(&self) -> bool {
        let roles = self.roles();
        let has_default = roles.len() == 1 || roles.into_iter().any(is_member);
        !has_default && !self.forms().iter().any(|form| self.takes_role(form, None))
    }
}
