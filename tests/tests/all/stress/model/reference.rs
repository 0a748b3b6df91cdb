//! Muster's rules for a few accesses, requests and batches, in the simplest form.

use model::state::{AccessStatus, BatchStatus, FailCause, OperationStatus};

use super::{Asked, Step};

pub const SUBJECTS: usize = 4;
/// Seats of the one target.
pub const SEATS: usize = 3;
/// Duration of the grants of even subjects, in seconds.
pub const LASTS_S: u32 = 600;

#[derive(Debug, Clone)]
pub struct Request {
    pub subject: usize,
    pub revokes: bool,
    pub status: OperationStatus,
    created_s: u32,
    expires_s: Option<u32>,
    is_wished_back: bool,
    /// The batch with which it failed because of the content, and how many of its suspects are tried together.
    suspect: Option<(usize, usize)>,
    /// A revoke whose batch failed.
    is_urgent: bool,
    /// A grant that changes an existing access.
    changes: bool,
    /// For a revoke: the grant that it ended before that grant was merged.
    behind: Option<usize>,
}

#[derive(Debug, Clone)]
pub struct Batch {
    pub status: BatchStatus,
    cause: Option<FailCause>,
    members: Vec<usize>,
    suspect_of: Option<usize>,
    /// Its only member has failed alone, for the first time.
    convicted: Option<usize>,
    is_late: bool,
    /// Revokes of grants that were not merged when the batch began.
    idle: Vec<usize>,
}

#[derive(Debug, Clone)]
pub struct Access {
    pub status: AccessStatus,
    request: usize,
    /// The merged request that created the access or changed it last.
    granted: Option<usize>,
    ends_s: Option<u32>,
}

#[derive(Debug, Clone, Default)]
pub struct Reference {
    pub now_s: u32,
    pub requests: Vec<Request>,
    pub batches: Vec<Batch>,
    pub accesses: [Option<Access>; SUBJECTS],
    pub file: File,
}

/// Content of the one file with the entries of all subjects.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct File {
    pub members: [bool; SUBJECTS],
    /// An entry that several subjects request, the same one for all.
    pub pager: bool,
    /// Lines that a colleague wrote.
    pub notes: usize,
}

/// Whether a subject also requests the shared entry: these requests touch the same place.
pub fn has_pager(subject: usize) -> bool {
    subject >= SUBJECTS / 2
}

impl Reference {
    pub fn used(&self) -> usize {
        self.accesses.iter().flatten().filter(|one| one.status.holds_seat()).count()
    }

    /// Whether a grant of the subject's access was merged, and the access has not ended.
    pub fn is_in_force(&self, subject: usize) -> bool {
        let access = self.accesses[subject].as_ref().filter(|one| !matches!(one.status, AccessStatus::Rejected | AccessStatus::Closed));
        access.and_then(|one| one.granted).is_some_and(|grant| self.requests[grant].status == OperationStatus::Merged)
    }

    /// Whether the object of the step exists.
    pub fn knows(&self, step: &Step) -> bool {
        match step {
            Step::Withdraw(n) => self.requests.get(*n).is_some_and(|one| one.status != OperationStatus::Failed),
            Step::Expire(n) | Step::Recover(n) => *n < self.requests.len(),
            Step::Succeed(n) | Step::BeginFail(n, _) | Step::Fail(n) | Step::Block(n) | Step::Unblock(n) | Step::LateMerge(n) => {
                *n < self.batches.len()
            }
            Step::Grant(_) | Step::Revoke(_) | Step::Claim | Step::ByHand(_) | Step::Tick(_) => true,
        }
    }

    pub fn apply(&mut self, step: &Step) {
        use {BatchStatus as B, OperationStatus as O};
        match *step {
            Step::Grant(subject) => self.grant(subject),
            Step::Revoke(subject) => self.revoke(subject),
            Step::Withdraw(n) => match self.requests[n].status {
                O::Waiting => self.end(n, O::Withdrawn),
                O::InBatch => self.requests[n].is_wished_back = true,
                _ => {}
            },
            Step::Expire(n) if self.requests[n].status == O::Waiting && self.is_expired(n) => self.end(n, O::Rejected),
            Step::Recover(n) if self.requests[n].status == O::Failed || self.may_reopen(n) => {
                self.requests[n].is_urgent &= self.requests[n].status == O::Failed;
                self.requests[n].suspect = None;
                self.take_up(n);
                self.end(n, O::Waiting);
            }
            Step::Claim => self.claim(),
            Step::Succeed(n) if self.batches[n].status.is_active() => {
                self.batches[n].status = B::Succeeded;
                self.land(n);
                self.batches[n].members.clone().into_iter().for_each(|member| self.merge(member));
                self.halve_rest(n);
            }
            Step::BeginFail(n, cause) if self.batches[n].status.is_active() => {
                self.batches[n].cause.get_or_insert(cause);
            }
            Step::Fail(n) if self.batches[n].status.is_active() => self.fail(n),
            Step::Expire(_) | Step::Recover(_) | Step::Succeed(_) | Step::BeginFail(..) | Step::Fail(_) => {}
            Step::Block(n) => self.flip(n, B::Running, B::Blocked),
            Step::Unblock(n) => self.flip(n, B::Blocked, B::Running),
            Step::LateMerge(n) => {
                if self.batches[n].status == B::Failed && !self.batches[n].is_late {
                    self.batches[n].is_late = true;
                    self.land(n);
                    let gone = |&n: &usize| !matches!(self.requests[n].status, O::InBatch | O::Merged);
                    let gone: Vec<usize> = self.batches[n].members.iter().copied().filter(gone).collect();
                    gone.into_iter().for_each(|n| self.end(n, O::Merged));
                }
            }
            Step::ByHand(subject) => {
                if !std::mem::take(&mut self.file.members[subject]) {
                    self.file.notes += 1;
                }
            }
            Step::Tick(seconds) => self.now_s += seconds,
        }
    }

    /// Writes the changes of the batch to the target branch, even if the branch has changed since the batch started.
    fn land(&mut self, batch: usize) {
        for &n in self.batches[batch].members.iter().filter(|n| !self.batches[batch].idle.contains(n)) {
            let Request { subject, revokes, .. } = self.requests[n];
            self.file.members[subject] = !revokes;
            if has_pager(subject) {
                self.file.pager = !revokes;
            }
        }
    }

    /// A grant that was taken back too late ends at once.
    fn merge(&mut self, n: usize) {
        self.end(n, OperationStatus::Merged);
        let Request { subject, revokes, is_wished_back, .. } = self.requests[n];
        let access = self.accesses[subject].as_mut().expect("an access");
        if is_wished_back && !revokes && access.request == n {
            access.ends_s = Some(self.now_s);
        }
    }

    /// Some suspects landed, so one of the remaining ones is bad.
    fn halve_rest(&mut self, batch: usize) {
        let Some(of) = self.batches[batch].suspect_of else { return };
        let is_left = |one: &&mut Request| one.status == OperationStatus::Waiting && one.suspect.is_some_and(|suspect| suspect.0 == of);
        let left: Vec<&mut Request> = self.requests.iter_mut().filter(is_left).collect();
        let limit = (left.len() / 2).max(1);
        left.into_iter().for_each(|one| one.suspect = Some((of, limit)));
    }

    /// A grant for an active access changes its end, if a grant of it was merged. A grant without an end keeps the present one, so it changes nothing.
    fn grant(&mut self, subject: usize) {
        let request = self.requests.len();
        let ends_s = subject.is_multiple_of(2).then_some(self.now_s + LASTS_S);
        let failed =
            self.accesses[subject].as_ref().filter(|one| one.status == AccessStatus::Failed && !self.requests[one.request].revokes);
        let failed = failed.map(|one| one.request);
        if let Some(failed) = failed {
            // The new grant replaces the failed one, and takes its seat.
            self.requests[failed].status = OperationStatus::Closed;
        }
        let has_seat = failed.is_some() || self.used() < SEATS;
        let is_changeable = self.is_in_force(subject) && ends_s.is_some();
        let changes = match &mut self.accesses[subject] {
            Some(access) if access.status == AccessStatus::Active && is_changeable && access.ends_s != ends_s => {
                access.status = AccessStatus::Changing;
                access.request = request;
                true
            }
            Some(access) if failed.is_none() && !matches!(access.status, AccessStatus::Rejected | AccessStatus::Closed) => return,
            free if has_seat => {
                *free = Some(Access { status: AccessStatus::Applying, request, granted: None, ends_s });
                false
            }
            _ => return,
        };
        self.admit(subject, Asked::Grant, ends_s);
        self.requests[request].changes = changes;
    }

    /// A revoke ends a grant that waits or has failed, and follows a grant that is in a batch.
    fn revoke(&mut self, subject: usize) {
        let request = self.requests.len();
        let Some(access) = self.accesses[subject].as_mut() else { return };
        let has_failed_grant = access.status == AccessStatus::Failed && !self.requests[access.request].revokes;
        if access.status == AccessStatus::Applying || has_failed_grant {
            access.granted = Some(access.request);
            access.ends_s = Some(self.now_s);
        } else if !matches!(access.status, AccessStatus::Active | AccessStatus::Changing) {
            return;
        }
        let behind = access.granted.filter(|grant| self.requests[*grant].status != OperationStatus::Merged);
        let change = (access.status != AccessStatus::Active).then_some(access.request);
        access.status = AccessStatus::Revoking;
        access.request = request;
        if let Some(change) = change.map(|n| &mut self.requests[n]) {
            match change.status {
                OperationStatus::Waiting => change.status = OperationStatus::Withdrawn,
                OperationStatus::Failed => change.status = OperationStatus::Closed,
                _ => change.is_wished_back = true,
            }
        }
        self.admit(subject, Asked::Revoke, None);
        self.requests[request].behind = behind;
    }

    /// Whether a rejected request can wait again: only if its access has not changed since.
    fn may_reopen(&self, n: usize) -> bool {
        let Request { subject, revokes, changes, status, is_wished_back, .. } = self.requests[n];
        let Some(access) = &self.accesses[subject] else { return false };
        let is_left = match (revokes, changes) {
            (true, _) => access.status == AccessStatus::Active && access.request == n,
            (false, true) => access.status == AccessStatus::Active && Some(access.request) == access.granted && access.request < n,
            (false, false) => access.status == AccessStatus::Rejected && access.request == n && self.used() < SEATS,
        };
        status == OperationStatus::Rejected && !is_wished_back && !self.is_expired(n) && is_left
    }

    fn take_up(&mut self, n: usize) {
        if let Some(access) = self.accesses[self.requests[n].subject].as_mut() {
            access.request = n;
        }
    }

    fn admit(&mut self, subject: usize, asked: Asked, expires_s: Option<u32>) {
        let revokes = asked == Asked::Revoke;
        let status = OperationStatus::Waiting;
        let created_s = self.now_s;
        self.requests.push(Request {
            subject,
            revokes,
            status,
            created_s,
            expires_s,
            is_wished_back: false,
            suspect: None,
            is_urgent: false,
            changes: false,
            behind: None,
        });
    }

    fn is_expired(&self, n: usize) -> bool {
        self.requests[n].expires_s.is_some_and(|at| at <= self.now_s)
    }

    /// Claims waiting requests that are older than this moment and have not expired, if no batch is active. Revokes of a failed
    /// batch come first, and alone. Otherwise the suspects of one batch take turns with all requests that are not suspects.
    fn claim(&mut self) {
        let is_due = |&n: &usize| {
            let request = &self.requests[n];
            request.status == OperationStatus::Waiting && request.created_s < self.now_s && !self.is_expired(n)
        };
        let due: Vec<usize> = (0..self.requests.len()).filter(is_due).collect();
        let kind = |n: usize| self.requests[n].suspect.map(|(of, _)| of);
        let urgent: Vec<usize> = due.iter().copied().filter(|&n| self.requests[n].is_urgent).collect();
        let turns = match urgent.first() {
            Some(&first) => vec![(&urgent, kind(first))],
            None => {
                let mut turns = vec![(&due, due.iter().find_map(|&n| kind(n))), (&due, None)];
                if self.batches.last().is_some_and(|last| last.suspect_of.is_some()) {
                    turns.reverse();
                }
                turns
            }
        };
        let mut chosen = turns.into_iter().map(|(among, kind)| (kind, self.take(among, kind)));
        let Some((suspect_of, members)) = chosen.find(|(_, members)| !members.is_empty()) else { return };
        if self.batches.iter().any(|one| one.status.is_active()) {
            return;
        }
        members.iter().for_each(|&n| self.requests[n].status = OperationStatus::InBatch);
        let is_idle = |n: &usize| self.requests[*n].behind.is_some_and(|grant| self.requests[grant].status != OperationStatus::Merged);
        let idle = members.iter().copied().filter(is_idle).collect();
        self.batches.push(Batch { status: BatchStatus::Running, cause: None, members, suspect_of, convicted: None, is_late: false, idle });
    }

    /// Requests of one kind, at most as many as the smallest of their limits. A request that touches the place of an earlier one is left
    /// out.
    fn take(&self, among: &[usize], kind: Option<usize>) -> Vec<usize> {
        let kin = || among.iter().copied().filter(|&n| self.requests[n].suspect.map(|(of, _)| of) == kind);
        let limit = kin().filter_map(|n| self.requests[n].suspect).map(|(_, limit)| limit).min().unwrap_or(usize::MAX);
        let is_free = |&n: &usize| among.iter().take_while(|&&earlier| earlier != n).all(|&earlier| !self.touch(earlier, n));
        kin().filter(is_free).take(if self.doubts_pipeline() { 1 } else { limit }).collect()
    }

    /// The last batch has failed in the pipeline. Since the last success, two searches have begun, and a request has failed alone.
    fn doubts_pipeline(&self) -> bool {
        let has_failed = |batch: &&Batch| batch.status == BatchStatus::Failed && batch.cause == Some(FailCause::Content);
        let failed = || self.batches.iter().rev().take_while(|batch| batch.status != BatchStatus::Succeeded).filter(has_failed);
        let is_still_convicted = |n: usize| match self.requests[n].status {
            OperationStatus::Rejected => self.requests[n].changes,
            status => status == OperationStatus::Failed,
        };
        self.batches.last().is_some_and(|last| has_failed(&last))
            && failed().filter(|batch| batch.suspect_of.is_none()).count() >= 2
            && failed().filter_map(|batch| batch.convicted).any(is_still_convicted)
    }

    fn touch(&self, a: usize, b: usize) -> bool {
        let a = self.requests[a].subject;
        let b = self.requests[b].subject;
        a == b || has_pager(a) && has_pager(b)
    }

    fn flip(&mut self, n: usize, from: BatchStatus, to: BatchStatus) {
        let batch = &mut self.batches[n];
        if batch.status == from && batch.cause.is_none() {
            batch.status = to;
        }
    }

    /// Only a batch of one convicts; in a larger batch each member becomes a suspect.
    fn fail(&mut self, n: usize) {
        let Some(cause) = self.batches[n].cause else { return };
        self.batches[n].status = BatchStatus::Failed;
        let members = self.batches[n].members.clone();
        let revokes = members.iter().filter(|&&member| self.requests[member].revokes).count();
        let grants = members.len() - revokes;
        for &member in &members {
            let to = match cause {
                FailCause::Rejected => OperationStatus::Rejected,
                _ if self.requests[member].is_wished_back => OperationStatus::Withdrawn,
                FailCause::Content if members.len() == 1 => OperationStatus::Failed,
                FailCause::Content | FailCause::Infrastructure => OperationStatus::Waiting,
            };
            if to == OperationStatus::Failed && self.batches.iter().all(|batch| batch.convicted != Some(member)) {
                self.batches[n].convicted = Some(member);
            }
            if cause == FailCause::Content {
                // Revokes stay together, and are halved only among themselves. Up to three suspects are tried alone.
                let half = |count: usize| if count <= 3 { 1 } else { count.div_ceil(2) };
                let limit = match self.requests[member].revokes {
                    true if grants > 0 => revokes,
                    true => half(revokes),
                    false => half(grants),
                };
                self.requests[member].suspect = Some((n, limit));
            }
            self.requests[member].is_urgent |= to == OperationStatus::Waiting && self.requests[member].revokes;
            self.end(member, to);
        }
        if cause == FailCause::Content && members.len() == 1 {
            self.end_search(n);
        }
    }

    /// The request that has failed alone explains the failed batches before it, so their other members are no suspects.
    fn end_search(&mut self, lone: usize) {
        let mut next = self.batches[lone].suspect_of;
        while let Some(failed) = next {
            for request in self.requests.iter_mut().filter(|request| request.status == OperationStatus::Waiting) {
                request.suspect.take_if(|suspect| suspect.0 == failed);
            }
            next = self.batches[failed].suspect_of;
        }
    }

    /// Changes the state of a request, and of its access if it still belongs to this request.
    fn end(&mut self, n: usize, to: OperationStatus) {
        use {AccessStatus as R, OperationStatus as O};
        if self.requests[n].changes {
            return self.end_change(n, to);
        }
        self.requests[n].status = to;
        let Request { subject, revokes, .. } = self.requests[n];
        if let Some(access) = self.accesses[subject].as_mut().filter(|one| one.request == n) {
            access.status = match (to, revokes) {
                (O::Waiting | O::InBatch, false) => R::Applying,
                (O::Waiting | O::InBatch, true) => R::Revoking,
                (O::Merged, false) | (O::Rejected | O::Withdrawn | O::Closed, true) => R::Active,
                (O::Merged, true) | (O::Withdrawn | O::Closed, false) => R::Closed,
                (O::Rejected, false) => R::Rejected,
                (O::Failed, _) => R::Failed,
            };
            if to == O::Merged && !revokes {
                access.granted = Some(n);
            }
        }
    }

    /// Ends a change of an access. Unless the change merges, the access is as before.
    fn end_change(&mut self, n: usize, to: OperationStatus) {
        use {AccessStatus as R, OperationStatus as O};
        let to = if to == O::Failed { O::Rejected } else { to };
        self.requests[n].status = to;
        let Request { subject, expires_s, .. } = self.requests[n];
        let Some(access) = self.accesses[subject].as_mut() else { return };
        let is_own = access.request == n;
        let is_there = matches!(access.status, R::Active | R::Changing | R::Revoking);
        if to == O::Merged && is_there && access.granted < Some(n) {
            access.granted = Some(n);
            access.ends_s = expires_s;
        }
        if is_own {
            access.status = if matches!(to, O::Waiting | O::InBatch) { R::Changing } else { R::Active };
            if access.status == R::Active {
                access.request = access.granted.expect("an access was granted");
            }
        }
    }
}
