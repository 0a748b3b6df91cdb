//! Pages of audit records, newest first.

use api::ops::log::Record;
use model::ids::{BatchId, OperationId, PartitionKey, SubjectId, TargetKey};
use model::moment::Moment;
use model::secrets::{Audience, stored};
use model::state::{Action, HandChange};
use mysql_async::Value as Parameter;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::error::StoreError;
use crate::read::secrets::AllPatterns;
use crate::read::spellings;
use crate::sql::sql;
use crate::store::Store;

/// Most records in a page.
pub const PAGE_MAX: u32 = 1_000;
/// Most records that one call examines. Most filters have no index, so a search for them takes several calls.
pub const WINDOW: u32 = 20_000;
/// A subject with this many records is frequent, so a search by time finds it soon.
const OF_SUBJECT_MAX: usize = 2_000;
/// A page ends after this size, well below the limit for the answer of a function.
const PAGE_BYTES: usize = 2 * 1024 * 1024;
const EARLIEST: &str = "1970-01-01 00:00:00";
const LATEST: &str = "9999-12-31 23:59:59";

/// The wanted records meet all conditions that are given.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Filter {
    pub since: Option<Moment>,
    /// Records of this moment are excluded.
    pub until: Option<Moment>,
    /// The actor, or the person behind it.
    pub actor: Option<String>,
    pub subject: Option<SubjectId>,
    pub target: Option<TargetKey>,
    pub action: Option<String>,
    /// The action of the request that the record's new state names.
    pub asked: Option<Action>,
    pub partition: Option<PartitionKey>,
    /// The partitions that a reader may see. `-` stands for the records without one.
    pub partitions: Option<Vec<String>>,
    pub operation: Option<OperationId>,
    pub batch: Option<BatchId>,
}

/// A place in the order of records. The next page contains older records, and those of the same time with a smaller key.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cursor {
    at: Moment,
    key: String,
}

impl Cursor {
    /// Reads what `to_string` writes.
    pub fn parse(text: &str) -> Option<Self> {
        let (at, key) = text.split_once('/').filter(|(_, key)| key.is_ascii())?;
        Some(Self { at: Moment::parse(at).ok()?, key: key.to_owned() })
    }

    fn before(at: Moment) -> Self {
        Self { at, key: String::new() }
    }
}

impl std::fmt::Display for Cursor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.at.to_rfc3339(), self.key)
    }
}

/// A page may be short or empty although another one follows.
#[derive(Debug)]
pub struct Page {
    pub records: Vec<Record>,
    pub next: Option<Cursor>,
}

/// The person behind the actor. If neither the record nor its request names one, the actor's account at that time does.
/// For records from before the account was bound, the actor's newest request does.
macro_rules! person_of_record {
    () => {
        concat!(
            "COALESCE(record.person, IF(request.requested_by = record.actor, request.requester, NULL), \
                CASE WHEN record.action = 'propose' THEN JSON_UNQUOTE(JSON_EXTRACT(after_state, '$.requester')) \
                    WHEN record.action IN ('approve', 'deny') THEN JSON_UNQUOTE(JSON_EXTRACT(after_state, '$.person')) END, \
                (SELECT account.person FROM sign_in_account account FORCE INDEX (uk_account_principal) WHERE account.principal = record.actor \
                    AND account.bound_at <= record.at ORDER BY account.bound_at DESC LIMIT 1), \
                (SELECT newest.requester FROM operation newest FORCE INDEX (idx_requester) WHERE newest.requested_by = record.actor \
                    ORDER BY newest.requested_by DESC, newest.operation_id DESC LIMIT 1))"
        )
    };
}

/// The subject and the target are those of the record's request, or else of its new state. The state of `bind` calls its subject the person.
/// An edit by hand counts as an admission for the filters, and a renamed target is also found by its earlier name.
macro_rules! select_records {
    ($name:literal, $before:literal, $index:literal, $key:literal) => {
        sql!(
            "/* audit_log.",
            $name,
            " */ SELECT at, dedup_key, JSON_OBJECT('action', record.action, 'actor', actor, \
             'reason', record.reason, 'partition', record.partition_key, 'operation_id', record.operation_id, \
             'batch_id', CAST(record.batch_id AS CHAR), 'person', ",
            person_of_record!(),
            ", 'subject_id', COALESCE(request.subject_id, JSON_UNQUOTE(JSON_EXTRACT(after_state, '$.subject_id')), \
                 CASE WHEN record.action = 'bind' THEN JSON_UNQUOTE(JSON_EXTRACT(after_state, '$.person')) END), \
             'target_key', COALESCE(request.target_key, JSON_UNQUOTE(JSON_EXTRACT(after_state, '$.target_key'))), \
             'edit_kind', edit.kind, 'edit_commit', edit.commit_sha, 'edit_author', edit.author), \
             before_state, after_state FROM ",
            $before,
            "audit_record record FORCE INDEX (",
            $index,
            ") LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = record.operation_id \
             LEFT JOIN hand_edit edit FORCE INDEX (PRIMARY) \
                 ON edit.operation_id = record.operation_id AND record.action = 'recover' AND edit.commit_sha IS NOT NULL WHERE ",
            $key,
            "at >= ? AND at <= ? AND (at < ? OR dedup_key < ?) \
             AND (? IS NULL OR ? IN (record.action, CASE WHEN edit.kind IS NOT NULL THEN 'admit' END)) \
             AND (? IS NULL OR ? = CASE WHEN edit.kind IS NULL THEN JSON_UNQUOTE(JSON_EXTRACT(after_state, '$.action')) \
                 WHEN request.action = {Action::Grant} THEN 'grant' ELSE 'revoke' END) \
             AND (? IS NULL OR record.partition_key = ?) AND (? IS NULL OR record.batch_id = ?) \
             AND (? IS NULL OR FIND_IN_SET(COALESCE(record.partition_key, '-'), ?)) \
             AND (? IS NULL OR LOWER(?) = LOWER(COALESCE(request.subject_id, JSON_UNQUOTE(JSON_EXTRACT(after_state, '$.subject_id')), \
                 CASE WHEN record.action = 'bind' THEN JSON_UNQUOTE(JSON_EXTRACT(after_state, '$.person')) END))) \
             AND (? IS NULL OR LOWER(?) IN (LOWER(COALESCE(request.target_key, JSON_UNQUOTE(JSON_EXTRACT(after_state, '$.target_key')))), \
                 LOWER(COALESCE(request.first_target, JSON_UNQUOTE(JSON_EXTRACT(before_state, '$.target_key')))))) \
             AND (? IS NULL OR CAST(? AS BINARY) = actor OR LOWER(?) = LOWER(",
            person_of_record!(),
            ")) ORDER BY at DESC, dedup_key DESC LIMIT ?"
        )
    };
}

const READ_BY_TIME: &str = select_records!("read_by_time", "", "idx_at", "");
const READ_OF_OPERATION: &str = select_records!("read_of_operation", "", "idx_operation", "record.operation_id = ? AND ");
const READ_OF_BATCH: &str = select_records!("read_of_batch", "", "idx_batch", "record.batch_id = ? AND ");
const READ_OF_KEYS: &str = select_records!(
    "read_of_keys",
    "JSON_TABLE(?, '$[*]' COLUMNS (record_key {DEDUP_KEY} PATH '$')) AS chosen STRAIGHT_JOIN ",
    "PRIMARY",
    "dedup_key = chosen.record_key AND "
);

/// The records of a subject's requests, and those without a request that name the subject.
const FIND_OF_SUBJECT: &str = sql!(
    "/* audit_log.find_of_subject */ (SELECT record.dedup_key FROM JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$')) AS asked \
        STRAIGHT_JOIN operation request FORCE INDEX (idx_subject_target) ON request.subject_id = asked.subject_id \
        STRAIGHT_JOIN audit_record record FORCE INDEX (idx_operation) ON record.operation_id = request.operation_id LIMIT ?) \
    UNION ALL (SELECT dedup_key FROM audit_record FORCE INDEX (idx_named_subject) WHERE named_subject = LOWER(?) LIMIT ?)"
);

/// The time of the last record of a window. There is no row if the records end before.
const READ_END_OF_WINDOW: &str = "/* audit_log.read_end_of_window */ \
    SELECT at FROM audit_record FORCE INDEX (idx_at) \
    WHERE at >= ? AND at < ? ORDER BY at DESC LIMIT 1 OFFSET ?";

/// The edit for which the request of a record stands, if there is one.
#[derive(Deserialize)]
struct HandEdit {
    /// The code of a [`HandChange`].
    edit_kind: Option<i64>,
    edit_commit: Option<String>,
    edit_author: Option<String>,
}

impl HandEdit {
    fn describe(self, record: &mut Record) {
        let kind = self.edit_kind.and_then(|code| HandChange::from_code(code).ok());
        let (Some(kind), Some(commit)) = (kind, self.edit_commit) else { return };
        let (action, what) = match kind {
            HandChange::Added => (Action::Grant, "added"),
            HandChange::Changed => (Action::Grant, "changed"),
            HandChange::Moved | HandChange::Returned => (Action::Grant, "added again"),
            HandChange::Removed | HandChange::ListRemoved => (Action::Revoke, "removed"),
        };

        let author = self.edit_author;
        record.reason = Some(match &author {
            Some(author) => format!("{what} by hand in commit {commit:.8} by {author}"),
            None => format!("{what} by hand in an unknown commit up to {commit:.8}"),
        });
        record.after = json!({ "action": action.name(), "by_hand": { "commit": commit, "author": author } });
    }
}

/// Time, key, the other plain columns as a JSON object, and the states before and after.
type Row = (Moment, String, String, Option<String>, Option<String>);

pub async fn page(store: &Store, filter: &Filter, after: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
    let start = after.into_iter().chain(filter.until.map(Cursor::before)).min();
    let (newest, key) = start.map_or((LATEST.to_owned(), String::new()), |start| (start.at.to_sql(), start.key));
    let since = filter.since.map_or(EARLIEST.to_owned(), Moment::to_sql);
    let (sql, mut params, end_of_window): (_, Vec<Parameter>, _) = match (&filter.operation, filter.batch) {
        (Some(operation), _) => (READ_OF_OPERATION, vec![operation.into()], None),
        (None, Some(batch)) => (READ_OF_BATCH, vec![batch.into()], None),
        (None, None) => match keys_of_subject(store, filter).await? {
            Some(keys) => (READ_OF_KEYS, vec![Value::from(keys).to_string().into()], None),
            // Each record fits, so the limit ends the read.
            None if *filter == (Filter { since: filter.since, until: filter.until, ..Filter::default() }) => {
                (READ_BY_TIME, Vec::new(), None)
            }
            None => (READ_BY_TIME, Vec::new(), store.first::<Moment>(READ_END_OF_WINDOW, (&since, &newest, WINDOW - 1)).await?),
        },
    };
    params.extend([end_of_window.map_or(since, Moment::to_sql), newest.clone(), newest, key].map(Parameter::from));
    let Filter { action, asked, partition, batch, partitions, subject, target, actor, .. } = filter;
    let partitions = partitions.as_ref().map(|keys| keys.join(","));
    let optional: [Parameter; 8] = [
        action.into(),
        asked.map(Action::name).into(),
        partition.into(),
        batch.into(),
        partitions.into(),
        subject.into(),
        target.into(),
        actor.into(),
    ];
    params.extend(optional.into_iter().flat_map(|value| [value.clone(), value]).chain([actor.into()]));
    // The additional row shows that there is a next page.
    params.push((limit + 1).into());
    let patterns = AllPatterns::read(store).await?;
    cut(store.rows(sql, params).await?, limit, end_of_window, &patterns)
}

/// `None`: the filter has no subject, or a frequent one.
async fn keys_of_subject(store: &Store, filter: &Filter) -> Result<Option<Vec<String>>, StoreError> {
    let Some(subject) = &filter.subject else { return Ok(None) };
    let names = serde_json::to_string(&spellings::subjects(store, subject).await?)?;
    let keys = store.rows::<String>(FIND_OF_SUBJECT, (names, OF_SUBJECT_MAX, subject, OF_SUBJECT_MAX)).await?;
    Ok((keys.len() < OF_SUBJECT_MAX).then_some(keys))
}

fn cut(rows: Vec<Row>, limit: u32, end_of_window: Option<Moment>, patterns: &AllPatterns) -> Result<Page, StoreError> {
    let mut records = Vec::new();
    let mut last = None;
    let mut bytes = 0;
    for (at, key, columns, before, after) in rows {
        if records.len() == limit as usize || bytes > PAGE_BYTES {
            return Ok(Page { records, next: last });
        }
        bytes += columns.len() + before.iter().chain(&after).map(String::len).sum::<usize>();
        let record: Record = serde_json::from_str(&columns)?;
        let patterns = patterns.of(record.partition.as_deref().unwrap_or_default());
        let hidden = |state: Value| stored::record(state, patterns, Audience::Wide);
        let state = |text: Option<String>| text.map_or(Ok(Value::Null), |text| serde_json::from_str(&text).map(hidden));
        let mut record = Record { audit_id: key.clone(), at: at.to_rfc3339(), before: state(before)?, after: state(after)?, ..record };
        record.subject_id = record.subject_id.map(|subject| stored::subject(&subject, patterns));
        serde_json::from_str::<HandEdit>(&columns)?.describe(&mut record);
        records.push(record);
        last = Some(Cursor { at, key });
    }
    Ok(Page { records, next: end_of_window.map(Cursor::before) })
}
