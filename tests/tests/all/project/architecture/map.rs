//! Stores which steps were tried in which situation, their results, and the observed transitions.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use model::state::{FailCause, OperationStatus};

use super::document::NOTHING;

/// Machine, state before, state after and transaction, with the statements of the runs that made the transition.
pub type Transitions = BTreeMap<(String, String, String, String), BTreeSet<String>>;

/// Steps on an access, and on the batch of its last request, by a transaction that may change a state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    Grant,
    /// A grant of an active access with another role.
    Change,
    /// A request with the action `change`. Each one sets the same place.
    Set,
    Revoke,
    /// With its own change, so that an access without a grant by Muster is revoked, too.
    RevokeByChange,
    /// An operator adopts the accesses of the branch.
    Adopt,
    /// An operator ends an access that the branch does not have.
    EndAbsent,
    /// A restored database learns of a merged change.
    RecordLost,
    DropAccess,
    /// By Muster itself, because the access has expired.
    RevokeExpired,
    Withdraw,
    /// After the grant has expired.
    Expire,
    Claim,
    Render,
    RenderExpelling,
    Succeed,
    BeginFail(FailCause),
    Fail,
    /// By an operator's confirmation, against the answers of forge and Git.
    FailAsOrdered(FailCause),
    Block,
    Unblock,
    CloseFailed,
    ReconcileLateMerge,
    Recover(OperationStatus),
}

const STEPS: [Step; 24] = [
    Step::Grant,
    Step::Revoke,
    Step::RevokeByChange,
    Step::Adopt,
    Step::RevokeExpired,
    Step::Withdraw,
    Step::Expire,
    Step::Claim,
    Step::Render,
    Step::RenderExpelling,
    Step::Succeed,
    Step::BeginFail(FailCause::Content),
    Step::BeginFail(FailCause::Infrastructure),
    Step::BeginFail(FailCause::Rejected),
    Step::Fail,
    Step::FailAsOrdered(FailCause::Infrastructure),
    Step::FailAsOrdered(FailCause::Rejected),
    Step::Block,
    Step::Unblock,
    Step::CloseFailed,
    Step::ReconcileLateMerge,
    Step::Recover(OperationStatus::Waiting),
    Step::Recover(OperationStatus::Closed),
    Step::Recover(OperationStatus::Merged),
];

/// The courses with two requests of one access that have not ended. They are listed here, because a situation does not distinguish them.
pub fn courses_of_two_requests() -> Vec<Vec<Step>> {
    use Step::{BeginFail, Change, Claim, Fail, Grant, ReconcileLateMerge, Revoke, Set, Succeed, Withdraw};
    let mut all: Vec<Vec<Step>> =
        courses_of_a_change().iter().map(|course| [&[Grant, Claim, Succeed, Change], &course[..]].concat()).collect();
    all.push(vec![Grant, Claim, BeginFail(FailCause::Content), Fail, Revoke, ReconcileLateMerge]);
    all.extend([
        vec![Set, Set, Claim, Set, Succeed, Withdraw],
        vec![Set, Claim, BeginFail(FailCause::Content), Fail, Set, ReconcileLateMerge],
    ]);
    all.push(vec![Grant, Claim, Succeed, Step::EndAbsent, Grant]);
    all.push(vec![Grant, Claim, Succeed, Step::DropAccess]);
    all.push(vec![Step::RecordLost]);
    all.extend([vec![Grant, Revoke], vec![Grant, Claim, Revoke, Succeed], vec![Grant, Claim, Revoke, Withdraw, Succeed]]);
    for cause in [FailCause::Content, FailCause::Infrastructure, FailCause::Rejected] {
        all.push(vec![Grant, Claim, Revoke, BeginFail(cause), Fail, ReconcileLateMerge]);
    }
    all
}

/// All courses of a change of an active access.
fn courses_of_a_change() -> Vec<Vec<Step>> {
    use Step::{
        BeginFail, Claim, Expire, Fail, FailAsOrdered, ReconcileLateMerge, Recover, Render, RenderExpelling, Revoke, Succeed, Withdraw,
    };
    let mut all = vec![
        vec![Withdraw],
        vec![Expire],
        vec![Revoke],
        vec![Step::RevokeByChange],
        vec![Step::RevokeExpired],
        vec![Claim, Render, Succeed],
        vec![Claim, RenderExpelling],
        vec![Claim, Withdraw, Succeed],
        vec![Claim, Revoke, Succeed],
        vec![Claim, Revoke, Withdraw, Succeed],
        vec![Claim, FailAsOrdered(FailCause::Infrastructure)],
        vec![Claim, FailAsOrdered(FailCause::Rejected)],
    ];
    for cause in [FailCause::Content, FailCause::Infrastructure, FailCause::Rejected] {
        all.push(vec![Claim, BeginFail(cause), Fail, ReconcileLateMerge]);
        all.push(vec![Claim, BeginFail(cause), Fail, Recover(OperationStatus::Waiting), Claim, Succeed]);
        all.push(vec![Claim, Withdraw, BeginFail(cause), Fail, ReconcileLateMerge]);
        all.push(vec![Claim, Revoke, BeginFail(cause), Fail, ReconcileLateMerge]);
    }
    all
}

/// The rows of a scene, and a summary of the values that guards read.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Look {
    /// States of all rows, by machine and key.
    pub states: BTreeMap<(String, String), String>,
    /// Equal for situations that differ only in ids, versions, times, and values that no guard reads.
    pub kind: String,
}

/// The transaction that ran last.
#[derive(Debug, Clone, Default)]
pub struct Ran {
    pub transaction: &'static str,
    pub statements: BTreeSet<String>,
    pub committed: bool,
}

/// Next step of a walker.
pub enum Next {
    Try(Step),
    /// No untried step can be reached from here.
    Elsewhere,
    /// No untried step is left, unless a running step finds a new situation.
    Wait,
    AllTried,
}

/// Which step leads from one situation to another.
#[derive(Default)]
pub struct Map {
    /// A step may have several results, because a situation does not include how often an expiry was rejected.
    pub ways: BTreeMap<String, BTreeMap<Step, BTreeSet<String>>>,
    pub made: Transitions,
    /// Steps that walkers have started and not yet reported.
    pub under_way: u32,
    pub performed: u32,
}

impl Map {
    /// The first step on the shortest path to an untried one. An untried step here counts as tried from now on, so
    /// that no other walker tries it, too.
    pub fn next_step(&mut self, here: &str) -> Next {
        if let Some(step) = self.untried(here) {
            self.ways.entry(here.to_owned()).or_default().entry(step).or_default();
            self.under_way += 1;
            return Next::Try(step);
        }
        let mut seen = BTreeSet::from([here]);
        let mut front = VecDeque::from([(here, None)]);
        while let Some((place, first)) = front.pop_front() {
            if let (Some(first), Some(_)) = (first, self.untried(place)) {
                self.under_way += 1;
                return Next::Try(first);
            }
            for (step, places) in self.ways.get(place).into_iter().flatten() {
                let fresh = places.iter().filter(|there| seen.insert(there));
                front.extend(fresh.map(|there| (there.as_str(), first.or(Some(*step)))));
            }
        }
        match (self.unfinished().is_empty(), self.under_way) {
            (true, 0) => Next::AllTried,
            (true, _) => Next::Wait,
            (false, _) => Next::Elsewhere,
        }
    }

    pub fn note(&mut self, here: &Look, step: Step, there: &Look, ran: &Ran) {
        self.under_way -= 1;
        self.performed += 1;
        for (row, to) in &there.states {
            let from = here.states.get(row).map_or(NOTHING, String::as_str);
            if from != to {
                let edge = (row.0.clone(), from.to_owned(), to.clone(), ran.transaction.to_owned());
                let statements = self.made.entry(edge).or_default();
                statements.extend(ran.statements.iter().cloned());
            }
        }
        self.ways.entry(here.kind.clone()).or_default().entry(step).or_default().insert(there.kind.clone());
    }

    fn untried(&self, place: &str) -> Option<Step> {
        let tried = self.ways.get(place);
        let is_tried = |step: &Step| tried.is_some_and(|tried| tried.contains_key(step));
        STEPS.into_iter().find(|step| !is_moot(place, *step) && !is_tried(step))
    }

    pub fn unfinished(&self) -> Vec<&str> {
        let known = self.ways.keys().chain(self.ways.values().flat_map(BTreeMap::values).flatten()).map(String::as_str);
        known.filter(|place| self.untried(place).is_some()).collect::<BTreeSet<_>>().into_iter().collect()
    }
}

/// Only the third rejection of an expiry differs from the first: the second only leads to it, and a requester's
/// revoke does not read the count.
fn is_moot(place: &str, step: Step) -> bool {
    let rejections = place.strip_prefix("binding ").and_then(|rest| rest.split(' ').nth(1)).unwrap_or("0");
    let leads_on =
        [Step::RevokeExpired, Step::Claim, Step::BeginFail(FailCause::Rejected), Step::FailAsOrdered(FailCause::Rejected), Step::Fail]
            .contains(&step);
    // A grant of an active access changes it, and a revoke ends an unfinished grant: see `courses_of_two_requests`.
    let has_unfinished_grant = place.starts_with("binding 1 ") || place.starts_with("binding 5 0 operation 1 ");
    let overtakes = has_unfinished_grant && [Step::Revoke, Step::RevokeByChange].contains(&step);
    let changes = place.starts_with("binding 2 ") && step == Step::Grant || overtakes;
    rejections == "1" && !leads_on || rejections != "0" && step == Step::Revoke || changes
}
