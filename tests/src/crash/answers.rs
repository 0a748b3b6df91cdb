//! Possible answers of the forge to one call.

use local::gitlab::{Fault, FaultEffect};
use serde::{Deserialize, Serialize};

use super::stop_points::FORGE;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ForgeBehaviour {
    Ok,
    /// The call takes effect, but its answer is lost.
    Lost,
    /// Resource lock: no effect.
    Conflict,
    /// Too many calls: no effect.
    Limited,
    /// 502 of a proxy without effect, or 500 after the effect, alternately.
    Broken,
    /// The call takes effect after the caller has given it up and has ended.
    Late,
}

impl ForgeBehaviour {
    pub const ALL: [Self; 6] = [Self::Ok, Self::Lost, Self::Conflict, Self::Limited, Self::Broken, Self::Late];

    pub fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Lost => "lost answer",
            Self::Conflict => "409",
            Self::Limited => "429",
            Self::Broken => "5xx",
            Self::Late => "late effect",
        }
    }

    /// For a call that reads, a lost or late answer has the same effect as a 5xx, and there are no lock conflicts.
    pub fn fits(self, label: &str) -> bool {
        let is_read =
            ["read", "find", "list", "look"].iter().any(|verb| label.strip_prefix(FORGE).is_some_and(|call| call.starts_with(verb)));
        !is_read || matches!(self, Self::Limited | Self::Broken)
    }

    /// The fault that gives this answer to the call with this number, counted from 1. A 429 asks for a pause of `limited_s`.
    pub fn fault(self, call: u32, limited_s: u64) -> Option<Fault> {
        let fault = match self {
            Self::Ok => return None,
            Self::Lost => Fault::lost_answer("", "/api/"),
            Self::Conflict => Fault::resource_lock("", "/api/"),
            Self::Limited => Fault::rate_limited("", "/api/", Some(limited_s)),
            Self::Broken if call % 2 == 1 => Fault::bad_gateway("", "/api/"),
            Self::Broken => Fault::broken_after_effect("", "/api/"),
            Self::Late => Fault::new("", "/api/", FaultEffect::Hold),
        };
        Some(Fault { method: None, skip: call - 1, ..fault })
    }
}
