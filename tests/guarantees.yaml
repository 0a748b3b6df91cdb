# What Muster guarantees, sentence by sentence, and what holds it: docs/internals/GUARANTEES.md is made of this.
#
# `by` names guarded transactions, or constraints of the schema; `tests` fail when it does not hold; `mutants` are those of
# tests/mutants.yaml that take it away. A test holds all names against the code.

- about: "Invariants"
  rows:
    - says: "I1. At most one batch of a partition is active, RUNNING or BLOCKED."
      how: "`active_slot` is generated from the status, and unique with the partition: a second active batch is a duplicate key"
      by: [uk_active_slot, claim]
      tests: ["schema_keys::a_partition_has_at_most_one_active_batch", "claim_races::the_unique_key_allows_one_batch_even_without_the_gate", "claim_races::one_of_64_simultaneous_triggers_claims_in_each_round"]
      mutants: [S-claim-gate, S-claim-slot-holder]
    - says: "I2. A request is claimed by at most one batch."
      how: "the row is taken only while its `batch_id` is NULL, and as many rows must change as were read"
      by: [claim]
      tests: ["claim_races::a_row_claimed_after_the_read_is_not_taken_again", "claim_races::a_request_withdrawn_after_the_read_is_not_claimed"]
      mutants: [S-claim-row-unclaimed, S-claim-operation-waiting, R-claim-rows-count, R-claim-operations-count]
    - says: "I3. Admission is blocked neither by a batch nor by the claim or settlement in its course."
      how: "READ COMMITTED; rows are written through PRIMARY, ids read before; requeued in place; the target comes last in a settlement"
      by: [admit, claim, succeed, fail]
      tests: ["scenarios::never_blocked::a_claim_does_not_block_an_admission", "scenarios::never_blocked::slow::an_open_claim_of_1000_requests_does_not_block_100_admissions", "scenarios::never_blocked::a_failed_settlement_does_not_block_an_admission"]
      mutants: [R-requeue-in-place]
    - says: "I4. A request that is submitted repeatedly is admitted once."
      how: "principal and key are a primary key, with the hash of the request; all of an admission is one transaction"
      by: [admit]
      tests: ["admit_races::one_of_64_requests_with_the_same_key_is_admitted", "admit_races::one_of_32_bodies_with_the_same_key_is_admitted", "admit::a_repeated_request_with_the_same_key_is_replayed"]
      mutants: [R-admit-hash, S-admit-key-principal]
    - says: "A review confirms only the access that its reviewer saw, and never the reviewer's own."
      how: "the decision raises the version that the reviewer saw; a CHECK compares reviewer and subject"
      by: [review]
      tests: ["reviews::guards::no_decision_counts_for_a_role_that_the_reviewer_has_not_seen", "reviews::guards::a_decision_is_refused_if_the_reviewer_loses_the_right_after_the_read", "reviews::guards::slow::two_hundred_races_of_keep_and_a_new_role_confirm_only_what_was_seen"]
      mutants: [S-review-version, S-review-names, S-review-underway]
    - says: "The list of accesses at a past moment has the persons and roles that Git had after the last settlement."
      how: "a merged grant counts until its access ends or a new grant starts it again; the purge keeps its role"
      by: [purge_contents]
      tests: ["places::slow::moments::the_list_of_each_past_moment_is_what_git_had", "accesses::a_grant_that_is_revoked_before_its_merge_never_was_an_access"]
      mutants: [S-accesses-never-granted-then]
    - says: "A group of requests is admitted by one transaction as its members would be one after another, each with its own answer."
      how: "one decision on what was read without a lock; whatever changed since fails a guard of the write, and is read again; what the database refuses is found by halving"
      by: [admit]
      tests: ["admit_group::slow::a_group_gives_the_same_results_as_single_admissions", "admit_group::an_access_that_changed_after_the_read_reruns_the_group", "admit_group::a_request_that_the_database_refuses_does_not_stop_others", "admit_group::eight_callers_with_the_same_list_admit_each_request_once"]
      mutants: [S-admit-changed, S-admit-seat-free, R-admit-same-key]
    - says: "I5. An access has one row of current state, which is used again."
      how: "subject and target are the primary key; the reset pins status, operation and version that were read"
      by: [admit]
      tests: ["admit_races::one_of_32_grants_of_a_closed_access_is_admitted", "admit::a_new_grant_reuses_the_row_of_a_rejected_access", "admit_refusals::a_grant_is_refused_if_another_one_comes_after_its_read"]
      mutants: [S-admit-reset-all, S-admit-changed]
    - says: "I6. A write that rests on a state that has changed fails."
      how: "the WHERE names the state that is expected, and the number of changed rows is the verdict"
      by: [succeed, begin_fail, fail, block, unblock, withdraw, recover, close_failed, reconcile_late_merge]
      tests: ["scenarios::stale_writes::a_command_follows_the_state_machine_or_changes_nothing", "scenarios::stale_writes::one_of_32_simultaneous_settlements_settles_the_batch"]
      mutants: [S-succeed-active, S-fail-active, S-begin-fail-active, S-block-running, S-unblock-blocked, S-late-failed, S-recover-version, S-end-version]
    - says: "I7. A batch has at most one open merge request, and a runner that was thought dead neither merges nor opens one."
      how: "the branch's name is a function of the token; the number is stored once; arming asks the database before"
      by: [record_merge_request, begin_fail, rearm]
      tests: ["record::a_new_merge_request_is_stored_and_then_armed", "record::the_merge_request_of_a_failing_batch_is_stored_and_withdrawn", "scenarios::journeys::lost_responses_cause_no_second_commit_or_merge_request"]
      mutants: [S-merge-request-running, S-merge-request-unfailing, S-merge-request-first, S-merge-request-late]
    - says: "I8. A request is MERGED if and only if its batch's commit is on the target branch, or there was nothing to change."
      how: "Git is asked before anything is given up, and success needs its yes; a late merge is reconciled"
      by: [succeed, reconcile_late_merge]
      tests: ["settlement_table::the_document_shows_every_cell_as_it_is_decided", "scenarios::journeys::a_merge_after_the_batch_failed_is_recorded", "late_merge::only_a_failed_batch_is_reconciled_and_only_once"]
      mutants: [S-late-once, S-late-expelled, S-late-elsewhere, S-fail-begun]
    - says: "While a merge by Muster may still reach the target branch, its batch keeps the slot and is not merged a second time."
      how: "the attempt is recorded before the call; for 120 s the guards of a failure and of another attempt refuse"
      by: [note_merge_attempt, fail, fail_as_ordered]
      tests: ["merge_attempts::a_batch_keeps_its_slot_until_its_merge_is_certain", "merge_attempts::a_second_attempt_needs_the_result_of_the_first", "merge_attempts::a_blocked_or_failing_batch_is_not_merged"]
      mutants: [S-attempt-running, S-attempt-unfailing, S-attempt-only, S-attempt-own, S-attempt-fail, S-attempt-ordered]
    - says: "What was merged is what was rendered; where it is not, the partition stops and a person decides."
      how: "our files are compared at the commit by which the work reached the target branch"
      by: [block, pause]
      tests: ["scenarios::journeys::a_merge_with_other_content_blocks_the_batch_and_partition", "scenarios::journeys::a_commit_with_other_content_blocks_the_batch_and_partition"]
      mutants: [R-merged-content]
    - says: "I9. Each effect is performed at least once and recorded once; the transaction that changes a state alone emits its effects."
      how: "outbox rows of the transaction that causes them, keyed by the version of its row; leases with a token"
      by: [lease_deliveries, record_deliveries]
      tests: ["deliveries::sixteen_simultaneous_relays_lease_each_effect_once", "deliveries::the_holder_of_an_expired_lease_cannot_record_a_result", "scenarios::stale_writes::a_repeated_settlement_changes_nothing"]
      mutants: [S-deliver-lease, S-postpone-lease, S-lease-free, S-lease-undelivered, R-delivery-count]
    - says: "I10. A refusal changes nothing."
      how: "a refused or failed transaction is rolled back, and the ROLLBACK is awaited"
      by: [claim, admit]
      tests: ["runner::a_refusal_rolls_back_all_writes", "claim::a_round_without_requests_creates_no_batch", "scenarios::stale_writes::a_command_for_an_unknown_batch_changes_nothing"]
      mutants: [R-refuse-rolls-back, R-claim-empty, R-claim-held-back]
    - says: "What one process learns of the forge's limits holds all of them."
      how: "one row per forge; a hold is lengthened and never shortened, and ends by its own time"
      by: [note_forge]
      tests: ["forge_circuit::a_rate_limit_stops_all_functions_and_is_in_the_status", "forge_circuit::a_pause_of_forge_calls_can_be_extended_but_not_shortened"]
      mutants: [S-forge-longer, S-forge-release, R-forge-duplicate]
    - says: "I11. Nothing is stuck: every row that has not ended has a next step that a sweep or an operator takes."
      how: "limits from the database's clock; BLOCKED has exits; leases run out; suspects are tried alone in the end"
      by: [block, unblock, begin_fail, lease_deliveries]
      tests: ["scenarios::journeys::a_request_lands_without_webhooks", "scenarios::journeys::requests_wait_again_after_a_pipeline_timeout", "settle::a_blocked_batch_can_succeed_and_can_fail"]
      mutants: [S-succeed-blocked, S-fail-blocked, S-begin-fail-blocked, S-claim-pause-ends]

- about: "The slot"
  rows:
    - says: "The move into a terminal state releases the slot; no separate step is needed."
      how: "the generated column follows the status"
      by: [uk_active_slot, succeed, fail]
      tests: ["schema_keys::a_partition_has_at_most_one_active_batch", "schema_keys::the_slot_column_cannot_be_written_directly"]
      mutants: []
      instead: "the schema holds it: the test gives each status by hand"
    - says: "A blocked batch occupies the slot, too."
      how: "the generated column is 1 for RUNNING and BLOCKED"
      by: [uk_active_slot, block]
      tests: ["claim::a_running_or_blocked_batch_occupies_the_slot", "settle::a_blocked_batch_keeps_its_members_and_unblocking_resets_attempts"]
      mutants: [S-unblock-forgives]
    - says: "If the holder crashes, the batch stays RUNNING: a state that can be queried and handled."
      how: "no lease on the slot; the sweep times a batch out by the database's clock"
      by: [begin_fail, fail]
      tests: ["scenarios::journeys::requests_wait_again_after_a_pipeline_timeout"]
      mutants: [S-progress-new]

- about: "The claim"
  rows:
    - says: "A duplicate slot is an answer, and the transaction may go on after it."
      how: "error 1062 is a value of `insert_new`; every other error poisons the transaction"
      by: [claim]
      tests: ["runner::a_transaction_can_commit_after_a_duplicate_key", "claim_races::a_second_claim_gets_contended_and_then_slot_occupied"]
      mutants: [R-duplicate-answer, R-poisoned]
    - says: "Waiting requests are read without a lock, oldest first, those before this instant only."
      how: "a plain read in the order of `rank_at`, `created_at < CURRENT_TIMESTAMP(6)`"
      by: [claim]
      tests: ["claim::each_priority_step_counts_as_five_minutes_of_waiting", "claim::a_request_with_a_future_timestamp_waits", "clock_and_input::a_request_can_be_claimed_one_microsecond_after_its_admission"]
      mutants: [S-claim-reads-past, S-claim-order, S-claim-reads-unclaimed, S-claim-reads-partition, S-admit-rank]
    - says: "An empty round leaves no batch."
      how: "refused inside the transaction, which gives the slot back"
      by: [claim]
      tests: ["claim::a_round_without_requests_creates_no_batch"]
      mutants: [R-claim-empty]
    - says: "If a row was changed elsewhere, all is rolled back."
      how: "the transaction is run again at once, at most three times"
      by: [claim]
      tests: ["claim_races::a_row_claimed_after_the_read_is_not_taken_again", "claim_races::a_row_of_a_manually_ended_request_is_not_claimed"]
      mutants: [R-claim-preempted, R-claim-preempted-rerun]
    - says: "Before the claim, a look without a lock ends an idle round."
      how: "the same predicate, on autocommit"
      by: [claim]
      tests: ["claim::a_preview_predicts_the_outcome_of_a_claim"]
      mutants: [S-claim-reads-unexpired]
    - says: "The database's clock is used throughout."
      how: "CURRENT_TIMESTAMP(6) writes and compares; the session's time zone is pinned to UTC"
      by: [claim, admit]
      tests: ["clock_and_input::a_time_zone_change_of_the_server_does_not_delay_a_claim", "clock_and_input::no_timestamp_is_rounded_into_the_future", "runner::a_session_has_the_required_isolation_time_zone_and_limits"]
      mutants: [R-admit-expiry-past]
    - says: "A claim whose COMMIT went unanswered finds its own batch."
      how: "the token is chosen before BEGIN and unique; a resumed transaction asks for it first, at a gate it waits for"
      by: [claim]
      tests: ["lost_commit::a_claim_returns_its_own_batch_after_a_lost_commit", "lost_commit::a_claim_returns_its_own_batch_even_in_a_paused_partition", "claim::a_redelivered_trigger_returns_its_own_claim"]
      mutants: [S-claim-my-batch, R-claim-mine, R-claim-resumed, R-unknown-resumes, R-last-unanswered]

- about: "Guarded writes"
  rows:
    - says: "The batch's guarded write comes first in a settlement: a second settlement writes nothing."
      how: "gate, then the batch's row, then the rest"
      by: [succeed, fail, record_render]
      tests: ["scenarios::stale_writes::one_of_32_simultaneous_settlements_settles_the_batch", "slow::footprints::a_transaction_that_locks_the_gate_locks_it_first"]
      mutants: [S-gate, S-gate-waits, S-render-once, S-render-running, S-render-unfailing]
    - says: "What changed no row, or another number of rows than it must, is noticed."
      how: "`write` answers the number; `write_exactly` takes any other for corruption"
      by: [succeed, fail, withdraw, recover]
      tests: ["runner::a_wrong_number_of_changed_rows_is_corruption", "scenarios::stale_writes::a_manually_changed_access_is_not_overwritten"]
      mutants: [R-exactly, S-end-binding-state, S-end-binding-holder, R-operations-moved-count]
    - says: "A settlement whose COMMIT went unanswered knows its own work."
      how: "`settled_by` and audit keys are unique to the command"
      by: [succeed, begin_fail, fail]
      tests: ["lost_commit::a_batch_succeeds_once_after_a_lost_commit", "lost_commit::a_batch_fails_once_after_a_lost_commit", "lost_commit::a_settlement_reports_that_another_one_was_faster"]
      mutants: [R-guard-lost-signature, R-guard-lost-resumed, S-begin-fail-was-ours]

- about: "Duplicates as answers"
  rows:
    - says: "An insert that conflicts reads the winner again and answers with its result."
      how: "the transaction reads again, keys last: what stands in the way may be this very request"
      by: [admit]
      tests: ["admit_races::one_of_64_requests_with_the_same_key_is_admitted", "admit_races::a_request_sent_twice_simultaneously_is_replayed", "lost_commit::an_admission_after_a_lost_commit_is_not_called_a_replay"]
      mutants: [R-admit-mine, R-admit-unknown]
    - says: "An audit record that is there is not overwritten."
      how: "its key is the primary key, and a duplicate means: already recorded"
      by: [begin_fail, withdraw]
      tests: ["slow::locking_rules::a_duplicate_in_a_secondary_key_blocks_neighbouring_inserts", "already_recorded::a_rerun_command_writes_no_second_audit_record"]
      mutants: [R-recorded-begin-fail, R-recorded-withdraw, R-recorded-close, R-recorded-late, R-recorded-command]

- about: "One row per access"
  rows:
    - says: "Only REJECTED and CLOSED are reset; every other state refuses to be overwritten, and says what holds it."
      how: "decided on the row read, and pinned in the WHERE"
      by: [admit]
      tests: ["admit_refusals::a_grant_of_an_existing_access_is_refused", "admit_refusals::a_revoke_of_an_inactive_access_is_refused"]
      mutants: [R-admit-held, R-admit-revoke-held]
    - says: "A change between the read and the write is detected."
      how: "exact old status, operation and version"
      by: [admit]
      tests: ["admit_refusals::a_grant_is_refused_if_another_one_comes_after_its_read", "target_races::two_simultaneous_revokes_revoke_an_access_once"]
      mutants: [S-admit-reset-all, S-admit-revoke-all, S-admit-changed]
    - says: "Every application is kept in a history."
      how: "append-only `binding_history`, written in the same transaction; grants of the database's users forbid changing it"
      by: [admit, succeed, fail]
      tests: ["admit::an_admission_writes_all_rows_of_a_grant", "grants::no_function_can_change_the_schema_or_the_history"]
      mutants: [S-end-outcome-once]
    - says: "`adopt` ends an access only if the branch has lost it, and no request has changed it since."
      how: "the access is ACTIVE by the grant that was compared, no change of it is under way, and its version is as read"
      by: [end_absent]
      tests: ["absent::only_an_active_access_with_the_compared_grant_and_no_change_ends", "absent::an_access_that_changes_during_the_transaction_does_not_end", "absent::adopt_ends_what_the_branch_lacks_and_nothing_that_it_may_still_have"]
      mutants: [S-absent-active, S-absent-same-grant, S-absent-no-change, S-absent-as-read, R-absent-unreadable, R-absent-limit]

- about: "Across tables"
  rows:
    - says: "Operation first, binding second, on all paths."
      how: "the house order, seen lock by lock"
      by: [claim, succeed, fail, withdraw, recover, close_failed, reconcile_late_merge, record_render]
      tests: ["slow::footprints::every_transaction_locks_tables_in_the_fixed_order"]
      mutants: []
      instead: "an order of statements is no guard that could be taken away; every lock is looked at"
    - says: "Of two concurrent paths one produces side effects."
      how: "effects are emitted only where this call flipped the state"
      by: [succeed, fail, withdraw]
      tests: ["scenarios::stale_writes::one_of_32_simultaneous_settlements_settles_the_batch", "withdraw::the_withdrawal_of_a_batched_request_is_stored_once"]
      mutants: [S-wish-all, R-withdraw-count]

- about: "Settling a failed batch"
  rows:
    - says: "Close first, then read again; if it reads merged it is a success."
      how: "`begin_fail` keeps slot and status; `fail` comes only after the re-read is final"
      by: [begin_fail, fail, succeed]
      tests: ["scenarios::journeys::a_batch_succeeds_if_the_merge_is_faster_than_the_close", "settle::a_failing_batch_succeeds_if_its_merge_request_is_merged", "settle::a_failing_batch_keeps_the_slot_and_withdraws_its_merge_request"]
      mutants: [S-begin-fail-once, S-fail-begun, S-rearm-withdraw]
    - says: "If it reads closed, the batch is FAILED and each member's record goes in the same transaction; history and audit stay."
      how: "rejected rows are deleted, requeued ones reset in place; the membership's outcome is written once"
      by: [fail]
      tests: ["settle::a_rejected_batch_rejects_its_requests_and_frees_seats", "settle::after_an_infrastructure_failure_requests_keep_their_place"]
      mutants: [S-requeue-claimed, S-delete-claimed, S-end-outcome-once, R-rows-left-count]
    - says: "One bad member is found among many, and the others land."
      how: "suspects wait with a peer limit of half their batch; only a batch of one convicts"
      by: [fail, claim]
      tests: ["scenarios::bisect_properties::all_bad_requests_are_convicted_and_all_others_land", "scenarios::bisect_properties::one_bad_request_at_any_position_needs_at_most_11_pipelines", "bisect::one_bad_request_among_32_is_found_in_at_most_11_pipelines"]
      mutants: [R-peer-limit, R-peer-limit-alone, R-convict-alone, S-requeue-suspects-limit, S-requeue-suspects-count]

- about: "Results"
  rows:
    - says: "Scheduled and manual triggers overlap safely: the later one gets the answer that the slot is occupied."
      how: "both run the same claim"
      by: [claim]
      tests: ["claim_races::one_of_64_simultaneous_triggers_claims_in_each_round", "claim::a_running_or_blocked_batch_occupies_the_slot"]
      mutants: [S-claim-gate-skip]
    - says: "Concurrent commands leave every invariant whole, wherever one meets the other."
      how: "every ordered pair, the second run at every statement of the first"
      by: [admit, claim, succeed, fail, withdraw]
      tests: ["scenarios::interleavings::at_every_point"]
      mutants: []
      instead: "all guards hold it together, and each has its own mutant"

- about: "Next steps, taken"
  rows:
    - says: "A version that only grows takes the place of the state as a version."
      how: "`version = version + 1` in every guarded write"
      by: [claim, succeed, withdraw, recover]
      tests: ["schema_keys::every_table_has_a_version_except_append_only_tables", "slow::versions::every_guarded_write_raises_the_version"]
      mutants: [S-claim-operation-version, S-succeed-version, S-begin-fail-version, S-end-raises]
    - says: "Partitions work in parallel."
      how: "the slot's key begins with the partition"
      by: [uk_active_slot, claim]
      tests: ["scenarios::side_by_side::eight_partitions_can_claim_simultaneously", "slow::locking_rules::a_slot_key_must_start_with_the_partition_to_avoid_waits", "claim_races::four_partitions_claim_and_settle_in_parallel_without_errors"]
      mutants: [S-claim-reads-partition]
    - says: "Statements grow with chunks, not with members."
      how: "sets go as JSON, 500 rows to a statement"
      by: [claim, succeed, fail]
      tests: ["claim::the_statements_of_a_claim_grow_with_chunks_not_requests", "settle_counts::the_statements_of_a_settlement_grow_with_chunks_not_requests"]
      mutants: [R-chunks-claim, R-chunks-settlement]
    - says: "Every look by state and time has its index; the merge request's number is a number."
      how: "composite indexes; the plan of each statement is reviewed"
      by: [idx_status_updated]
      tests: ["clock_and_input::the_schema_has_the_indexes_for_reads_by_state"]
      mutants: []
      instead: "the schema holds it, and the plan of each statement is compared with the reviewed one"
    - says: "Idempotency records expire, and are removed a bounded number at a time."
      how: "`expires_at` has an index; a key of a request that has not ended stays"
      by: [purge, purge_dated]
      tests: ["ops::retention::purge_deletes_nothing_before_its_retention_time"]
      mutants: [S-purge-keys-expired, S-purge-keys-ended]
    - says: "A request can be claimed a microsecond after its admission."
      how: "DATETIME(6) throughout"
      by: [admit, claim]
      tests: ["clock_and_input::a_request_can_be_claimed_one_microsecond_after_its_admission", "schema_keys::texts_are_compared_by_bytes_and_times_have_microseconds"]
      mutants: [S-claim-reads-past]

- about: "Locking rules"
  rows:
    - says: "Claim and settlement take the gate first; a claim that finds it busy does not wait."
      how: "SELECT … FOR UPDATE on the partition's row, SKIP LOCKED in a claim"
      by: [claim, succeed, fail, begin_fail, block, unblock]
      tests: ["slow::footprints::a_transaction_that_locks_the_gate_locks_it_first", "slow::locking_rules::a_second_claim_would_wait_for_the_first_without_the_gate"]
      mutants: [S-claim-gate, S-claim-gate-skip, S-gate, S-gate-waits]
    - says: "Rows that are there are written through PRIMARY."
      how: "ids from a plain read, sorted; the index pinned; the guard in the WHERE"
      by: [claim, succeed, fail, lease_deliveries, purge]
      tests: ["slow::locking_rules::writes_through_a_secondary_index_can_deadlock", "slow::footprints::existing_rows_are_locked_through_primary_and_without_gap_locks", "plans::slow::a_history_does_not_increase_the_number_of_locked_rows", "slow::footprints::the_relay_locks_only_the_effects_that_it_leases_and_records", "slow::footprints::the_clean_up_locks_only_the_rows_that_it_deletes", "slow::footprints::every_command_locks_as_many_rows_as_were_reviewed", "slow::footprints::a_claim_and_a_settlement_lock_only_rows_of_their_requests"]
      mutants: [S-end-index]
    - says: "Tables in one order, rows ascending; the target last, in admission too."
      how: "the house order"
      by: [admit, fail, withdraw, recover]
      tests: ["slow::footprints::every_transaction_locks_tables_in_the_fixed_order", "slow::footprints::seats_are_locked_last", "slow::locking_rules::locking_targets_in_opposite_orders_causes_a_deadlock", "scenarios::side_by_side::two_failing_batches_with_the_same_targets_settle_without_a_deadlock", "slow::footprints::a_transaction_that_changes_no_seats_does_not_lock_the_target"]
      mutants: []
      instead: "an order of statements is no guard that could be taken away; the wrong one is tried by hand"
    - says: "A transaction that changes a seat of an uncounted target pins it; a capacity that was set meanwhile runs the transaction again."
      how: "LOCK IN SHARE MODE at its place in the order, never an upgrade"
      by: [admit, fail, withdraw]
      tests: ["target_races::a_capacity_set_during_an_admission_counts_the_new_seat", "target_races::a_capacity_set_during_a_settlement_does_not_count_freed_seats", "target_races::a_request_goes_to_the_new_partition_of_a_moved_target"]
      mutants: [S-admit-pin, S-admit-pin-counted, S-admit-pin-partition, S-seats-pin, S-seats-uncounted, S-target-lock]
    - says: "A requeue resets a row in place."
      how: "UPDATE through PRIMARY; deleting and inserting again locks the gaps of the unique key"
      by: [fail]
      tests: ["slow::locking_rules::a_requeue_by_delete_and_insert_would_block_admissions", "scenarios::never_blocked::a_failed_settlement_does_not_block_an_admission"]
      mutants: [R-requeue-in-place]
    - says: "No foreign key points at the gate or the hot row."
      how: "there is none; the audit finds orphans"
      by: [admit]
      tests: ["schema_keys::the_schema_has_no_foreign_keys", "slow::locking_rules::a_foreign_key_to_the_gate_would_block_admissions"]
      mutants: []
      instead: "the schema holds it; the key is added by hand, and blocks"
    - says: "A duplicate that is answered in mid-transaction is one of a primary key."
      how: "secondary unique keys leave gap locks with the loser"
      by: [admit, withdraw]
      tests: ["slow::locking_rules::a_duplicate_in_a_secondary_key_blocks_neighbouring_inserts"]
      mutants: []
      instead: "the schema holds it; the other key is tried by hand, and blocks"

- about: "Crashes and lost answers"
  rows:
    - says: "A transaction that the server undid is run again whole; any other failed statement ends it."
      how: "1213, 1020, 3101: at most five reruns with back-off; the failed transaction takes no further statement"
      by: [claim, admit]
      tests: ["runner::a_deadlock_victim_is_rerun_from_the_start", "runner::a_repeatedly_undone_transaction_fails_after_five_reruns", "runner::a_transaction_cannot_continue_after_an_ignored_error"]
      mutants: [R-undone-reruns, R-undone-gives-up, R-poisoned]
    - says: "A failed transaction leaves nothing, and its connection is usable or gone."
      how: "an awaited ROLLBACK; a broken connection is dropped"
      by: [claim]
      tests: ["runner::a_lock_timeout_writes_nothing_and_keeps_the_connection", "runner::a_transaction_is_rerun_after_its_connection_is_killed", "runner::a_killed_idle_connection_is_replaced"]
      mutants: [R-error-rolls-back, R-broken-reruns, R-begin-again]
    - says: "A transaction ends within its limit."
      how: "its connection is dropped, and the server rolls it back"
      by: [claim]
      tests: ["runner::a_transaction_over_its_time_limit_loses_its_locks"]
      mutants: [R-transaction-limit]

- about: "Popular rows"
  rows:
    - says: "Operations on one row are applied in one order, without a gap, and within the bounds, whichever processes they come from."
      how: "verdicts are a pure fold over the locked row; `sequence` is unique with the counter, and a CHECK holds the bounds"
      by: [uk_counter_sequence]
      tests: ["hot_row::operations_of_many_processes_form_one_ordered_chain", "admissions::parallel_processes_assign_exactly_the_free_seats", "hot_row::each_result_agrees_with_the_log_under_heavy_load"]
      mutants: [S-counter-lock, S-counter-as-read, S-counter-bounds]
    - says: "One operation has one verdict, however often and to whomever it is sent."
      how: "its id, or principal and key, is a primary key; another body under it is refused"
      by: [admit]
      tests: ["hot_row::an_operation_id_sent_by_eight_processes_is_applied_once", "admissions::one_key_sent_to_many_processes_admits_exactly_one_request"]
      mutants: [R-id-reused]
    - says: "What the database refuses spoils no other operation of its group."
      how: "the group is halved until that operation is alone"
      by: [admit]
      tests: ["hot_row::a_refused_operation_does_not_affect_its_group", "admit_group::a_request_that_the_database_refuses_does_not_stop_others", "admissions::a_fault_at_any_statement_never_admits_a_request_twice"]
      mutants: [R-refused-is-halved]
- about: "Rules and approvals"
  rows:
    - says: "With rules, a caller's request is admitted only if a rule allows its result."
      how: "one pure function judges the completed request; the partition's version guards the rules"
      by: [admit, store_rules]
      tests: ["approvals::asking::every_way_to_write_is_checked_alone_and_in_a_batch", "approvals::asking::a_grant_adds_a_required_access_only_if_its_rule_lists_the_target", "approvals::guards::a_request_follows_rules_that_are_turned_on_or_changed_after_its_read"]
      mutants: [R-approvals-callers, R-approvals-subject, R-approvals-end, R-approvals-role, R-approvals-paths, R-approvals-own-revoke, R-approvals-kept-role, R-approvals-job, R-approvals-stale, R-approvals-requires, S-approvals-rules-read]
    - says: "Only a present owner decides, once, and never as requester or subject."
      how: "the decision is selected from the owners; proposal and person are its primary key; a CHECK refuses requester and subject"
      by: [decide]
      tests: ["approvals::deciding::neither_requester_nor_subject_can_approve", "approvals::deciding::a_person_counts_once_in_any_spelling", "approvals::deciding::a_removed_owner_cannot_decide_and_stops_counting"]
      mutants: [S-approvals-owner, S-approvals-count, R-approvals-few-approvers]
    - says: "A person with linked names counts once, and never for their own request."
      how: "a change of a link takes the lock-out gate alone; admissions and decisions check their links under that gate"
      by: [link, unlink, decide, admit]
      tests: ["lockouts::links::races::a_decision_sees_a_link_that_changes_after_its_read", "lockouts::links::two_earlier_approvals_of_one_person_count_once"]
      mutants: [S-names-gate, S-names-as-read, S-names-count-once, S-names-unlink-approvals, R-names-admission]
    - says: "A name belongs to one person, and `offboard` and `forget` miss none."
      how: "the name is the primary key; a link is refused for the operator's own names, and during a lock-out or `forget`"
      by: [link, unlink, set_lockout]
      tests: ["lockouts::links::races::of_two_links_of_one_name_the_first_wins", "lockouts::links::races::a_lockout_covers_a_new_name_or_its_link_is_refused"]
      mutants: [R-names-main, R-names-own, R-names-locked, R-names-claim, S-names-forgetting]
    - says: "An approval admits the request that was shown, before its deadline, in the same transaction."
      how: "a guarded UPDATE names hash and deadline; a CHECK allows APPROVED only with a request and enough approvals"
      by: [decide]
      tests: ["approvals::deciding::a_decision_names_the_content_that_was_shown", "approvals::ending::a_late_approval_fails_before_any_sweep", "approvals::ending::no_approval_admits_after_its_target_or_access_has_changed"]
      mutants: [S-approvals-hash, S-approvals-deadline, S-approvals-enough, R-approvals-follows, R-approvals-partition]
    - says: "An access has one open proposal, and a proposal has one end."
      how: "`open_slot` is generated from the status, and unique with the access; each end is a guarded UPDATE"
      by: [uk_open_access, decide, end_proposal]
      tests: ["approvals::guards::two_proposals_for_one_access_at_once_open_one", "approvals::ending::slow::two_hundred_races_of_approve_deny_and_withdraw_end_exactly_once", "approvals::guards::a_revoke_beside_the_last_approval_ends_the_proposal_or_its_request"]
      mutants: [S-approvals-version, S-approvals-end-open, R-approvals-slot]
- about: "Many requests, one file"
  rows:
    - says: "Entries of one file land together, each once, and no other entry is lost, taken back or given."
      how: "a claim keeps apart what touches one place, and whole files from everything else of their path; all edits of a file are done together on its text at the stored start, and the result is read back"
      by: [claim, record_render]
      tests: ["e2e::shared_files::slow::crowd::a_yaml_file_gets_hundreds_of_entries_while_people_edit_it", "e2e::shared_files::edits_of_the_same_position_land_in_separate_batches", "e2e::shared_files::a_whole_file_and_its_edits_land_in_separate_batches"]
      mutants: [R-claim-same-place, R-edits-whole-after, R-edits-whole-before, R-edits-read-back]
    - says: "A request whose edit cannot be done is refused alone, with the reason, and leaves no trace."
      how: "its edits and files are done all or not at all; `was` and `base` name what must be there"
      by: [record_render]
      tests: ["e2e::shared_files::refused::a_file_that_cannot_be_edited_rejects_only_its_own_request", "e2e::shared_files::a_second_whole_file_with_an_outdated_base_is_refused"]
      mutants: [R-edits-was, R-edits-base, R-render-base-missing]
    - says: "What others change in the same file stays and stops no request, and a change that is not on the branch is not MERGED."
      how: "after the merge a change is there if doing it again would change nothing; a conflict is rendered again on the new head"
      by: [succeed, fail]
      tests: ["e2e::shared_files::others::a_manual_edit_of_another_line_affects_no_request", "e2e::shared_files::others::a_manually_removed_entry_stays_removed_after_a_conflict", "e2e::shared_files::accepting::a_manual_merge_without_the_entry_does_not_count_as_merged"]
      mutants: [R-edits-landed, R-landed-missing, R-conflict-at-once]
    - says: "A revoke takes back what its grant did and nothing else, or says what to send."
      how: "the inverse is made of what the grant asked for and found; a file goes only as the grant wrote it"
      by: [admit, record_render]
      tests: ["e2e::shared_files::undoing::a_revoke_removes_only_its_own_entry", "e2e::shared_files::undoing::a_revoke_does_not_overwrite_a_manually_set_value", "e2e::shared_files::undoing::an_expired_access_does_not_delete_a_changed_file"]
      mutants: [R-undo-as-written, R-edits-base-written, R-edits-undo-was, R-edits-undo-create]
    - says: "An access is changed in one commit and without a gap, and stays as it was unless that commit merges."
      how: "the access stays ACTIVE; the request brings along what takes back the earlier grant; a revoke goes ahead of it"
      by: [admit, succeed, fail, withdraw, recover, reconcile_late_merge]
      tests: ["e2e::changes::a_change_updates_the_role_and_expiry_in_an_entry", "e2e::changes::a_change_with_a_failed_pipeline_keeps_the_old_entry", "e2e::changes::states::a_change_in_a_failed_batch_does_not_alter_the_access", "e2e::changes::overtaken::slow::a_revoke_after_a_batched_change_removes_the_access"]
      mutants: [S-change-active, S-change-holder, S-change-version, S-change-ends-whole, S-change-renews-older, S-overtake-unclaimed, S-overtake-version, S-overtake-batched, R-change-prolonging, R-change-behind]
- about: "Applied, not only merged"
  rows:
    - says: "A request is applied only if its checks have passed on a commit that has its change."
      how: "a round stores its files before the commit; the sweep compares them with the commit of a later success"
      by: [expect_apply, record_apply]
      tests: ["apply::values::a_later_success_mends_a_failure_and_a_silence_of_its_own_application", "apply::values::a_value_that_a_request_or_a_person_replaced_before_the_success_is_not_applied", "apply::guards::only_the_present_batch_stores_files_and_they_count_after_the_merge"]
      mutants: [S-apply-in-batch, S-apply-own-batch, S-apply-merged, R-apply-skipped, R-apply-replaced]
    - says: "Each result of a check is stored and announced once, and a late revoke raises an alarm."
      how: "the write is guarded by the version of the row; the alarm needs only the database's clock"
      by: [record_apply]
      tests: ["apply::guards::a_result_that_arrives_after_the_read_stays", "apply::accesses::a_revoke_that_is_not_applied_in_time_raises_an_alarm_and_offboard_lists_it", "apply::values::a_broken_job_costs_few_calls_however_often_muster_sweeps"]
      mutants: [S-apply-version, S-apply-delete-version, S-apply-overdue-revoke, R-apply-pause]
- about: "The order of values"
  rows:
    - says: "An older change never replaces a later value."
      how: "each change takes the next position of its files in `place_mark`; a round judges it again, and compares the branch with the head of its first run"
      by: [admit, note_head]
      tests: ["values::incidents::a_job_that_runs_again_does_not_replace_a_fix_by_a_person", "values::proposing::an_approved_change_is_as_old_as_its_proposal", "values::holding::a_number_or_a_hold_that_arrives_after_the_read_refuses_the_job"]
      mutants: [S-order-last-mark, R-order-rollback-stays, R-order-proposal-age, R-order-hotfix, R-order-late-in-round]
    - says: "The history has only merged values and no secrets, and a second rollback goes further back."
      how: "a row of `value_change` counts only if its batch has merged its request"
      by: [record_render]
      tests: ["values::recording::only_a_merge_that_brings_news_joins_the_history", "values::recording::secrets_and_forgotten_names_are_not_kept_and_not_rolled_back", "values::recording::a_history_follows_a_split_and_a_rollback_counts_after_an_early_release"]
      mutants: [S-values-merged-only, S-values-own-batch, S-values-released-hold, R-values-secret, R-values-further-back]
    - says: "A restore undoes no batch silently."
      how: "each token ends with bytes of its installation; a round reads the commits since the checked head, and pauses for an unknown token"
      by: [note_checked_head, pause]
      tests: ["restores::no_older_build_lands_after_a_restore_until_an_operator_resumes", "restores::two_installations_share_a_branch_without_an_alarm"]
      mutants: [R-restore-round, R-restore-own-tokens, S-restore-read-head]
    - says: "The newest good value lands."
      how: "a guarded UPDATE links a replaced request to the one request that sends its value again"
      by: [admit, send_again]
      tests: ["values::returning::a_replaced_value_lands_if_its_replacement_does_not", "values::returning::a_value_that_is_withdrawn_after_the_read_does_not_return", "values::proposing::a_newer_build_replaces_the_proposal_of_an_older_one"]
      mutants: [R-order-returns, S-order-return-version, R-order-proposal-replaced]
    - says: "What a job was told stays true."
      how: "each place is judged alone, and only an operator lets a FAILED change wait again"
      by: [admit, record_render]
      tests: ["values::parts::a_late_job_lands_on_the_places_that_have_no_later_value", "values::returning::no_sweep_tries_a_failed_change_or_hold_again"]
      mutants: [R-order-free-places, S-order-no-retry, R-order-no-retry-after-pause]
    - says: "A hold gets through."
      how: "its admission ends the proposals of its place; a running batch gives way, and a claim takes holds first"
      by: [admit, claim]
      tests: ["values::urgent::a_hold_does_not_wait_for_a_running_batch_whose_members_wait_again_without_blame", "values::urgent::a_hold_passes_a_freeze_only_with_a_reason_and_from_an_operator_or_by_a_rule"]
      mutants: [R-order-proposal-held, R-order-hold-first, R-order-hold-slot, R-order-freeze-reason]
