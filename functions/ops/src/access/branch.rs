//! Compares the accesses of a partition with those on its target branch.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use api::ops::Refusal;
use model::decide::access::likeness::Likeness;
use model::ids::{PartitionKey, SubjectId, TargetKey};
use model::moment::Span;
use pipeline::accesses::{Difference, Finding, Recorder, compare, compare_own_changes};
use pipeline::forge::{ForgeError, ProjectRef};
use pipeline::relay::{EffectError, Relay};
use pipeline::survey::{Accesses, Only, Part, Survey};
use places::Places;
use serde_json::Value;
use shared::StoreError;
use shared::read::access::recorded;
use shared::read::partitions::{Partition, partition, unknown_partition};
use shared::read::spellings;
use shared::read::sweep::branches::position;
use shared::read::targets::{all_of, target};
use shared::transactions::command::Command;

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{valid, wrong};

/// Most reads of a branch that changes while it is read.
const READS_MAX: u32 = 3;
/// No order reads a branch for so long.
const ORDER_LIMIT: Span = Span(5 * 60);
/// The next part of a branch is read only if this much time is left.
pub const TIME_FOR_PART: Duration = Duration::from_secs(10);

/// Stored targets, by their folded name.
pub type Targets = BTreeMap<String, Vec<TargetKey>>;

/// Subject of an order: a partition, or one of its targets.
#[derive(Debug)]
pub enum Wanted {
    Partition(PartitionKey),
    Target(TargetKey),
}

/// A partition, and the part of it to read.
#[derive(Debug)]
pub struct Scope {
    pub partition: Partition,
    /// `None`: all targets.
    pub target: Option<TargetKey>,
    /// `None`: all persons.
    pub person: Option<Likeness>,
    pub places: Places,
}

/// How far the branch was read. An answer gives it as `next`, and the next order continues with it as `after`.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Cursor {
    /// The last target that was read, folded. `None`: no target.
    target: Option<String>,
    /// Numbers of the places that have matched so far.
    matched: BTreeSet<usize>,
}

/// Reads a branch part by part.
pub struct Reader<'s> {
    pub scope: &'s Scope,
    survey: Option<Survey<'s>>,
    cursor: Cursor,
    is_finished: bool,
    /// `None`: the caller limits the time.
    stop_at: Option<Instant>,
    /// This order has done some work. Until then it reads a part however little time is left.
    pub has_progressed: bool,
    /// The targets whose accesses are also compared if the branch has no entry of them.
    pub expected: Targets,
    /// It also reads the files that grants have changed outside the places.
    pub reads_own_changes: bool,
}

/// Some accesses on the branch at a commit, compared with the stored ones.
#[derive(Debug)]
pub struct Branch {
    pub commit: String,
    pub found: Part,
    /// The accesses under names that only look like the person of the scope. `found` does not have them.
    pub probable: Accesses,
    pub findings: Vec<Finding>,
    /// `false`: a commit that was added meanwhile may be the cause of a difference.
    pub is_settled: bool,
}

impl Wanted {
    pub fn of(partition: Option<String>, target: Option<String>) -> Answered<Self> {
        match (partition, target) {
            (Some(partition), None) => valid("partition", PartitionKey::parse(partition)).map(Self::Partition),
            (None, Some(target)) => valid("target_key", TargetKey::parse(target)).map(Self::Target),
            _ => Err(wrong("target_key", "give either partition or target_key")),
        }
    }

    pub async fn scope(self, relay: &Relay) -> Answered<Scope> {
        let (key, only) = match self {
            Self::Partition(key) => (key, None),
            Self::Target(key) => {
                let unknown =
                    format!("there is no target {key}; `muster target list` shows all targets; for a new target, leave out --target");
                let found =
                    target(&relay.store, &spellings::target(&relay.store, &key).await?).await?.ok_or_else(|| Halt::refused(unknown))?;
                (found.partition, Some(found.key))
            }
        };
        let found = partition(&relay.store, &key).await?.ok_or_else(|| Halt::refused(unknown_partition(&key)))?;
        Ok(Scope { target: only, ..Scope::of(found) })
    }
}

impl Scope {
    pub fn project(&self) -> ProjectRef {
        ProjectRef::of(&self.partition.settings)
    }

    pub fn of(partition: Partition) -> Self {
        Self { places: partition.settings.places(), partition, target: None, person: None }
    }

    /// Whether the stored access belongs to this partition. Another one may have a target of the same name.
    pub fn has(&self, finding: &Finding) -> bool {
        finding.recorded.as_ref().is_some_and(|recorded| recorded.row.partition_key == self.partition.key)
    }

    fn is_for(&self, name: &SubjectId) -> bool {
        self.person.as_ref().is_none_or(|person| person.is_own(name.as_str()))
    }

    pub fn reader(&self, cursor: Cursor, stop_at: Option<Instant>) -> Reader<'_> {
        Reader {
            scope: self,
            survey: None,
            cursor,
            is_finished: false,
            stop_at,
            has_progressed: false,
            expected: Targets::new(),
            reads_own_changes: false,
        }
    }

    /// For an order that records entries. Only the reader of the branch knows the authors of edits, and the files that have moved.
    /// A dry run needs the moves, too, but the first read of a branch finds none. The outer error is that of the database.
    pub async fn follow_first(&self, relay: &Relay, from: &Cursor, command: &Command) -> Result<Result<(), EffectError>, StoreError> {
        if *from != Cursor::default() || self.partition.closed_at.is_some() {
            return Ok(Ok(()));
        }
        let project = self.project();
        if command.dry_run && position(&relay.store, &project.path, &project.target_branch).await?.is_none_or(|at| at.head_sha.is_none()) {
            return Ok(Ok(()));
        }
        match pipeline::branch::follow(relay, &project).await {
            Err(EffectError::Store(error)) => Err(error),
            result => Ok(result.map(drop).inspect_err(|error| pipeline::branch::tell_unread(&project, error))),
        }
    }

    /// A reader that finds every difference.
    pub async fn full_reader(&self, relay: &Relay, cursor: Cursor, stop_at: Instant) -> Result<Reader<'_>, StoreError> {
        let expected = self.targets(relay).await?;
        Ok(Reader { expected, reads_own_changes: true, ..self.reader(cursor, Some(stop_at)) })
    }

    pub fn recorder<'r>(&'r self, relay: &'r Relay, command: &'r Command) -> Recorder<'r> {
        Recorder { store: &relay.store, partition: &self.partition, places: &self.places, command, compared: None, landed_at: None }
    }

    pub async fn targets(&self, relay: &Relay) -> Result<Targets, StoreError> {
        let all = match &self.target {
            Some(only) => vec![only.clone()],
            None => all_of(&relay.store, &self.partition.key).await?,
        };
        let mut by_name = Targets::new();
        for target in all {
            by_name.entry(target.folded()).or_default().push(target);
        }
        Ok(by_name)
    }
}

/// Reads `after`, which an earlier answer gave as `next`.
pub fn after<T: serde::de::DeserializeOwned + Default>(after: Option<&str>) -> Answered<T> {
    let Some(text) = after else { return Ok(T::default()) };
    serde_json::from_str(text).map_err(|_| wrong("after", "after is not the value that an earlier answer gave as next"))
}

/// The value of `next`.
pub fn next(cursor: Option<impl serde::Serialize>) -> Option<String> {
    serde_json::to_string(&cursor?).ok()
}

/// Refuses an order for which the branch could not be read.
pub fn refusal(error: &ForgeError) -> OpsAnswer {
    let refusal = Refusal {
        reason: format!("the target branch could not be read: {error}"),
        is_transient: Some(error.is_transient()),
        retry_after_s: rate_limit_s(error),
        ..Refusal::default()
    };
    OpsAnswer::of_refusal(&refusal, Value::Null)
}

/// How long the rate limit lasts, if the error is one.
pub fn rate_limit_s(error: &ForgeError) -> Option<u64> {
    if let ForgeError::RateLimited { retry_after_s } = error { Some(*retry_after_s) } else { None }
}

impl Reader<'_> {
    /// The part at the cursor. `None`: all parts are done, or the time is over.
    ///
    /// The accesses are read after the branch. So a difference may be the result of a merge in between, unless the branch has
    /// no new commit.
    pub async fn read(&mut self, relay: &Relay) -> Result<Option<Branch>, EffectError> {
        if self.is_finished || self.has_progressed && self.stop_at.is_some_and(|stop_at| Instant::now() + TIME_FOR_PART > stop_at) {
            return Ok(None);
        }
        let scope = self.scope;
        let project = self.scope.project();
        let forge = &*relay.forge;
        let mut reads = 0;
        let only =
            Only { target: scope.target.as_ref(), person: scope.person.as_ref(), prefixes: &scope.partition.settings.allowed_prefixes };
        loop {
            reads += 1;
            let survey = match self.survey.take() {
                Some(survey) => survey,
                None => Survey::begin(project.at(forge, &forge.target_head(&project).await?), &scope.places, only).await?,
            };
            let commit = survey.commit.clone();
            let mut found = survey.part(forge, &project, self.cursor.target.as_deref()).await?;
            found.accesses = spellings::as_stored(&relay.store, found.accesses).await?;
            found.accesses.retain(|(_, target), _| scope.target.as_ref().is_none_or(|only| target == only));
            let (own, probable): (Accesses, Accesses) = found.accesses.into_iter().partition(|((name, _), _)| scope.is_for(name));
            found.accesses = own;
            let targets: Vec<TargetKey> = found.within(&self.expected).flatten().cloned().collect();
            let expected = recorded::of_targets(&relay.store, &targets).await?;
            let mut findings = compare(&relay.store, &scope.places, &found, expected).await?;
            if self.reads_own_changes {
                compare_own_changes(project.at(forge, &commit), &scope.places, &mut findings).await?;
            }
            let is_settled = !findings.iter().any(may_be_outrun) || forge.target_head(&project).await? == commit;
            self.survey = is_settled.then_some(survey);
            if is_settled || reads == READS_MAX {
                return Ok(Some(Branch { commit, found, probable, findings, is_settled }));
            }
        }
    }

    /// Ends an order that has failed before it did any work. After a later failure, the next order begins at the cursor.
    pub fn check(&self, result: Result<(), EffectError>) -> Answered<()> {
        match result {
            Err(EffectError::Store(error)) if !self.has_progressed || !error.is_fault() => Err(error.into()),
            Err(EffectError::Forge(error)) if !self.has_progressed => Err(Halt::Refused(refusal(&error))),
            _ => Ok(()),
        }
    }

    /// Moves the cursor behind a part that is done.
    pub fn pass(&mut self, branch: &Branch) {
        self.cursor.matched.extend(&branch.found.matched);
        self.cursor.target.clone_from(&branch.found.last);
        self.is_finished = branch.found.last.is_none();
        self.has_progressed = true;
    }

    /// `None`: all parts are done.
    pub fn cursor(&self) -> Option<&Cursor> {
        if self.is_finished { None } else { Some(&self.cursor) }
    }

    /// A sentence for each place that matches nothing. It is known only after all targets were read.
    pub fn unmatched(&self) -> Vec<String> {
        let is_known = self.is_finished && self.scope.target.is_none() && self.scope.places.needs_texts();
        let patterns = self.scope.places.patterns().into_iter().enumerate();
        let unmatched = patterns.filter(|(number, _)| is_known && !self.cursor.matched.contains(number));
        unmatched.map(|(number, path)| format!("place {} ({path}) matches nothing; check its path and at", number + 1)).collect()
    }
}

impl Branch {
    /// Whether a commit after this one cannot be the cause of the difference.
    pub fn is_certain(&self, finding: &Finding) -> bool {
        self.is_settled || !may_be_outrun(finding)
    }
}

/// Whether the access differs, and may have changed after the branch was read.
fn may_be_outrun(finding: &Finding) -> bool {
    let differs = !matches!(finding.difference, Difference::Same | Difference::Underway | Difference::Undecided);
    differs && finding.recorded.as_ref().is_some_and(|recorded| recorded.row.updated_at.plus(ORDER_LIMIT) > recorded.row.now)
}
