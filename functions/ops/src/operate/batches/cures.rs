//! The orders that end a batch which the forge has merged, or is merging. `unblock` and a plain `requeue` or `abort` cannot end it.

use model::decide::settle::settlement::{LOCKED_PAST_DEADLINE, MERGED_NOT_ON_TARGET, MERGED_OTHER_CONTENT};
use shared::read::settle::batch::Batch;

/// One line for each choice of the operator. `None`: a batch that is BLOCKED with this code takes the usual orders.
pub fn after_merge(code: Option<&str>, stored: &Batch) -> Option<Vec<String>> {
    let Batch { id: batch, partition, .. } = stored;
    let requeue = format!("muster requeue {batch} --confirm-not-merged -m REASON");
    let abort = format!("muster abort {batch} --confirm-not-merged -m REASON");
    Some(match code? {
        MERGED_OTHER_CONTENT => vec![
            "an operator checks the merged files, and repairs them by a commit if they are wrong".to_owned(),
            format!("To keep the branch as it is, and reject the requests that it lacks: muster accept {batch} -m REASON"),
            format!("If you have reverted the merge, to put its requests into a new batch: {requeue}"),
            "Your revert wins against a change of the same key, so send that again with --overwrite".to_owned(),
            format!("Then end the pause: muster resume --partition {partition} -m REASON"),
        ],
        MERGED_NOT_ON_TARGET => vec![
            "an operator checks that the target branch lacks the change".to_owned(),
            format!("To put its requests into a new batch: {requeue}"),
            format!("To reject its requests: {abort}"),
        ],
        LOCKED_PAST_DEADLINE if !stored.is_failing() => vec![
            "the forge must first finish or cancel its merge, so ask its administrator. A finished merge ends the batch".to_owned(),
            format!("After a cancelled merge: muster unblock {batch} -m REASON"),
        ],
        _ => return None,
    })
}
