//! Replaces the name in idempotency keys of the person, and of requests for the person. The requester of such a request changes in the same
//! transaction, because the audit compares the two.

use model::decide::operate::forgotten::Forgotten;
use model::decide::operate::tally::Tally;
use model::rows::FromRow;
use mysql_async::Value;

use super::rows::Rewrites;
use super::tables::next_window;
use crate::error::StoreError;
use crate::packet::{Statement, guarded};
use crate::tx::Tx;

/// Earlier than every stored time.
pub(super) const FIRST: &str = "1000-01-01";
/// No request has this hash. So every call with this key is refused as a reuse of the key for another request.
const NO_HASH: [u8; 32] = [0; 32];

const WINDOW_OF_KEYS: &str = "/* forget.window_of_keys */ \
    SELECT CAST(MIN(expires_at) + INTERVAL 5 MINUTE AS CHAR) FROM idempotency_record WHERE expires_at > ?";

/// Also finds the keys of requests that have the pseudonym already.
const FIND_KEYS: &str = "/* forget.find_keys */ \
    SELECT i.principal, i.request_key, i.operation_id, o.subject_id, i.payload_hash FROM idempotency_record i FORCE INDEX (idx_expires) \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = i.operation_id \
    WHERE i.expires_at > ? AND i.expires_at <= ? \
      AND (o.subject_id LIKE ? \
        OR CONVERT(CONCAT_WS(' ', o.subject_id, i.principal, i.request_key) USING utf8mb4) COLLATE utf8mb4_unicode_ci LIKE ? \
        OR CONVERT(CONCAT_WS(' ', o.subject_id, i.principal, i.request_key) USING utf8mb4) COLLATE utf8mb4_unicode_ci LIKE ? \
        OR CONVERT(i.request_key USING utf8mb4) COLLATE utf8mb4_unicode_ci LIKE ?) \
    ORDER BY i.principal, i.request_key";

const RENAME_REQUESTER: &str = "/* forget.rename_requester */ \
    UPDATE operation SET requested_by = ?, version = version + 1 WHERE operation_id = ? AND requested_by = ?";

const REPLACE_KEY: &str = "/* forget.replace_key */ \
    UPDATE idempotency_record SET principal = ?, request_key = ?, payload_hash = ? WHERE principal = ? AND request_key = ?";

#[derive(FromRow)]
struct KeyRow {
    principal: String,
    request_key: String,
    operation_id: String,
    subject_id: String,
    payload_hash: Vec<u8>,
}

pub(super) async fn find(tx: &mut Tx<'_>, person: &Forgotten, after: Option<&str>) -> Result<Rewrites, StoreError> {
    let after = after.unwrap_or(FIRST);
    let Some(last) = next_window(tx, WINDOW_OF_KEYS, after).await? else { return Ok(Rewrites::default()) };
    let [first, second, third] = person.patterns();
    let renamed = format!("{}%", person.pseudonym());
    let rows = tx.look_one::<KeyRow>(FIND_KEYS, (after, &last, renamed, first, second, third)).await?;
    let mut requesters: Vec<(String, [Statement; 2])> = Vec::new();
    let mut keys: Vec<Statement> = Vec::new();
    let mut tally = Tally::default();
    for row in rows {
        let KeyRow { principal, request_key: key, operation_id: operation, subject_id: subject, payload_hash: hash } = row;
        let is_about = subject.starts_with(person.pseudonym()) || person.id(&subject).is_some();
        let renamed = person.id(&principal);
        // No caller has the pseudonym as its name, so the key is not needed. It is replaced because two principals may have used the same
        // key.
        let replaced = (renamed.is_some() || person.text(&key).is_some()).then(|| format!("forgotten:{operation}"));
        if replaced.is_none() && (!is_about || hash == NO_HASH) {
            continue;
        }
        // A request has one key. Its id stays when the key is replaced.
        tally.count("idempotency_record", [&operation]);
        if let Some(renamed) = &renamed {
            tally.count("operation", [&operation]);
            let rename = guarded(RENAME_REQUESTER, (renamed, &operation, &principal));
            requesters.push((operation, rename));
        }
        let hash = if is_about { NO_HASH.to_vec() } else { hash };
        let columns = (renamed.as_ref().unwrap_or(&principal), replaced.as_ref().unwrap_or(&key), Value::Bytes(hash), &principal, &key);
        keys.extend(guarded(REPLACE_KEY, columns));
    }
    requesters.sort_by(|(one, _), (other, _)| one.cmp(other));
    let writes = requesters.into_iter().flat_map(|(_, rename)| rename).chain(keys).collect();
    Ok(Rewrites { tally, writes, after: Some(last), ..Rewrites::default() })
}
