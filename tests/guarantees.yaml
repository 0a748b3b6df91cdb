# The guarantees of Muster, and what enforces each. `make accept` writes tests/tests/all/project/guarantees/TABLE.md from this file.
#
# `by` names the guarded transactions or the keys of the schema that enforce a guarantee. `tests` fail if it is broken.
# `mutants` name the entries of tests/mutants.yaml that remove its guards; without any, `instead` gives the reason.
# A test checks that all these names exist.

- about: "Invariants"
  rows:
    - says: "I1. At most one batch of a partition is active, RUNNING or BLOCKED."
      how: "`active_slot` is generated from the status, and is unique for each partition. So a second active batch is a duplicate key"
      by: [uk_active_slot, claim]
      tests: ["database::schema_keys::a_partition_has_at_most_one_active_batch", "claim::races::the_unique_key_allows_one_batch_even_without_the_gate", "claim::races::one_of_64_simultaneous_triggers_claims_in_each_round"]
      mutants: [S-claim-gate, S-claim-slot-holder]
    - says: "I2. A request is claimed by at most one batch."
      how: "a claim takes a row only while its `batch_id` is NULL, and must change as many rows as it has read"
      by: [claim]
      tests: ["claim::races::a_row_claimed_after_the_read_is_not_taken_again", "claim::races::a_request_withdrawn_after_the_read_is_not_claimed"]
      mutants: [S-claim-row-unclaimed, S-claim-operation-waiting, R-claim-rows-count, R-claim-operations-count]
    - says: "I3. No batch, claim or settlement blocks an admission."
      how: "READ COMMITTED; a write finds its rows by primary keys that were read before; a requeue updates its row; a settlement locks the target last"
      by: [admit, claim, succeed, fail]
      tests: ["scenarios::never_blocked::a_claim_does_not_block_an_admission", "scenarios::never_blocked::slow::an_open_claim_of_1000_requests_does_not_block_100_admissions", "scenarios::never_blocked::a_failed_settlement_does_not_block_an_admission"]
      mutants: [R-requeue-in-place]
    - says: "I4. A request that is submitted repeatedly is admitted once."
      how: "principal and idempotency key are the primary key of a row with the request's hash; an admission is one transaction"
      by: [admit]
      tests: ["admit::races::one_of_64_requests_with_the_same_key_is_admitted", "admit::races::one_of_32_bodies_with_the_same_key_is_admitted", "admit::a_repeated_request_with_the_same_key_is_replayed", "places::repeated_calls::a_repeated_batch_call_changes_nothing"]
      mutants: [R-admit-hash, S-admit-key-principal, R-overtaken-stored]
    - says: "A review confirms only the access that its reviewer saw, and never the reviewer's own."
      how: "the decision raises the version that the reviewer saw; a CHECK compares reviewer and subject"
      by: [review]
      tests: ["access::reviews::guards::no_decision_counts_for_a_role_that_the_reviewer_has_not_seen", "access::reviews::guards::a_decision_is_refused_if_the_reviewer_loses_the_right_after_the_read", "access::reviews::guards::slow::two_hundred_races_of_keep_and_a_new_role_confirm_only_what_was_seen"]
      mutants: [S-review-version, S-review-names, S-review-underway]
    - says: "The list of accesses at a past moment has the persons and roles that Git had after the last settlement."
      how: "a merged grant counts until its access ends or a new grant starts it again; the purge keeps its role"
      by: [purge_contents]
      tests: ["places::slow::moments::the_list_of_each_past_moment_is_what_git_had", "access::accesses::a_grant_that_is_revoked_before_its_merge_never_was_an_access"]
      mutants: [S-accesses-never-granted-then]
    - says: "One transaction admits a group of requests. Each gets the answer that it would get if they came one after another."
      how: "the transaction decides on a read without locks; if the data has changed since, a guard fails, and it reads again; if the database refuses the group, halving finds the request"
      by: [admit]
      tests: ["admit::group::slow::a_group_gives_the_same_results_as_single_admissions", "admit::group::an_access_that_changed_after_the_read_reruns_the_group", "admit::group::a_request_that_the_database_refuses_does_not_stop_others", "admit::group::eight_callers_with_the_same_list_admit_each_request_once"]
      mutants: [S-admit-changed, S-admit-seat-free, R-admit-same-key]
    - says: "I5. An access has one row of current state. A new grant reuses that row."
      how: "subject and target are the primary key; the UPDATE requires the status, operation and version that were read"
      by: [admit]
      tests: ["admit::races::one_of_32_grants_of_a_closed_access_is_admitted", "admit::a_new_grant_reuses_the_row_of_a_rejected_access", "admit::refusals::a_grant_is_refused_if_another_one_comes_after_its_read"]
      mutants: [S-admit-reset-all, S-admit-changed]
    - says: "I6. A write fails if the state on which it rests has changed."
      how: "the WHERE names the expected state, and the number of changed rows shows whether it still held"
      by: [succeed, begin_fail, fail, block, unblock, withdraw, recover, close_failed, reconcile_late_merge]
      tests: ["scenarios::stale_writes::a_command_follows_the_state_machine_or_changes_nothing", "scenarios::stale_writes::one_of_32_simultaneous_settlements_settles_the_batch", "scenarios::stale_reads::costly::expiry::a_role_that_returns_during_a_sweep_is_not_revoked"]
      mutants: [S-succeed-active, S-fail-active, S-begin-fail-active, S-block-running, S-unblock-blocked, S-late-failed, S-recover-version, S-end-version, R-stale-admission, R-stale-expiry]
    - says: "I7. A batch has at most one open merge request. A process that wakes up after its batch has ended merges none, and closes one that it has opened."
      how: "the batch's token gives the name of the branch; the number of the merge request is stored once; the relay reads the batch again before it orders a merge"
      by: [record_merge_request, begin_fail, rearm]
      tests: ["settle::record::a_new_merge_request_is_stored_and_then_armed", "settle::record::the_merge_request_of_a_failing_batch_is_stored_and_withdrawn", "scenarios::journeys::lost_responses_cause_no_second_commit_or_merge_request"]
      mutants: [S-merge-request-running, S-merge-request-unfailing, S-merge-request-first, S-merge-request-late, R-late-second-closed, R-late-branch-deleted]
    - says: "I8. A request is MERGED if and only if its batch has put its change on the target branch, or there was nothing to change."
      how: "Muster asks Git before it fails a batch, and before it lets one succeed; it also records a merge that comes after a failure"
      by: [succeed, reconcile_late_merge]
      tests: ["settle::settlement_table::the_document_shows_every_cell_as_it_is_decided", "scenarios::journeys::a_merge_after_the_batch_failed_is_recorded", "settle::late_merge::only_a_failed_batch_is_reconciled_and_only_once"]
      mutants: [S-late-once, S-late-expelled, S-late-elsewhere, S-fail-begun, R-late-squash-named, R-late-missing]
    - says: "While a merge by Muster may still reach the target branch, its batch keeps the slot and is not merged a second time."
      how: "the attempt is recorded before the call; for 120 s the guards of a failure and of another attempt refuse"
      by: [note_merge_attempt, fail, fail_as_ordered]
      tests: ["settle::merge_attempts::a_batch_keeps_its_slot_until_its_merge_is_certain", "settle::merge_attempts::a_second_attempt_needs_the_result_of_the_first", "settle::merge_attempts::a_blocked_or_failing_batch_is_not_merged"]
      mutants: [S-attempt-running, S-attempt-unfailing, S-attempt-only, S-attempt-own, S-attempt-fail, S-attempt-ordered]
    - says: "The merged content is the rendered content. Otherwise the partition stops, and an operator decides."
      how: "Muster compares the batch's files at the commit that brought them to the target branch"
      by: [block, pause]
      tests: ["scenarios::journeys::a_merge_with_other_content_blocks_the_batch_and_partition", "scenarios::journeys::a_commit_with_other_content_blocks_the_batch_and_partition"]
      mutants: [R-merged-content]
    - says: "I9. Each effect is performed at least once, and recorded once. Only the transaction that changes a state emits its effects."
      how: "that transaction writes the outbox rows, whose keys contain the version of the changed row; a relay leases them with a token"
      by: [lease_deliveries, record_deliveries]
      tests: ["deliveries::sixteen_simultaneous_relays_lease_each_effect_once", "deliveries::the_holder_of_an_expired_lease_cannot_record_a_result", "scenarios::stale_writes::a_repeated_settlement_changes_nothing"]
      mutants: [S-deliver-lease, S-postpone-lease, S-lease-free, S-lease-undelivered, R-delivery-count]
    - says: "I10. A key keeps its answer, unless that answer invites a retry. A refusal changes nothing else."
      how: "an admission stores the key of a final or overtaken refusal; any other refused or failed transaction is rolled back, and the ROLLBACK is awaited"
      by: [claim, admit]
      tests: ["database::runner::a_refusal_rolls_back_all_writes", "claim::a_round_without_requests_creates_no_batch", "scenarios::stale_writes::a_command_for_an_unknown_batch_changes_nothing", "http::batch::only_an_answer_that_invites_a_retry_changes"]
      mutants: [R-refuse-rolls-back, R-claim-empty, R-claim-held-back, R-refusal-final]
    - says: "If one process meets a rate limit of the forge, all processes wait."
      how: "each forge has one row; its pause can be extended but not shortened, and ends by itself"
      by: [note_forge]
      tests: ["sweep::forge_circuit::a_rate_limit_stops_all_functions_and_is_in_the_status", "sweep::forge_circuit::a_pause_of_forge_calls_can_be_extended_but_not_shortened"]
      mutants: [S-forge-longer, S-forge-release, R-forge-duplicate]
    - says: "I11. Everything that has not ended has a next step, which a sweep or an operator takes."
      how: "time limits use the database's clock; an operator can end or continue a BLOCKED batch; leases expire; a suspect is finally tried alone"
      by: [block, unblock, begin_fail, lease_deliveries]
      tests: ["scenarios::journeys::a_request_lands_without_webhooks", "scenarios::journeys::requests_wait_again_after_a_pipeline_timeout", "settle::a_blocked_batch_can_succeed_and_can_fail"]
      mutants: [S-succeed-blocked, S-fail-blocked, S-begin-fail-blocked, S-claim-pause-ends]

- about: "The slot"
  rows:
    - says: "A batch frees the slot when it ends. No separate step is needed."
      how: "the generated column follows the status"
      by: [uk_active_slot, succeed, fail]
      tests: ["database::schema_keys::a_partition_has_at_most_one_active_batch", "database::schema_keys::the_slot_column_cannot_be_written_directly"]
      mutants: []
      instead: "no mutant: the schema enforces it, and the test writes each status directly"
    - says: "A blocked batch occupies the slot, too."
      how: "the generated column is 1 for RUNNING and BLOCKED"
      by: [uk_active_slot, block]
      tests: ["claim::a_running_or_blocked_batch_occupies_the_slot", "settle::a_blocked_batch_keeps_its_members_and_unblocking_resets_attempts"]
      mutants: [S-unblock-forgives]
    - says: "If a process crashes, its batch stays RUNNING, and the sweep finds it."
      how: "the slot has no lease; the sweep ends an overdue batch by the database's clock"
      by: [begin_fail, fail]
      tests: ["scenarios::journeys::requests_wait_again_after_a_pipeline_timeout"]
      mutants: [S-progress-new]

- about: "The claim"
  rows:
    - says: "An occupied slot is a normal result of a claim, and the transaction can continue."
      how: "`insert_new` returns a duplicate key (error 1062) as a value; every other error ends the transaction"
      by: [claim]
      tests: ["database::runner::a_transaction_can_commit_after_a_duplicate_key", "claim::races::a_second_claim_gets_contended_and_then_slot_occupied"]
      mutants: [R-duplicate-answer, R-poisoned]
    - says: "A claim reads the waiting requests without a lock, oldest first. It takes only those that were admitted before the read."
      how: "a plain read in the order of `rank_at`, `created_at < CURRENT_TIMESTAMP(6)`"
      by: [claim]
      tests: ["claim::each_priority_step_counts_as_five_minutes_of_waiting", "claim::a_request_with_a_future_timestamp_waits", "database::clock_and_input::a_request_can_be_claimed_one_microsecond_after_its_admission"]
      mutants: [S-claim-reads-past, S-claim-order, S-claim-reads-unclaimed, S-claim-reads-partition, S-admit-rank]
    - says: "An empty round leaves no batch."
      how: "the claim is refused, and its rollback frees the slot"
      by: [claim]
      tests: ["claim::a_round_without_requests_creates_no_batch"]
      mutants: [R-claim-empty]
    - says: "If another transaction has changed one of its rows, the whole claim is rolled back."
      how: "the transaction is run again at once, at most three times"
      by: [claim]
      tests: ["claim::races::a_row_claimed_after_the_read_is_not_taken_again", "claim::races::a_row_of_a_manually_ended_request_is_not_claimed"]
      mutants: [R-claim-preempted, R-claim-preempted-rerun]
    - says: "If nothing waits, a read without a lock ends the round before the claim."
      how: "the read has the claim's conditions, and runs outside a transaction"
      by: [claim]
      tests: ["claim::a_preview_predicts_the_outcome_of_a_claim"]
      mutants: [S-claim-reads-unexpired]
    - says: "The database's clock is used throughout."
      how: "statements write and compare CURRENT_TIMESTAMP(6); each session uses UTC"
      by: [claim, admit]
      tests: ["database::clock_and_input::a_time_zone_change_of_the_server_does_not_delay_a_claim", "database::clock_and_input::no_timestamp_is_rounded_into_the_future", "database::runner::a_session_has_the_required_isolation_time_zone_and_limits"]
      mutants: [R-admit-expiry-past]
    - says: "If the answer to its COMMIT is lost, a claim finds its own batch."
      how: "the unique token is chosen before BEGIN; the repeated transaction waits for the gate, and looks for this token first"
      by: [claim]
      tests: ["database::lost_commit::a_claim_returns_its_own_batch_after_a_lost_commit", "database::lost_commit::a_claim_returns_its_own_batch_even_in_a_paused_partition", "claim::a_redelivered_trigger_returns_its_own_claim"]
      mutants: [S-claim-my-batch, R-claim-mine, R-claim-resumed, R-unknown-resumes, R-last-unanswered]

- about: "Guarded writes"
  rows:
    - says: "A settlement first writes the batch, with a guard. So a second settlement writes nothing."
      how: "it locks the gate, then the batch's row, then all other rows"
      by: [succeed, fail, record_render]
      tests: ["scenarios::stale_writes::one_of_32_simultaneous_settlements_settles_the_batch", "slow::footprints::a_transaction_that_locks_the_gate_locks_it_first"]
      mutants: [S-gate, S-gate-waits, S-render-once, S-render-running, S-render-unfailing]
    - says: "Muster notices a write that changes no row, or a wrong number of rows."
      how: "`write` returns the number; `write_exactly` reports any other number as corruption"
      by: [succeed, fail, withdraw, recover]
      tests: ["database::runner::a_wrong_number_of_changed_rows_is_corruption", "scenarios::stale_writes::a_manually_changed_access_is_not_overwritten"]
      mutants: [R-exactly, S-end-binding-state, S-end-binding-holder, R-operations-moved-count]
    - says: "If the answer to its COMMIT is lost, a settlement recognizes its own writes."
      how: "`settled_by` and audit keys are unique to the command"
      by: [succeed, begin_fail, fail]
      tests: ["database::lost_commit::a_batch_succeeds_once_after_a_lost_commit", "database::lost_commit::a_batch_fails_once_after_a_lost_commit", "database::lost_commit::a_settlement_reports_that_another_one_was_faster"]
      mutants: [R-guard-lost-signature, R-guard-lost-resumed, S-begin-fail-was-ours]

- about: "Duplicate keys"
  rows:
    - says: "If an insert meets a duplicate, the admission reads the existing row, and answers with its result."
      how: "the transaction reads again, and reads the idempotency keys last, because the duplicate may be this same request"
      by: [admit]
      tests: ["admit::races::one_of_64_requests_with_the_same_key_is_admitted", "admit::races::a_request_sent_twice_simultaneously_is_replayed", "database::lost_commit::an_admission_after_a_lost_commit_is_not_called_a_replay"]
      mutants: [R-admit-mine, R-admit-unknown]
    - says: "An audit record is never overwritten."
      how: "its key is the primary key, so a duplicate means that it is already recorded"
      by: [begin_fail, withdraw]
      tests: ["slow::locking_rules::a_duplicate_in_a_secondary_key_blocks_neighbouring_inserts", "settle::already_recorded::a_rerun_command_writes_no_second_audit_record"]
      mutants: [R-recorded-begin-fail, R-recorded-withdraw, R-recorded-close, R-recorded-late, R-recorded-command]

- about: "One row per access"
  rows:
    - says: "A new grant resets only a REJECTED or CLOSED access. In any other state, a refusal names the request that has the access."
      how: "the admission decides on the row that it has read, and the WHERE requires that state"
      by: [admit]
      tests: ["admit::refusals::a_grant_of_an_existing_access_is_refused", "admit::refusals::a_revoke_of_an_inactive_access_is_refused"]
      mutants: [R-admit-held, R-admit-revoke-held]
    - says: "A change between the read and the write is detected."
      how: "the WHERE names the old status, operation and version"
      by: [admit]
      tests: ["admit::refusals::a_grant_is_refused_if_another_one_comes_after_its_read", "admit::target_races::two_simultaneous_revokes_revoke_an_access_once"]
      mutants: [S-admit-reset-all, S-admit-revoke-all, S-admit-changed]
    - says: "A history keeps every change of an access."
      how: "the same transaction appends to `binding_history`; the database's users can change only the names in its rows"
      by: [admit, succeed, fail]
      tests: ["admit::an_admission_writes_all_rows_of_a_grant", "database::grants::no_function_can_change_the_schema_or_the_history"]
      mutants: [S-end-outcome-once]
    - says: "`adopt` ends an access only if the branch has lost it, and no request has changed it since."
      how: "the access is ACTIVE by the grant that was compared, no change of it is under way, and its version is as read"
      by: [end_absent]
      tests: ["access::costly::absent::only_an_active_access_with_the_compared_grant_and_no_change_ends", "access::costly::absent::an_access_that_changes_during_the_transaction_does_not_end", "access::costly::absent::adopt_ends_what_the_branch_lacks_and_nothing_that_it_may_still_have"]
      mutants: [S-absent-active, S-absent-same-grant, S-absent-no-change, S-absent-as-read, R-absent-unreadable, R-absent-limit]
    - says: "A renamed file takes the accesses and the requests of its target along, also those that are admitted during the rename."
      how: "each access has the version that was read, and both targets have the settings and the number of accesses that were read"
      by: [rename_target]
      tests: ["places::costly::renamed_files::a_revoke_and_a_grant_follow_their_file", "places::costly::renamed_files::a_request_that_is_admitted_during_the_rename_goes_along"]
      mutants: [S-rename-access-version, S-rename-no-new-access, S-rename-read-capacity, R-rename-taken]

- about: "Across tables"
  rows:
    - says: "Each transaction locks the operation before the binding."
      how: "all transactions take their locks in one order, and the test checks each lock"
      by: [claim, succeed, fail, withdraw, recover, close_failed, reconcile_late_merge, record_render]
      tests: ["slow::footprints::every_transaction_locks_tables_in_the_fixed_order"]
      mutants: []
      instead: "no mutant: an order of statements has no guard to remove"
    - says: "If two transactions make the same change at once, only one emits its effects."
      how: "a transaction emits effects only if its own write has changed the state"
      by: [succeed, fail, withdraw]
      tests: ["scenarios::stale_writes::one_of_32_simultaneous_settlements_settles_the_batch", "admit::withdraw::the_withdrawal_of_a_batched_request_is_stored_once"]
      mutants: [S-wish-all, R-withdraw-count]

- about: "Settling a failed batch"
  rows:
    - says: "Muster closes the merge request first, and then reads it again. If it was merged, the batch succeeds."
      how: "`begin_fail` keeps the slot and the status; `fail` follows only when the merge request is in a final state"
      by: [begin_fail, fail, succeed]
      tests: ["scenarios::journeys::a_batch_succeeds_if_the_merge_is_faster_than_the_close", "settle::a_failing_batch_succeeds_if_its_merge_request_is_merged", "settle::a_failing_batch_keeps_the_slot_and_withdraws_its_merge_request"]
      mutants: [S-begin-fail-once, S-fail-begun, S-rearm-withdraw]
    - says: "If it is closed, one transaction fails the batch and releases all its members. History and audit records stay."
      how: "the waiting row of a rejected member is deleted, and that of a requeued member is reset; each member's outcome is written once"
      by: [fail]
      tests: ["settle::a_rejected_batch_rejects_its_requests_and_frees_seats", "settle::after_an_infrastructure_failure_requests_keep_their_place"]
      mutants: [S-requeue-claimed, S-delete-claimed, S-end-outcome-once, R-rows-left-count]
    - says: "One bad member is found among many, and the others land."
      how: "the next batch takes at most half of the suspects; a request is FAILED only after it has failed alone"
      by: [fail, claim]
      tests: ["scenarios::costly::bisect_properties::all_bad_requests_are_convicted_and_all_others_land", "scenarios::costly::bisect_properties::one_bad_request_at_any_position_needs_at_most_8_pipelines", "settle::bisect::one_bad_request_among_32_is_found_in_at_most_8_pipelines"]
      mutants: [R-peer-limit, R-peer-limit-alone, R-convict-alone, S-requeue-suspects-limit, S-requeue-suspects-count]

- about: "Concurrent commands"
  rows:
    - says: "A scheduled and a manual round can overlap. The later one learns that the slot is occupied."
      how: "both run the same claim"
      by: [claim]
      tests: ["claim::races::one_of_64_simultaneous_triggers_claims_in_each_round", "claim::a_running_or_blocked_batch_occupies_the_slot"]
      mutants: [S-claim-gate-skip]
    - says: "Two concurrent commands break no invariant, however they interleave."
      how: "for each ordered pair of commands, the test runs the second before each statement of the first"
      by: [admit, claim, succeed, fail, withdraw]
      tests: ["scenarios::interleavings::at_every_point"]
      mutants: []
      instead: "no mutant of its own: all guards enforce it together, and each has a mutant"

- about: "Versions, indexes and growth"
  rows:
    - says: "Each guarded write raises a version, so a row that returns to an earlier state still counts as changed."
      how: "`version = version + 1` in every guarded write"
      by: [claim, succeed, withdraw, recover]
      tests: ["database::schema_keys::every_table_has_a_version_except_append_only_tables", "slow::versions::every_guarded_write_raises_the_version"]
      mutants: [S-claim-operation-version, S-succeed-version, S-begin-fail-version, S-end-raises]
    - says: "Partitions work in parallel."
      how: "the slot's key begins with the partition"
      by: [uk_active_slot, claim]
      tests: ["scenarios::side_by_side::eight_partitions_can_claim_simultaneously", "slow::locking_rules::a_slot_key_must_start_with_the_partition_to_avoid_waits", "claim::races::four_partitions_claim_and_settle_in_parallel_without_errors"]
      mutants: [S-claim-reads-partition]
    - says: "A batch needs no statement for each member."
      how: "one statement takes up to 500 rows as JSON"
      by: [claim, succeed, fail]
      tests: ["claim::the_statements_of_a_claim_grow_with_chunks_not_requests", "settle::counts::the_statements_of_a_settlement_grow_with_chunks_not_requests"]
      mutants: [R-chunks-claim, R-chunks-settlement]
    - says: "Each search by state and time has an index. The number of a merge request is stored as an integer."
      how: "composite indexes; the plan of each statement is reviewed"
      by: [idx_status_updated]
      tests: ["database::clock_and_input::the_schema_has_the_indexes_for_reads_by_state"]
      mutants: []
      instead: "no mutant: the schema enforces it, and a test compares each statement's plan with `tests/plans.txt`"
    - says: "Idempotency records expire. Each purge deletes a limited number of them."
      how: "`expires_at` has an index; a key of a request that has not ended stays"
      by: [purge, purge_dated]
      tests: ["operate::ops::retention::purge_deletes_nothing_before_its_retention_time"]
      mutants: [S-purge-keys-expired, S-purge-keys-ended]
    - says: "A request can be claimed a microsecond after its admission."
      how: "DATETIME(6) throughout"
      by: [admit, claim]
      tests: ["database::clock_and_input::a_request_can_be_claimed_one_microsecond_after_its_admission", "database::schema_keys::texts_are_compared_by_bytes_and_times_have_microseconds"]
      mutants: [S-claim-reads-past]

- about: "Locking rules"
  rows:
    - says: "A claim and a settlement lock the gate first. A claim does not wait for a locked gate."
      how: "SELECT … FOR UPDATE on the partition's row, SKIP LOCKED in a claim"
      by: [claim, succeed, fail, begin_fail, block, unblock]
      tests: ["slow::footprints::a_transaction_that_locks_the_gate_locks_it_first", "slow::locking_rules::a_second_claim_would_wait_for_the_first_without_the_gate"]
      mutants: [S-claim-gate, S-claim-gate-skip, S-gate, S-gate-waits]
    - says: "Existing rows are written by their primary key."
      how: "a read without locks gives the sorted ids; the write forces the primary index, and has its guard in the WHERE"
      by: [claim, succeed, fail, lease_deliveries, purge]
      tests: ["slow::locking_rules::writes_through_a_secondary_index_can_deadlock", "slow::footprints::existing_rows_are_locked_through_primary_and_without_gap_locks", "database::plans::slow::a_history_does_not_increase_the_number_of_locked_rows", "slow::footprints::the_relay_locks_only_the_effects_that_it_leases_and_records", "slow::footprints::the_clean_up_locks_only_the_rows_that_it_deletes", "slow::footprints::every_command_locks_as_many_rows_as_were_reviewed", "slow::footprints::a_claim_and_a_settlement_lock_only_rows_of_their_requests"]
      mutants: [S-end-index]
    - says: "Transactions lock tables in one order, and rows in ascending order. The target comes last, also in an admission."
      how: "each transaction follows the order in [TRANSACTIONS.md](../../../../../docs/internals/TRANSACTIONS.md#locks)"
      by: [admit, fail, withdraw, recover]
      tests: ["slow::footprints::every_transaction_locks_tables_in_the_fixed_order", "slow::footprints::seats_are_locked_last", "slow::locking_rules::locking_targets_in_opposite_orders_causes_a_deadlock", "scenarios::side_by_side::two_failing_batches_with_the_same_targets_settle_without_a_deadlock", "slow::footprints::a_transaction_that_changes_no_seats_does_not_lock_the_target"]
      mutants: []
      instead: "no mutant: an order of statements has no guard to remove, so the test runs the wrong order itself"
    - says: "A transaction that changes a seat of a target without a capacity takes a shared lock on that target. If a capacity was set meanwhile, the transaction runs again."
      how: "LOCK IN SHARE MODE, in the usual order of locks; this lock is never upgraded"
      by: [admit, fail, withdraw]
      tests: ["admit::target_races::a_capacity_set_during_an_admission_counts_the_new_seat", "admit::target_races::a_capacity_set_during_a_settlement_does_not_count_freed_seats", "admit::target_races::a_request_goes_to_the_new_partition_of_a_moved_target"]
      mutants: [S-admit-pin, S-admit-pin-counted, S-admit-pin-partition, S-seats-pin, S-seats-uncounted, S-target-lock]
    - says: "A requeue resets a row in place."
      how: "it is an UPDATE by the primary key; a DELETE and an INSERT would lock gaps of the unique key"
      by: [fail]
      tests: ["slow::locking_rules::a_requeue_by_delete_and_insert_would_block_admissions", "scenarios::never_blocked::a_failed_settlement_does_not_block_an_admission"]
      mutants: [R-requeue-in-place]
    - says: "No foreign key refers to the gate or to the target's row."
      how: "the schema has no foreign keys; the audit finds orphaned rows"
      by: [admit]
      tests: ["database::schema_keys::the_schema_has_no_foreign_keys", "slow::locking_rules::a_foreign_key_to_the_gate_would_block_admissions"]
      mutants: []
      instead: "no mutant: the test adds such a key, and shows that it blocks admissions"
    - says: "A transaction continues after a duplicate only if it is a duplicate of a primary key."
      how: "a duplicate in a secondary unique key leaves gap locks with the transaction whose insert failed"
      by: [admit, withdraw]
      tests: ["slow::locking_rules::a_duplicate_in_a_secondary_key_blocks_neighbouring_inserts"]
      mutants: []
      instead: "no mutant: the test inserts a duplicate into a secondary key, and shows that it blocks other inserts"

- about: "Crashes and lost answers"
  rows:
    - says: "If the server rolls a transaction back, it runs again from its start. Any other failed statement ends it."
      how: "errors 1213, 1020 and 3101 cause at most five reruns, with growing pauses; a failed transaction accepts no further statement"
      by: [claim, admit]
      tests: ["database::runner::a_deadlock_victim_is_rerun_from_the_start", "database::runner::a_repeatedly_undone_transaction_fails_after_five_reruns", "database::runner::a_transaction_cannot_continue_after_an_ignored_error"]
      mutants: [R-undone-reruns, R-undone-gives-up, R-poisoned]
    - says: "A failed transaction writes nothing. Its connection stays usable, or is closed."
      how: "Muster waits for the ROLLBACK, and drops a broken connection"
      by: [claim]
      tests: ["database::runner::a_lock_timeout_writes_nothing_and_keeps_the_connection", "database::runner::a_transaction_is_rerun_after_its_connection_is_killed", "database::runner::a_killed_idle_connection_is_replaced"]
      mutants: [R-error-rolls-back, R-broken-reruns, R-begin-again]
    - says: "A transaction ends within its time limit."
      how: "its connection is dropped, and the server rolls it back"
      by: [claim]
      tests: ["database::runner::a_transaction_over_its_time_limit_loses_its_locks"]
      mutants: [R-transaction-limit]

- about: "Popular rows"
  rows:
    - says: "Operations on one counter get consecutive numbers and keep it within its bounds, also if they come from several processes."
      how: "a pure function computes the results in order from the locked row; `sequence` is unique for each counter, and a CHECK enforces the bounds"
      by: [uk_counter_sequence]
      tests: ["database::hot_row::operations_of_many_processes_form_one_ordered_chain", "admit::admissions::parallel_processes_assign_exactly_the_free_seats", "database::hot_row::each_result_agrees_with_the_log_under_heavy_load"]
      mutants: [S-counter-lock, S-counter-as-read, S-counter-bounds]
    - says: "An operation has one result, also if it is sent many times or to several processes."
      how: "its id, or its principal and idempotency key, is a primary key; another body with the same key is refused"
      by: [admit]
      tests: ["database::hot_row::an_operation_id_sent_by_eight_processes_is_applied_once", "admit::admissions::one_key_sent_to_many_processes_admits_exactly_one_request"]
      mutants: [R-id-reused]
    - says: "If the database refuses one operation, the others of its group still succeed."
      how: "the group is halved until that operation is alone"
      by: [admit]
      tests: ["database::hot_row::a_refused_operation_does_not_affect_its_group", "admit::group::a_request_that_the_database_refuses_does_not_stop_others", "admit::admissions::a_fault_at_any_statement_never_admits_a_request_twice"]
      mutants: [R-refused-is-halved]
- about: "Rules and approvals"
  rows:
    - says: "Without rules, only an operator grants, revokes, or replaces the hold of another caller."
      how: "the admission asks the table of rights"
      by: [admit]
      tests: ["scenarios::rights::without_rules::only_an_operator_grants_and_revokes", "scenarios::rights::without_rules::a_caller_ends_and_replaces_only_its_own_holds"]
      mutants: [R-rights-only-operators-grant, R-rights-holds-of-others]
    - says: "With rules, a caller's request is admitted only if a rule allows its result."
      how: "one pure function judges the completed request; the partition's version guards the rules"
      by: [admit, store_rules]
      tests: ["admit::approvals::asking::every_way_to_write_is_checked_alone_and_in_a_batch", "admit::approvals::asking::a_grant_adds_a_required_access_only_if_its_rule_lists_the_target", "admit::approvals::guards::a_request_follows_rules_that_are_turned_on_or_changed_after_its_read"]
      mutants: [R-approvals-callers, R-approvals-subject, R-approvals-end, R-approvals-role, R-approvals-paths, R-approvals-own-revoke, R-approvals-kept-role, R-approvals-job, R-approvals-stale, R-approvals-requires, S-approvals-rules-read]
    - says: "Only a current owner can decide, and only once. The requester and the subject cannot decide."
      how: "the INSERT of a decision finds its person, or a group of the token, among the owners; proposal and person are its primary key; a CHECK refuses requester and subject"
      by: [decide]
      tests: ["admit::approvals::deciding::neither_requester_nor_subject_can_approve", "admit::approvals::deciding::a_person_counts_once_in_any_spelling", "admit::approvals::deciding::a_removed_owner_cannot_decide_and_stops_counting", "admit::approvals::requesters::an_operator_without_a_person_opens_no_proposal"]
      mutants: [S-approvals-owner, S-approvals-count, R-approvals-few-approvers, R-approvals-hidden-requester]
    - says: "A person with linked names counts once, and never for their own request."
      how: "a change of a link takes an exclusive lock on the lock-out gate; admissions and decisions check their links under that gate"
      by: [link, unlink, decide, admit]
      tests: ["access::lockouts::costly::links::races::a_decision_sees_a_link_that_changes_after_its_read", "access::lockouts::costly::links::two_earlier_approvals_of_one_person_count_once"]
      mutants: [S-names-gate, S-names-as-read, S-names-count-once, S-names-unlink-approvals, R-names-admission, R-names-ended-access, R-names-second-entry, R-names-own-entry, R-names-unmerged-end, R-names-unsettled-end, R-names-carried-end, R-names-rebased-entry, R-names-adopted-early, R-names-copied-end, S-expiry-entry-before-merge]
    - says: "A name belongs to one person. `offboard` and `forget` cover all names of the person."
      how: "the name is the primary key; a link is refused for the operator's own names, and during `forget`; a lock-out covers a new name"
      by: [link, unlink, set_lockout]
      tests: ["access::lockouts::costly::links::races::of_two_links_of_one_name_the_first_wins", "access::lockouts::costly::links::races::a_lockout_covers_a_new_name"]
      mutants: [R-names-main, R-names-own, R-names-locked, R-names-lockout-extends, R-names-claim, S-names-forgetting]
    - says: "An approval admits the request that was shown, before its deadline, in the same transaction."
      how: "a guarded UPDATE names hash and deadline; a CHECK allows APPROVED only with a request and enough approvals"
      by: [decide]
      tests: ["admit::approvals::deciding::a_decision_names_the_content_that_was_shown", "admit::approvals::ending::a_late_approval_fails_before_any_sweep", "admit::approvals::ending::no_approval_admits_after_its_target_or_access_has_changed"]
      mutants: [S-approvals-hash, S-approvals-deadline, S-approvals-enough, R-approvals-follows, R-approvals-partition]
    - says: "An access has at most one open proposal, and a proposal ends only once."
      how: "`open_slot` is generated from the status, and is unique for each access; only a guarded UPDATE ends a proposal"
      by: [uk_open_access, decide, end_proposal]
      tests: ["admit::approvals::guards::two_proposals_for_one_access_at_once_open_one", "admit::approvals::ending::slow::two_hundred_races_of_approve_deny_and_withdraw_end_exactly_once", "admit::approvals::guards::a_revoke_beside_the_last_approval_ends_the_proposal_or_its_request"]
      mutants: [S-approvals-version, S-approvals-end-open, R-approvals-slot]
- about: "Many requests, one file"
  rows:
    - says: "Many entries of one file land together, each once. No other entry is added, changed or removed."
      how: "a batch never has two edits of one place, or a whole file together with another change of it; all edits are applied to the file at the start commit, and the result is parsed again"
      by: [claim, record_render]
      tests: ["e2e::shared_files::slow::crowd::a_yaml_file_gets_hundreds_of_entries_while_people_edit_it", "e2e::shared_files::edits_of_the_same_position_land_in_separate_batches", "e2e::shared_files::a_whole_file_and_its_edits_land_in_separate_batches"]
      mutants: [R-claim-same-place, R-edits-whole-after, R-edits-whole-before, R-edits-read-back]
    - says: "If an edit does not fit its file, only its request is refused. It gets the reason, and changes no file."
      how: "all edits and files of a request are applied, or none; `was` and `base` name the expected content"
      by: [record_render]
      tests: ["e2e::shared_files::refused::a_file_that_cannot_be_edited_rejects_only_its_own_request", "e2e::shared_files::a_second_whole_file_with_an_outdated_base_is_refused"]
      mutants: [R-edits-was, R-edits-base, R-render-base-missing]
    - says: "Other people's edits of the same file stay, and stop no request. A change that is not on the branch is not MERGED."
      how: "after the merge, a change counts as landed if applying it again would change nothing; after a conflict, the batch is rendered again on the new head"
      by: [succeed, fail]
      tests: ["e2e::shared_files::others::quick::a_manual_edit_of_another_line_affects_no_request", "e2e::shared_files::others::a_manually_removed_entry_stays_removed_after_a_conflict", "e2e::shared_files::accepting::a_manual_merge_without_the_entry_does_not_count_as_merged"]
      mutants: [R-edits-landed, R-landed-missing, R-conflict-at-once]
    - says: "A revoke undoes its grant and nothing else. If it cannot, its refusal says which request to send."
      how: "Muster derives the revoke from the grant's edits and the content that they found; it deletes a file only if it still has the grant's content"
      by: [admit, record_render]
      tests: ["e2e::shared_files::undoing::quick::a_revoke_removes_only_its_own_entry", "e2e::shared_files::undoing::a_revoke_does_not_overwrite_a_manually_set_value", "e2e::shared_files::undoing::an_expired_access_does_not_delete_a_changed_file"]
      mutants: [R-undo-as-written, R-edits-base-written, R-edits-undo-was, R-edits-undo-create]
    - says: "One commit changes an access, so the person keeps access all the time. Until that commit merges, the access stays as it was."
      how: "the access stays ACTIVE; the request includes the edits that undo the earlier grant; a revoke goes before it"
      by: [admit, succeed, fail, withdraw, recover, reconcile_late_merge]
      tests: ["e2e::changes::a_change_updates_the_role_and_expiry_in_an_entry", "e2e::changes::a_change_with_a_failed_pipeline_keeps_the_old_entry", "e2e::changes::states::a_change_in_a_failed_batch_does_not_alter_the_access", "e2e::changes::overtaken::slow::a_revoke_after_a_batched_change_removes_the_access"]
      mutants: [S-change-active, S-change-holder, S-change-version, S-change-ends-whole, S-change-renews-older, S-overtake-unclaimed, S-overtake-version, S-overtake-batched, R-change-prolonging, R-change-behind]
- about: "Applied, not only merged"
  rows:
    - says: "A request is applied only if its checks have passed on a commit that has its change."
      how: "a round stores its files before the commit; the sweep compares them with the commit of a later success"
      by: [expect_apply, record_apply]
      tests: ["values::apply::costly::values::a_later_success_mends_a_failure_and_a_silence_of_its_own_application", "values::apply::costly::values::a_value_that_a_request_or_a_person_replaced_before_the_success_is_not_applied", "values::apply::guards::only_the_present_batch_stores_files_and_they_count_after_the_merge"]
      mutants: [S-apply-in-batch, S-apply-own-batch, S-apply-merged, R-apply-skipped, R-apply-replaced]
    - says: "Each result of a check is stored and announced once, and a late revoke raises an alarm."
      how: "the write is guarded by the version of the row; the alarm needs only the database's clock"
      by: [record_apply]
      tests: ["values::apply::guards::a_result_that_arrives_after_the_read_stays", "values::apply::costly::accesses::a_revoke_that_is_not_applied_in_time_raises_an_alarm_and_offboard_lists_it", "values::apply::costly::values::a_broken_job_costs_few_calls_however_often_muster_sweeps"]
      mutants: [S-apply-version, S-apply-delete-version, S-apply-overdue-revoke, R-apply-pause]
- about: "The order of values"
  rows:
    - says: "An older change never replaces a later value."
      how: "each change takes the next position of its files in `place_mark`; a round judges it again, and compares the branch with the head of its first run"
      by: [admit, note_head]
      tests: ["values::costly::incidents::quick::a_job_that_runs_again_does_not_replace_a_fix_by_a_person", "values::proposing::an_approved_change_is_as_old_as_its_proposal", "values::holding::a_number_or_a_hold_that_arrives_after_the_read_refuses_the_job"]
      mutants: [S-order-last-mark, R-order-rollback-stays, R-order-proposal-age, R-order-case-number, R-order-case-proposal, R-order-hotfix, R-order-late-in-round, R-since-each-commit, R-since-of-file, R-since-disarm, R-since-full-page, R-since-fork, R-since-goes-on, R-since-halved, R-since-gives-up, R-since-time-to-disarm, R-since-pull, R-since-second-parent, R-since-dates, R-since-merges, R-list-cut, R-list-failed, R-list-gives-up, R-rewritten-search, R-rewritten-start, R-rewritten-copy, R-since-plain-merge, R-list-root, R-list-failing-page, R-rewritten-step, R-rewritten-below, R-move-old-path, R-move-new-path, R-move-other-file, R-since-empty-list, R-list-taken-path, R-list-between-swaps, R-away-followed, R-away-compared, R-away-edited, R-away-swapped-back, R-away-between-swaps, R-rewritten-once]
    - says: "An open batch is made again if a commit touches the place of a member, or a revoke overtakes its grant."
      how: "Muster compares the batch with each new head of the target branch, and directly before its own merge"
      by: [note_look, begin_fail]
      tests: ["scenarios::costly::open_batches::a_list_that_a_person_has_created_too_is_not_created_twice", "scenarios::costly::open_batches::a_revoke_takes_its_grant_out_of_the_open_batch"]
      mutants: [R-since-outdated, R-since-values, R-since-entries, R-since-merged-text, R-since-own-merge, R-since-shared-files, R-since-shared-came-back, R-since-shared-head, S-since-start, S-since-revoke]
    - says: "The history has only merged values and no secrets, and a second rollback goes further back."
      how: "a row of `value_change` counts only if its batch has merged its request"
      by: [record_render]
      tests: ["values::recording::only_a_merge_that_brings_news_joins_the_history", "values::recording::secrets_and_forgotten_names_are_not_kept", "values::recording::a_history_follows_a_split_and_a_rollback_counts_after_an_early_release"]
      mutants: [S-values-merged-only, S-values-own-batch, S-values-released-hold, R-values-secret, R-values-further-back]
    - says: "If a restored database lacks merged batches, Muster pauses and says so."
      how: "each token ends with bytes of its installation; the reader of the branch lists the new commits, and pauses for an unknown token"
      by: [advance_branch, pause]
      tests: ["operate::costly::restores::quick::no_older_build_lands_after_a_restore_until_an_operator_resumes", "operate::costly::restores::two_installations_share_a_branch_without_an_alarm"]
      mutants: [R-restore-round, R-restore-own-tokens, S-branch-read-position]
    - says: "If a force-push removes a merged revoke, Muster pauses and raises an alarm."
      how: "the position of a branch moves only after the reader has looked for the merges that the new head may lack"
      by: [advance_branch, pause]
      tests: ["sweep::branches::costly::rewrites::quick::a_lost_revoke_raises_its_alarm_until_an_operator_resumes", "sweep::branches::costly::rewrites::a_merge_is_missed_also_if_no_read_has_seen_it"]
      mutants: [R-branch-rewritten, R-branch-unseen-merge]
    - says: "The newest good value lands."
      how: "if a replacement fails, a guarded UPDATE links the replaced request to the one request that sends its value again"
      by: [admit, send_again]
      tests: ["values::costly::returning::quick::a_replaced_value_lands_if_its_replacement_does_not", "values::costly::returning::a_value_that_is_withdrawn_after_the_read_does_not_return", "values::proposing::a_newer_build_replaces_the_proposal_of_an_older_one"]
      mutants: [R-order-returns, S-order-return-version, R-order-proposal-replaced]
    - says: "The result that a job has reported stays true."
      how: "each place is judged alone, and only an operator lets a FAILED change wait again"
      by: [admit, record_render]
      tests: ["values::costly::parts::a_late_job_lands_on_the_places_that_have_no_later_value", "values::costly::returning::no_sweep_tries_a_failed_change_or_hold_again"]
      mutants: [R-order-free-places, S-order-no-retry, R-order-no-retry-after-pause]
    - says: "A FAILED hold stays until a person releases, withdraws or replaces it."
      how: "its mark stays in force, follows its file, and is not deleted"
      by: [admit]
      tests: ["values::failed_holds::a_failed_hold_stops_jobs_until_a_person_ends_it", "values::failed_holds::a_failed_hold_has_no_time_limit"]
      mutants: [R-hold-failed-stays, R-hold-failed-kept, R-hold-failed-moves]
    - says: "In an outage of the pipeline, only a request that has failed alone waits for the pause."
      how: "the waiting row counts its lone failures, and the claim reads them under the gate"
      by: [claim, fail, note_outage]
      tests: ["scenarios::every_outage::no_good_request_waits_for_a_clock_behind_three_bad_ones", "settle::outages::no_scheduled_round_repeats_a_request_before_the_pause_ends"]
      mutants: [S-outage-claim, S-outage-own-run]
    - says: "A hold lands before other changes."
      how: "its admission ends the proposals of its place; Muster withdraws a running batch, and a claim takes holds first"
      by: [admit, claim]
      tests: ["values::costly::urgent::a_hold_does_not_wait_for_a_running_batch_whose_members_wait_again_without_blame", "values::costly::urgent::a_hold_passes_a_freeze_only_with_a_reason_and_from_an_operator_or_by_a_rule"]
      mutants: [R-order-proposal-held, R-order-hold-first, R-order-hold-slot, R-order-freeze-reason]
