//! Commands for tests: everything that a test does not set has a reasonable value.
//!
//! A struct update changes single fields: `Admit { key: key("k"), ..admit(grant("alice", "db")) }`.

use model::decide::settle::job_output::Findings;
use model::decide::values::apply::{Expected, ExpectedFile, Verdict};
use model::ids::{BatchId, ClaimToken, OperationId, PartitionKey, Principal, RequestKey, SubjectId, TargetKey};
use model::request::Request;
use model::state::{ApplyStatus, FailCause, Trigger};
use serde_json::{Value, json};
use shared::transactions::admit::withdraw::{WaitingEnd, Withdraw};
use shared::transactions::admit::{self, AdmitOutcome, Member};
use shared::transactions::claim::Claim;
use shared::transactions::deliveries::LeaseToken;
use shared::transactions::settle::begin_fail::BeginFail;
use shared::transactions::settle::block::Block;
use shared::transactions::settle::fail::Fail;
use shared::transactions::settle::fail_as_ordered::FailAsOrdered;
use shared::transactions::settle::record_merge_request::RecordMergeRequest;
use shared::transactions::settle::record_render::RecordRender;
use shared::transactions::settle::succeed::{Missing, Succeed};
use shared::transactions::values::expect_apply::{ExpectApply, ExpectedMember};
use shared::transactions::values::record_apply::{Judged, RecordApply};
use shared::tx::Begin;
use shared::{Decision, Guarded, StoreError, Tx};

pub const REQUESTER: &str = "requester@example.com";
pub const OPERATOR: &str = "operator@example.com";

pub fn partition_key(text: &str) -> PartitionKey {
    PartitionKey::parse(text).expect("a valid partition")
}

pub fn principal(text: &str) -> Principal {
    Principal::parse(text).expect("a valid principal")
}

pub fn key(text: &str) -> RequestKey {
    RequestKey::parse(text).expect("a valid Idempotency-Key")
}

pub fn subject(text: &str) -> SubjectId {
    SubjectId::parse(text).expect("a valid subject")
}

pub fn target(text: &str) -> TargetKey {
    TargetKey::parse(text).expect("a valid target")
}

/// A token whose bytes are the given text; at most 16 bytes.
pub fn token(text: &str) -> ClaimToken {
    let mut bytes = [0; 16];
    bytes[..text.len()].copy_from_slice(text.as_bytes());
    ClaimToken(bytes)
}

/// A request from its body, which must be valid.
pub fn request(body: &Value) -> Request {
    Request::parse(body.to_string().as_bytes()).expect("a right request")
}

pub fn grant(subject: &str, target: &str) -> Request {
    request(&json!({ "subject_id": subject, "target_key": target, "action": "grant" }))
}

/// A grant with the attribute `role`.
pub fn with_role(subject: &str, target: &str, role: &str) -> Request {
    request(&json!({ "subject_id": subject, "target_key": target, "action": "grant", "attributes": { "role": role } }))
}

/// A change of `access/apps/<subject>.yaml` for the target `production`, which sets these keys.
pub fn set(subject: &str, values: &[(&str, &str)]) -> Request {
    let edit = |(key, value): &(&str, &str)| json!({ "path": format!("access/apps/{subject}.yaml"), "at": [key], "set": value });
    let edits: Vec<Value> = values.iter().map(edit).collect();
    request(&json!({ "subject_id": subject, "target_key": "production", "action": "change", "change": { "edits": edits } }))
}

pub fn revoke(subject: &str, target: &str) -> Request {
    request(&json!({ "subject_id": subject, "target_key": target, "action": "revoke" }))
}

/// A grant of one file with the given content.
pub fn grant_of_file(subject: &str, target: &str, path: &str, content: &str) -> Request {
    let files = json!([{ "path": path, "content": content }]);
    request(&json!({ "subject_id": subject, "target_key": target, "action": "grant", "change": { "files": files } }))
}

/// The admission of one request.
#[derive(Debug, Clone)]
pub struct Admit {
    pub principal: Principal,
    pub key: RequestKey,
    pub operation: OperationId,
    pub request: Request,
    pub strict_targets: bool,
}

/// The admission of several requests at once.
#[derive(Debug, Clone)]
pub struct AdmitGroup {
    pub members: Vec<Member>,
    pub strict_targets: bool,
}

impl Admit {
    pub fn member(self) -> Member {
        let Self { principal, key, operation, request, .. } = self;
        Member { principal, key, operation, request, is_operator: false, caller: None, read_version: None, forbidden_file: None }
    }
}

impl Guarded for Admit {
    const NAME: &'static str = admit::Admit::NAME;
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = AdmitOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> Result<Decision<AdmitOutcome>, StoreError> {
        let group = AdmitGroup { members: vec![self.clone().member()], strict_targets: self.strict_targets };
        let one = |mut all: Vec<AdmitOutcome>| all.remove(0);
        Ok(match group.apply(tx).await? {
            Decision::Commit(all) => Decision::Commit(one(all)),
            Decision::Refuse(all) => Decision::Refuse(one(all)),
            Decision::Rerun(all) => Decision::Rerun(one(all)),
        })
    }
}

impl AdmitGroup {
    pub fn terms(&self) -> admit::Terms {
        admit::Terms { strict_targets: self.strict_targets, ..admit::Terms::default() }
    }
}

impl Guarded for AdmitGroup {
    const NAME: &'static str = admit::Admit::NAME;
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = Vec<AdmitOutcome>;

    async fn apply(&self, tx: &mut Tx<'_>) -> Result<Decision<Vec<AdmitOutcome>>, StoreError> {
        admit::Admit { members: &self.members, terms: self.terms(), has_seen_rules: &false.into() }.apply(tx).await
    }

    fn outcome_name(outcomes: &Vec<AdmitOutcome>) -> &'static str {
        admit::Admit::outcome_name(outcomes)
    }
}

/// An admission with its own key and operation.
pub fn admit(request: Request) -> Admit {
    let operation = OperationId::new();
    Admit { principal: principal(REQUESTER), key: key(operation.as_str()), operation, request, strict_targets: false }
}

/// These requests, each with its own key and operation.
pub fn admit_group(requests: impl IntoIterator<Item = Request>) -> AdmitGroup {
    AdmitGroup { members: requests.into_iter().map(|request| admit(request).member()).collect(), strict_targets: false }
}

/// A manual round of the partition `default`.
pub fn claim(name: &str) -> Claim {
    claim_of("default", name)
}

pub fn claim_of(partition: &str, name: &str) -> Claim {
    Claim {
        partition: partition_key(partition),
        token: token(name),
        max_requests: None,
        trigger: Trigger::Manual,
        requested_by: principal(OPERATOR),
    }
}

pub fn record_render(batch: BatchId) -> RecordRender {
    RecordRender {
        batch,
        by: "runner-1".to_owned(),
        start_sha: "5".repeat(40),
        expelled: Vec::new(),
        idle: Vec::new(),
        learnt: Vec::new(),
        skipping: Vec::new(),
        values: Vec::new(),
    }
}

pub fn record_merge_request(batch: BatchId, iid: u64) -> RecordMergeRequest {
    RecordMergeRequest {
        batch,
        iid,
        url: format!("http://127.0.0.1/acme/access/-/merge_requests/{iid}"),
        head_sha: "e".repeat(40),
        delivery: ("open_merge_request:of-nobody:1".to_owned(), LeaseToken::random()),
    }
}

/// The check `apply` applies the only file of the member.
pub fn expect_apply(batch: BatchId, member: &OperationId) -> ExpectApply {
    let expected = Expected { files: vec![ExpectedFile::any("access/db/alice.json")], ..Expected::default() };
    let member = ExpectedMember { operation: member.clone(), expected, digest: "d".repeat(64), check: "apply".into(), commit: None };
    ExpectApply { batch, members: vec![member] }
}

/// The first result of the check `apply`.
pub fn record_apply(request: &OperationId, status: ApplyStatus) -> RecordApply {
    let verdict = Verdict::new(status, "apply".into(), None, Some("a".repeat(40)));
    let judged = Judged { operation: request.clone(), read_version: 1, commit: None, state: Some((verdict, Expected::default())) };
    RecordApply { partition: partition_key("default"), requests: vec![judged], progress: "{}".into(), pause_s: 0 }
}

pub fn succeed(batch: BatchId, by: &str) -> Succeed {
    Succeed { batch, by: by.to_owned(), merge_sha: Some("a".repeat(40)), code: None, missing: Missing::default(), has_passed: true }
}

pub fn begin_fail(batch: BatchId, cause: FailCause) -> BeginFail {
    let (code, message) = match cause {
        FailCause::Content => ("pipeline_failed", "the pipeline of our commit failed"),
        FailCause::Infrastructure => ("forge_down", "the forge did not answer"),
        FailCause::Rejected => ("closed_by_person", "a person closed the merge request"),
    };
    BeginFail {
        batch,
        by: "settler-1".to_owned(),
        cause,
        code: code.to_owned(),
        message: message.to_owned(),
        findings: Findings::default(),
        is_unfinished: false,
        awaited_work: Vec::new(),
    }
}

pub fn fail(batch: BatchId, by: &str) -> Fail {
    Fail { batch, by: by.to_owned() }
}

/// `abort` or `requeue` by an operator's confirmation, for the version that the operator saw.
pub fn fail_as_ordered(batch: BatchId, version: u64, cause: FailCause) -> FailAsOrdered {
    let code = if cause == FailCause::Rejected { "aborted" } else { "requeued" };
    let by = format!("{code}:operator");
    let message = format!("{code} by {OPERATOR}");
    FailAsOrdered { batch, version, by, cause, code: code.to_owned(), message }
}

pub fn block(batch: BatchId) -> Block {
    Block { batch, code: "infra_exhausted".to_owned(), message: "the forge failed five times".to_owned() }
}

pub fn withdraw(operation: &OperationId) -> Withdraw {
    Withdraw { operation: operation.clone(), actor: principal(REQUESTER), ending: WaitingEnd::Withdrawn }
}

pub fn expire(operation: &OperationId) -> Withdraw {
    Withdraw { operation: operation.clone(), actor: Principal::expiry(), ending: WaitingEnd::Expired }
}
