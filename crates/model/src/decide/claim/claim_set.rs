//! Chooses which of the oldest waiting requests are claimed in one round.

use std::collections::{BTreeMap, BTreeSet};

use crate::decide::claim::reserved::Reserved;
use crate::ids::OperationId;
use crate::request::Touched;

/// A waiting row as the claim reads it, in the order of the ranks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Candidate {
    /// `merge_batch_request.id`.
    pub row: u64,
    pub operation: OperationId,
    pub bytes: u64,
    pub waited_s: i64,
    /// Time of its admission, in microseconds. Neither a priority nor an inherited rank changes it.
    pub admitted_us: i64,
    /// Set if a batch with this member failed by its content: that batch, and how many of its suspects a claim may take.
    pub suspect: Option<Suspect>,
    /// A revoke from a failed batch.
    pub is_urgent: bool,
    /// It has failed on the red target branch, and no batch has shown since that the branch is repaired.
    pub waits_for_target: bool,
    /// An unread commit may have moved its file. No round takes it, and newer requests for its places wait behind it.
    pub waits_for_reader: bool,
    /// The requester. Callers take turns.
    pub caller: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Suspect {
    pub of: u64,
    pub peer_limit: u64,
}

impl Candidate {
    /// Orders requests from the oldest to the newest.
    pub fn admission(&self) -> (i64, &OperationId) {
        (self.admitted_us, &self.operation)
    }
}

/// Most files of one round. Each call asks the forge for 100 files, and all calls must fit into one invocation.
const FILES_MAX: usize = 2_000;

/// Limits of one claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClaimLimits {
    pub max_requests: usize,
    pub max_bytes: u64,
}

/// The members of one round: suspects of one batch, or only fresh requests.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Chosen {
    pub members: Vec<Candidate>,
    pub suspect_of: Option<u64>,
    /// The batch is full: no further candidate can be added.
    pub is_full: bool,
}

/// Which requests a claim tries first. After a batch of suspects, the fresh requests have their turn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Turn {
    Suspects,
    Fresh,
}

/// Takes candidates in order, up to the limits; the first one is always taken. Suspects and fresh requests take
/// turns, so a bisection and the other requests do not delay each other.
///
/// If not all fresh requests fit, the first request of each caller goes before the second request of any caller. So a caller who sends many
/// requests delays only these requests.
///
/// A candidate waits if it touches a path of an older candidate, taken or not, whatever their ranks are: a newer request is also merged
/// later. Edits of one file can be in one batch unless they touch the same place.
pub fn choose(candidates: &[Candidate], paths: &BTreeMap<OperationId, Vec<Touched>>, limits: ClaimLimits, turn: Turn) -> Chosen {
    // Requests that wait for the target branch go last, because any other request may repair it.
    if candidates.iter().any(|one| one.waits_for_target) {
        let others = choose_among(candidates, paths, limits, turn, |one| !one.waits_for_target && !one.waits_for_reader);
        if !others.members.is_empty() {
            return others;
        }
    }
    choose_among(candidates, paths, limits, turn, |one| !one.waits_for_reader)
}

/// The candidates that a round could take alone, because no older one touches their places. An older one that `is_passed` does not count.
pub fn unblocked<'c>(
    candidates: &'c [Candidate],
    paths: &BTreeMap<OperationId, Vec<Touched>>,
    is_passed: impl Fn(&Candidate) -> bool,
) -> Vec<&'c Candidate> {
    let mut by_age: Vec<&Candidate> = candidates.iter().collect();
    by_age.sort_by_key(|candidate| candidate.admission());

    let mut reserved = Reserved::default();
    by_age.retain(|candidate| {
        let touched = paths.get(&candidate.operation);
        let is_free = if is_passed(candidate) {
            touched.into_iter().flatten().all(|place| !reserved.touches(place))
        } else {
            reserve(&mut reserved, touched)
        };
        is_free && !candidate.waits_for_reader
    });
    by_age
}

/// Reserves the places of a request, and returns whether all were free.
fn reserve(reserved: &mut Reserved, touched: Option<&Vec<Touched>>) -> bool {
    let touched = touched.map(Vec::as_slice).unwrap_or_default();
    let is_free = touched.iter().all(|place| !reserved.touches(place));
    touched.iter().for_each(|place| reserved.insert(place));
    is_free
}

type Filter = fn(&Candidate) -> bool;

fn choose_among(
    candidates: &[Candidate],
    paths: &BTreeMap<OperationId, Vec<Touched>>,
    limits: ClaimLimits,
    turn: Turn,
    may_go: Filter,
) -> Chosen {
    // An urgent revoke does not wait for a bisection, and is not claimed together with grants that may fail.
    let urgent: Vec<Candidate> = candidates.iter().filter(|one| one.is_urgent && may_go(one)).cloned().collect();
    if let Some(first) = urgent.iter().min_by_key(|one| one.admission()) {
        let kind = first.suspect.map(|suspect| suspect.of);
        return take(&urgent, paths, limits, kind, may_go);
    }
    let oldest_suspect = candidates.iter().filter(|one| one.suspect.is_some() && may_go(one)).min_by_key(|one| one.admission());
    let suspects = oldest_suspect.and_then(|one| one.suspect).map(|suspect| suspect.of);
    let turns = match turn {
        Turn::Suspects => [suspects, None],
        Turn::Fresh => [None, suspects],
    };
    // The oldest candidate has no conflict, so one of the two turns takes it.
    let taken = turns.map(|kind| take(candidates, paths, limits, kind, may_go));
    taken.into_iter().find(|chosen| !chosen.members.is_empty()).unwrap_or_default()
}

fn take(
    candidates: &[Candidate],
    paths: &BTreeMap<OperationId, Vec<Touched>>,
    limits: ClaimLimits,
    kind: Option<u64>,
    may_go: Filter,
) -> Chosen {
    let touched_by = |one: &Candidate| paths.get(&one.operation).map(Vec::as_slice).unwrap_or_default();
    let is_wanted = |one: &Candidate| one.suspect.map(|suspect| suspect.of) == kind && may_go(one);
    let peer_limit = candidates.iter().filter(|one| is_wanted(one)).filter_map(|one| one.suspect).map(|suspect| suspect.peer_limit).min();
    let max_requests = limits.max_requests.min(peer_limit.map_or(usize::MAX, |limit| limit as usize));
    let takes_turns = kind.is_none() && candidates.len() > max_requests && have_several_callers(candidates);
    let mut free: Vec<(usize, &Candidate)> = Vec::new();
    let mut reserved = Reserved::default();
    let mut by_age: Vec<usize> = (0..candidates.len()).collect();
    by_age.sort_by_key(|at| candidates[*at].admission());
    let mut oldest_first = by_age.into_iter();
    let mut is_free = vec![None; candidates.len()];
    for (at, candidate) in candidates.iter().enumerate() {
        // If one caller sent all requests, no later request can go before the last request that fits.
        if free.len() > max_requests && !takes_turns {
            break;
        }
        while is_free[at].is_none()
            && let Some(next) = oldest_first.next()
        {
            is_free[next] = Some(reserve(&mut reserved, paths.get(&candidates[next].operation)));
        }
        if is_free[at] == Some(true) && is_wanted(candidate) {
            free.push((at, candidate));
        }
    }
    if takes_turns {
        free = in_turns(free);
    }
    let mut taken: Vec<(usize, &Candidate)> = Vec::new();
    let mut bytes = 0_u64;
    let mut files = 0;
    let mut is_full = false;
    for (at, candidate) in free {
        let total = bytes.saturating_add(candidate.bytes);
        let touched = touched_by(candidate).len();
        let is_too_large = !taken.is_empty() && (total > limits.max_bytes || files + touched > FILES_MAX);
        if taken.len() >= max_requests || is_too_large {
            is_full = true;
            break;
        }
        bytes = total;
        files += touched;
        taken.push((at, candidate));
    }
    // Turns decide which requests are in the batch. Within the batch the oldest are first.
    taken.sort_unstable_by_key(|(at, _)| *at);
    let members: Vec<Candidate> = taken.into_iter().map(|(_, candidate)| candidate.clone()).collect();
    Chosen { is_full: is_full || members.len() >= max_requests, members, suspect_of: kind }
}

fn have_several_callers(candidates: &[Candidate]) -> bool {
    candidates.iter().map(|one| &one.caller).collect::<BTreeSet<_>>().len() > 1
}

/// The first request of each caller, then the second of each, and so on. Within each turn the oldest are first.
fn in_turns(free: Vec<(usize, &Candidate)>) -> Vec<(usize, &Candidate)> {
    let mut turns: BTreeMap<&str, usize> = BTreeMap::new();
    let mut ordered: Vec<(usize, (usize, &Candidate))> = free
        .into_iter()
        .map(|one| {
            let turn = turns.entry(&one.1.caller).or_default();
            *turn += 1;
            (*turn, one)
        })
        .collect();
    ordered.sort_by_key(|(turn, _)| *turn);
    ordered.into_iter().map(|(_, one)| one).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A path, or `file at` for an entry that is added to a list.
    fn touched(text: &str) -> Touched {
        let (path, entry) = text.split_once(' ').map_or((text, None), |(path, entry)| (path, Some(entry)));
        let edit = |entry| serde_json::from_value(serde_json::json!({ "at": ["members"], "add": entry })).expect("an edit");
        Touched { path: path.to_owned(), places: entry.map(|entry| vec![edit(entry)]) }
    }

    fn world(requests: &[(u64, &[&str])]) -> (Vec<Candidate>, BTreeMap<OperationId, Vec<Touched>>) {
        let mut paths = BTreeMap::new();
        let candidates = requests
            .iter()
            .enumerate()
            .map(|(at, (bytes, paths_of))| {
                let operation = OperationId::new();
                paths.insert(operation.clone(), paths_of.iter().map(|path| touched(path)).collect());
                Candidate {
                    row: at as u64,
                    operation,
                    bytes: *bytes,
                    waited_s: 0,
                    admitted_us: at as i64,
                    suspect: None,
                    is_urgent: false,
                    waits_for_target: false,
                    waits_for_reader: false,
                    caller: String::new(),
                }
            })
            .collect();
        (candidates, paths)
    }

    fn chosen(requests: &[(u64, &[&str])], max_requests: usize, max_bytes: u64) -> Vec<u64> {
        let (candidates, paths) = world(requests);
        choose(&candidates, &paths, ClaimLimits { max_requests, max_bytes }, Turn::Suspects)
            .members
            .into_iter()
            .map(|taken| taken.row)
            .collect()
    }

    #[test]
    fn a_request_waits_for_an_earlier_one_with_the_same_path() {
        assert_eq!(chosen(&[(1, &["a/b"]), (1, &["a/b"]), (1, &["a/b/c"]), (1, &["a/bc"]), (1, &["a"])], 10, 100), [0, 3]);
    }

    #[test]
    fn entries_of_one_file_share_a_batch_but_not_with_a_whole_file() {
        assert_eq!(
            chosen(&[(1, &["f ann"]), (1, &["f ben"]), (1, &["f ann"]), (1, &["f"]), (1, &["f eve"]), (1, &["g"])], 10, 100),
            [0, 1, 5]
        );
        assert_eq!(chosen(&[(1, &["f"]), (1, &["f ann"]), (1, &["f/x ann"]), (1, &["g ann"])], 10, 100), [0, 3]);
    }

    #[test]
    fn a_request_does_not_overtake_a_waiting_one_with_its_path() {
        assert_eq!(chosen(&[(1, &["p"]), (1, &["p", "q"]), (1, &["q"])], 10, 100), [0]);
    }

    #[test]
    fn a_better_rank_does_not_overtake_an_older_request_with_its_path() {
        let (mut candidates, paths) = world(&[(1, &["p"]), (1, &["q"]), (1, &["p"]), (1, &["r"])]);
        candidates.reverse();
        assert_eq!(rows(&choose(&candidates, &paths, WIDE, Turn::Suspects)), [3, 1, 0]);
        assert_eq!(rows(&choose(&candidates, &paths, ClaimLimits { max_requests: 2, ..WIDE }, Turn::Suspects)), [3, 1]);
    }

    #[test]
    fn the_limits_apply_after_the_first_request() {
        assert_eq!(chosen(&[(500, &["a"]), (1, &["b"])], 10, 100), [0]);
        assert_eq!(chosen(&[(60, &["a"]), (40, &["b"]), (1, &["c"])], 10, 100), [0, 1]);
        assert_eq!(chosen(&[(1, &["a"]), (1, &["b"]), (1, &["c"])], 2, 100), [0, 1]);
    }

    #[test]
    fn callers_take_turns_if_a_batch_is_too_small_for_all() {
        let (mut candidates, paths) = world(&[(1, &["a"]), (1, &["b"]), (1, &["c"]), (1, &["d"]), (1, &["e"]), (1, &["c"])]);
        for (candidate, caller) in candidates.iter_mut().zip(["flood", "flood", "flood", "flood", "ann", "ben"]) {
            candidate.caller = caller.to_owned();
        }
        let taken = |max_requests, candidates: &[Candidate]| {
            let limits = ClaimLimits { max_requests, max_bytes: 100 };
            choose(candidates, &paths, limits, Turn::Suspects).members.into_iter().map(|taken| taken.row).collect::<Vec<_>>()
        };
        // The last request waits for an older request with the same path, even if it is its caller's turn.
        assert_eq!((taken(2, &candidates), taken(3, &candidates), taken(6, &candidates)), (vec![0, 4], vec![0, 1, 4], vec![0, 1, 2, 3, 4]));
    }

    const WIDE: ClaimLimits = ClaimLimits { max_requests: 100, max_bytes: 1000 };

    fn mixed() -> (Vec<Candidate>, BTreeMap<OperationId, Vec<Touched>>) {
        let (mut candidates, paths) = world(&[(1, &["a"]), (1, &["b"]), (1, &["c"]), (1, &["d"]), (1, &["b"]), (1, &["e"])]);
        candidates[1].suspect = Some(Suspect { of: 7, peer_limit: 2 });
        candidates[2].suspect = Some(Suspect { of: 7, peer_limit: 2 });
        candidates[3].suspect = Some(Suspect { of: 9, peer_limit: 1 });
        (candidates, paths)
    }

    fn rows(chosen: &Chosen) -> Vec<u64> {
        chosen.members.iter().map(|one| one.row).collect()
    }

    #[test]
    fn suspects_of_one_batch_and_fresh_requests_take_turns() {
        let (candidates, paths) = mixed();
        let suspects = choose(&candidates, &paths, WIDE, Turn::Suspects);
        assert_eq!((rows(&suspects), suspects.suspect_of), (vec![1, 2], Some(7)));
        // Row 4 waits for an older suspect that touches the same path.
        let fresh = choose(&candidates, &paths, WIDE, Turn::Fresh);
        assert_eq!((rows(&fresh), fresh.suspect_of), (vec![0, 5], None));
    }

    #[test]
    fn revokes_of_a_failed_batch_go_first_and_alone() {
        let (mut candidates, paths) = mixed();
        candidates[2].is_urgent = true;
        for turn in [Turn::Suspects, Turn::Fresh] {
            assert_eq!(rows(&choose(&candidates, &paths, WIDE, turn)), [2]);
        }
    }

    #[test]
    fn requests_that_wait_for_the_target_branch_go_last_and_keep_their_places() {
        let (mut candidates, paths) = world(&[(1, &["a"]), (1, &["b"]), (1, &["a"]), (1, &["c"])]);
        candidates[0].waits_for_target = true;
        candidates[1].waits_for_target = true;
        candidates[1].is_urgent = true;
        assert_eq!(rows(&choose(&candidates, &paths, WIDE, Turn::Suspects)), [3]);
        assert_eq!(rows(&choose(&candidates[..3], &paths, WIDE, Turn::Suspects)), [1]);
    }

    #[test]
    fn every_claim_takes_a_request_whatever_the_ranks_and_suspects_are() {
        let (same_path, paths) = world(&[(1, &["a"]), (1, &["a"]), (1, &["a"])]);
        for (case, order) in (0..216_usize).flat_map(|case| [[0, 1, 2], [1, 2, 0], [2, 1, 0], [1, 0, 2]].map(|order| (case, order))) {
            let candidates = order.map(|at| {
                let kind = case / 6_usize.pow(at as u32) % 6;
                let suspect = (!kind.is_multiple_of(3)).then_some(Suspect { of: kind as u64 % 3, peer_limit: 1 });
                Candidate { suspect, is_urgent: kind >= 3, ..same_path[at].clone() }
            });
            for turn in [Turn::Suspects, Turn::Fresh] {
                assert_eq!(choose(&candidates, &paths, WIDE, turn).members.len(), 1, "{candidates:?}");
            }
        }
    }

    #[test]
    fn no_claim_takes_more_suspects_than_the_smallest_peer_limit() {
        let (mut candidates, paths) = mixed();
        candidates[2].suspect = Some(Suspect { of: 7, peer_limit: 1 });
        assert_eq!(rows(&choose(&candidates, &paths, WIDE, Turn::Suspects)), [1]);
    }

    #[test]
    fn a_claim_ignores_turns_if_only_one_group_can_go() {
        let (candidates, paths) = mixed();
        assert_eq!(rows(&choose(&candidates[1..3], &paths, WIDE, Turn::Fresh)), [1, 2]);
        assert_eq!(rows(&choose(&candidates[..1], &paths, WIDE, Turn::Suspects)), [0]);
        let (mut blocked, paths) = world(&[(1, &["a"]), (1, &["a"])]);
        blocked[1].suspect = Some(Suspect { of: 7, peer_limit: 1 });
        assert_eq!(rows(&choose(&blocked, &paths, WIDE, Turn::Suspects)), [0], "the suspect waits for the older fresh request");
    }
}
