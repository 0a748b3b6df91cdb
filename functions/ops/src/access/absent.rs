//! Ends the recorded accesses that the target branch does not have, for `adopt`.

use api::ops::branch::{AccessName, Counted};
use pipeline::accesses::{AT_ONCE, Difference, Finding, Recorder};
use shared::StoreError;

use crate::access::differing;

/// Accesses of one kind that an answer lists.
const SHOWN_MAX: usize = 100;

#[derive(Debug, Default)]
pub struct Ending {
    /// How many more accesses may end.
    pub allowed: usize,
    pub ended: Counted<AccessName>,
    /// The absent accesses that have not ended.
    pub left: Counted<AccessName>,
}

impl Ending {
    /// Accepts as many of these removals as are allowed. Returns those, and the others. The caller confirms the accepted ones that the
    /// reader of the branch has recorded.
    pub async fn end<'f>(&mut self, recorder: &Recorder<'_>, accesses: &[&'f Finding]) -> Result<[Vec<&'f Finding>; 2], StoreError> {
        let (allowed, others) = accesses.split_at(accesses.len().min(self.allowed));
        let mut left = others.to_vec();
        let (in_force, mut accepted): (Vec<&Finding>, Vec<_>) =
            allowed.iter().copied().partition(|one| one.difference == Difference::Absent);
        for some in in_force.chunks(AT_ONCE) {
            let ended = recorder.end(some).await?;
            left.extend(some.iter().filter(|one| ended.iter().all(|other| other.key != one.key)));
            accepted.extend(ended);
        }
        self.allowed -= accepted.len();
        accepted.iter().for_each(|access| add(&mut self.ended, access));
        left.iter().for_each(|access| add(&mut self.left, access));
        Ok([accepted, left])
    }
}

fn add(counted: &mut Counted<AccessName>, access: &Finding) {
    counted.count += 1;
    if counted.count <= SHOWN_MAX {
        counted.accesses.push(differing::name(access));
    }
}
