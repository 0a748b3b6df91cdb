//! Release 0.1.0 stored marks without [`Terms`]. It also gave a retried job a new age and head, although a retry keeps those of the first
//! run. Releases up to 0.6.0 let any change pass a FAILED hold, which has ended that hold.

use model::decide::values::order::{Mark, Stage, Terms};
use model::proposal::Content;
use model::request::{Writes, place_of};
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Error, Row, from_row_opt};
use serde_json::json;

/// The next files with a mark that has no terms, or with a FAILED hold.
const LIST_FILES: &str = "SELECT DISTINCT mark.path FROM place_mark mark \
    WHERE mark.path > ? AND (mark.terms IS NULL OR mark.holds = 1 \
        AND EXISTS (SELECT 1 FROM operation request WHERE request.operation_id = mark.operation_id AND request.status = 5)) \
    ORDER BY mark.path LIMIT 100";

/// A column that no decision here needs gets a constant.
const READ_MARKS: &str = "SELECT mark.operation_id, mark.path, COALESCE(mark.partition_key, proposal.partition_key) AS partition_key, \
        mark.position, mark.places, COALESCE(mark.terms, '{\"files\":0,\"digest\":0,\"places\":[]}') AS terms, mark.sequence, \
        mark.is_inherited, mark.is_of_place, mark.holds, mark.began_as_hold OR mark.holds AS began_as_hold, mark.overwrites, \
        mark.may_return, mark.head_sha, COALESCE(mark.asked_at, request.created_at, proposal.created_at) AS asked_at, \
        COALESCE(request.created_at, proposal.created_at) AS created_at, request.status, request.code, request.batch_id, \
        proposal.status <=> 1 AS is_open_proposal, request.withdraw_requested_at IS NOT NULL AS is_withdrawn, \
        COALESCE(request.requested_by, proposal.principal) AS principal, COALESCE(request.subject_id, proposal.subject_id) AS subject_id, \
        COALESCE(request.target_key, proposal.target_key) AS target_key, \
        '[]' AS old_values, '[]' AS new_values, 0 AS passes_freeze, NULL AS base, NULL AS blob_id, 0 AS version, '' AS asked_by, \
        NULL AS reason, NULL AS landed_sha, 0 AS is_old, NULL AS waiting_row, NULL AS waits_since, NULL AS rank_at \
    FROM place_mark mark LEFT JOIN operation request ON request.operation_id = mark.operation_id \
    LEFT JOIN proposal ON mark.partition_key IS NULL AND proposal.proposal_id = mark.operation_id \
    WHERE mark.path = ? AND (request.operation_id IS NOT NULL OR proposal.proposal_id IS NOT NULL) ORDER BY created_at";

/// Only for a mark without terms whose change can still land. An operator can let a REJECTED or a FAILED request wait again.
const READ_CONTENT: &str = "SELECT IF(proposal.status = 1, proposal.content, stored_change.content) FROM place_mark mark \
    LEFT JOIN operation request ON request.operation_id = mark.operation_id AND request.status IN (1, 2, 4, 5) \
    LEFT JOIN operation_content stored_change ON stored_change.operation_id = request.operation_id \
    LEFT JOIN proposal ON mark.partition_key IS NULL AND proposal.proposal_id = mark.operation_id \
    WHERE mark.operation_id = ? AND mark.path = ? AND mark.terms IS NULL";

const COMPLETE_MARK_WITHOUT_TERMS: &str = "UPDATE place_mark \
    SET terms = ?, asked_at = ?, head_sha = COALESCE(?, head_sha), version = version + 1 \
    WHERE operation_id = ? AND path = ? AND terms IS NULL";

const COMPLETE_PROPOSED_MARK: &str = "UPDATE place_mark SET places = ?, is_of_place = ?, holds = ?, version = version + 1 \
    WHERE operation_id = ? AND path = ? AND terms IS NULL";

/// For the changes that cannot land any more.
const SET_EMPTY_TERMS: &str = "UPDATE place_mark SET terms = ? WHERE path = ? AND terms IS NULL";

const FIND_MARK_WITHOUT_TERMS: &str = "SELECT 1 FROM place_mark WHERE terms IS NULL LIMIT 1";

const END_HOLD: &str = "UPDATE place_mark SET holds = 0, began_as_hold = 1, version = version + 1 \
    WHERE operation_id = ? AND path = ? AND holds = 1";

pub(super) async fn rewrite(session: &mut Conn) -> mysql_async::Result<()> {
    rewrite_each_file(session).await?;
    // A running server can move a mark to a path that the pass has left behind.
    while session.query_first::<u8, _>(FIND_MARK_WITHOUT_TERMS).await?.is_some() {
        rewrite_each_file(session).await?;
    }
    Ok(())
}

async fn rewrite_each_file(session: &mut Conn) -> mysql_async::Result<()> {
    let mut after = String::new();
    loop {
        let paths: Vec<String> = session.exec(LIST_FILES, (&after,)).await?;
        if paths.is_empty() {
            return Ok(());
        }
        for path in paths {
            rewrite_file(session, &path).await?;
            after = path;
        }
    }
}

async fn rewrite_file(session: &mut Conn, path: &str) -> mysql_async::Result<()> {
    let rows: Vec<Row> = session.exec(READ_MARKS, (path,)).await?;
    let marks: Result<Vec<Mark>, _> = rows.into_iter().map(from_row_opt).collect();
    let mut marks = marks.map_err(|_| unreadable(&format!("a mark of {path}")))?;

    // The oldest first, because a retry takes its age from the runs before it.
    for at in 0..marks.len() {
        let id = marks[at].operation_id.clone();
        let content: Option<Option<String>> = session.exec_first(READ_CONTENT, (&id, path)).await?;
        let Some(content) = content.flatten() else { continue };
        complete(&mut marks[at], &content).map_err(|_| unreadable(&format!("the content of {id}")))?;
        let (asked_at, head_sha) = marks[at].first_run(&marks);

        let mark = &mut marks[at];
        mark.asked_at = asked_at;
        mark.head_sha = head_sha;
        if mark.status.is_none() {
            session.exec_drop(COMPLETE_PROPOSED_MARK, (json!(mark.places).to_string(), mark.is_of_place, mark.holds, &id, path)).await?;
        }
        session.exec_drop(COMPLETE_MARK_WITHOUT_TERMS, (json!(mark.terms).to_string(), asked_at, &mark.head_sha, &id, path)).await?;
    }

    session.exec_drop(SET_EMPTY_TERMS, (json!(Terms::default()).to_string(), path)).await?;

    for hold in marks.iter().filter(|mark| is_passed_hold(mark, &marks)) {
        session.exec_drop(END_HOLD, (&hold.operation_id, path)).await?;
    }
    Ok(())
}

/// The original error would quote the row, which may contain a secret.
fn unreadable(what: &str) -> Error {
    Error::Other(format!("{what} cannot be read").into())
}

/// The mark of a proposal also lacks its places and its options.
fn complete(mark: &mut Mark, content: &str) -> serde_json::Result<()> {
    let writes: Writes = if mark.status.is_some() {
        serde_json::from_str(content)?
    } else {
        let Content { request, .. } = serde_json::from_str(content)?;
        let writes = request.change.map(|change| change.writes().clone()).unwrap_or_default();
        mark.is_of_place = request.order.sequence_of_place;
        mark.holds = request.order.hold;
        mark.places = writes.edits_by_path().remove(mark.path.as_str()).map(|edits| edits.into_iter().map(place_of).collect());
        writes
    };
    let mut terms = writes.paths().into_iter().zip(Terms::of(&writes));
    mark.terms = terms.find(|(path, _)| *path == mark.path).map(|(_, terms)| terms).unwrap_or_default();
    Ok(())
}

fn is_passed_hold(hold: &Mark, all: &[Mark]) -> bool {
    let has_passed =
        |other: &Mark| other.stage() == Stage::Landed && !other.began_as_hold && other.batch_id > hold.batch_id && other.touches(hold);
    hold.is_failed_hold() && all.iter().any(has_passed)
}
