//! The steps around a forge that is slow, limited, or down for some routes.

use super::Team;
use crate::histories::files::Place;
use crate::histories::installation::is_unavailable;
use crate::histories::judge::{Verdict, lists};

/// People ask again if they get no answer.
const ASKERS: usize = 3;

impl Team {
    pub(super) fn disturb_forge(&mut self, trouble: &str) {
        if self.forge.disturb(trouble) {
            self.act(&format!("the forge has trouble: {trouble}"));
        }
    }

    /// Muster may refuse while the forge has trouble, but each value that it gives must be true.
    pub(super) async fn get(&mut self, place: Place) -> Verdict {
        for _ in 0..ASKERS {
            let answer = self.muster.get(&self.seen.branch.path(place.file), &place.full_key()).await;
            self.act(&format!("a person asks for {place}: {}", answer.get("value").unwrap_or(&answer["reason"])));
            if !is_unavailable(&answer) {
                return lists::judge_get(&self.seen, place, &answer);
            }
        }
        Ok(())
    }
}
