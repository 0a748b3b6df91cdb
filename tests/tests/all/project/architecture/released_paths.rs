//! The public modules of release 0.2.0, and its items that have left their modules. If a path does not resolve, the tests do not compile.
#![allow(unused_imports)]

use shared::answers::deploys::ChangedValue as _;
use shared::answers::ops::log::Content as _;
use shared::answers::ops::{
    batches as _, branch as _, checks as _, log as _, orders as _, partitions as _, persons as _, rounds as _, rules as _,
};
use shared::answers::{
    FailedJob as _, accesses as _, admissions as _, apply as _, batches as _, caller as _, deploys as _, holds as _, named as _,
    offers as _, ops as _, problems as _, proposals as _, requests as _, reviews as _, values as _,
};
use shared::decide::order::{replacing as _, retention as _, verdict as _};
use shared::decide::values::{environments as _, secrets as _};
use shared::decide::{
    apply as _, belongs as _, bisect as _, claim_set as _, forgotten as _, job_output as _, landed as _, message as _, order as _,
    render as _, reserved as _, route as _, settlement as _, twins as _, used_name as _, values as _, waits as _, wanted as _, words as _,
};
use shared::layout::attributes as _;
use shared::outbox::LeaseToken as _;
use shared::read::doctor::{Check as _, fence as _};
use shared::read::forge::Budget as _;
use shared::read::reviews::{decisions as _, persons as _};
use shared::read::rules::RuleSet as _;
use shared::read::spellings::{SUBJECT as _, TARGET as _, Twins as _};
use shared::read::values::Landed as _;
use shared::read::view::{Listed as _, MergeRequestView as _};
use shared::read::{
    access_list as _, accesses as _, apply as _, audit_log as _, batch as _, batches as _, breaches as _, changes as _, convictions as _,
    corrections as _, doctor as _, events as _, expiry as _, failed as _, failed_job as _, forge as _, history as _, hot_rows as _,
    id_parts as _, installation as _, landed as _, marks as _, obsolete_proposals as _, offers as _, ops_show as _, origin as _,
    partitions as _, persons as _, plan as _, proposal_list as _, proposal_view as _, red_target as _, rejected as _, request_search as _,
    requesters as _, requests as _, reviews as _, rewritten as _, rules as _, rules_files as _, scope as _, siblings as _, spellings as _,
    standing as _, status as _, targets as _, turns as _, values as _, view as _, waiting as _, waits as _, why as _,
};
use shared::request::subject as _;
use shared::settings::{apply_checks as _, limits as _};
use shared::transactions::fail::TARGET_MOVED as _;
use shared::transactions::forget::rows as _;
use shared::transactions::pause::{AUDIT_REASON as _, reports_fault as _};
use shared::transactions::proposals::{Content as _, Current as _, Ending as _};
use shared::transactions::{
    accept_head as _, admit as _, adopt as _, announce_ends as _, announce_overdue as _, batch_row as _, begin_fail as _, bind as _,
    block as _, called as _, claim as _, close_failed as _, command as _, commanded as _, deliveries as _, end_absent as _,
    expect_apply as _, fail as _, fail_as_ordered as _, forget as _, members as _, names as _, note_forge as _, note_head as _,
    note_merge_attempt as _, note_progress as _, note_targets as _, pause as _, proposals as _, purge as _, rearm as _,
    reconcile_late_merge as _, record_apply as _, record_command as _, record_merge_request as _, record_render as _, recover as _,
    release_hold as _, review as _, seats as _, set_lockout as _, set_partition as _, set_target as _, settling as _, store_rules as _,
    succeed as _, unblock as _, withdraw as _,
};
use shared::{
    access as _, answers as _, audit as _, codes as _, compat as _, decide as _, error as _, forge_words as _, freeze as _, hot_row as _,
    ids as _, layout as _, moment as _, outbox as _, paths as _, portable as _, read as _, request as _, rules as _, server_version as _,
    settings as _, sql as _, state as _, store as _, transactions as _, tx as _,
};
