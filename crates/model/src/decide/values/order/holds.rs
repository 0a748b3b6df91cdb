//! Decides whether a hold is in force.

use super::{Mark, Stage};
use crate::rules::rights::About;

impl Mark {
    /// A hold is in force from its admission until it is released. It also ends if its request is rejected, withdrawn or closed.
    /// If its request is FAILED, it stays until another hold replaces it. `all` has the marks of its file.
    pub fn is_hold_in_force(&self, all: &[Self]) -> bool {
        match self.stage() {
            Stage::Waiting | Stage::InBatch | Stage::Landed => self.holds,
            Stage::Failed => self.is_failed_hold() && self.failed_hold_ended_by(all).is_none(),
            Stage::Proposed | Stage::Replaced | Stage::Ended => false,
        }
    }

    /// Its request is FAILED, and no person has released or withdrawn it.
    pub fn is_failed_hold(&self) -> bool {
        self.holds && self.stage() == Stage::Failed && !self.is_withdrawn
    }

    /// For a FAILED hold: the first newer hold of all its places in this file that has landed.
    pub fn failed_hold_ended_by<'m>(&self, all: &'m [Self]) -> Option<&'m Self> {
        if !self.is_failed_hold() {
            return None;
        }

        let ends_it = |landed: &&Self| landed.began_as_hold && landed.created_at > self.created_at && landed.covers(self);
        all.iter().filter(|other| other.stage() == Stage::Landed).filter(ends_it).min_by_key(|landed| landed.batch_id)
    }
}

impl<'o> About<'o> {
    pub fn hold(one: &'o Mark) -> Self {
        let file = Self::file(&one.partition_key, &one.target_key, &one.path);
        Self { subject: Some(&one.subject_id), places: one.places.as_deref(), requested_by: Some(one.principal.as_str()), ..file }
    }
}
