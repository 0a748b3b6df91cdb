//! Names in SQL texts: states, steps, the column types of `JSON_TABLE`, the format of times, and the guard that ends a packet.
//!
//! `sql!` replaces the names at compile time, so the server gets a constant text.

use model::batch_step::BatchStep;
use model::decide::settle::settlement::Overdue;
use model::settings::limits::Limits;
use model::state::{
    AccessStatus, Action, ApplyStatus, BatchStatus, FailCause, ForgeState, MemberOutcome, MoveState, OperationStatus, OwnerVerdict,
    ProposalStatus, ReviewVerdict,
};

/// A constant text of these parts, with each name of [`NAMES`] replaced. An unknown name does not compile.
macro_rules! sql {
    ($($part:expr),+ $(,)?) => {{
        const WRITTEN: &str = concat!($($part),+);
        const BYTES: [u8; $crate::sql::replace_names(WRITTEN, &mut [])] = {
            let mut bytes = [0; _];
            $crate::sql::replace_names(WRITTEN, &mut bytes);
            bytes
        };
        match str::from_utf8(&BYTES) {
            Ok(text) => text,
            Err(_) => panic!("an SQL text is not UTF-8"),
        }
    }};
}

/// An expression that makes its statement fail unless the condition is true.
///
/// The server runs the rest of a packet, with its COMMIT, unless a statement fails. SQL has no conditional error outside stored programs.
/// So a false or NULL condition computes EXP(1000), which is out of range on every server (error 1690).
macro_rules! require {
    ($condition:literal) => {
        concat!("EXP(IF(", $condition, ", 0, 1000))")
    };
}

pub(crate) use {require, sql};

/// Whether the statement contains a `require!`.
pub(crate) fn has_requirement(sql: &str) -> bool {
    sql.contains("EXP(IF(")
}

/// The given pairs, a pair such as `("{Action::Grant}", "1")` for each state, and one with the name of each step, without quotes.
macro_rules! names {
    ($($pair:expr),+; $($kind:ident: $($state:ident)|+),+; BatchStep: $($step:ident)|+,) => {
        &[
            $($pair,)+
            $($((concat!("{", stringify!($kind), "::", stringify!($state), "}"), digit($kind::$state as i64)),)+)+
            $((concat!("{BatchStep::", stringify!($step), "}"), BatchStep::$step.name()),)+
        ]
    };
}

const fn digit(code: i64) -> &'static str {
    ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"][code as usize]
}

/// Each name, and its SQL. A column of a list must have the character set and the collation of the stored column that it is compared with.
/// Otherwise the server does not use the index, or ignores letter case.
pub const NAMES: &[(&str, &str)] = names! {
    // A subject or a target, and its folded form.
    ("{NAME}", "VARCHAR(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin"),
    ("{FOLDED_NAME}", "VARCHAR(384) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin"),
    ("{UUID}", "VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin"),
    // The key of a pair, an access or a rule.
    ("{KEY}", "VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin"),
    ("{DEDUP_KEY}", "VARCHAR(191) CHARACTER SET ascii COLLATE ascii_bin"),
    // A principal, an idempotency key, or a word of a search.
    ("{ASCII_TEXT}", "VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin"),
    ("{FILE_PATH}", "VARCHAR(1024) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin"),
    // Release 0.7.0 reads the cause of a pause only with this checksum. An UPDATE assigns from left to right, so set it after the two columns.
    ("{PAUSE_CHECKSUM}", "CRC32(CONCAT(pause_reason, ' ', pause_by))"),
    // Of a row of `merge_batch_request`. The sweep tries a request again only after it was FAILED.
    ("{HAS_FAILED_ALONE}", "(lone_failures > 0 OR retries > 0)"),
    // For DATE_FORMAT inside JSON: the text of `Moment::to_rfc3339`. A time in a column of its own is read as a `Moment`.
    ("{RFC_3339}", "'%Y-%m-%dT%H:%i:%s.%fZ'"),
    ("{Limits::COLUMNS}", Limits::COLUMNS),
    ("{Limits::MARKS}", Limits::MARKS),
    ("{Limits::ASSIGNMENTS}", Limits::ASSIGNMENTS),
    ("{Limits::JSON_PAIRS}", Limits::JSON_PAIRS),
    ("{BatchStep::WITHOUT_TIME_LIMITS}", BatchStep::WITHOUT_TIME_LIMITS),
    ("{Spelling::Subject}", digit(SUBJECT as i64)),
    ("{Spelling::Target}", digit(TARGET as i64));
    Action: Grant | Revoke | Change,
    AccessStatus: Applying | Active | Revoking | Rejected | Failed | Closed | Changing,
    OperationStatus: Waiting | InBatch | Merged | Rejected | Failed | Withdrawn | Closed,
    BatchStatus: Running | Succeeded | Failed | Blocked,
    ApplyStatus: Pending | Applied | Failed | NotConfirmed | Replaced,
    MemberOutcome: Merged | Requeued | Rejected | Failed | Withdrawn | Expelled,
    FailCause: Content | Infrastructure | Rejected,
    Overdue: NotStarted | NoProgress | Total,
    MoveState: Half | Doubtful | Sure | Carried,
    ForgeState: Closed | Limited | Down,
    ProposalStatus: Open | Approved | Denied | Withdrawn | Expired | Refused,
    OwnerVerdict: Approve | Deny,
    ReviewVerdict: Keep | Remove;
    BatchStep: Rendered | MergeRequestOpened | HeadAccepted | Blocked | Unblocked | Failing | Failed | Succeeded | WaitsForTarget,
};

/// Writes the text with its names replaced, as far as it fits, and returns its whole length.
///
/// # Panics
/// If a brace and a capital letter begin an unknown name.
pub(crate) const fn replace_names(written: &str, into: &mut [u8]) -> usize {
    // The compiler interprets this loop, so it calls no function for an ordinary byte.
    let mut rest = written.as_bytes();
    let mut sql: &[u8] = &[];
    let mut length = 0;
    let room = into.len();
    loop {
        let byte = match (sql, rest) {
            ([byte, others @ ..], _) => {
                sql = others;
                *byte
            }
            ([], [b'{', b'A'..=b'Z', ..]) => {
                (sql, rest) = name_at(rest);
                continue;
            }
            ([], [byte, others @ ..]) => {
                rest = others;
                *byte
            }
            ([], []) => return length,
        };
        if length < room {
            into[length] = byte;
        }
        length += 1;
    }
}

/// The SQL of the name with which the text begins, and the text after the name.
const fn name_at(text: &[u8]) -> (&'static [u8], &[u8]) {
    let mut names = NAMES;
    while let [(name, sql), others @ ..] = names {
        let name = name.as_bytes();
        let mut same = 0;
        while same < name.len() && same < text.len() && name[same] == text[same] {
            same += 1;
        }
        if same == name.len() {
            return (sql.as_bytes(), text.split_at(same).1);
        }
        names = others;
    }
    panic!("an SQL text has a name that is not in NAMES")
}

/// Kinds of names in the table `spelling`.
pub const SUBJECT: u8 = 1;

pub const TARGET: u8 = 2;

#[cfg(test)]
mod tests {
    #[test]
    fn names_are_replaced_and_other_braces_stay() {
        let text = sql!("SELECT ", require!("status = {AccessStatus::Failed}"), r#", '{}', '{"é": {Action::Grant}}', {UUID}"#);
        assert_eq!(text, r#"SELECT EXP(IF(status = 5, 0, 1000)), '{}', '{"é": 1}', VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin"#);
    }
}
