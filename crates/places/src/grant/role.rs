//! The roles that a target has in the files: chooses one for a person who names none, and explains one that does not fit.

use serde_json::Value;

use crate::offer::{Offer, is_member, missing};
use crate::survey::Survey;
use crate::text::{Marks, ROLE, is_same};
use crate::{Access, Attributes};

/// What the places that have a target allow.
#[derive(Default)]
struct Roles<'s> {
    named: Vec<&'s str>,
    /// Whether a place takes every role.
    is_open: bool,
    /// Whether a place takes an entry without a role.
    is_optional: bool,
}

impl<'s> Survey<'s> {
    fn roles(&self, access: &Access) -> Roles<'s> {
        let mut roles = Roles::default();
        for (place, ids) in self.places.scopes_of(access) {
            let place = &self.places.all[place];
            let has_target = |role: Option<&str>| {
                let mut marks = ids.clone();
                marks.extend(role.map(|role| (ROLE.to_owned(), role.into())));
                !matches!(self.choose(access, &[Offer { place, form: 0, marks }]), Ok(None))
            };
            for role in place.roles() {
                if !roles.named.contains(&role) && has_target(Some(role)) {
                    roles.named.push(role);
                }
            }
            let is_optional = place.forms().iter().any(|form| place.takes_role(form, None));
            let is_open = place.roles().is_empty() && place.forms().iter().any(|form| !place.takes_role(form, None));
            if (is_optional || is_open) && has_target(None) {
                roles.is_optional |= is_optional;
                roles.is_open |= is_open;
            }
        }
        roles
    }

    /// The offers for a new person who names no role: the `plain` ones, or those for the role of a member, or those for the only role.
    /// Muster guesses no other role.
    pub(super) fn offers_without_role(
        &self,
        access: &Access,
        plain: Result<Vec<Offer<'s>>, String>,
        wanted: &Attributes,
        kept: &Attributes,
    ) -> Result<Vec<Offer<'s>>, String> {
        let has_list = |offers: &Result<Vec<Offer<'s>>, String>| {
            offers.as_ref().is_ok_and(|offers| matches!(self.choose(access, offers), Ok(Some((_, node))) if node.is_list))
        };
        if self.places.roles(access).is_empty() || has_list(&plain) {
            return plain;
        }
        let Roles { mut named, is_open, is_optional } = self.roles(access);
        // A role such as `chair` comes on top of another entry, so it is no choice.
        named.retain(|role| self.places.places().any(|place| !place.requires_own_target() && place.roles().contains(role)));
        let is_only = named.len() == 1 && !is_open && !is_optional && self.broken_file(access).is_none();
        let role = named.into_iter().find(|role| is_only || is_member(role));
        match role.map(|role| self.places.offers_as(access, role, wanted, kept).map_err(String::from)) {
            Some(offers) if !is_optional || has_list(&offers) => offers,
            _ => plain,
        }
    }

    /// The refusal, if the target exists but none of its places takes this role, or an entry without a role.
    pub(super) fn wrong_role(&self, access: &Access, role: Option<&Value>) -> Option<String> {
        let Roles { named, is_open, is_optional } = self.roles(access);
        let fits = role.map_or(is_optional, |role| is_open || named.iter().any(|name| is_same(role, &(*name).into())));
        if fits || named.is_empty() && !is_open && !is_optional || self.broken_file(access).is_some() {
            return None;
        }
        let target = &access.target;
        let known = named.join(", ");
        let or_none = if is_optional { "; a grant without a role is also possible" } else { "" };
        Some(match role {
            Some(role) if named.is_empty() => {
                format!("the role {role} is unknown for the target {target:?}; it has no roles, so leave the role out")
            }
            Some(role) => format!("the role {role} is unknown for the target {target:?}; the known roles are: {known}{or_none}"),
            None if named.is_empty() => missing(ROLE, &Marks::new()),
            None => format!("attributes.role is missing; the known roles of the target {target:?} are: {known}"),
        })
    }
}
