//! A revoke may be for an entry that a person has pushed a moment ago, and a grant for a target or an entry that a person has just renamed
//! or removed. This function cannot ask the forge, so it asks the reader of the branch, and waits for it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use adapters::problem::Problem;
use api::problems::Conflict;
use model::ids::{OperationId, TargetKey};
use model::state::Action;
use shared::StoreError;
use shared::read::access::access_list::{AccessFilter, accesses};
use shared::read::access::comparisons::{self, Comparison};
use shared::read::access::renames;
use shared::read::forge::forges;
use shared::read::partitions::{Partition, partitions};
use shared::read::sweep::branches;
use shared::read::sweep::unread::{self, WorkKind};
use shared::read::view::Page;
use shared::read::{spellings, targets};
use shared::store::Store;
use shared::transactions::access::note_comparison::NoteComparison;
use shared::transactions::admit::{AdmitOutcome, Member, Terms};

use crate::AdmitState;
use crate::web::problems;

const PAUSE: Duration = Duration::from_millis(50);
/// A grant needs only the read of its branch. So a call with many new targets asks for no more comparisons than this in each partition.
const GRANTED_TARGETS_MAX: usize = 10;

/// Whether an unread commit may change this refusal: it says "already so", or Muster knows no such target.
pub(crate) fn may_explain(state: &AdmitState, member: &Member, outcome: &AdmitOutcome) -> bool {
    let action = member.request.action;
    let is_unknown = action != Action::Change && matches!(outcome, AdmitOutcome::UnknownTarget | AdmitOutcome::PartitionNotConfigured);
    (is_unknown || is_already_so(member, outcome)) && state.rounds.is_some()
}

fn is_already_so(member: &Member, outcome: &AdmitOutcome) -> bool {
    outcome.conflict(member.request.action) == Some(Conflict::AlreadySo)
}

/// The member of the second admission. The ids give the order of an access's requests, so its id must follow those of the read.
pub(crate) fn member_after_read(member: Member) -> Member {
    Member { operation: OperationId::new(), ..member }
}

/// The terms of the second admission.
pub(crate) fn terms_after_read(state: &AdmitState) -> Terms {
    Terms { doubts_stored_names: false, ..state.admissions.terms() }
}

/// What the reader of the branch has not done in time.
#[derive(Default)]
pub(crate) struct Unread {
    /// The partitions that may have a target, by its folded name.
    partitions: BTreeMap<String, Vec<Partition>>,
    /// The folded targets of grants that may be the new names of other targets.
    doubted: BTreeSet<String>,
    /// The folded targets of grants whose files have an edit that the reader has not recorded yet. An entry may have another login.
    edited: BTreeSet<String>,
    /// The folded targets whose partitions were not read.
    unchecked: BTreeSet<String>,
    /// Where the accesses of a renamed target are now, by its old folded name.
    renames: BTreeMap<String, String>,
}

impl Unread {
    /// `None`: the entries of the member's target are recorded. Only an operator gets the names of repositories.
    pub fn problem(&self, member: &Member, first: &AdmitOutcome) -> Option<Problem> {
        if member.request.action == Action::Grant {
            let target = member.request.target.folded();
            let why = if self.doubted.contains(&target) {
                "this target has no access yet, and Muster is still reading commits that may have renamed another target to it"
            } else if self.edited.contains(&target) {
                "Muster is still reading a commit that has changed the entries of this target"
            } else if is_already_so(member, first) && self.unchecked.contains(&target) {
                "Muster has stored this access, but could not check in time that the repository still has it"
            } else {
                return None;
            };
            let advice = "Send the request again in a moment. If this lasts, an operator can see the cause with `muster status`";
            return Some(problems::try_again(&format!("{why}. {advice}")));
        }

        if let Some(rename) = self.renames.get(&member.request.target.folded()) {
            return Some(problems::UNKNOWN_TARGET.because(format!("{rename}; nothing was revoked; send the revoke for the new name")));
        }

        let name = |one: &Partition| {
            if member.is_operator {
                format!("{} (partition {})", one.settings.project, one.key)
            } else {
                format!("of the partition {}", one.key)
            }
        };
        let names: Vec<String> = self.partitions.get(&member.request.target.folded())?.iter().map(name).collect();
        Some(problems::try_again(&format!(
            "Muster knows no such access, but could not read the repository {} in time, which may have its entry. Check the names of \
             the person and the target. If this lasts, an operator can see the cause with `muster doctor`, and retire a \
             repository that is gone with `muster partition remove`",
            names.join(" and ")
        )))
    }
}

/// Each target of the members with each partition that may have it: its own, or else each one whose places fit its name.
async fn searched<'p>(store: &Store, members: &[Member], open: &'p [Partition]) -> Result<Vec<(TargetKey, &'p Partition)>, StoreError> {
    let named = members.iter().map(|one| ((one.request.subject.clone(), one.request.target.clone()), ())).collect();
    let wanted: BTreeSet<TargetKey> = spellings::as_stored(store, named).await?.into_keys().map(|(_, target)| target).collect();
    let homes = BTreeMap::from_iter(targets::partitions_of(store, &Vec::from_iter(&wanted)).await?);
    let mut all = Vec::new();
    for partition in open {
        let places = partition.settings.places();
        let may_have =
            |target: &&TargetKey| homes.get(*target).map_or_else(|| places.can_have(target.as_str()), |home| *home == partition.key);
        all.extend(wanted.iter().filter(may_have).map(|target| (target.clone(), partition)));
    }
    Ok(all)
}

/// Those of the [`searched`] targets that get a comparison.
async fn compared<'p>(store: &Store, members: &[Member], open: &'p [Partition]) -> Result<Vec<(TargetKey, &'p Partition)>, StoreError> {
    let revokes = members.iter().filter(|member| member.request.action == Action::Revoke);
    let revoked: BTreeSet<String> = revokes.map(|member| member.request.target.folded()).collect();

    let mut granted = BTreeMap::new();
    let mut all = Vec::new();
    for (target, partition) in searched(store, members, open).await? {
        let count: &mut usize = granted.entry(&partition.key).or_default();
        if revoked.contains(&target.folded()) {
            all.push((target, partition));
        } else if *count < GRANTED_TARGETS_MAX {
            *count += 1;
            all.push((target, partition));
        }
    }
    Ok(all)
}

/// Waits until the entries of the members' targets are recorded, and leaves time for an admission before `deadline`.
pub(crate) async fn look_for(state: &AdmitState, members: &[Member], deadline: Instant) -> Result<Unread, StoreError> {
    let mut unread = Box::pin(wait_for_reader(state, members, deadline)).await?;

    let revoked: BTreeSet<&TargetKey> =
        members.iter().filter(|member| member.request.action == Action::Revoke).map(|member| &member.request.target).collect();
    for target in revoked {
        if let Some(rename) = renames::in_words(&state.store, target).await? {
            unread.renames.insert(target.folded(), rename);
        }
    }
    Ok(unread)
}

async fn wait_for_reader(state: &AdmitState, members: &[Member], deadline: Instant) -> Result<Unread, StoreError> {
    let store = &state.store;
    let has_time = || Instant::now() + state.call_limit / 4 < deadline;
    let mut open = partitions(store).await?;
    open.retain(|one| one.closed_at.is_none());
    let id = OperationId::new();
    let mut awaited = compared(store, members, &open).await?;
    let comparisons: Vec<_> = awaited.iter().map(|(target, one)| Comparison::of(id.clone(), one.key.clone(), target.clone())).collect();
    store.run(&NoteComparison::Due { comparisons: comparisons.clone(), delay_s: 0 }).await?;
    let is_reachable = !is_forge_away(store).await?;
    for partition in &open {
        if let Some(rounds) = &state.rounds
            && comparisons.iter().any(|one| one.partition_key == partition.key)
            && is_reachable
            && has_time()
        {
            rounds.ask(&partition.key).await;
        }
    }
    let mut left = comparisons.len();
    loop {
        let due = comparisons::open(store, &id).await?;
        if due.is_empty() {
            return Ok(Unread::default());
        }
        if due.len() < left {
            left = due.len();
            let due: BTreeSet<_> = due.into_iter().map(|(partition, target)| (partition, target.folded())).collect();
            // If one partition has found the target, the others do not matter any more.
            awaited = compared(store, members, &open).await?;
            awaited.retain(|(target, one)| due.contains(&(one.key.clone(), target.folded())));
        }
        if awaited.is_empty() || !is_reachable || !has_time() || is_forge_away(store).await? {
            break;
        }
        tokio::time::sleep(PAUSE).await;
    }
    store.run(&NoteComparison::Made { comparisons, read_at: None }).await?;
    let mut unread = Unread::default();

    // A grant waits for a slow read, but not for a repository that cannot be reached.
    let mut is_underway = false;
    for partition in &open {
        let is_awaited = awaited.iter().any(|(_, other)| other.key == partition.key);
        is_underway |= is_awaited && is_being_read(store, partition).await?;
    }
    if is_underway {
        unread.doubted = granted_without_accesses(store, members).await?;
    }
    unread.edited = granted_in_unread_files(store, members, &open).await?;

    for (target, partition) in searched(store, members, &open).await? {
        if awaited.iter().any(|(_, other)| other.key == partition.key) {
            unread.unchecked.insert(target.folded());
        }
    }
    for (target, partition) in awaited {
        unread.partitions.entry(target.folded()).or_default().push(partition.clone());
    }
    Ok(unread)
}

/// Whether no process calls the forge now, because it is down or has asked Muster to wait. No reader can then make a comparison.
async fn is_forge_away(store: &Store) -> Result<bool, StoreError> {
    Ok(forges(store).await?.iter().any(|forge| forge.until.is_some()))
}

/// Whether a reader waits for the forge, or has seen commits that it has not searched for moved files yet.
async fn is_being_read(store: &Store, partition: &Partition) -> Result<bool, StoreError> {
    let project = &partition.settings.project;
    let branch = &partition.settings.target_branch;
    if branches::position(store, project, branch).await?.is_some_and(|position| position.is_leased) {
        return Ok(true);
    }

    let rows = unread::of_branch(store, project, branch).await?;
    Ok(rows.iter().any(|row| matches!(row.work.kind, WorkKind::Commits | WorkKind::Comparison | WorkKind::Moves)))
}

/// A round would reject the change of an access whose entry has got another login. A file that the reader fails on does not count.
async fn granted_in_unread_files(store: &Store, members: &[Member], open: &[Partition]) -> Result<BTreeSet<String>, StoreError> {
    let grants = members.iter().filter(|member| member.request.action == Action::Grant);
    let granted: BTreeSet<String> = grants.map(|member| member.request.target.folded()).collect();
    let mut edited = BTreeSet::new();
    if granted.is_empty() {
        return Ok(edited);
    }

    for Partition { settings, .. } in open {
        let rows = unread::of_branch(store, &settings.project, &settings.target_branch).await?;
        let places = settings.places();
        let paths = rows.iter().filter(|row| row.last_error.is_none()).flat_map(|row| row.work.paths());
        for path in paths.filter(|path| places.is_source(path, None)) {
            match places.target_of_path(path).and_then(|name| TargetKey::parse(name).ok()) {
                Some(target) => edited.extend(granted.get(&target.folded()).cloned()),
                None => edited.extend(granted.iter().filter(|target| places.can_have(target)).cloned()),
            }
        }
    }
    Ok(edited)
}

/// A grant for any other target is safe without the read: its round rejects it if the entry has another name.
async fn granted_without_accesses(store: &Store, members: &[Member]) -> Result<BTreeSet<String>, StoreError> {
    let granted: BTreeSet<&TargetKey> =
        members.iter().filter(|member| member.request.action == Action::Grant).map(|member| &member.request.target).collect();

    let mut unused = BTreeSet::new();
    for target in granted {
        let filter = AccessFilter { target: Some(target.clone()), ..AccessFilter::default() };
        if accesses(store, &filter, &Page { after: None, limit: 1 }).await?.items.is_empty() {
            unused.insert(target.folded());
        }
    }
    Ok(unused)
}
