//! Deletes the keys of calls that have made no request, if their caller, their text, their subject or their refusal has the name. No other row
//! depends on such a key, and its hash would confirm a guessed name.

use model::decide::operate::forgotten::Forgotten;

use super::keys::FIRST;
use super::rows::Rewrites;
use super::tables::next_window;
use crate::error::StoreError;
use crate::tx::Tx;

const WINDOW_OF_REVOKE_KEYS: &str = "/* forget.window_of_revoke_keys */ \
    SELECT CAST(MIN(expires_at) + INTERVAL 1 HOUR AS CHAR) FROM revoke_key WHERE expires_at > ?";

const READ_REVOKE_KEYS: &str = "/* forget.read_revoke_keys */ \
    SELECT principal, request_key, subject_id, refusal FROM revoke_key FORCE INDEX (idx_expires) \
    WHERE expires_at > ? AND expires_at <= ? ORDER BY principal, request_key";

const DELETE_REVOKE_KEY: &str = "/* forget.delete_revoke_key */ DELETE FROM revoke_key WHERE principal = ? AND request_key = ?";

pub(super) async fn find(tx: &mut Tx<'_>, person: &Forgotten, after: Option<&str>) -> Result<Rewrites, StoreError> {
    let after = after.unwrap_or(FIRST);
    let Some(last) = next_window(tx, WINDOW_OF_REVOKE_KEYS, after).await? else { return Ok(Rewrites::default()) };
    let rows = tx.look_one::<(String, String, String, Option<String>)>(READ_REVOKE_KEYS, (after, &last)).await?;

    let mut found = Rewrites { after: Some(last), ..Rewrites::default() };
    for (principal, key, subject, refusal) in rows {
        let is_in_text = person.text(&key).is_some() || refusal.is_some_and(|refusal| person.text(&refusal).is_some());
        if person.id(&principal).is_some() || person.id(&subject).is_some() || is_in_text {
            found.tally.count("revoke_key", [format!("{principal} {key}")]);
            found.writes.push((DELETE_REVOKE_KEY, (principal, key).into()));
        }
    }
    Ok(found)
}
