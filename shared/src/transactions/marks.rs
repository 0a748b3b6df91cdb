//! Notes on the waiting rows of a failed batch how its members are tried next. Guard: each row is still claimed by the batch.

macro_rules! mark_claimed_rows {
    ($name:literal, $set:literal) => {
        concat!(
            "/* ",
            $name,
            " */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS j \
            STRAIGHT_JOIN merge_batch_request r FORCE INDEX (PRIMARY) ON r.id = j.id SET ",
            $set,
            ", r.version = r.version + 1 WHERE r.batch_id = ?"
        )
    };
}

/// The errors name other members, so these are claimed with the new requests.
pub(super) const CLEAR_CLAIMED_ROWS: &str =
    mark_claimed_rows!("marks.clear_claimed_rows", "r.suspect_of = NULL, r.peer_limit = NULL, r.content_attempts = r.content_attempts + 1");
pub(super) const COUNT_LONE_FAILURE: &str = mark_claimed_rows!("marks.count_lone_failure", "r.lone_failures = r.lone_failures + 1");
pub(super) const NOTE_RED_TARGET: &str = mark_claimed_rows!("marks.note_red_target", "r.failed_on_red = 1");
