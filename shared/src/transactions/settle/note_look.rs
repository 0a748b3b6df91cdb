//! Stores that a look at the merge request of a batch begins, or what it has found.
//!
//! Guard for a begin: the batch is active, and no other process has taken the due look.
//! Guard for a result: the batch is RUNNING, a note is new, and a compared start commit is still that of the batch.
//! Guard for objectors: the batch is active.
//! Refusal: `Unchanged`. Lock: batch.

use model::ids::BatchId;
use model::moment::Moment;
use serde_json::json;

use crate::sql::sql;
use crate::tx::{Guarded, Tx, TxResult, commit, outcomes, refuse};

#[derive(Debug, Clone)]
pub struct NoteLook {
    pub batch: BatchId,
    pub found: Found,
}

#[derive(Debug, Clone)]
pub enum Found {
    /// A timer has found that a look is due after the one at this time.
    Due { last_look_at: Option<Moment> },
    /// A webhook causes a look.
    Hint { is_of_pipeline: bool },
    /// The reviewers or checks that the batch waits for. Requesters read it from the database, because the API calls no forge.
    Note(Option<String>),
    /// Who has requested changes in the merge request.
    Objectors(Vec<String>),
    /// How often in a row a process has ended while it rendered the batch.
    Deaths(u32),
    /// The hash of the merge request before a full look.
    Digest(String),
    /// The batch, made on `start_sha`, fits this head of the target branch.
    Fit { start_sha: String, target_sha: String },
}

outcomes! {
    #[derive(Copy)]
    pub enum NoteLookOutcome {
        Noted = "noted",
        Unchanged = "unchanged",
    }
}

/// No other decision rests on the time of a look, so it leaves the version as it is.
const TAKE_DUE_LOOK: &str = sql!(
    "/* note_look.take_due_look_at_active_batch */ UPDATE merge_batch SET last_look_at = CURRENT_TIMESTAMP(6) \
    WHERE id = ? AND status IN ({BatchStatus::Running}, {BatchStatus::Blocked}) AND last_look_at <=> ?"
);

const SET_HINT: &str = sql!(
    "/* note_look.set_hint_of_active_batch */ \
    UPDATE merge_batch SET last_look_at = CURRENT_TIMESTAMP(6), has_pipeline_hint = (has_pipeline_hint OR ?) \
    WHERE id = ? AND status IN ({BatchStatus::Running}, {BatchStatus::Blocked})"
);

const SET_NOTE: &str = sql!(
    "/* note_look.set_note_of_running_batch */ \
    UPDATE merge_batch SET wait_note = ?, version = version + 1 WHERE id = ? AND status = {BatchStatus::Running} AND NOT (wait_note <=> ?)"
);

/// A slow process must not replace what the settlement has read after the close.
const SET_OBJECTORS: &str = sql!(
    "/* note_look.set_objectors_of_active_batch */ \
    UPDATE merge_batch SET objectors = ?, version = version + 1 \
    WHERE id = ? AND status IN ({BatchStatus::Running}, {BatchStatus::Blocked})"
);

const SET_DEATHS: &str = sql!(
    "/* note_look.set_deaths_of_running_batch */ \
    UPDATE merge_batch SET render_deaths = ?, version = version + 1 WHERE id = ? AND status = {BatchStatus::Running}"
);

const SET_DIGEST: &str = sql!(
    "/* note_look.set_digest_of_running_batch */ \
    UPDATE merge_batch SET look_digest = ?, looked_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status = {BatchStatus::Running}"
);

const SET_FIT: &str = sql!(
    "/* note_look.set_fit_of_compared_batch */ \
    UPDATE merge_batch SET fits_sha = ?, version = version + 1 WHERE id = ? AND status = {BatchStatus::Running} AND start_sha = ?"
);

impl Guarded for NoteLook {
    const NAME: &'static str = "note_look";
    type Outcome = NoteLookOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<NoteLookOutcome> {
        let changed = match &self.found {
            Found::Due { last_look_at } => tx.write(TAKE_DUE_LOOK, (self.batch, *last_look_at)).await?,
            Found::Hint { is_of_pipeline } => tx.write(SET_HINT, (*is_of_pipeline, self.batch)).await?,
            Found::Note(note) => tx.write(SET_NOTE, (note, self.batch, note)).await?,
            Found::Objectors(names) => tx.write(SET_OBJECTORS, (json!(names).to_string(), self.batch)).await?,
            Found::Deaths(count) => tx.write(SET_DEATHS, (*count, self.batch)).await?,
            Found::Digest(digest) => tx.write(SET_DIGEST, (digest, self.batch)).await?,
            Found::Fit { start_sha, target_sha } => tx.write(SET_FIT, (target_sha, self.batch, start_sha)).await?,
        };
        if changed == 0 { refuse(NoteLookOutcome::Unchanged) } else { commit(NoteLookOutcome::Noted) }
    }
}
