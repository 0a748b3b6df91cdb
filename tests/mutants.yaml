# Mutants: our own SQL and Rust with one thing taken away that must be there, and the tests that die of each.
#
# `make mutants` tries them all. Of SQL (S-…) the text stands once in the named statement; of Rust (R-…) once in the file,
# or in the longer text `within` it, and it is a whole expression. Where no test can tell a mutant from the original,
# `equivalent` says why.
#
# The list has the mutants of SQL, those of `shared`, and those that tests/guarantees.yaml names.

- id: S-claim-row-unclaimed
  what: "the row is still unclaimed"
  statement: claim.claim_waiting_rows
  text: " WHERE r.batch_id IS NULL"
  replacement: ""
  killers: [claim::races::a_row_claimed_after_the_read_is_not_taken_again]

- id: S-claim-row-version
  what: "the row's version is raised"
  statement: claim.claim_waiting_rows
  text: ", r.version = r.version + 1"
  replacement: ""
  killers: [slow::versions::every_guarded_write_raises_the_version]

- id: S-claim-operation-waiting
  what: "the operation still waits"
  statement: claim.move_waiting_operations
  text: " WHERE o.status = 1"
  replacement: ""
  killers: [claim::races::a_row_of_a_manually_ended_request_is_not_claimed]

- id: S-claim-operation-version
  what: "the operation's version is raised"
  statement: claim.move_waiting_operations
  text: ", o.version = o.version + 1"
  replacement: ""
  killers: [slow::versions::every_guarded_write_raises_the_version]

- id: S-claim-gate
  what: "the gate is locked"
  statement: claim.lock_free_gate
  text: " FOR UPDATE SKIP LOCKED"
  replacement: ""
  killers: [slow::footprints::a_transaction_that_locks_the_gate_locks_it_first]

- id: S-claim-gate-skip
  what: "a busy gate is not waited for"
  statement: claim.lock_free_gate
  text: " SKIP LOCKED"
  replacement: ""
  killers: [claim::races::a_second_claim_gets_contended_and_then_slot_occupied]

- id: S-claim-pause-ends
  what: "a pause that has ended holds nothing"
  statement: claim.lock_free_gate
  text: "pause_until IS NULL OR pause_until > CURRENT_TIMESTAMP(6)"
  replacement: "pause_reason IS NOT NULL"
  killers: [claim::a_paused_partition_is_not_claimed_until_its_pause_ends]

- id: S-claim-reads-unclaimed
  what: "only what waits is read"
  statement: claim.read_oldest_waiting
  text: " AND batch_id IS NULL"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_round_takes_only_waiting_requests]

- id: S-claim-reads-partition
  what: "only this partition's requests are read"
  statement: claim.read_oldest_waiting
  text: "partition_key = ? AND"
  replacement: "? IS NOT NULL AND"
  killers: [claim::each_partition_has_its_own_slot]

- id: S-claim-reads-past
  what: "what lies in the future is not claimed"
  statement: claim.read_oldest_waiting
  text: " AND created_at < CURRENT_TIMESTAMP(6)"
  replacement: ""
  killers: [claim::a_request_with_a_future_timestamp_waits]

- id: S-claim-reads-unexpired
  what: "what has expired is not claimed"
  statement: claim.read_oldest_waiting
  text: " AND (expires_at IS NULL OR expires_at > CURRENT_TIMESTAMP(6))"
  replacement: ""
  killers: [claim::a_grant_that_expired_while_waiting_is_not_claimed]

- id: S-claim-order
  what: "the oldest rank goes first"
  statement: claim.read_oldest_waiting
  text: "ORDER BY rank_at, id"
  replacement: "ORDER BY id"
  killers: [claim::each_priority_step_counts_as_five_minutes_of_waiting]

- id: S-claim-my-batch
  what: "a batch is found by its claim's token"
  statement: claim.read_my_batch
  text: " WHERE claim_token = ?"
  replacement: " WHERE ? IS NULL"
  killers: [database::lost_commit::a_claim_returns_its_own_batch_after_a_lost_commit, claim::a_redelivered_trigger_returns_its_own_claim]

- id: S-claim-slot-holder
  what: "the holder of the slot is the active batch"
  statement: claim.read_slot_holder
  text: " AND active_slot = 1"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_round_takes_only_waiting_requests]

- id: S-claim-suspects-turn
  what: "the other kind has its turn"
  statement: claim.read_last_was_suspects
  text: "suspect_of IS NOT NULL"
  replacement: "0"
  killers: [settle::bisect::suspects_and_fresh_requests_take_turns]

- id: S-claim-mark-suspects
  what: "the new batch is untouched"
  statement: claim.mark_suspects_of_new_batch
  text: " AND status = 1 AND version = 1"
  replacement: ""
  equivalent: "the row was inserted by this very transaction, so no other transaction can have changed it"

- id: S-gate
  what: "every settlement locks the gate"
  statement: batch.lock_gate
  text: " FOR UPDATE"
  replacement: ""
  killers: [slow::footprints::a_transaction_that_locks_the_gate_locks_it_first]

- id: S-gate-waits
  what: "a settlement waits for the gate"
  statement: batch.lock_gate
  text: " FOR UPDATE"
  replacement: " FOR UPDATE SKIP LOCKED"
  killers: [scenarios::stale_writes::one_of_32_simultaneous_settlements_settles_the_batch]

- id: S-succeed-active
  what: "the batch is active"
  statement: succeed.succeed_active_batch
  text: " AND status IN (1, 4)"
  replacement: ""
  killers: [scenarios::stale_writes::a_command_follows_the_state_machine_or_changes_nothing]

- id: S-succeed-blocked
  what: "a BLOCKED batch can succeed"
  statement: succeed.succeed_active_batch
  text: " AND status IN (1, 4)"
  replacement: " AND status = 1"
  killers: [settle::a_blocked_batch_can_succeed_and_can_fail]

- id: S-succeed-message
  what: "a merged batch loses the reason of its block or its withdrawal"
  statement: succeed.succeed_active_batch
  text: "IF(code IS NULL, NULL, message)"
  replacement: "message"
  killers: [settle::a_blocked_batch_can_succeed_and_can_fail]

- id: S-succeed-version
  what: "the batch's version is raised"
  statement: succeed.succeed_active_batch
  text: ", version = version + 1"
  replacement: ""
  killers: [slow::versions::every_guarded_write_raises_the_version]

- id: S-fail-active
  what: "the batch is active"
  statement: fail.fail_failing_batch
  text: " AND status IN (1, 4)"
  replacement: ""
  killers: [scenarios::stale_writes::a_command_follows_the_state_machine_or_changes_nothing]

- id: S-fail-blocked
  what: "a BLOCKED batch can fail"
  statement: fail.fail_failing_batch
  text: " AND status IN (1, 4)"
  replacement: " AND status = 1"
  killers: [settle::a_blocked_batch_can_succeed_and_can_fail]

- id: S-fail-begun
  what: "begin_fail has said why"
  statement: fail.fail_failing_batch
  text: " AND fail_code IS NOT NULL"
  replacement: ""
  equivalent: "without a cause, which is there if and only if a code is (a CHECK), the transaction is rolled back as Preempted all the same"

- id: S-ordered-active
  what: "what an operator gives up is active"
  statement: fail_as_ordered.fail_active_batch_of_version
  text: " AND status IN (1, 4)"
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_changed_batch_stops_an_abort_by_an_operator]

- id: S-ordered-blocked
  what: "an operator gives up a blocked batch, too"
  statement: fail_as_ordered.fail_active_batch_of_version
  text: "status IN (1, 4)"
  replacement: "status = 1"
  killers: [scenarios::guards_one_by_one::batches::a_changed_batch_stops_an_abort_by_an_operator]

- id: S-ordered-version
  what: "the batch is as the operator was shown it"
  statement: fail_as_ordered.fail_active_batch_of_version
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::batches::a_changed_batch_stops_an_abort_by_an_operator]

- id: S-ordered-raises
  what: "the version is raised"
  statement: fail_as_ordered.fail_active_batch_of_version
  text: "version = version + 1"
  replacement: "version = version"
  killers: [slow::versions::every_guarded_write_raises_the_version]

- id: S-begin-fail-active
  what: "the batch is active"
  statement: begin_fail.mark_active_unfailing_batch
  text: " AND status IN (1, 4)"
  replacement: ""
  killers: [scenarios::stale_writes::a_command_follows_the_state_machine_or_changes_nothing]

- id: S-begin-fail-blocked
  what: "a BLOCKED batch can begin to fail"
  statement: begin_fail.mark_active_unfailing_batch
  text: " AND status IN (1, 4)"
  replacement: " AND status = 1"
  killers: [settle::a_blocked_batch_can_succeed_and_can_fail]

- id: S-begin-fail-once
  what: "the batch is not failing yet"
  statement: begin_fail.mark_active_unfailing_batch
  text: " AND fail_code IS NULL"
  replacement: ""
  killers: [scenarios::stale_writes::a_command_follows_the_state_machine_or_changes_nothing]

- id: S-begin-fail-version
  what: "the batch's version is raised"
  statement: begin_fail.mark_active_unfailing_batch
  text: ", version = version + 1"
  replacement: ""
  killers: [slow::versions::every_guarded_write_raises_the_version]

- id: S-begin-fail-was-ours
  what: "the audit record of this very command is looked for"
  statement: begin_fail.was_ours
  text: " WHERE dedup_key = ?"
  replacement: " WHERE ? IS NULL"
  killers: [database::lost_commit::a_batch_fails_once_after_a_lost_commit]

- id: S-block-running
  what: "the batch is RUNNING"
  statement: block.block_running_or_merged_batch
  text: "status = 1,"
  replacement: "TRUE,"
  killers: [scenarios::stale_writes::a_command_follows_the_state_machine_or_changes_nothing]

- id: S-block-unfailing
  what: "only a merge stops the failure of a batch"
  statement: block.block_running_or_merged_batch
  text: "? AND status IN"
  replacement: "? IS NOT NULL AND status IN"
  killers: [scenarios::stale_writes::a_command_follows_the_state_machine_or_changes_nothing]

- id: S-block-merged-active
  what: "a merged batch that was failing is still active"
  statement: block.block_running_or_merged_batch
  text: " AND status IN (1, 4)"
  replacement: ""
  killers: [scenarios::stale_writes::a_command_follows_the_state_machine_or_changes_nothing]

- id: S-block-ends-failure
  what: "a blocked batch is no longer failing"
  statement: block.block_running_or_merged_batch
  text: "fail_code = NULL, fail_cause = NULL, fail_at = NULL, "
  replacement: ""
  killers: [operate::ops::costly::contradicted::a_failing_batch_whose_merge_is_not_in_git_is_blocked_after_its_time_limit]

- id: S-unblock-blocked
  what: "the batch is BLOCKED"
  statement: unblock.run_blocked_unfailing_batch
  text: " AND status = 4"
  replacement: ""
  killers: [scenarios::stale_writes::a_command_follows_the_state_machine_or_changes_nothing]

- id: S-unblock-unfailing
  what: "a batch that fails does not run on"
  statement: unblock.run_blocked_unfailing_batch
  text: " AND fail_code IS NULL"
  replacement: ""
  killers: [scenarios::stale_writes::a_command_follows_the_state_machine_or_changes_nothing]

- id: S-unblock-forgives
  what: "the attempts are forgiven"
  statement: unblock.forgive_claimed_rows
  text: "r.infra_attempts = 0, "
  replacement: ""
  killers: [settle::a_blocked_batch_keeps_its_members_and_unblocking_resets_attempts]

- id: S-render-running
  what: "the batch is RUNNING"
  statement: record_render.start_running_unrendered_batch
  text: " AND status = 1"
  replacement: ""
  killers: [scenarios::stale_writes::a_command_follows_the_state_machine_or_changes_nothing]

- id: S-render-unfailing
  what: "a batch that fails is not rendered"
  statement: record_render.start_running_unrendered_batch
  text: " AND fail_code IS NULL"
  replacement: ""
  killers: [scenarios::stale_writes::a_command_follows_the_state_machine_or_changes_nothing]

- id: S-render-once
  what: "the start is stored once"
  statement: record_render.start_running_unrendered_batch
  text: " AND start_sha IS NULL"
  replacement: ""
  killers: [settle::record::the_start_commit_is_stored_once]

- id: S-render-empty
  what: "the emptied batch is as this transaction left it"
  statement: record_render.fail_running_empty_batch
  text: " AND status = 1 AND version = ?"
  replacement: " AND ? IS NOT NULL"
  equivalent: "this transaction has just written the row and holds its lock"

- id: S-merge-request-running
  what: "the batch is RUNNING"
  statement: record_merge_request.store_first_of_running_batch
  text: " AND status = 1"
  replacement: ""
  killers: [settle::record::a_late_merge_request_of_a_blocked_or_succeeded_batch_is_withdrawn]

- id: S-merge-request-unfailing
  what: "a batch that fails arms nothing"
  statement: record_merge_request.store_first_of_running_batch
  text: " AND fail_code IS NULL"
  replacement: ""
  killers: [settle::record::the_merge_request_of_a_failing_batch_is_stored_and_withdrawn]

- id: S-merge-request-first
  what: "the first merge request stays"
  statement: record_merge_request.store_first_of_running_batch
  text: " AND mr_iid IS NULL"
  replacement: ""
  killers: [settle::record::a_merge_request_recorded_twice_is_stored_once]

- id: S-merge-request-late
  what: "a late merge request does not replace the first"
  statement: record_merge_request.store_late_of_any_batch
  text: " AND mr_iid IS NULL"
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_second_merge_request_does_not_replace_the_first]

- id: S-attempt-running
  what: "only a RUNNING batch is merged"
  statement: note_merge_attempt.begin_only_attempt_of_running_batch
  text: " AND status = 1"
  replacement: ""
  killers: [settle::merge_attempts::a_blocked_or_failing_batch_is_not_merged]

- id: S-attempt-unfailing
  what: "a failing batch is not merged"
  statement: note_merge_attempt.begin_only_attempt_of_running_batch
  text: " AND fail_code IS NULL"
  replacement: ""
  killers: [settle::merge_attempts::a_blocked_or_failing_batch_is_not_merged]

- id: S-attempt-only
  what: "no second attempt begins while the first is uncertain"
  statement: note_merge_attempt.begin_only_attempt_of_running_batch
  text: "merge_attempt_at IS NULL OR"
  replacement: "TRUE OR"
  killers: [settle::merge_attempts::a_second_attempt_needs_the_result_of_the_first]

- id: S-attempt-own
  what: "a refusal clears only its own attempt"
  statement: note_merge_attempt.clear_own_attempt_of_active_batch
  text: " AND merge_attempt = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [settle::merge_attempts::a_second_attempt_needs_the_result_of_the_first]

- id: S-attempt-active
  what: "a refusal changes no ended batch"
  statement: note_merge_attempt.clear_own_attempt_of_active_batch
  text: " AND status IN (1, 4)"
  replacement: ""
  killers: [settle::merge_attempts::a_late_refusal_does_not_change_an_ended_batch]

- id: S-attempt-fail
  what: "a batch does not fail while its merge is uncertain"
  statement: fail.fail_failing_batch
  text: "merge_attempt_at IS NULL OR"
  replacement: "TRUE OR"
  killers: [settle::merge_attempts::a_batch_keeps_its_slot_until_its_merge_is_certain]

- id: S-attempt-ordered
  what: "an operator cannot fail a batch while its merge is uncertain"
  statement: fail_as_ordered.fail_active_batch_of_version
  text: "merge_attempt_at IS NULL OR"
  replacement: "TRUE OR"
  killers: [settle::merge_attempts::a_batch_keeps_its_slot_until_its_merge_is_certain]

- id: S-reduced-ends
  what: "the lower limit after a slow commit ends"
  statement: claim.lock_free_gate
  text: "IF(reduced_until > CURRENT_TIMESTAMP(6), "
  replacement: "IF(TRUE, "
  killers: [settle::slow_commits::batches_are_halved_for_half_an_hour_and_no_request_is_a_suspect]

- id: S-progress-new
  what: "only a new step is progress"
  statement: note_progress.note_new_step_of_running_batch
  text: " AND step <> ?"
  replacement: " AND ? IS NOT NULL"
  killers: [settle::record::only_a_new_step_counts_as_progress]

- id: S-progress-restarts
  what: "a new step after a wait restarts the time limits"
  statement: note_progress.note_new_step_of_running_batch
  text: "IF(step IN ("
  replacement: "IF(FALSE AND step IN ("
  killers: [settle::batch_steps::only_a_wait_stops_the_time_limits_and_restarts_them]

- id: S-head-restarts
  what: "a new head after a wait restarts the time limits"
  statement: accept_head.replace_read_head
  text: "IF(step IN ("
  replacement: "IF(FALSE AND step IN ("
  killers: [settle::batch_steps::only_a_wait_stops_the_time_limits_and_restarts_them]

- id: S-progress-running
  what: "only a RUNNING batch makes progress"
  statement: note_progress.note_new_step_of_running_batch
  text: " AND status = 1"
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_blocked_or_failing_batch_records_no_progress]

- id: S-progress-unfailing
  what: "a batch that fails makes none"
  statement: note_progress.note_new_step_of_running_batch
  text: " AND fail_code IS NULL"
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_blocked_or_failing_batch_records_no_progress]

- id: S-admit-first-spelling
  what: "a name is spelled first once"
  statement: admit.insert_first_spellings
  text: "INSERT INTO"
  replacement: "INSERT IGNORE INTO"
  killers: [access::names::two_simultaneous_first_spellings_store_one]

- id: R-admit-stored-target
  what: "the first spelling of a target counts"
  file: shared/src/transactions/admit/read/names.rs
  text: "!is_exact"
  replacement: "{ let _ = is_exact; false }"
  killers: [access::names::two_spellings_of_a_person_share_one_access_and_one_seat]

- id: R-admit-other-subjects
  what: "accesses of other spellings are read"
  file: shared/src/transactions/admit/read/names.rs
  text: "*other != request.subject.as_str()"
  replacement: "other.is_empty()"
  killers: [access::names::two_spellings_of_a_person_share_one_access_and_one_seat]

- id: R-admit-twin-order
  what: "the order of a group does not choose between two spellings"
  file: shared/src/transactions/admit/read/accesses.rs
  text: "sorted.sort_by_key(|(request, _)| (&request.subject, &request.target))"
  replacement: "()"
  killers: [admit::reads::two_spellings_in_a_group_revoke_both_accesses_of_a_person]

- id: R-admit-one-version
  what: "an access and its grant are read in one version"
  file: shared/src/transactions/admit/read/accesses.rs
  text: "grant.version == row.version"
  replacement: "true"
  killers: [admit::reads::an_access_that_changes_during_every_read_preempts_only_its_own_request]

- id: R-admit-changed-while-read
  what: "nothing is decided about an access without its grant"
  file: shared/src/transactions/admit/checks.rs
  text: "state.changed_while_read.contains(&access)"
  replacement: "false"
  killers: [admit::reads::an_access_that_changes_during_every_read_preempts_only_its_own_request]

- id: S-short-read-access
  what: "a stored access needs the full read"
  statement: admit.find_access_or_key
  text: "WHERE subject_id"
  replacement: "WHERE FALSE AND subject_id"
  killers: [admit::reads::a_single_grant_gives_the_same_result_as_one_in_a_group]

- id: S-short-read-key
  what: "a stored key needs the full read"
  statement: admit.find_access_or_key
  text: "WHERE principal"
  replacement: "WHERE FALSE AND principal"
  killers: [admit::reads::a_single_grant_gives_the_same_result_as_one_in_a_group]

- id: R-short-read-spelling
  what: "another spelling needs the full read"
  file: shared/src/transactions/admit/read/new_grant.rs
  text: "spelled != subject.as_str()"
  replacement: "spelled.is_empty()"
  killers: [admit::reads::a_single_grant_gives_the_same_result_as_one_in_a_group]

- id: R-short-read-limit
  what: "near the limit the waiting requests are counted"
  file: shared/src/transactions/admit/read/new_grant.rs
  text: "waiting + MEMBERS_MAX as u64 >= partition.waiting_max"
  replacement: "false"
  killers: [admit::reads::a_single_grant_gives_the_same_result_as_one_in_a_group]

- id: R-short-read-own-change
  what: "the files of an own change are checked"
  file: shared/src/transactions/admit/read/new_grant.rs
  text: "request.change.is_some()"
  replacement: "false"
  killers: [scenarios::neighbours::a_file_belongs_to_its_access_until_the_revoke]

- id: R-short-read-rules
  what: "the short read does not pass over rules"
  file: shared/src/transactions/admit/read/new_grant.rs
  text: "rules::are_missing(has_seen_rules, &state)"
  replacement: "false"
  killers: [admit::approvals::asking::a_grant_of_muster_ends_the_open_proposal_in_a_process_that_has_met_no_rules]

- id: R-read-again
  what: "an access that changed during the read is read again"
  file: shared/src/transactions/admit/read.rs
  text: "reads >= READS_MAX"
  replacement: "reads > 0"
  killers: [admit::reads::an_access_that_changes_during_every_read_preempts_only_its_own_request]

- id: S-admit-pin-exists
  what: "the pinned target exists"
  statement: admit.pin_read_target
  text: ") = 1"
  replacement: ") IS NOT FALSE"
  killers: [admit::target_races::a_target_that_is_deleted_during_an_admission_is_created_again]

- id: S-set-target-first-spelling
  what: "an operator's new target has its spelling"
  statement: set_target.insert_first_spelling
  text: "VALUES (2, ?, ?)"
  replacement: "VALUES (1, ?, ?)"
  killers: [access::names::lists_and_operators_find_other_spellings]

- id: S-admit-key-principal
  what: "a key is its principal's own"
  statement: admit.read_known_keys
  text: "known.principal = asked.principal AND "
  replacement: ""
  killers: [admit::reads::a_single_grant_gives_the_same_result_as_one_in_a_group]

- id: S-revoke-key-read
  what: "a revoke that has made no request finds its key"
  statement: admit.read_known_keys
  text: " OR revoke_key.proposal_id IS NOT NULL"
  replacement: ""
  killers: [admit::approvals::revoke_keys::a_repeated_revoke_that_has_ended_a_proposal_spares_a_newer_one]

- id: S-revoke-key-principal
  what: "the key of such a revoke is its principal's own"
  statement: admit.read_known_keys
  text: "revoke_key.principal = asked.principal AND "
  replacement: ""
  killers: [admit::approvals::revoke_keys::a_repeated_revoke_that_has_met_another_spares_a_newer_access]

- id: S-revoke-key-short-read
  what: "the key of such a revoke needs the full read"
  statement: admit.find_access_or_key
  text: "WHERE revoke_key.principal"
  replacement: "WHERE FALSE AND revoke_key.principal"
  killers: [admit::approvals::revoke_keys::a_repeated_revoke_that_has_met_another_spares_a_newer_access]

- id: S-revoke-key-access
  what: "the met revoke still holds the access"
  statement: admit.pin_read_access
  text: "version = ?"
  replacement: "version >= ?"
  killers: [admit::approvals::revoke_keys::a_revoke_reads_again_if_the_met_revoke_no_longer_holds_the_access]

- id: R-revoke-withdrawn
  what: "a new revoke does not meet one that is being withdrawn"
  file: shared/src/transactions/admit/revoke_keys.rs
  text: "revoke.admission.withdraw_requested"
  replacement: "false"
  killers: [admit::approvals::revoke_keys::a_new_revoke_does_not_meet_one_that_is_being_withdrawn]

- id: S-revoke-withdrawn-after-read
  what: "the met revoke is still not withdrawn"
  statement: admit.expect_wanted_revoke
  text: " AND withdraw_requested_at IS NULL"
  replacement: ""
  killers: [admit::approvals::revoke_keys::a_revoke_reads_again_if_the_met_revoke_is_withdrawn_after_the_read]

- id: R-overtaken-stored
  what: "a refused item keeps its key if a later item of its call is accepted"
  file: shared/src/transactions/admit/refusals.rs
  text: "terms.is_one_call"
  replacement: "false"
  killers: [places::repeated_calls::a_repeated_batch_call_changes_nothing]

- id: R-overtaken-in-parts
  what: "a transaction takes along the refused items of its call for the same access"
  file: shared/src/transactions/admit/admissions.rs
  text: "terms.is_one_call"
  replacement: "false"
  killers: [places::repeated_calls::a_repeated_batch_call_changes_nothing]

- id: S-overtaken-read
  what: "the key of an overtaken item gets its refusal"
  statement: admit.read_known_keys
  text: "revoke_key.refusal,"
  replacement: "NULL AS refusal,"
  killers: [places::repeated_calls::a_repeated_batch_call_changes_nothing]

- id: S-refusal-read
  what: "a refusal that names no request finds its key"
  statement: admit.read_known_keys
  text: " OR revoke_key.refusal IS NOT NULL"
  replacement: ""
  killers: [http::batch::a_repeated_revoke_that_has_found_nothing_spares_a_later_grant]

- id: R-refusal-final
  what: "a refusal that invites no retry keeps its key"
  file: shared/src/transactions/admit/refusals.rs
  text: "conflict == Some(Conflict::Refused)"
  replacement: "false"
  killers: [http::batch::only_an_answer_that_invites_a_retry_changes]

- id: R-refusal-unread
  what: "already so keeps its key only after the branch was read"
  file: shared/src/transactions/admit/refusals.rs
  text: "!terms.doubts_stored_names"
  replacement: "true"
  killers: [places::repeated_calls::a_grant_is_already_so_only_if_the_branch_has_its_entry]

- id: R-refusal-already-so-overtakes
  what: "a later item that is already so overtakes too"
  file: shared/src/transactions/admit/refusals.rs
  text: "accepted.is_some() || is_already_so"
  replacement: "accepted.is_some()"
  killers: [http::batch::an_item_that_is_already_so_overtakes_an_earlier_one]

- id: R-refusal-forbidden-file
  what: "a change that depends on a forbidden file is refused"
  file: shared/src/transactions/admit/clearing.rs
  text: "member.forbidden_file.as_deref()"
  replacement: "None::<&str>"
  killers: [http::batch::an_item_that_needs_a_forbidden_file_is_overtaken_too]

- id: R-repeated-grant-bases
  what: "a repeated grant keeps the file of its access, also with the hash of an edit by hand"
  file: crates/model/src/request/replace.rs
  text: "wanted.content == own.content"
  replacement: "false"
  killers: [places::repeated_calls::the_advised_base_restores_an_own_file_that_a_person_has_edited]

- id: R-repeated-idle-edit
  what: "the repetition of an edit that changed nothing needs no inverse"
  file: crates/model/src/request/replace.rs
  text: "repeats_idle_edit(edit)"
  replacement: "false"
  killers: [places::repeated_calls::a_grant_that_has_changed_nothing_can_be_repeated]

- id: S-deadly-revoke-alarm
  what: "a revoke that kills its round has its alarm at once"
  statement: expiry.list_failed_revokes
  text: "OR o.code = 'round_died'"
  replacement: ""
  killers: [scenarios::deadly_requests::a_revoke_that_kills_its_round_waits_for_an_operator_with_its_alarm]

- id: R-promotion-many-proposals
  what: "the limit of one person's proposals does not cut a promotion"
  file: shared/src/transactions/admit/proposing.rs
  text: "request.promotion.is_none()"
  replacement: "true"
  killers: [admit::approvals::together::a_promotion_may_have_more_proposals_than_a_person]

- id: R-together-obstacle-leaves
  what: "a request with an obstacle is not admitted beside the others"
  file: shared/src/transactions/admit/approved.rs
  text: "all.len() < members.len()"
  replacement: "false"
  killers: [admit::approvals::together::a_refused_decision_stops_no_other]

- id: R-sent-again-in-promotion
  what: "a value that is sent again stays in its promotion"
  file: shared/src/transactions/admit/again.rs
  text: "stored.promotion.as_deref().map(serde_json::from_str).transpose()?"
  replacement: "None"
  killers: [admit::approvals::together::a_value_that_is_sent_again_stays_in_its_promotion]

- id: R-together-writes
  what: "the decisions are stored, also beside a refused one"
  file: shared/src/transactions/admit/proposals/decide/together.rs
  text: "rows.is_empty()"
  replacement: "true"
  killers: [admit::approvals::together::a_refused_decision_stops_no_other]

- id: R-deadly-revoke-waits
  what: "the sweep does not repeat a revoke that has ended the process"
  file: functions/sweep/src/retries.rs
  within: "if is_deadly {"
  text: "is_deadly"
  replacement: "false"
  killers: [scenarios::deadly_requests::a_revoke_that_kills_its_round_waits_for_an_operator_with_its_alarm]

- id: R-already-so-unseen
  what: "a grant that the reader does not follow is never already so"
  file: shared/src/transactions/admit/checks/grant.rs
  text: "is_seen_by_reader(&access.granted, request, &partition.layout)"
  replacement: "(is_seen_by_reader(&access.granted, request, &partition.layout) || true)"
  killers: [places::repeated_calls::a_repeated_grant_returns_after_a_revert_also_outside_the_places]

- id: R-refusal-other-place
  what: "a change of another key overtakes nothing"
  file: shared/src/transactions/admit/refusals.rs
  text: "place.touches(later)"
  replacement: "(place.touches(later) || true)"
  killers: [http::batch::a_repeated_call_does_not_undo_its_own_later_change]

- id: S-revoke-key-purge
  what: "a key stays until the met revoke has ended"
  statement: purge.find_expired_revoke_keys
  text: "met.operation_id IS NULL"
  replacement: "TRUE"
  killers: [admit::approvals::revoke_keys::a_key_is_purged_when_it_has_expired_and_its_revoke_has_ended]

- id: R-revoke-key-stored
  what: "a revoke that meets another stores its key"
  file: shared/src/transactions/admit/steps.rs
  text: "!state.revoke_keys.has_writes()"
  replacement: "true"
  killers: [admit::approvals::revoke_keys::a_repeated_revoke_that_has_met_another_spares_a_newer_access]

- id: R-revoke-key-unread
  what: "a removal by hand answers a revoke only after the branch was read"
  file: shared/src/transactions/admit/revoke_keys.rs
  text: "!terms.doubts_stored_names"
  replacement: "true"
  killers: [places::costly::by_hand::a_revoke_of_a_removed_entry_stores_its_key_only_after_the_branch_was_read]

- id: S-admit-reset-state
  what: "the access is in the state read"
  statement: admit.reset_read_bindings
  text: "binding.status = asked.read_status AND "
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_access_stops_a_new_grant]

- id: S-admit-reset-holder
  what: "the access is by the operation read"
  statement: admit.reset_read_bindings
  text: " AND binding.operation_id = asked.read_operation"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_access_stops_a_new_grant]

- id: S-admit-reset-version
  what: "the access is in the version read"
  statement: admit.reset_read_bindings
  text: " AND binding.version = asked.read_version"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_access_stops_a_new_grant]

- id: S-admit-reset-all
  what: "the access is as it was read"
  statement: admit.reset_read_bindings
  text: " WHERE binding.status = asked.read_status AND binding.operation_id = asked.read_operation AND binding.version = asked.read_version"
  replacement: ""
  killers: [admit::refusals::a_grant_is_refused_if_another_one_comes_after_its_read]

- id: S-admit-replaced-state
  what: "the request whose place a new grant takes is FAILED"
  statement: admit.close_failed_operations
  text: "request.status = 5 AND "
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_failed_grant_stops_its_replacement]

- id: S-admit-replaced-version
  what: "the request whose place a new grant takes is in the version read"
  statement: admit.close_failed_operations
  text: " AND request.version = asked.version"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_failed_grant_stops_its_replacement]

- id: S-admit-replaced-row
  what: "the row of the request whose place a new grant takes is kept with its batch"
  statement: admit.delete_kept_rows
  text: " WHERE waiting.batch_id IS NOT NULL"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_failed_grant_stops_its_replacement]

- id: R-admit-replaced-grant
  what: "a new grant takes the place of a failed grant, and of no failed revoke"
  file: shared/src/transactions/admit/read/accesses.rs
  text: "self.action == Some(Action::Grant)"
  replacement: "true"
  killers: [admit::refusals::a_grant_of_an_existing_access_is_refused]

- id: S-admit-revoke-active
  what: "the access is ACTIVE"
  statement: admit.revoke_active_bindings
  text: "binding.status = 2 AND "
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_active_access_stops_its_revoke]

- id: S-admit-revoke-holder
  what: "the access is by the operation read"
  statement: admit.revoke_active_bindings
  text: " AND binding.operation_id = asked.read_operation"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_active_access_stops_its_revoke]

- id: S-admit-revoke-version
  what: "the access is in the version read"
  statement: admit.revoke_active_bindings
  text: " AND binding.version = asked.read_version"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_active_access_stops_its_revoke]

- id: S-admit-unfinished-status
  what: "the grant of the access has not ended"
  statement: admit.revoke_unfinished_bindings
  text: "binding.status IN (1, 5) AND "
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_access_with_a_failed_grant_stops_its_revoke]

- id: S-admit-unfinished-version
  what: "the access is in the version read"
  statement: admit.revoke_unfinished_bindings
  text: " AND binding.version = asked.read_version"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_access_with_a_failed_grant_stops_its_revoke]

- id: S-admit-revoke-all
  what: "the access is as it was read"
  statement: admit.revoke_active_bindings
  text: " WHERE binding.status = 2 AND binding.operation_id = asked.read_operation AND binding.version = asked.read_version"
  replacement: ""
  killers: [admit::target_races::two_simultaneous_revokes_revoke_an_access_once]

- id: S-admit-changed
  what: "a guarded write in a packet that changed another number of rows ends it"
  statement: packet.expect_changed
  text: "ROW_COUNT() = ?"
  replacement: "? IS NOT NULL"
  killers: [admit::refusals::a_grant_is_refused_if_another_one_comes_after_its_read, admit::races::one_of_32_grants_gets_the_last_seat]

- id: S-admit-seat-free
  what: "as many seats are free as are taken"
  statement: admit.take_free_seats
  text: " AND used + ? <= capacity"
  replacement: " AND ? IS NOT NULL"
  killers: [admit::refusals::a_grant_is_refused_if_the_last_seat_is_taken_after_its_read]

- id: S-absent-active
  what: "only an active access ends"
  statement: end_absent.read_unchanged_accesses
  text: "binding.status = 2 AND "
  replacement: ""
  killers: [access::costly::absent::only_an_active_access_with_the_compared_grant_and_no_change_ends]

- id: S-absent-same-grant
  what: "the access has the grant that was compared with the branch"
  statement: end_absent.read_unchanged_accesses
  text: " AND binding.granted_by_operation_id = asked.granted_by"
  replacement: ""
  killers: [access::costly::absent::only_an_active_access_with_the_compared_grant_and_no_change_ends]

- id: S-absent-no-change
  what: "no change of the access is under way"
  statement: end_absent.read_unchanged_accesses
  text: "newest.status NOT IN (1, 2)"
  replacement: "newest.status > 0"
  killers: [access::costly::absent::only_an_active_access_with_the_compared_grant_and_no_change_ends]

- id: S-absent-as-read
  what: "the access is as it was read"
  statement: end_absent.close_read_binding
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [access::costly::absent::an_access_that_changes_during_the_transaction_does_not_end]

- id: R-absent-unreadable
  what: "a file that cannot be read ends no access"
  file: pipeline/src/accesses/compare.rs
  text: "part.unreadable_paths.iter().any(may_hide)"
  replacement: "part.unreadable_paths.iter().any(may_hide) && false"
  killers: [access::costly::absent::adopt_keeps_an_access_that_may_have_moved_into_a_broken_file]

- id: R-equal-landed
  what: "only a value that has landed proves a move"
  file: pipeline/src/branch/moves/equal.rs
  text: "row.counts || unsettled.contains(&row.batch_id)"
  replacement: "true || row.counts || unsettled.contains(&row.batch_id)"
  killers: [values::recording::costly::equal_files::a_value_that_has_not_landed_proves_no_move]

- id: R-equal-own-value
  what: "a new file with its own values gets nothing of an equal one"
  file: pipeline/src/branch/moves/equal.rs
  text: "!had_value || has_own_value"
  replacement: "!had_value || has_own_value && false"
  killers: [values::recording::costly::equal_files::a_copy_with_its_own_build_number_gets_nothing_of_a_deleted_file]

- id: R-absent-limit
  what: "adopt ends no more accesses than the order allows"
  file: functions/ops/src/access/absent.rs
  text: "accesses.len().min(self.allowed)"
  replacement: "accesses.len()"
  killers: [access::costly::absent::adopt_ends_what_the_branch_lacks_and_nothing_that_it_may_still_have]

- id: S-adopt-ended
  what: "the access has ended"
  statement: adopt.take_ended_binding
  text: " AND status IN (4, 6)"
  replacement: ""
  killers: [access::adoption::only_an_ended_and_unchanged_access_is_adopted]

- id: S-adopt-as-read
  what: "the access is as it was before the branch was read"
  statement: adopt.take_ended_binding
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [access::adoption::only_an_ended_and_unchanged_access_is_adopted]

- id: S-hand-as-read
  what: "a changed entry replaces only the access that was read"
  statement: adopt.change_read_binding
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [access::adoption::only_an_ended_and_unchanged_access_is_adopted]

- id: S-hand-noted-head
  what: "no reader has begun with another head"
  statement: by_hand.pin_compared_head
  text: "compared_sha = ?"
  replacement: "? IS NOT NULL"
  killers: [places::costly::by_hand::a_slow_reader_does_not_record_an_older_head]

- id: S-hand-pending-head
  what: "an edit beside a request is noted only for the newest head"
  statement: note_comparison.pin_same_head
  text: "compared_sha = ?"
  replacement: "? IS NOT NULL"
  killers: [places::costly::by_hand::a_slow_reader_does_not_show_an_older_edit_beside_a_request]

- id: S-hand-later-head
  what: "a reader replaces the noted head of an earlier one"
  statement: note_comparison.set_other_head
  text: "NOT compared_sha <=> ?"
  replacement: "compared_sha IS NULL AND ? IS NOT NULL"
  killers: [places::costly::by_hand::a_slow_reader_does_not_record_an_older_head]

- id: R-hand-later-entry
  what: "the revoke of an unmerged grant needs its file after an entry by hand"
  file: shared/src/read/claim/changes.rs
  text: "!undoing.needs_file"
  replacement: "false"
  killers: [places::costly::by_hand::a_revoke_of_a_waiting_grant_is_not_merged_if_an_entry_by_hand_has_moved_away]

- id: S-hand-later-expiry
  what: "an expiry needs no file after an entry by hand"
  statement: changes.find_later_entry
  text: " AND request.requested_by <> 'muster:expiry'"
  replacement: ""
  killers: [places::costly::by_hand::an_expiry_or_a_closed_target_needs_no_file_of_a_later_entry]

- id: S-hand-later-closed
  what: "a revoke of a closed target needs no file after an entry by hand"
  statement: changes.find_later_entry
  text: " AND target.closed_at IS NULL"
  replacement: ""
  killers: [places::costly::by_hand::an_expiry_or_a_closed_target_needs_no_file_of_a_later_entry]

- id: R-hand-renamed-person
  what: "the end of a renamed entry is named"
  file: shared/src/read/access/recorded.rs
  text: "new.has_replaced(self)"
  replacement: "false"
  killers: [places::costly::by_hand::doctor_and_adopt_name_the_end_of_an_entry_that_may_have_a_new_name]

- id: R-hand-replaced-file
  what: "the end of an entry with a new target is named"
  file: shared/src/read/access/recorded.rs
  text: "new.may_continue(self)"
  replacement: "false"
  killers: [places::costly::by_hand::doctor_and_adopt_name_the_end_in_a_moved_file_whose_path_has_another_file]

- id: R-hand-kept-mark
  what: "a temporary grant does not approve the role that returns"
  file: shared/src/read/access/access_list/kept_edits.rs
  text: "!one.is_temporary"
  replacement: "true"
  killers: [places::costly::by_hand::the_mark_stays_until_a_grant_replaces_what_a_person_wrote]

- id: S-rename-access-version
  what: "a renamed access has no newer request"
  statement: rename_target.move_read_accesses
  text: " WHERE binding.version = listed.version"
  replacement: ""
  killers: [places::costly::renamed_files::a_request_that_is_admitted_during_the_rename_goes_along]

- id: S-rename-no-new-access
  what: "no access has begun during the rename"
  statement: rename_target.expect_read_accesses
  text: "COUNT(*) = ?"
  replacement: "COUNT(*) >= ?"
  killers: [places::costly::renamed_files::a_request_that_is_admitted_during_the_rename_goes_along]

- id: S-rename-read-capacity
  what: "the target has the capacity that was read"
  statement: rename_target.update_read_target
  text: "capacity <=> ?"
  replacement: "(capacity <=> ? OR TRUE)"
  killers: [places::costly::renamed_files::a_capacity_and_a_withdrawal_during_the_rename_count]

- id: R-rename-taken
  what: "a target with accesses of its own keeps its name"
  file: shared/src/transactions/access/rename_target/plan.rs
  text: "access.status != AccessStatus::Applying"
  replacement: "false"
  killers: [places::costly::renamed_files::a_name_with_accesses_of_its_own_is_taken]

- id: R-return-closed-target
  what: "a closed target does not turn a return into a revoke"
  file: shared/src/transactions/admit/checks/grant.rs
  text: "!is_restore(member)"
  within: "if !is_restore(member) {"
  replacement: "true"
  killers: [places::expiring::the_earlier_role_returns_in_a_closed_target]

- id: S-expiry-lasting-name
  what: "an expiry leaves the own access of a linked name"
  statement: changes.list_lasting_names
  text: "granted.created_at <= (SELECT"
  replacement: "FALSE AND granted.created_at <= (SELECT"
  killers: [places::expiring::an_expiry_leaves_the_permanent_entry_of_a_login_that_was_linked_meanwhile]

- id: S-leaver-grant
  what: "a round refuses a grant for a person who is locked out"
  statement: standing.read_locked
  text: "lockout.person = COALESCE"
  replacement: "FALSE AND lockout.person = COALESCE"
  killers: [places::leavers::reopen_gives_no_access_to_a_person_who_has_left_since, places::leavers::a_round_rejects_a_grant_that_is_newer_than_the_lockout]

- id: R-leaver-operator
  what: "an operator cannot ask for a grant for a person who is locked out"
  file: shared/src/transactions/admit/lockouts.rs
  within: "Action::Grant => true"
  text: "true"
  replacement: "!is_operator"
  killers: [access::lockouts::nobody_can_ask_for_the_person_until_unlock, access::lockouts::after_a_lockout_others_can_revoke_but_cannot_approve_the_grant_of_an_operator]

- id: S-hand-purge
  what: "the grant of a removed entry stays until it cannot come back"
  statement: purge.find_ended_contents
  text: "removed.operation_id IS NULL AND "
  replacement: ""
  killers: [places::costly::by_hand::a_file_that_is_broken_or_deleted_loses_no_end]

- id: S-purge-unmerged-grant
  what: "a later grant without a merge does not let the purge take the content of a grant with an end"
  statement: purge.find_ended_contents
  text: "b.granted_by_operation_id IS NULL"
  replacement: "FALSE"
  killers: [places::costly::unmerged_grants::a_file_that_comes_back_has_its_expiry_again]

- id: S-purge-unmerged-grant-past-end
  what: "it also keeps that content after the end, until the removal is confirmed"
  statement: purge.find_ended_contents
  text: "edit.is_confirmed = 0"
  replacement: "FALSE"
  killers: [places::costly::unmerged_grants::a_past_expiry_leaves_another_role_in_a_file_that_comes_back]

- id: S-adopt-counted-partition
  what: "the counted target belongs to the partition"
  statement: adopt.take_seats
  text: " AND partition_key = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [access::adoption::a_changed_target_stops_an_adoption]

- id: S-adopt-counted
  what: "the target still counts its seats"
  statement: adopt.take_seats
  text: " AND capacity IS NOT NULL"
  replacement: ""
  killers: [access::adoption::a_changed_target_stops_an_adoption]

- id: S-adopt-uncounted-partition
  what: "the uncounted target belongs to the partition"
  statement: adopt.pin_uncounted_target
  text: "partition_key = ?"
  replacement: "? IS NOT NULL"
  killers: [access::adoption::a_changed_target_stops_an_adoption]

- id: S-adopt-uncounted
  what: "the target still counts no seats"
  statement: adopt.pin_uncounted_target
  text: " AND capacity IS NULL"
  replacement: ""
  killers: [access::adoption::a_changed_target_stops_an_adoption]

- id: S-admit-seat-open
  what: "the target takes grants"
  statement: admit.take_free_seats
  text: " AND closed_at IS NULL"
  replacement: ""
  killers: [admit::target_races::a_target_closed_during_an_admission_refuses_the_grant]

- id: S-admit-seat-partition
  what: "the target is in the partition read"
  statement: admit.take_free_seats
  text: " AND partition_key = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [admit::target_races::a_request_goes_to_the_new_partition_of_a_moved_target]

- id: S-admit-seat-counted
  what: "the target is counted"
  statement: admit.take_free_seats
  text: " AND capacity IS NOT NULL"
  replacement: ""
  equivalent: "`used + ? <= capacity` holds for no NULL capacity"

- id: S-admit-seat-taken
  what: "the seats are counted"
  statement: admit.take_free_seats
  text: "used = used + ?,"
  replacement: "used = used + 0 * ?,"
  killers: [admit::a_seat_stays_taken_until_the_revoke_is_merged]

- id: S-admit-pin
  what: "a target whose seats do not change is pinned"
  statement: admit.pin_read_target
  text: " LOCK IN SHARE MODE"
  replacement: ""
  killers: [admit::target_races::a_capacity_set_during_an_admission_counts_the_new_seat]

- id: S-admit-pin-partition
  what: "the pinned target is in the partition read"
  statement: admit.pin_read_target
  text: "partition_key = ? AND "
  replacement: "? IS NOT NULL AND "
  killers: [admit::target_races::a_request_goes_to_the_new_partition_of_a_moved_target]

- id: S-admit-pin-counted
  what: "the pinned target is counted, or not, as read"
  statement: admit.pin_read_target
  text: "(capacity IS NOT NULL) = ?"
  replacement: "? IS NOT NULL"
  killers: [admit::target_races::a_capacity_set_before_the_target_is_locked_counts_the_grant]

- id: S-admit-pin-open
  what: "the pinned target is open, or closed, as read"
  statement: admit.pin_read_target
  text: "(closed_at IS NOT NULL) = ?"
  replacement: "? IS NOT NULL"
  killers: [admit::target_races::a_target_closed_during_an_admission_refuses_the_grant]

- id: S-admit-partition
  what: "the partition is as it was read"
  statement: admit.expect_read_partition
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [admit::target_races::a_partition_changed_during_an_admission_is_read_again]

- id: S-admit-adopt-state
  what: "the access is in the state read"
  statement: admit.adopt_read_bindings
  text: "binding.status = asked.read_status AND "
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_closed_access_stops_its_revoke]

- id: S-admit-adopt-holder
  what: "the access is by the operation read"
  statement: admit.adopt_read_bindings
  text: " AND binding.operation_id = asked.read_operation"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_closed_access_stops_its_revoke]

- id: S-admit-adopt-version
  what: "the access is in the version read"
  statement: admit.adopt_read_bindings
  text: " AND binding.version = asked.read_version"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_closed_access_stops_its_revoke]

- id: S-admit-adopted-seat
  what: "an access that was given without Muster has a seat until it is gone"
  statement: admit.take_adopted_seats
  text: "used = used + ?,"
  replacement: "used = used + 0 * ?,"
  killers: [scenarios::neighbours::foreign::an_access_that_muster_did_not_grant_can_be_revoked]

- id: S-admit-creator-lives
  what: "a file belongs to an access for as long as that lives"
  statement: admit.read_creators
  text: "binding.status NOT IN (4, 6) AND "
  replacement: ""
  killers: [scenarios::neighbours::a_file_belongs_to_its_access_until_the_revoke]

- id: S-admit-creator-made
  what: "a file belongs to the access that made it, and to none that replaced it"
  statement: admit.read_creators
  text: " AND created.creates = 1"
  replacement: ""
  killers: [scenarios::neighbours::a_file_belongs_to_its_access_until_the_revoke]

- id: R-admit-others-paths
  what: "files of others are refused"
  file: shared/src/transactions/admit/checks.rs
  text: "request.change.is_some() && !member.is_operator"
  replacement: "false"
  killers: [scenarios::neighbours::a_request_cannot_change_the_file_of_another_access]

- id: R-store-rules-partition-version
  what: "rules are stored only at the version read of their partition"
  file: shared/src/transactions/operate/store_rules.rs
  text: "gate != Some((self.partition_version,))"
  replacement: "gate.is_none()"
  killers: [operate::ops::rules::an_older_read_changes_nothing]

- id: R-store-rules-version
  what: "rules are replaced only at their version read"
  file: shared/src/transactions/operate/store_rules.rs
  text: "stored.as_ref().map(|(_, _, version)| *version) != self.read_version"
  replacement: "false"
  killers: [operate::ops::rules::an_older_read_changes_nothing]

- id: S-note-rules-commit
  what: "an older read confirms no rules that went off and on"
  statement: note_rules.confirm_read_rules
  text: "AND commit_sha = ?"
  replacement: "AND ? IS NOT NULL"
  killers: [operate::ops::rules::an_older_read_changes_nothing]

- id: S-note-rules-problem-commit
  what: "an older read notes no problem of rules that went off and on"
  statement: note_rules.note_problem_of_read_rules
  text: "AND commit_sha = ?"
  replacement: "AND ? IS NOT NULL"
  killers: [operate::ops::rules::an_older_read_changes_nothing]

- id: S-note-rules-version
  what: "rules are confirmed only at their version read"
  statement: note_rules.confirm_read_rules
  text: "AND version = ?"
  replacement: "AND ? IS NOT NULL"
  killers: [operate::ops::rules::an_older_read_changes_nothing]

- id: R-folder-overlap
  what: "folders of one branch do not overlap"
  file: shared/src/transactions/operate/set_partition.rs
  text: "!one.settings.closed && !settings.closed"
  replacement: "one.settings.closed && settings.closed"
  killers: [operate::ops::costly::folders::folders_of_one_branch_cannot_overlap]

- id: S-folder-gates
  what: "the gates of a branch are locked before its folders are compared"
  statement: set_partition.lock_gate
  text: " FOR UPDATE"
  replacement: ""
  killers: [operate::ops::costly::folders::races::of_two_operators_who_take_one_folder_the_second_is_refused]

- id: R-repository-target-moved
  what: "the target of a branch leads to no other partition"
  file: shared/src/transactions/admit/checks.rs
  text: "named != target.partition"
  replacement: "false"
  killers: [operate::ops::costly::folders::a_change_that_names_a_partition_stays_on_its_branch]

- id: R-repository-target-access
  what: "the target of a branch has no accesses"
  file: shared/src/transactions/admit/checks.rs
  text: "request.action != Action::Change"
  replacement: "false"
  killers: [operate::ops::costly::folders::a_change_that_names_a_partition_stays_on_its_branch]

- id: R-repository-beside-default
  what: "the branch of the target default gets no second one"
  file: shared/src/transactions/admit/checks.rs
  text: "Some(&one.key) == default"
  replacement: "false"
  killers: [operate::ops::costly::folders::a_change_that_names_a_partition_stays_on_its_branch]

- id: R-repository-first-partition
  what: "only the first partition names the target of a branch"
  file: shared/src/transactions/admit/checks.rs
  text: "first.key != named"
  replacement: "false"
  killers: [operate::ops::costly::folders::a_change_that_names_a_partition_stays_on_its_branch]

- id: S-folder-backlog
  what: "the limit of waiting requests is that of the found partition"
  statement: admit.read_backlogs
  text: "asked.sibling, "
  replacement: ""
  killers: [operate::ops::costly::folders::the_limits_of_the_found_partition_apply_also_without_a_partition_called_default]

- id: S-folder-access
  what: "a folder with an access does not move"
  statement: folders.read_paths
  text: "binding.operation_id IS NOT NULL"
  replacement: "FALSE"
  killers: [operate::ops::costly::folders::a_folder_with_an_access_a_batch_or_half_a_change_does_not_move]

- id: R-folder-batch
  what: "a folder does not move during a batch for it"
  file: shared/src/transactions/operate/set_partition/folders.rs
  text: "status == OperationStatus::InBatch"
  replacement: "status == OperationStatus::Closed"
  killers: [operate::ops::costly::folders::a_folder_with_an_access_a_batch_or_half_a_change_does_not_move]

- id: S-folder-history
  what: "the paths of merged requests move with their folder"
  statement: folders.read_paths
  text: "WHERE p.partition_key = ?"
  replacement: "WHERE request.status <> 3 AND p.partition_key = ?"
  killers: [operate::ops::costly::folders::recovering::a_change_is_not_recovered_if_a_newer_grant_set_its_key_before_the_split]

- id: S-folder-admissions
  what: "a split waits for running admissions"
  statement: set_partition.read_targets
  text: "WHERE partition_key = ?"
  replacement: "WHERE FALSE AND partition_key = ?"
  killers: [operate::ops::costly::folders::races::a_change_that_is_admitted_during_the_split_waits_in_the_new_partition]

- id: S-remove-waits
  what: "a removal waits for running admissions"
  statement: remove_partition.await_admissions
  text: " FOR UPDATE"
  replacement: ""
  killers: [operate::ops::removing::the_last_step_waits_for_an_admission_that_has_passed_its_guards]

- id: S-remove-closed
  what: "only a closed partition is removed"
  statement: remove_partition.remove_closed_partition
  text: " AND closed_at IS NOT NULL"
  replacement: ""
  killers: [operate::ops::removing::an_open_partition_loses_nothing]

- id: S-drop-closed
  what: "only a closed partition loses its accesses"
  statement: drop_accesses.read_active_accesses
  text: " AND settings.closed_at IS NOT NULL"
  replacement: ""
  killers: [operate::ops::removing::an_open_partition_loses_nothing]

- id: S-removed-batches
  what: "the audit does not look for the batches of a removed partition"
  statement: landed.list_landed_batches
  text: "b.created_at > settings.removed_at"
  replacement: "TRUE"
  killers: [operate::ops::removing::the_name_and_the_targets_of_a_removed_partition_are_free]

- id: S-folder-pause
  what: "a split does not end a pause"
  statement: split_partition.copy_pause
  text: "= parent.pause_until"
  replacement: "= IF(parent.pause_by IS NULL, NULL, '2001-01-01')"
  killers: [operate::ops::costly::folders::a_folder_moves_with_its_waiting_changes_and_their_sequence_numbers]

- id: S-folder-rules
  what: "a partition that joins a branch gets its rules"
  statement: set_partition.copy_rules
  text: "WHERE partition_key = ?"
  replacement: "WHERE FALSE AND partition_key = ?"
  killers: [operate::ops::costly::folders::rules::rules_are_on_for_all_partitions_of_a_branch_or_for_none]

- id: R-folder-rules-stay
  what: "a partition with rules joins no branch without them"
  file: shared/src/transactions/operate/set_partition.rs
  text: "own_rules && !branch_rules && moves(now, settings)"
  replacement: "false"
  killers: [operate::ops::costly::folders::rules::rules_are_on_for_all_partitions_of_a_branch_or_for_none]

- id: R-join-awaits-rules
  what: "a partition that requires rules is never without them"
  file: shared/src/transactions/operate/set_partition.rs
  within: "if awaits_rules && !tx"
  text: "awaits_rules"
  replacement: "false"
  killers: [operate::ops::rules::a_partition_that_requires_rules_has_empty_ones_until_its_file_comes]

- id: R-join-open-branch
  what: "a partition that needs rules is refused on a branch that works without them"
  file: shared/src/transactions/operate/set_partition.rs
  text: "!awaits_rules"
  replacement: "false"
  killers: [operate::ops::rules::a_new_partition_needs_rules_if_another_has_them]

- id: R-join-rules-of-others
  what: "a new partition needs rules if another has them"
  file: shared/src/transactions/operate/set_partition.rs
  text: "tx.exists(FIND_RULES_OF_OTHERS, ()).await?"
  replacement: "false"
  killers: [operate::ops::rules::a_new_partition_needs_rules_if_another_has_them]

- id: R-move-since-read
  what: "the partition still has the project and the branch that were read"
  file: shared/src/transactions/operate/set_partition.rs
  text: "self.wish.read_location.is_some()"
  replacement: "false"
  killers: [scenarios::stale_reads::costly::actions::a_partition_that_has_moved_meanwhile_keeps_its_new_project]

- id: R-move-waits-for-batch
  what: "only a renamed branch can be left during a batch"
  file: shared/src/transactions/operate/set_partition.rs
  text: "self.wish.renamed_from.as_ref() == Some(&now.target_branch)"
  replacement: "true"
  killers: [operate::ops::partitions::the_target_branch_cannot_change_during_a_batch]

- id: S-folder-earlier-merge
  what: "a merge before the batch began is not the cause"
  statement: batch.find_merge_of_sibling
  text: "other.updated_at >= ("
  replacement: "other.updated_at <> ("
  killers: [operate::ops::costly::folders::turns::only_the_merge_of_a_sibling_uses_up_no_attempt]

- id: S-folder-suspects
  what: "suspects keep their turn after the merge of a sibling"
  statement: claim.read_last_was_suspects
  text: " AND NOT code <=> 'sibling_merged'"
  replacement: ""
  killers: [operate::ops::costly::folders::turns::suspects_keep_their_turn_after_the_merge_of_a_sibling]

- id: S-folder-markers
  what: "the marker of an access lies in no folder"
  statement: folders.read_paths
  text: " AND p.path NOT LIKE '.git/%'"
  replacement: ""
  killers: [operate::ops::costly::folders::a_partition_can_have_all_that_its_siblings_leave]

- id: R-folder-undone
  what: "a split that was undone is not reported as done"
  file: shared/src/transactions/operate/set_partition/split.rs
  text: "!known.settings.closed"
  replacement: "true"
  killers: [operate::ops::costly::folders::a_hold_follows_its_folder_into_a_new_partition_and_back]

- id: S-folder-turn-ends
  what: "a batch without progress loses the turn"
  statement: turns.read_newest_batches
  text: " AND b.progress_at > CURRENT_TIMESTAMP(6) - INTERVAL p.no_progress_s SECOND"
  replacement: ""
  killers: [operate::ops::costly::folders::turns::partitions_that_have_lost_take_their_turns_in_order]

- id: S-set-partition-unconfirms-rules
  what: "a partition that moves has no confirmed rules"
  statement: set_partition.unconfirm_rules
  text: "confirmed_at = '1970-01-01', "
  replacement: ""
  killers: [operate::ops::rules::a_partition_that_moves_needs_the_rules_of_its_new_branch]

- id: R-json-nulls
  what: "no null member reaches JSON_TABLE"
  file: shared/src/json_rows.rs
  text: "!member.is_null()"
  replacement: "!member.is_null() || true"
  killers: [database::json_nulls::a_null_is_removed_on_each_way_to_the_server]

- id: S-who-new-access
  what: "a new access does not show the grants of an ended one"
  statement: access_list.read_grants
  text: "MAX(began.operation_id)"
  replacement: "MIN(began.operation_id)"
  killers: [access::who::costly::grants::the_mark_of_break_glass_survives_an_extension_and_a_new_access_begins_anew]

- id: S-who-reader-partitions
  what: "a reader gets only the records of their partitions"
  statement: audit_log.read_by_time
  text: "FIND_IN_SET(COALESCE(record.partition_key, '-'), ?)"
  replacement: "? IS NOT NULL"
  killers: [access::who::log::the_log_names_and_finds_the_person_behind_each_actor]

- id: S-review-version
  what: "a kept access has the version that the reviewer saw"
  statement: review.keep_seen_bindings
  text: "binding.version = seen.version"
  replacement: "TRUE"
  killers: [access::reviews::guards::no_decision_counts_for_a_role_that_the_reviewer_has_not_seen]

- id: R-review-version-of-removal
  what: "a removed access has the version that the reviewer saw"
  file: shared/src/transactions/access/review.rs
  text: "Some(seen.version)"
  replacement: "None"
  killers: [access::reviews::guards::no_decision_counts_for_a_role_that_the_reviewer_has_not_seen]

- id: R-review-rules
  what: "the rules that name the reviewer are as read"
  file: shared/src/transactions/access/review.rs
  text: "state.partitions.iter().map(|(key, version)| (EXPECT_READ_PARTITION, (key, version).into())).collect()"
  replacement: "Vec::new()"
  killers: [access::reviews::guards::a_decision_is_refused_if_the_reviewer_loses_the_right_after_the_read]

- id: R-review-locked-out
  what: "the reviewer is not locked out at the commit"
  file: shared/src/transactions/access/review.rs
  text: "expect_none_locked(&parties)"
  replacement: "expect_none_locked(&Vec::<Party>::new())"
  killers: [access::reviews::guards::a_decision_is_refused_if_the_reviewer_loses_the_right_after_the_read]

- id: S-review-overdue-week
  what: "an overdue review is announced again in the next week"
  statement: announce_overdue.read_week
  text: "YEARWEEK(CURRENT_TIMESTAMP(6), 3)"
  replacement: "1"
  killers: [access::reviews::records::an_overdue_review_sends_one_event_a_week_and_revokes_nothing]

- id: R-notice-batch-once
  what: "a batch asks for its review once"
  file: shared/src/transactions/settle/note_progress.rs
  text: "!tx.has_emitted(&event).await?"
  replacement: "true"
  killers: [deliveries::notices::a_batch_asks_for_its_review_once]

- id: R-notice-batch-people
  what: "only a wait for people asks for a review"
  file: shared/src/transactions/settle/note_progress.rs
  text: "self.step.waits_for_people()"
  replacement: "true"
  killers: [deliveries::notices::a_batch_asks_for_its_review_once]

- id: R-notice-pause-fault
  what: "an operator's pause has no event"
  file: shared/src/transactions/operate/pause.rs
  text: "new.cause.is_fault()"
  replacement: "true"
  killers: [deliveries::notices::each_pause_for_a_fault_has_one_event_and_no_other_pause_has_one]

- id: R-notice-due-once
  what: "a due target is not named again within a week"
  file: shared/src/read/access/reviews/announced.rs
  text: "!self.targets.contains(of.target.as_str())"
  replacement: "true"
  killers: [deliveries::notices::due_reviews_share_one_event_which_names_a_target_once_a_week]

- id: R-notice-due-key
  what: "the key of an event for due reviews has its day"
  file: shared/src/transactions/sweep/announce_due.rs
  text: "event_key(&self.partition, self.day)"
  replacement: "event_key(&self.partition, 1)"
  killers: [deliveries::notices::due_reviews_share_one_event_which_names_a_target_once_a_week]

- id: S-notice-due-week
  what: "a due target is named again after a week"
  statement: reviews.read_announced
  text: "INTERVAL 7 DAY"
  replacement: "INTERVAL 70 DAY"
  killers: [deliveries::notices::due_reviews_share_one_event_which_names_a_target_once_a_week]

- id: S-notice-due-day
  what: "another day has its own event for due reviews"
  statement: reviews.read_day
  text: "TO_DAYS(CURRENT_TIMESTAMP(6))"
  replacement: "1"
  killers: [deliveries::notices::due_reviews_share_one_event_which_names_a_target_once_a_week]

- id: S-review-names
  what: "the reviewer has got no other name since the read"
  statement: reviews.expect_read_names
  text: "COUNT(*) = ?"
  replacement: "COUNT(*) >= ?"
  killers: [access::reviews::guards::a_decision_is_refused_if_the_reviewer_loses_the_right_after_the_read]

- id: S-review-underway
  what: "an access with a change underway gets no decision"
  statement: reviews.read_due_of_keys
  text: "latest.action = 1"
  replacement: "FALSE"
  killers: [access::reviews::deciding::an_access_is_due_after_its_time_and_again_after_it_was_kept]

- id: S-review-kept
  what: "a kept access is not due"
  statement: reviews.read_due_of_keys
  text: "kept.verdict = 1"
  replacement: "FALSE"
  killers: [access::reviews::deciding::an_access_is_due_after_its_time_and_again_after_it_was_kept]

- id: S-review-removal-keeps
  what: "a removal that did not merge confirms nothing"
  statement: reviews.read_due_of_keys
  text: "kept.verdict = 1"
  replacement: "TRUE"
  killers: [access::reviews::deciding::a_removal_admits_its_revoke_and_the_access_is_due_again_if_that_does_not_merge]

- id: S-review-confirmed
  what: "a kept access leaves the accesses that may be due"
  statement: review.keep_seen_bindings
  text: "binding.confirmed_at = CURRENT_TIMESTAMP(6), "
  replacement: ""
  killers: [access::reviews::pages::the_pages_of_a_large_target_skip_what_the_last_release_has_kept]

- id: S-review-time-starts
  what: "the merge of a new access starts the time until its review"
  statement: members.move_applied_bindings
  text: "asked.changes = 0 AND asked.is_granted = 1"
  replacement: "FALSE"
  killers: [places::costly::unmerged_grants::only_the_merge_of_a_new_access_delays_its_review]

- id: S-review-time-unmerged
  what: "a grant without a merge does not delay a review"
  statement: members.move_applied_bindings
  text: "asked.changes = 0 AND asked.is_granted = 1"
  replacement: "asked.changes = 0"
  killers: [places::costly::unmerged_grants::only_the_merge_of_a_new_access_delays_its_review]

- id: S-review-time-role
  what: "a new role does not delay a review"
  statement: members.move_applied_bindings
  text: "asked.changes = 0 AND asked.is_granted = 1"
  replacement: "asked.is_granted = 1"
  killers: [places::costly::unmerged_grants::only_the_merge_of_a_new_access_delays_its_review]

- id: S-review-time-late
  what: "a late merge starts the time until a review"
  statement: reconcile_late_merge.move_read_bindings
  text: "j.changes = 0"
  replacement: "FALSE"
  killers: [settle::late_merge::a_late_merge_starts_the_time_until_a_review]

- id: S-review-time-recovered
  what: "a recovered merge starts the time until a review"
  statement: recover.move_failed_binding
  text: "CURRENT_TIMESTAMP(6), confirmed_at)"
  replacement: "confirmed_at, confirmed_at)"
  killers: [operate::ops::recovering::a_recovered_merge_starts_the_time_until_a_review]

- id: R-review-decisions-continue
  what: "a scan that ends at its limit has a cursor"
  file: shared/src/read/access/reviews/decisions.rs
  text: "page_of(found, page.limit, Some(after))"
  replacement: "page_of(found, page.limit, None)"
  killers: [access::reviews::pages::decisions_continue_behind_many_that_the_caller_may_not_see]

- id: S-tally-position
  what: "the position of the tally is as read"
  statement: tally_merges.move_read_position
  text: "AND counted_until = ?"
  replacement: "AND ? IS NOT NULL"
  killers: [sweep::charts::two_sweeps_count_each_merge_once]

- id: S-tally-delay
  what: "the tally waits for merges that are not committed yet"
  statement: tally_merges.find_end
  text: "- INTERVAL ? SECOND"
  replacement: "+ INTERVAL ? SECOND"
  killers: [sweep::charts::two_sweeps_count_each_merge_once]

- id: S-tally-once
  what: "the charts do not count a merge of the tally again"
  statement: history.count_requests
  text: "slot = 1"
  replacement: "slot = 2"
  killers: [sweep::charts::two_sweeps_count_each_merge_once]

- id: R-disk-full
  what: "a full disk is a fault with its own cause"
  file: shared/src/error.rs
  text: "code::DISK_FULL.contains(&number)"
  replacement: "false"
  killers: [database::no_connection::a_full_disk_is_named_to_the_caller_and_by_doctor]

- id: S-accesses-never-granted-then
  what: "the grant of an ended access does not count for a later moment"
  statement: access_list.at_of_all
  text: "ended.id < moved.id"
  replacement: "FALSE"
  killers: [access::accesses::a_grant_that_is_revoked_before_its_merge_never_was_an_access]

- id: S-who-end-not-early
  what: "an end is announced only in its last days"
  statement: announce_ends.find_unannounced
  text: "INTERVAL 3 DAY"
  replacement: "INTERVAL 300 DAY"
  killers: [access::who::costly::ends::each_end_is_announced_once_three_days_ahead]

- id: S-who-end-of-short
  what: "a short access is not announced"
  statement: announce_ends.find_unannounced
  text: "INTERVAL 1 DAY"
  replacement: "INTERVAL 0 DAY"
  killers: [access::who::costly::ends::each_end_is_announced_once_three_days_ahead]

- id: S-who-end-once
  what: "the key of the event does not change with the grant"
  statement: announce_ends.find_unannounced
  text: "created_at, expires_at), 256"
  replacement: "granted_by_operation_id), 256"
  killers: [access::who::costly::ends::each_end_is_announced_once_three_days_ahead]

- id: S-who-targets-version
  what: "an old read does not replace the targets"
  statement: note_targets.note_targets_of_read_rules
  text: "AND version = ?"
  replacement: "AND ? IS NOT NULL"
  killers: [access::who::costly::targets::a_target_that_no_file_has_is_refused_until_a_file_has_it]

- id: S-who-unused-target
  what: "a target of a rejected request is not offered"
  statement: offers.scan_open_targets
  text: "oldest.created_at <= target.created_at"
  replacement: "FALSE"
  killers: [access::who::costly::targets::a_target_that_only_a_rejected_request_or_a_change_has_made_is_not_offered]

- id: R-who-returned-grant
  what: "a return skips the grants that have ended"
  file: shared/src/read/access/access_list/grants.rs
  text: "earlier.expires_at != grant.expires_at"
  replacement: "false"
  killers: [access::who::costly::grants::an_access_keeps_its_start_and_approvers_through_changes_and_purge]

- id: R-who-no-file
  what: "a target that no file has reaches no owner"
  file: shared/src/transactions/admit/decide.rs
  text: "is_in_no_file(&admitted, state)"
  replacement: "false"
  killers: [access::who::costly::targets::a_target_that_no_file_has_is_refused_until_a_file_has_it]

- id: S-log-cursor
  what: "a page continues within the records of one moment"
  statement: audit_log.read_by_time
  text: "OR dedup_key < ?"
  replacement: "OR ? IS NULL"
  killers: [operate::ops::log::the_pages_of_each_filter_contain_exactly_its_records]

- id: R-log-frequent-subject
  what: "the log of a frequent subject is complete"
  file: shared/src/read/operate/audit_log.rs
  text: "keys.len() < OF_SUBJECT_MAX"
  replacement: "true"
  killers: [operate::ops::log::a_search_continues_behind_a_window_without_a_match]

- id: R-admit-waiting-max
  what: "a caller has a limit of waiting grants"
  file: shared/src/transactions/admit/checks.rs
  text: "waiting >= partition.waiting_max"
  replacement: "false"
  killers: [scenarios::neighbours::turns::a_partition_limits_waiting_requests_and_priority_per_caller]

- id: R-admit-priority-max
  what: "a high priority is for operators"
  file: shared/src/transactions/admit/checks.rs
  text: "priority > most"
  replacement: "false"
  killers: [scenarios::neighbours::turns::a_partition_limits_waiting_requests_and_priority_per_caller]

- id: R-admit-vanished
  what: "only whose file is gone is granted what is ACTIVE"
  file: shared/src/transactions/admit/stored_state.rs
  text: "self.status == AccessStatus::Active && self.is_gone"
  replacement: "false"
  killers: [scenarios::neighbours::foreign::a_manually_removed_access_can_be_granted_again]

- id: R-claim-first-of-callers
  what: "a round sees every caller"
  file: shared/src/read/claim/waiting.rs
  text: "!is_all && claimable == Claimable::All"
  replacement: "false"
  killers: [scenarios::neighbours::turns::a_caller_with_many_requests_does_not_delay_others]

- id: S-approvals-version
  what: "the proposal is in the version read"
  statement: decide.take_read_proposal
  text: "version = ? AND"
  replacement: "(version = ? OR TRUE) AND"
  killers: [admit::approvals::guards::an_approval_does_not_admit_a_proposal_that_is_withdrawn_after_the_read]

- id: S-approvals-hash
  what: "the content is what the owner saw"
  statement: decide.take_read_proposal
  text: "content_hash = ?"
  replacement: "(content_hash = ? OR TRUE)"
  killers: [admit::approvals::guards::a_decision_is_refused_if_the_proposal_or_its_owners_change_after_the_read]

- id: S-approvals-deadline
  what: "the proposal is not late"
  statement: decide.take_read_proposal
  text: " AND deadline > CURRENT_TIMESTAMP(6)"
  replacement: ""
  killers: [admit::approvals::guards::a_decision_is_refused_if_the_proposal_or_its_owners_change_after_the_read]

- id: S-approvals-owner
  what: "the person is a present owner of this rule"
  statement: decide.insert_owners_decision
  text: "AND owner.person = ?"
  replacement: "AND (owner.person = ? OR owner.person = 'cy@example.com')"
  killers: [admit::approvals::guards::a_decision_is_refused_if_the_proposal_or_its_owners_change_after_the_read]

- id: S-approvals-count
  what: "only present owners count"
  statement: decide.count_owners_approvals
  text: "STRAIGHT_JOIN owner"
  replacement: "LEFT JOIN owner"
  killers: [admit::approvals::deciding::a_removed_owner_cannot_decide_and_stops_counting]

- id: S-groups-count
  what: "the database counts only members of a present group"
  statement: decide.count_owners_approvals
  text: "FIND_IN_SET(owner.person, decision.member_of) > 0"
  replacement: "TRUE"
  killers: [access::lockouts::groups::an_approval_counts_while_the_rule_names_one_of_its_groups]

- id: R-groups-present
  what: "a decision counts only such members"
  file: shared/src/transactions/admit/proposals/decide/read.rs
  text: "rule.has_group_of(one.member_of.as_deref())"
  replacement: "true"
  killers: [access::lockouts::groups::an_approval_counts_while_the_rule_names_one_of_its_groups]

- id: R-groups-once
  what: "a member counts once, and not as requester or subject"
  file: shared/src/transactions/admit/proposals/decide/read.rs
  text: "seen.insert(persons.main_name(name))"
  replacement: "true"
  killers: [access::lockouts::groups::a_later_link_or_lock_out_takes_the_approval_of_a_member_away]

- id: R-groups-member
  what: "only a member decides"
  file: shared/src/transactions/admit/proposals/decide.rs
  text: "group.is_among(&self.groups)"
  replacement: "true"
  killers: [access::lockouts::groups::only_a_person_with_exactly_this_group_sees_and_decides]

- id: R-groups-reviewer
  what: "only a member reviews"
  file: shared/src/read/access/reviews/persons.rs
  text: "group.is_among(&reviewer.groups)"
  replacement: "true"
  killers: [access::reviews::deciding::the_members_of_a_group_review_each_other]

- id: R-groups-operator
  what: "an operator does not review in place of a group"
  file: shared/src/read/access/reviews/persons.rs
  text: "!of.groups.is_empty() || of.owners.iter().any(can_decide)"
  replacement: "of.owners.iter().any(can_decide)"
  killers: [access::reviews::deciding::the_members_of_a_group_review_each_other]

- id: S-approvals-enough
  what: "an approved proposal has enough approvals"
  statement: decide.approve_counted_proposal
  text: " AND given >= needed"
  replacement: ""
  killers: [admit::approvals::guards::the_database_counts_the_approvals_itself]

- id: S-approvals-end-open
  what: "only an open proposal ends"
  statement: proposals.end_open
  text: " AND open_slot = 1"
  replacement: ""
  killers: [admit::approvals::guards::a_withdrawal_does_not_end_a_proposal_that_is_approved_after_the_read]

- id: S-approvals-rules-read
  what: "the rules are as read"
  statement: admit.expect_read_partition
  text: "version = ?"
  replacement: "version >= ?"
  killers: [admit::approvals::guards::an_approval_follows_rules_that_change_after_its_read]

- id: R-approvals-callers
  what: "a rule names the caller"
  file: crates/model/src/rules/judge.rs
  text: "self.names(rule, identity, asked.request.action, &asked.request.target)"
  replacement: "true"
  killers: [admit::approvals::asking::a_job_is_named_only_by_its_claims_and_needs_a_rule]

- id: R-follow-revoke-subject
  what: "only a caller who may revoke this subject reads another caller's revoke"
  file: crates/model/src/rules/rights.rs
  text: "self.is_for_subject(rule, &revoke)"
  replacement: "self.is_for_subject(rule, &revoke) || true"
  killers: [access::revokes::only_a_caller_who_may_send_the_same_revoke_follows_the_first]

- id: R-approvals-subject
  what: "a rule names the subject"
  file: crates/model/src/rules/judge.rs
  text: "self.has_subject(requester, &request.subject, asked.persons)"
  replacement: "true"
  killers: [admit::approvals::asking::every_way_to_write_is_checked_alone_and_in_a_batch]

- id: R-approvals-end
  what: "a grant ends within the longest time"
  file: crates/model/src/rules/judge.rs
  text: "end <= asked.now.plus(longest)"
  replacement: "end <= asked.now.plus(longest) || true"
  killers: [admit::approvals::asking::every_way_to_write_is_checked_alone_and_in_a_batch]

- id: R-approvals-role
  what: "a grant has an allowed role"
  file: crates/model/src/rules/judge.rs
  text: "is_among(role, &self.roles)"
  replacement: "is_among(role, &self.roles) || true"
  killers: [admit::approvals::asking::every_way_to_write_is_checked_alone_and_in_a_batch]

- id: R-approvals-paths
  what: "an own change stays in the allowed paths"
  file: crates/model/src/rules/judge.rs
  within: "self.paths.iter().any(|pattern| pattern.matches_path(path))"
  text: "pattern.matches_path(path)"
  replacement: "pattern.matches_path(path) || true"
  killers: [admit::approvals::asking::every_way_to_write_is_checked_alone_and_in_a_batch]

- id: R-approvals-own-revoke
  what: "the own change of a revoke evades no approval"
  file: crates/model/src/rules/judge.rs
  text: "request.action == Action::Revoke && self.needed() > 0"
  replacement: "false"
  killers: [admit::approvals::asking::a_revoke_never_waits_and_its_own_change_cannot_evade_an_approval]

- id: R-approvals-hidden-requester
  what: "the last approval admits no proposal that hides its requester"
  file: shared/src/transactions/admit/proposals/decide.rs
  text: "!rule.knows_sender(&heading.principal, proposal.requester.as_ref(), content.is_operator)"
  replacement: "false"
  killers: [admit::approvals::requesters::an_open_proposal_that_hides_its_requester_is_not_admitted]

- id: R-rules-missed-target
  what: "a misspelt target of a rule leaves no similar target to a later rule"
  file: shared/src/transactions/admit/clearing.rs
  text: "request.action == Action::Grant"
  replacement: "false"
  killers: [admit::approvals::missed_targets::a_misspelt_target_of_a_rule_with_approvals_closes_the_similar_one]

- id: R-approvals-few-approvers
  what: "a proposal can get its approvals"
  file: crates/model/src/rules/judge.rs
  text: "possible >= usize::from(self.needed())"
  replacement: "true"
  killers: [admit::approvals::asking::too_few_possible_approvers_mean_a_refusal_at_once]

- id: R-approvals-kept-role
  what: "a role that stays is judged"
  file: shared/src/transactions/admit/kept.rs
  text: "partition.has_rules"
  replacement: "false"
  killers: [admit::approvals::asking::a_role_that_an_entry_keeps_is_judged_with_the_request]

- id: R-approvals-job
  what: "a job needs a rule"
  file: shared/src/transactions/admit/clearing.rs
  text: "!Rights::without_rules(identity).may(Act::Ask, &about)"
  replacement: "false"
  killers: [admit::approvals::asking::a_job_is_named_only_by_its_claims_and_needs_a_rule]

- id: R-rights-only-operators-grant
  what: "without rules, only an operator grants and revokes"
  file: shared/src/transactions/admit/clearing.rs
  text: "!Rights::without_rules(identity).may(Act::AskForAccess, &about)"
  replacement: "false"
  killers: [scenarios::rights::without_rules::only_an_operator_grants_and_revokes]

- id: R-rights-holds-of-others
  what: "without rules, only an operator replaces the hold of another caller"
  file: shared/src/transactions/admit/marks.rs
  text: "!rights.may(Act::EndHold, &About::hold(hold))"
  replacement: "false"
  killers: [scenarios::rights::without_rules::a_caller_ends_and_replaces_only_its_own_holds]

- id: R-approvals-stale
  what: "unconfirmed rules admit no grant"
  file: shared/src/transactions/admit/clearing.rs
  text: "set.is_stale && request.action != Action::Revoke"
  replacement: "false"
  killers: [admit::approvals::asking::unconfirmed_rules_stop_grants_and_approvals_but_no_revokes]

- id: R-approvals-slot
  what: "no automatic approval passes an open proposal"
  file: shared/src/transactions/admit/proposing.rs
  text: "!open.is_late && !passes"
  replacement: "!open.is_late && !passes && false"
  killers: [admit::approvals::asking::an_access_has_one_open_proposal_which_no_automatic_approval_passes]

- id: R-approvals-follows
  what: "the access is as the owner saw it"
  file: shared/src/transactions/admit/approved.rs
  text: "last != self.follows"
  replacement: "false"
  killers: [admit::approvals::ending::no_approval_admits_after_its_target_or_access_has_changed]

- id: R-approvals-partition
  what: "the owners are those of the partition of the target"
  file: shared/src/transactions/admit/approved.rs
  text: "target.partition != *self.partition"
  replacement: "target.partition != *self.partition && false"
  killers: [admit::approvals::ending::no_approval_admits_after_its_target_or_access_has_changed]

- id: R-approvals-requires
  what: "a rule lists the targets that a grant adds"
  file: pipeline/src/relay/requirements.rs
  text: "Pattern::any_name(&cleared.requires, target.as_str())"
  replacement: "(Pattern::any_name(&cleared.requires, target.as_str()) || true)"
  killers: [admit::approvals::asking::a_grant_adds_a_required_access_only_if_its_rule_lists_the_target]

- id: S-values-replaced-version
  what: "the replaced change is in the version read"
  statement: admit.close_read_changes
  text: " WHERE request.version = asked.version"
  replacement: ""
  killers: [values::admitting::a_change_that_a_round_claims_after_the_read_is_not_replaced]

- id: S-values-recover-gate
  what: "a recovery keeps rounds out until it has ended"
  statement: recover.lock_gate
  text: " FOR UPDATE"
  replacement: ""
  killers: [values::order::no_round_claims_the_newer_request_while_the_older_one_is_recovered]

- id: S-values-newer-in-batch
  what: "a newer request in a batch stops a recovery"
  statement: recover.read_newer_places
  text: "newer.status IN (2, 3)"
  replacement: "newer.status = 3"
  killers: [values::order::a_failed_or_rejected_request_does_not_wait_again_after_a_newer_value]

- id: S-values-newer-merged
  what: "a newer merged request stops a recovery"
  statement: recover.read_newer_places
  text: "newer.status IN (2, 3)"
  replacement: "newer.status = 2"
  killers: [values::order::a_failed_or_rejected_request_does_not_wait_again_after_a_newer_value]

- id: S-values-only-newer
  what: "an older request does not stop a recovery"
  statement: recover.read_newer_places
  text: "AND (newer.created_at, newer.operation_id) > (own.created_at, own.operation_id)"
  replacement: ""
  killers: [values::order::a_request_waits_again_after_older_values_and_newer_ones_of_other_places]

- id: R-values-unread-older
  what: "a round reads on if an older request may be unread"
  file: shared/src/read/claim/waiting.rs
  text: "one.admitted_us > last_rank_us"
  replacement: "false"
  killers: [values::order::a_priority_does_not_overtake_an_older_value_in_a_long_waiting_set]

- id: R-values-sequence
  what: "a number of the pair counts without its marks"
  file: shared/src/transactions/admit/numbers.rs
  text: "own >= last.sequence"
  replacement: "true"
  killers: [values::admitting::a_merged_number_counts_without_its_marks_after_the_next_one_is_withdrawn]

- id: S-order-last-mark
  what: "no later mark of the file was added since the read"
  statement: admit.expect_last_marks
  text: "mark.position >= asked.position"
  replacement: "mark.position = asked.position"
  killers: [values::holding::a_number_or_a_hold_that_arrives_after_the_read_refuses_the_job]

- id: S-order-first-head
  what: "the first noted head stays"
  statement: note_head.note_first_head
  text: " WHERE mark.head_sha IS NULL"
  replacement: ""
  killers: [values::holding::the_first_noted_head_stays]

- id: S-values-merged-only
  what: "a value counts only when its batch has merged it"
  statement: values.read_newest
  text: " AND request.status = 3"
  replacement: ""
  killers: [values::recording::only_a_merge_that_brings_news_joins_the_history]

- id: S-values-own-batch
  what: "the values of a failed batch do not count after a later merge"
  statement: values.read_history
  text: "AND request.batch_id = changed.batch_id "
  replacement: ""
  killers: [values::recording::only_a_merge_that_brings_news_joins_the_history]

- id: S-values-outdated
  what: "a key keeps few rows that are not outdated"
  statement: values.mark_outdated
  text: "is_outdated = 1"
  replacement: "is_outdated = 0"
  killers: [values::recording::the_pages_of_a_history_fit_together_and_each_key_has_two_current_rows]

- id: S-values-newest-stays
  what: "a purge keeps a key's newest value, also that of a commit"
  statement: values.read_current
  text: "changed.commit_sha IS NOT NULL OR "
  replacement: ""
  killers: [values::recording::only_a_merge_that_brings_news_joins_the_history]

- id: S-commits-position
  what: "commits are recorded only from the stored position"
  statement: record_commits.lock_read_position
  text: "head_sha <=> ?"
  replacement: "(head_sha <=> ? OR TRUE)"
  killers: [values::recording::costly::commits::a_slower_reader_records_nothing]

- id: R-commits-meanwhile
  what: "two readers record a commit once"
  file: shared/src/transactions/values/record_commits.rs
  text: "new.is_empty()"
  replacement: "true"
  killers: [values::recording::costly::commits::a_slower_reader_records_nothing]

- id: S-unread-take
  what: "one process takes a row of unread work"
  statement: note_work.take_read_rows
  text: "WHERE unread.version = listed.version"
  replacement: ""
  killers: [values::recording::costly::unread::one_process_takes_a_row_and_a_dead_one_loses_it]

- id: S-unread-fail
  what: "only its last taker releases a row"
  statement: note_work.release_taken_rows
  text: "WHERE unread.version = listed.version"
  replacement: ""
  killers: [values::recording::costly::unread::one_process_takes_a_row_and_a_dead_one_loses_it]

- id: R-partition-declared-files
  what: "new folders of a branch with a layout are read before a round"
  file: shared/src/transactions/operate/set_partition.rs
  text: "unread::ask_for_declared_files(tx, &settings).await?"
  replacement: "()"
  killers: [values::recording::costly::layouts::a_new_folder_asks_for_all_files_only_on_a_branch_with_a_layout]

- id: R-unread-done
  what: "the work of a row ends once"
  file: shared/src/transactions/sweep/note_work.rs
  text: "written != self.rows.len() as u64"
  replacement: "false"
  killers: [values::recording::costly::unread::one_process_takes_a_row_and_a_dead_one_loses_it]

- id: S-move-sure
  what: "a move is carried once"
  statement: move_files.update_sure_moves
  text: "moved.state = 3"
  replacement: "TRUE"
  killers: [values::recording::costly::moved_files::a_slow_read_does_not_repeat_a_move_that_was_taken_back]

- id: R-move-once
  what: "a comparison is stored once"
  file: shared/src/transactions/values/record_moves.rs
  text: "tx.exists(FIND_COMPARISON, (&self.comparison,)).await?"
  replacement: "tx.exists(FIND_COMPARISON, (&self.comparison,)).await.is_err()"
  killers: [values::recording::costly::moved_files::a_comparison_is_stored_once_and_a_half_completes_one_move]

- id: R-move-half
  what: "a half completes one move"
  file: shared/src/transactions/values/record_moves.rs
  text: "tx.write_list(DELETE_HALVES, ids).await? != ids.len() as u64"
  replacement: "tx.write_list(DELETE_HALVES, ids).await.is_err()"
  killers: [values::recording::costly::moved_files::a_comparison_is_stored_once_and_a_half_completes_one_move]

- id: S-redirect-unrendered
  what: "a rendered change keeps its paths"
  statement: redirect_change.lock_unrendered_batch
  text: " AND start_sha IS NULL"
  replacement: ""
  killers: [values::recording::costly::old_paths::a_change_gets_new_paths_only_once_and_only_before_it_is_rendered]

- id: S-redirect-old-path
  what: "a change gets new paths once"
  statement: redirect_change.find_mark_of_member
  text: "mark.path = ?"
  replacement: "? IS NOT NULL"
  killers: [values::recording::costly::old_paths::a_change_gets_new_paths_only_once_and_only_before_it_is_rendered]

- id: S-moved-partition-waits
  what: "no request waits for a row of the branch that its partition has left"
  statement: set_partition.list_postponed_requests
  text: "unread_work_id IS NOT NULL"
  replacement: "FALSE"
  killers: [values::recording::costly::unread::a_request_waits_for_a_failing_file_until_its_partition_moves]

- id: R-move-owner
  what: "a moved hold gets the present owner of its new path"
  file: shared/src/transactions/values/move_files.rs
  text: "new_owner(branch, &mark.path, new)"
  replacement: "new_owner(&branch[..1], &mark.path, new)"
  killers: [values::recording::costly::moved_files::a_hold_goes_to_a_partition_that_was_split_off_during_the_read]

- id: R-unmerged-grant
  what: "a grant that ends without a merge does not hide how the access had ended"
  file: shared/src/read/access/recorded.rs
  text: "row.last_action == Action::Grant"
  replacement: "false"
  killers: [places::costly::unmerged_grants::a_file_that_comes_back_has_its_expiry_again]

- id: S-move-subject-number
  what: "the next file at a path does not get the number of the former one by their common subject"
  statement: admit.read_last_numbers
  text: "moved.first_path <> moved.path"
  replacement: "FALSE"
  killers: [values::recording::costly::replaced_files::a_new_service_at_the_path_of_a_renamed_one_begins_without_a_history]

- id: R-move-unsettled
  what: "a hold moves although its merge is not settled"
  file: shared/src/transactions/values/move_files.rs
  text: "merged.contains(&batch)"
  replacement: "false"
  killers: [values::recording::costly::moved_files::a_hold_moves_before_its_merge_is_settled_and_a_waiting_change_follows]

- id: R-found-once
  what: "two readers record earlier values once"
  file: shared/src/transactions/values/record_found.rs
  text: "!new.is_empty()"
  replacement: "false"
  killers: [values::recording::costly::first::earlier_values_come_from_the_branch_itself_and_are_recorded_once]

- id: S-left-history
  what: "a history stays on its branch"
  statement: values.read_history
  text: " AND changed.left_on IS NULL"
  replacement: ""
  killers: [values::recording::costly::moving::a_partition_leaves_them_on_its_branch_and_a_rename_keeps_them]

- id: S-left-number
  what: "a subject's number stays on its branch"
  statement: admit.read_last_numbers
  text: "settings.partition_key IS NULL"
  replacement: "FALSE"
  killers: [values::recording::costly::moving::a_partition_leaves_them_on_its_branch_and_a_rename_keeps_them]

- id: S-left-hold
  what: "a hold stays on its branch"
  statement: marks.read_holds
  text: "STRAIGHT_JOIN merge_partition"
  replacement: "LEFT JOIN merge_partition"
  killers: [values::recording::costly::moving::a_partition_leaves_them_on_its_branch_and_a_rename_keeps_them]

- id: S-left-hold-of-request
  what: "a release finds no hold on a branch that its partition has left"
  statement: marks.read_holds_of_request
  text: "STRAIGHT_JOIN merge_partition"
  replacement: "LEFT JOIN merge_partition"
  killers: [values::recording::costly::moving::a_partition_leaves_them_on_its_branch_and_a_rename_keeps_them]

- id: R-waits-held-key
  what: "a change of a held key has a warning"
  file: shared/src/read/operate/waits.rs
  text: "held_by(&own, &others).is_some()"
  replacement: "false"
  killers: [values::costly::urgent::the_queue_in_a_freeze_begins_with_the_hold_that_passes]

- id: R-held-in-batch
  what: "only a waiting change reads that Muster will reject it"
  file: shared/src/read/operate/waits.rs
  text: "matches!(request.status, OperationStatus::Waiting)"
  replacement: "true"
  killers: [values::costly::urgent::a_change_that_the_round_will_reject_is_promised_no_merge]

- id: R-waits-held-member
  what: "a change in a batch has no estimate if its key is held"
  file: shared/src/read/operate/waits.rs
  text: "has_held_key(store, request).await?"
  replacement: "false"
  killers: [values::costly::urgent::a_change_that_the_round_will_reject_is_promised_no_merge]

- id: R-waits-no-estimate
  what: "a request with a warning has no estimate"
  file: shared/src/read/operate/waits.rs
  text: "waits.warning.is_some()"
  replacement: "false"
  killers: [values::costly::urgent::a_change_that_the_round_will_reject_is_promised_no_merge]

- id: R-waits-late
  what: "a change behind a later value reads that Muster will reject it"
  file: shared/src/read/operate/waits.rs
  text: "now.verdict()"
  replacement: "Verdict::Lands"
  killers: [values::costly::urgent::a_change_that_the_round_will_reject_is_promised_no_merge]

- id: R-waits-behind
  what: "a later change that goes first gives a warning"
  file: shared/src/read/operate/waits.rs
  text: "ahead.contains(&met.other.operation_id)"
  replacement: "false"
  killers: [values::costly::urgent::a_change_that_the_round_will_reject_is_promised_no_merge]

- id: R-waits-hold-passes
  what: "a hold that passes a freeze goes before a newer one that does not"
  file: shared/src/read/operate/waits.rs
  text: "situation.is_in_freeze && hold.passes_freeze"
  replacement: "false"
  killers: [values::costly::urgent::the_queue_in_a_freeze_begins_with_the_hold_that_passes]

- id: R-waits-expired
  what: "an expired request reads that Muster will reject it"
  file: shared/src/read/operate/waits.rs
  text: "situation.expired_at.is_some()"
  replacement: "false"
  killers: [http::waits::the_position_follows_age_and_priority_and_ends_with_the_claim]

- id: R-position-revoke
  what: "the position of a passing revoke leaves out the stopped requests"
  file: shared/src/read/operate/waits.rs
  text: "revokes_pass && request.revokes()"
  replacement: "false"
  killers: [values::costly::urgent::the_position_of_a_passing_revoke_counts_only_requests_that_pass]

- id: R-position-revoke-paused
  what: "no hold counts before a revoke in a pause"
  file: shared/src/read/operate/waits.rs
  text: "situation.pause().is_none()"
  replacement: "true"
  killers: [values::costly::urgent::the_position_of_a_passing_revoke_counts_only_requests_that_pass]

- id: R-position-holds
  what: "newer holds count in the position"
  file: shared/src/read/operate/waits.rs
  text: "!is_counted"
  replacement: "false"
  killers: [values::costly::urgent::a_change_that_the_round_will_reject_is_promised_no_merge]

- id: R-position-holds-once
  what: "an older hold counts once in the position"
  file: shared/src/read/operate/waits.rs
  text: "!is_counted"
  replacement: "true"
  killers: [values::costly::urgent::the_queue_in_a_freeze_begins_with_the_hold_that_passes]

- id: R-position-freeze
  what: "in a freeze, the holds that pass have the first positions"
  file: shared/src/read/operate/waits.rs
  text: "situation.is_in_freeze && !passes_freeze"
  replacement: "false"
  killers: [values::costly::urgent::the_queue_in_a_freeze_begins_with_the_hold_that_passes]

- id: R-left-rename
  what: "a renamed branch keeps its history"
  file: shared/src/transactions/operate/set_partition/branch.rs
  text: "renamed_from == Some(&now.target_branch)"
  replacement: "false"
  killers: [values::recording::costly::moving::a_partition_leaves_them_on_its_branch_and_a_rename_keeps_them]

- id: S-reset-subject
  what: "a reset also ends the number of the subject"
  statement: admit.read_last_numbers
  text: "numbered.is_sequence_reset = 0"
  replacement: "TRUE"
  killers: [values::holding::a_reset_waits_for_numbered_changes_and_lets_a_lower_number_in]

- id: R-reset-underway
  what: "no reset while a number is underway"
  file: shared/src/transactions/values/reset_sequence.rs
  text: "matches!(mark.stage(), Stage::Proposed | Stage::Waiting | Stage::InBatch)"
  replacement: "false"
  killers: [values::holding::a_reset_waits_for_numbered_changes_and_lets_a_lower_number_in]

- id: R-reset-own-branch
  what: "a reset forgets only the numbers of its own branch"
  file: shared/src/transactions/values/reset_sequence.rs
  text: "branch.contains(&mark.partition_key)"
  replacement: "true"
  killers: [values::recording::costly::first_runs::a_reset_leaves_the_builds_for_the_old_path_on_another_branch]

- id: R-recover-without-marks
  what: "a change without its marks cannot wait again"
  file: shared/src/transactions/settle/recover/order.rs
  text: "marks.first().is_none_or(|first| marks.len() < first.terms.files)"
  replacement: "false"
  killers: [values::recording::the_marks_of_rejections_go_when_a_later_build_has_landed]

- id: S-values-released-hold
  what: "a rollback counts as one after its release"
  statement: record_render.insert_values
  text: "mark.began_as_hold OR "
  replacement: ""
  killers: [values::recording::a_history_follows_a_split_and_a_rollback_counts_after_an_early_release]

- id: R-secret-shared
  what: "the partitions of a branch share their patterns"
  file: shared/src/transactions/operate/set_partition.rs
  text: "one.settings.secrets != *patterns"
  replacement: "one.settings.closed"
  killers: [values::recording::costly::secrets::the_patterns_of_a_branch_decide_what_is_shown_and_stored]

- id: S-secret-later
  what: "a pattern also hides what was stored before it"
  statement: secrets.read_patterns
  text: "IS NOT NULL"
  replacement: "IS NOT NULL AND 0"
  killers: [values::recording::costly::secrets::the_patterns_of_a_branch_decide_what_is_shown_and_stored]

- id: R-secret-event-reason
  what: "the reason in an event quotes only harmless values"
  file: shared/src/read/settle/events.rs
  text: "Audience::Wide"
  replacement: "Audience::Trusted"
  killers: [scenarios::rights::harmless::events_commits_merge_requests_and_the_log_have_the_tag_but_no_secret]

- id: R-secret-event-values
  what: "an event has only harmless values"
  file: shared/src/read/values/asked.rs
  text: "read_by(Audience::Wide)"
  replacement: "read_by(Audience::Trusted)"
  killers: [scenarios::rights::harmless::events_commits_merge_requests_and_the_log_have_the_tag_but_no_secret]

- id: R-values-secret
  what: "the data of a Secret is not kept"
  file: crates/model/src/decide/values.rs
  text: "is_secret(&edit.at, &value, file)"
  replacement: "false"
  killers: [values::recording::secrets_and_forgotten_names_are_not_kept]

- id: R-values-further-back
  what: "a second rollback goes further back"
  file: crates/deploys/src/rollback/stack.rs
  text: "change.is_hold"
  replacement: "false"
  killers: [values::recording::a_history_follows_a_split_and_a_rollback_counts_after_an_early_release]

- id: S-order-release-once
  what: "a release ends only the hold of its request"
  statement: release_hold.release_held_marks
  text: "operation_id = ? AND holds = 1"
  replacement: "? IS NOT NULL AND holds = 1"
  killers: [values::holding::a_hold_stays_until_it_is_released_once]

- id: S-order-recovered
  what: "a job that was recovered as merged does not land over a rollback"
  statement: marks.read_of_batch
  text: "batch.head_sha, "
  replacement: ""
  killers: [values::costly::incidents::a_job_that_was_recovered_as_merged_does_not_land_over_a_rollback]

- id: R-order-rollback-stays
  what: "a repeated job replaces no waiting rollback"
  file: crates/model/src/decide/values/order/mark.rs
  text: "runs.iter().map(|run| run.asked_at).fold(self.asked_at, Moment::min)"
  replacement: "self.asked_at"
  killers: [values::holding::a_file_keeps_few_marks_and_a_job_that_runs_again_replaces_no_rollback, values::costly::incidents::quick::a_job_that_runs_again_does_not_replace_a_fix_by_a_person]

- id: R-order-hotfix
  what: "a commit of somebody else rejects a change"
  file: pipeline/src/history.rs
  text: "!is_all_ours"
  replacement: "false"
  killers: [values::costly::incidents::only_a_commit_after_the_admission_and_in_the_same_place_rejects_a_change]

- id: R-order-late-in-round
  what: "a round rejects a change after a later one has landed"
  file: pipeline/src/relay/order.rs
  text: "met.ruling == Ruling::Late"
  replacement: "false"
  killers: [values::costly::returning::a_late_job_that_waits_in_turn_lands_only_if_the_later_one_does_not]

- id: R-values-newer-change
  what: "a later change stops the recovery of a change"
  file: shared/src/transactions/settle/recover/order.rs
  text: "verdict::obstacle(&marks, &all)"
  replacement: "verdict::obstacle(&marks, &[])"
  killers: [values::order::a_failed_or_rejected_request_does_not_wait_again_after_a_newer_value]

- id: S-near-same-name
  what: "a recovery reads the marks that have a name of its own places"
  statement: marks.read_near
  text: "NOT JSON_OVERLAPS(JSON_EXTRACT(mark.places, asked.path), asked.names)"
  replacement: "mark.operation_id <> own.operation_id"
  killers: [values::order::a_recovery_meets_each_newer_change_that_may_have_its_place]

- id: S-near-shorter-place
  what: "a recovery reads a mark if one of its places lacks the step"
  statement: marks.read_near
  text: "= JSON_LENGTH(mark.places)"
  replacement: "> 0"
  killers: [values::order::a_recovery_meets_each_newer_change_that_may_have_its_place]

- id: S-near-item
  what: "a recovery reads a mark that selects an item where the request has a key"
  statement: marks.read_near
  text: "LOCATE('{', JSON_EXTRACT(mark.places, asked.path)) = 0"
  replacement: "TRUE"
  killers: [values::order::a_recovery_meets_each_newer_change_that_may_have_its_place]

- id: R-near-own-steps
  what: "a step counts only if each place of the request has a name there"
  file: shared/src/read/marks.rs
  text: "names.len() == places.len()"
  replacement: "true"
  killers: [values::order::a_recovery_meets_each_newer_change_that_may_have_its_place]

- id: R-order-proposal-age
  what: "an approved change is as old as its proposal"
  file: shared/src/transactions/admit/marks.rs
  text: "earlier.first_run(&self.all)"
  replacement: "(mark.created_at, earlier.head_sha.clone())"
  killers: [values::proposing::an_approved_change_is_as_old_as_its_proposal]

- id: R-order-proposal-replaced
  what: "a newer build replaces the proposal of an older one"
  file: crates/model/src/decide/values/order/replacing.rs
  text: "covers(new, &proposal)"
  replacement: "false"
  killers: [values::proposing::a_hold_ends_the_proposals_it_touches_and_a_change_those_it_covers]

- id: R-order-proposal-held
  what: "a hold ends the proposals of its place"
  file: crates/model/src/decide/values/order/replacing.rs
  text: "found.contains(&Ruling::EndsProposal)"
  replacement: "false"
  killers: [values::proposing::a_hold_ends_the_proposals_it_touches_and_a_change_those_it_covers]

- id: R-order-returns
  what: "a replaced value returns"
  file: crates/model/src/decide/values/order/replacing.rs
  text: "older[0].terms.digest != new[0].terms.digest"
  replacement: "false"
  killers: [values::costly::returning::quick::a_replaced_value_lands_if_its_replacement_does_not]

- id: S-order-return-version
  what: "the replaced request is in the version read"
  statement: send_again.link_read_requests
  text: " WHERE request.version = asked.version"
  replacement: ""
  killers: [values::costly::returning::a_value_that_is_withdrawn_after_the_read_does_not_return]

- id: R-order-free-places
  what: "a late job lands on its other places"
  file: crates/model/src/decide/values/order/verdict.rs
  text: "self.free.is_empty()"
  replacement: "true"
  killers: [values::costly::parts::a_late_job_lands_on_the_places_that_have_no_later_value]

- id: S-order-no-retry
  what: "the sweep does not try a failed change again"
  statement: convictions.list_doubtful_grants
  text: "request.action = 1"
  replacement: "request.action <> 2"
  killers: [values::costly::returning::no_sweep_tries_a_failed_change_or_hold_again]

- id: R-order-no-retry-after-pause
  what: "a pause for a broken pipeline lets no failed change wait again"
  file: pipeline/src/settlement/convictions.rs
  text: "action == Action::Change"
  replacement: "false"
  killers: [values::costly::returning::a_broken_pipeline_pauses_once_and_leaves_the_failed_changes_failed]

- id: R-hold-failed-stays
  what: "a FAILED hold stays in force"
  file: crates/model/src/decide/values/order/holds.rs
  text: "self.failed_hold_ended_by(all).is_none()"
  replacement: "false"
  killers: [values::failed_holds::a_failed_hold_stops_jobs_until_a_person_ends_it]

- id: R-hold-failed-kept
  what: "no admission deletes an old FAILED hold"
  file: crates/model/src/decide/values/order/retention.rs
  text: "mark.is_hold_in_force(all)"
  replacement: "false"
  killers: [values::failed_holds::a_failed_hold_has_no_time_limit]

- id: R-hold-failed-listed
  what: "the list has no FAILED hold that has ended"
  file: shared/src/read/marks.rs
  text: "failed.is_empty()"
  replacement: "true"
  killers: [values::failed_holds::another_hold_replaces_a_failed_one_only_when_it_has_landed]

- id: R-hold-failed-moves
  what: "a FAILED hold follows its file"
  file: shared/src/transactions/values/move_files.rs
  text: "mark.is_failed_hold()"
  replacement: "false"
  killers: [values::recording::costly::moved_files::a_failed_hold_follows_its_file_and_is_not_tried_at_the_old_path]

- id: R-hold-failed-late-own
  what: "a late carry takes no other FAILED hold along"
  file: shared/src/transactions/values/move_files.rs
  text: "mark.operation_id == *operation"
  replacement: "true"
  killers: [values::recording::costly::left_holds::a_late_carry_moves_only_its_own_hold_and_only_if_that_is_failed]

- id: R-hold-failed-late-recovered
  what: "a late carry leaves a hold that waits again"
  file: shared/src/transactions/values/move_files.rs
  text: "stage == Stage::Failed"
  replacement: "true"
  killers: [values::recording::costly::left_holds::a_late_carry_moves_only_its_own_hold_and_only_if_that_is_failed]

- id: R-hold-failed-old-path
  what: "a FAILED hold that has moved does not wait again"
  file: shared/src/transactions/settle/recover/order.rs
  text: "marks.iter().any(has_moved)"
  replacement: "false"
  killers: [values::recording::costly::moved_files::a_failed_hold_follows_its_file_and_is_not_tried_at_the_old_path]

- id: R-hold-failed-left
  what: "a FAILED hold that has ended stays on its branch"
  file: shared/src/transactions/operate/set_partition/left.rs
  text: "hold.failed_hold_ended_by(&all).is_some()"
  replacement: "false"
  killers: [values::failed_holds::only_a_failed_hold_in_force_goes_with_its_partition]

- id: R-order-hold-first
  what: "a round takes holds first"
  file: shared/src/read/claim/waiting.rs
  text: "!holds.is_empty()"
  replacement: "false"
  killers: [values::costly::urgent::a_hold_does_not_wait_for_a_running_batch_whose_members_wait_again_without_blame]

- id: R-order-hold-slot
  what: "a running batch gives way to a hold"
  file: pipeline/src/relay/before_round.rs
  text: "self.is_awaited_by_hold(partition, batch, &members).await?"
  replacement: "false"
  killers: [values::costly::urgent::a_hold_does_not_wait_for_a_running_batch_whose_members_wait_again_without_blame]

- id: R-order-hold-taken
  what: "a hold in a batch stops the batches of the other partitions"
  file: pipeline/src/relay/before_round.rs
  text: "has_own(Stage::InBatch)"
  replacement: "false"
  killers: [values::costly::urgent::a_hold_that_a_round_has_already_taken_stops_the_batch_of_another_partition]

- id: R-order-freeze-reason
  what: "a hold needs a reason to pass a freeze"
  file: shared/src/transactions/admit/marks.rs
  text: "request.reason.is_some()"
  replacement: "true"
  killers: [values::costly::urgent::a_hold_passes_a_freeze_only_with_a_reason_and_from_an_operator_or_by_a_rule]

- id: R-order-freeze-right
  what: "a hold needs an operator or a rule to pass a freeze"
  file: shared/src/transactions/admit/marks.rs
  text: "member.is_operator || has_rules"
  replacement: "true"
  killers: [values::costly::urgent::a_hold_passes_a_freeze_only_with_a_reason_and_from_an_operator_or_by_a_rule]

- id: R-values-too-old
  what: "a change does not wait again when newer changes may be purged"
  file: shared/src/transactions/settle/recover/order.rs
  text: "known.is_old"
  replacement: "false"
  killers: [values::order::a_change_does_not_wait_again_when_newer_changes_may_be_purged]

- id: S-admit-unfinished-expires
  what: "the access of an ended grant expires at once"
  statement: admit.revoke_unfinished_bindings
  text: "binding.expires_at = CURRENT_TIMESTAMP(6), "
  replacement: ""
  killers: [places::e2e::revoking::a_grant_stays_ended_if_its_revoke_is_withdrawn]

- id: S-members-withdrawn-ends
  what: "a grant that was withdrawn too late ends at once"
  statement: members.move_applied_bindings
  text: "asked.ends_now = 1"
  replacement: "asked.ends_now = 1 AND asked.changes = 0"
  killers: [places::slow::returning::the_earlier_role_returns_if_a_promotion_is_withdrawn_in_its_batch]

- id: R-stale-admission
  what: "the access has the version from which the sender has decided"
  file: shared/src/transactions/admit/decide.rs
  text: "state.has_changed_for(member)"
  replacement: "false"
  killers: [scenarios::stale_reads::costly::expiry::a_role_that_returns_during_a_sweep_is_not_revoked, scenarios::stale_reads::costly::expiry::an_access_that_is_extended_during_a_sweep_is_not_revoked]

- id: R-stale-expiry
  what: "an expiry carries the version that has expired"
  file: functions/sweep/src/expiry.rs
  text: "Some(access.version)"
  replacement: "None"
  killers: [scenarios::stale_reads::costly::expiry::a_role_that_returns_during_a_sweep_is_not_revoked, scenarios::stale_reads::costly::expiry::an_access_that_is_extended_during_a_sweep_is_not_revoked]

- id: S-stale-expired-grant
  what: "the grant that is read is the one that has expired"
  statement: expiry.read_expired_grant
  text: "binding.version = ?"
  replacement: "? IS NOT NULL"
  killers: [scenarios::stale_reads::costly::expiry::a_role_that_returns_during_a_sweep_is_not_revoked]

- id: R-kept-return
  what: "a new role keeps the return of the earlier one"
  file: shared/src/transactions/admit/kept.rs
  text: "keeps_return(request, access, partition, state.now)"
  replacement: "false"
  killers: [scenarios::stale_reads::costly::expiry::the_permanent_role_returns_although_a_new_role_is_in_a_batch_at_the_end, admit::approvals::asking::an_earlier_role_returns_after_a_new_one_only_if_the_approver_has_seen_that]

- id: R-kept-return-other-role
  what: "a grant that names its end and another role keeps no return"
  file: shared/src/transactions/admit/kept.rs
  text: "has_same_role(request, access, partition)"
  replacement: "true"
  killers: [admit::approvals::asking::an_earlier_role_returns_after_a_new_one_only_if_the_approver_has_seen_that]

- id: R-kept-return-extension
  what: "an extension of a temporary role keeps its return"
  file: shared/src/transactions/admit/kept.rs
  text: "access.granted.after(end).is_some()"
  replacement: "false"
  killers: [admit::approvals::asking::an_extension_of_a_temporary_role_keeps_the_role_that_returns]

- id: R-kept-return-earlier-end
  what: "an earlier end does not remove the role that returns"
  file: shared/src/transactions/admit/checks/grant.rs
  text: "loses_return(request, access)"
  replacement: "false"
  killers: [admit::approvals::asking::an_earlier_end_for_a_temporary_role_is_refused_because_it_has_two_readings]

- id: R-kept-return-shown
  what: "an approver sees which role returns"
  file: shared/src/transactions/admit/proposing.rs
  text: "older_return(request, state)"
  replacement: "None::<String>"
  killers: [admit::approvals::asking::an_earlier_role_returns_after_a_new_one_only_if_the_approver_has_seen_that]

- id: R-kept-return-waits
  what: "an open request delays the return, and does not turn it into a revoke"
  file: shared/src/transactions/admit/read/accesses.rs
  within: "delays_return = granted.is_temporary"
  text: "granted.is_temporary"
  replacement: "false"
  killers: [scenarios::stale_reads::costly::expiry::the_permanent_role_returns_although_a_new_role_is_in_a_batch_at_the_end]

- id: R-stale-new-target
  what: "adopt moves no target"
  file: shared/src/transactions/operate/set_target.rs
  text: "self.only_if_absent"
  replacement: "false"
  killers: [scenarios::stale_reads::costly::actions::adopt_does_not_take_a_target_that_another_partition_got_meanwhile]

- id: R-stale-pause-all
  what: "pause --all leaves a longer pause"
  file: shared/src/transactions/operate/pause.rs
  text: "is_covered(now, until, spares_revokes)"
  replacement: "false"
  killers: [scenarios::stale_reads::costly::actions::a_pause_of_all_partitions_does_not_shorten_one_that_began_meanwhile]

- id: S-outage-claim
  what: "no scheduled round repeats a request before the pause ends"
  statement: claim.lock_free_gate
  text: "outage_trial_at > CURRENT_TIMESTAMP(6)"
  replacement: "FALSE"
  killers: [settle::outages::no_scheduled_round_repeats_a_request_before_the_pause_ends]

- id: S-outage-own-run
  what: "a request that has never failed alone does not wait for the pause"
  statement: claim.read_last_tries
  text: "lone_failures > 0"
  replacement: "TRUE"
  killers: [scenarios::every_outage::no_good_request_waits_for_a_clock_behind_three_bad_ones]

- id: S-outage-repetition
  what: "only a repetition doubles the pause"
  statement: note_outage.find_active_batch
  text: "lone_failures > 0"
  replacement: "TRUE"
  killers: [settle::outages::only_a_repetition_doubles_the_pause_and_no_other_trial_shortens_it]

- id: S-outage-keeps-pause
  what: "the failed trial of a new request does not shorten the pause"
  statement: note_outage.prolong_outage_of_locked_partition
  text: "COALESCE(outage_trial_at, CURRENT_TIMESTAMP(6))"
  replacement: "CURRENT_TIMESTAMP(6)"
  killers: [settle::outages::only_a_repetition_doubles_the_pause_and_no_other_trial_shortens_it]

- id: S-outage-clears-failures
  what: "after an outage, no request has failed alone"
  statement: note_outage.list_blamed_rows
  text: " OR lone_failures > 0"
  replacement: ""
  killers: [settle::outages::a_passed_trial_clears_all_suspects_and_failures]

- id: S-unfinished-counts
  what: "each pipeline that does not finish is counted"
  statement: fail.note_unfinished
  text: "claimed.unfinished_runs + 1"
  replacement: "0"
  killers: [e2e::broken_pipeline::hangs::a_request_that_hangs_each_pipeline_fails_alone_and_the_others_land]

- id: R-unfinished-attempts
  what: "pipelines that did not finish leave the attempts for other causes"
  file: shared/src/transactions/settle/members.rs
  within: "!is_unfinished && uses_attempt"
  text: "!is_unfinished"
  replacement: "true"
  killers: [e2e::broken_pipeline::hangs::one_conflict_after_four_cancelled_runs_blocks_no_batch]

- id: R-unfinished-others-first
  what: "the other suspects do not wait for a request that hangs alone"
  file: shared/src/transactions/settle/fail.rs
  within: "FailCause::Content || row.is_unfinished"
  text: "row.is_unfinished"
  replacement: "false"
  killers: [e2e::broken_pipeline::hangs::a_request_that_hangs_each_pipeline_fails_alone_and_the_others_land]

- id: R-unfinished-schedule
  what: "the schedule spaces the runs that do not finish"
  file: shared/src/transactions/settle/fail.rs
  within: "search_goes_on = !row.is_unfinished"
  text: "!row.is_unfinished"
  replacement: "true"
  killers: [e2e::broken_pipeline::hangs::four_lost_runs_blame_no_request_and_wait_for_the_schedule]

- id: S-reduced-resumed
  what: "resume ends the smaller batches"
  statement: pause.end_smaller_batches_of_locked_partition
  text: "reduced_max_requests = NULL, reduced_until = NULL, "
  replacement: ""
  killers: [settle::slow_commits::status_and_why_name_the_smaller_batches_and_resume_ends_them]

- id: S-number-reused
  what: "a new batch takes the number that the forge gives again"
  statement: record_merge_request.free_number_of_older_batch
  text: "older.mr_iid = NULL, "
  replacement: ""
  killers: [settle::record::a_number_that_the_forge_gives_again_goes_to_the_new_batch]

- id: S-number-own-stays
  what: "only an older batch loses its number"
  statement: record_merge_request.free_number_of_older_batch
  text: " AND older.id < own.id"
  replacement: ""
  killers: [settle::record::a_merge_request_recorded_twice_is_stored_once]

- id: R-trial-expects-older
  what: "a change does not pass the older one whose value it expects"
  file: shared/src/read/claim/waiting/trial.rs
  within: "if has_condition && may_need_result"
  text: "has_condition"
  replacement: "false"
  killers: [e2e::broken_pipeline::own_runs::a_change_that_expects_the_older_value_keeps_its_place]

- id: S-revoke-first-pass
  what: "only a pass after its failure makes a revoke due"
  statement: expiry.list_failed_revokes
  text: " AND passed.created_at > last_failure.created_at"
  replacement: ""
  killers: [e2e::broken_pipeline::own_runs::a_failed_revoke_is_due_at_the_first_pass]

- id: S-revoke-bad
  what: "a revoke that fails while others pass keeps its pauses"
  statement: expiry.list_failed_revokes
  text: "between_failures.has_passed = 1"
  replacement: "FALSE"
  killers: [e2e::broken_pipeline::own_runs::a_bad_revoke_keeps_its_long_pause_while_other_requests_pass]

- id: S-outage-active-batch
  what: "only the batch in the slot changes an outage"
  statement: note_outage.find_active_batch
  text: " AND active_slot = 1"
  replacement: ""
  killers: [settle::outages::a_late_runner_of_an_ended_batch_ends_no_outage]

- id: S-outage-clears
  what: "the end of an outage clears all suspects"
  statement: note_outage.clear_waiting_rows
  text: "waiting.suspect_of = NULL, waiting.peer_limit = NULL, "
  replacement: ""
  killers: [settle::outages::a_passed_trial_clears_all_suspects_and_failures]

- id: S-outage-once
  what: "the failure of a batch counts once"
  statement: command.read_recorded_command
  text: "dedup_key = ?"
  replacement: "dedup_key = ? AND FALSE"
  killers: [settle::outages::the_failure_of_a_batch_counts_once]

- id: S-outage-returns
  what: "the failed returns of one role begin no outage"
  statement: convictions.read_convicted
  text: " AND request.requested_by <> 'muster:expiry'"
  replacement: ""
  killers: [places::e2e::failed_returns::quick::a_broken_pipeline_does_not_remove_a_permanent_access]

- id: S-return-pipeline
  what: "a batch without a pipeline does not count against a return"
  statement: returns.find_next_pass
  text: "has_passed = 1"
  replacement: "status = 2"
  killers: [places::e2e::failed_returns::a_batch_without_a_pipeline_does_not_count_against_a_return]

- id: S-return-newest
  what: "a role does not return over a newer request"
  statement: returns.list_due_returns
  text: " AND binding.operation_id = due.operation_id"
  replacement: ""
  killers: [places::e2e::failed_returns::the_role_does_not_return_over_a_newer_grant]

- id: S-return-row
  what: "a role returns only while its row exists"
  statement: admit.pin_due_return
  text: "COUNT(*) = 1"
  replacement: "COUNT(*) >= 0"
  killers: [places::e2e::failed_returns::a_revoke_wins_against_a_return_that_the_sweep_has_already_read]

- id: S-return-overtaken
  what: "a refused revoke reads again if the role has been granted meanwhile"
  statement: admit.expect_newest_revoke
  text: " AND binding.operation_id = request.operation_id"
  replacement: ""
  killers: [places::e2e::failed_returns::a_revoke_overtakes_a_return_that_was_admitted_after_its_read]

- id: S-return-prevented
  what: "a person's revoke prevents the return"
  statement: admit.find_due_return
  text: "operation_id = ?"
  replacement: "operation_id = ? AND FALSE"
  killers: [places::e2e::failed_returns::the_role_does_not_return_if_a_person_has_removed_the_access_meanwhile]

- id: S-return-outage
  what: "a return that has got no trial in an outage is still owed"
  statement: returns.find_outage
  text: "IS NOT NULL"
  replacement: "IS NULL"
  killers: [places::e2e::failed_returns::the_permanent_role_returns_after_it_has_waited_for_a_day_in_an_outage]

- id: S-return-ends
  what: "a return that is no longer due loses its row"
  statement: due_return.delete
  text: "operation_id = ?"
  replacement: "? IS NULL"
  killers: [places::e2e::failed_returns::the_role_does_not_return_over_a_newer_grant]

- id: R-return-lockout
  what: "a role does not return to a person who is locked out"
  file: shared/src/transactions/admit/lockouts.rs
  text: "super::due_return::is_return(member)"
  replacement: "false"
  killers: [places::e2e::failed_returns::the_role_does_not_return_if_a_person_has_removed_the_access_meanwhile]

- id: R-restore-limit
  what: "a restore that keeps failing ends the access"
  file: shared/src/read/sweep/expiry.rs
  text: "failures >= RESTORES_MAX"
  replacement: "false"
  killers: [places::slow::returning::all_access_ends_if_a_person_closes_its_return_twice]

- id: R-chain-by-hand-stays
  what: "the end of a temporary grant leaves an entry that was there"
  file: shared/src/read/claim/changes.rs
  text: "own.collides(file)"
  replacement: "own.collides(file) && false"
  killers: [places::slow::returning::the_end_of_a_temporary_grant_with_its_own_change_leaves_what_was_there]

- id: S-entries-newer-revoke
  what: "an older grant does not bring back a revoked access"
  statement: accesses.read_newer_revoke
  text: "o.action = 2"
  replacement: "o.action = 0"
  killers: [places::e2e::revoking::a_grant_does_not_add_a_required_access_that_must_not_stay, places::e2e::revoking::a_grant_that_is_merged_after_its_revoke_is_revoked_again]

- id: S-entries-revoked-together
  what: "an access whose revoke is in the batch needs no entry"
  statement: changes.read_grants_in_force
  text: "binding.status = 3,"
  replacement: "binding.status = 0,"
  killers: [places::e2e::revoking::a_shared_entry_goes_if_all_its_accesses_are_revoked_in_one_batch]

- id: R-entries-unmerged
  what: "a grant that never merged is not undone"
  file: shared/src/transactions/admit/read/accesses.rs
  text: "state.must_go"
  replacement: "false"
  killers: [places::e2e::revoking::the_sweep_does_not_undo_a_grant_that_never_merged]

- id: S-lock-gate
  what: "a lock-out waits for a write that has passed its guard"
  statement: standing.hold_gate
  text: " LOCK IN SHARE MODE"
  replacement: ""
  killers: [access::lockouts::races::a_lockout_waits_for_a_write_that_has_passed_its_guard]

- id: S-lock-guard
  what: "no party was locked out after the read"
  statement: standing.expect_none_locked
  text: "COUNT(*) = 0"
  replacement: "COUNT(*) >= 0"
  killers: [access::lockouts::races::a_write_is_refused_if_the_lockout_comes_after_its_read]

- id: S-lock-route
  what: "every route refuses a caller who is locked out"
  statement: standing.read
  text: "COUNT(*) > 0"
  replacement: "COUNT(*) < 0"
  killers: [access::lockouts::every_route_and_action_refuses_the_person_under_any_name_until_unlock]

- id: S-lock-account
  what: "an account stays locked out under another name"
  statement: standing.read
  text: "account.principal = asked.principal"
  replacement: "account.principal = ''"
  killers: [access::lockouts::every_route_and_action_refuses_the_person_under_any_name_until_unlock]

- id: S-lock-decisions
  what: "an approval that a lock-out has deleted after the read does not count"
  statement: decide.expect_read_decisions
  text: "COUNT(*) = ?"
  replacement: "COUNT(*) <= ?"
  killers: [access::lockouts::races::a_write_is_refused_if_the_lockout_comes_after_its_read]

- id: S-lock-approvals
  what: "a lock-out deletes the approvals of open proposals"
  statement: set_lockout.delete_approval
  text: "AND person = ?"
  replacement: "AND person = ? AND FALSE"
  killers: [access::lockouts::her_approvals_stop_counting_and_her_proposals_end_also_under_an_earlier_address]

- id: S-lock-ended-approvals
  what: "the approvals of ended proposals stay"
  statement: set_lockout.find_open_approvals
  text: "proposal.status = 1"
  replacement: "proposal.status >= 1"
  killers: [access::lockouts::her_approvals_stop_counting_and_her_proposals_end_also_under_an_earlier_address]

- id: S-lock-subject-account
  what: "the database knows the subject's account"
  statement: decide.insert_owners_decision
  text: "account.person = proposal.folded_subject"
  replacement: "FALSE"
  killers: [access::lockouts::accounts::the_database_counts_an_account_once_and_refuses_those_of_requester_and_subject]

- id: S-lock-forget
  what: "the account of a forgotten person stays locked out"
  statement: forget.rename_accounts
  text: "WHERE person = ?"
  replacement: "WHERE person = ? AND FALSE"
  killers: [access::lockouts::forget_frees_the_name_and_the_account_stays_locked_out_under_the_pseudonym]

- id: S-names-gate
  what: "a link waits for the writes of callers"
  statement: names.take_gate
  text: "UPDATE lockout_gate SET version = version + 1 WHERE id = 1"
  replacement: "UPDATE target SET version = version + 1 WHERE target_key = 'wiki'"
  killers: [access::lockouts::costly::links::races::a_link_waits_for_a_decision_that_has_passed_its_guard]

- id: R-admit-new-target-gate
  what: "an admission that creates its target waits for a split"
  file: shared/src/transactions/admit/steps.rs
  text: "target.is_new"
  within: "state.targets.get(key).is_some_and(|target| target.is_new))"
  replacement: "false"
  killers: [operate::ops::costly::folders::races::a_change_that_creates_its_target_waits_for_the_end_of_the_split]

- id: R-split-gate
  what: "a split stops the admissions that create their targets"
  file: shared/src/transactions/operate/set_partition/split.rs
  text: "tx.write_exactly(1, TAKE_GATE, ()).await?"
  replacement: "()"
  killers: [operate::ops::costly::folders::races::a_change_that_creates_its_target_waits_for_the_end_of_the_split]

- id: R-split-new-targets
  what: "a split also locks the targets that were created before it took the gate"
  file: shared/src/transactions/operate/set_partition/split.rs
  text: "hold_targets(tx, partitions.to_vec()).await"
  within: "hold_targets(tx, partitions.to_vec()).await\n}"
  replacement: "Ok(())"
  killers: [operate::ops::costly::folders::races::a_split_waits_for_a_change_of_a_target_that_was_created_meanwhile]

- id: S-names-as-read
  what: "a write fails if a link has changed since its read"
  statement: persons.expect_read_links
  text: "COUNT(*) = 0"
  replacement: "COUNT(*) >= 0"
  killers: [access::lockouts::costly::links::races::a_decision_sees_a_link_that_changes_after_its_read]

- id: S-names-count-once
  what: "the database counts a person with two names once"
  statement: decide.count_owners_approvals
  text: "COUNT(DISTINCT "
  replacement: "COUNT("
  killers: [access::lockouts::costly::links::two_earlier_approvals_of_one_person_count_once]

- id: S-names-forgetting
  what: "the links of a person do not change during forget"
  statement: names.find_mark
  text: "forgotten_as IS NOT NULL"
  replacement: "FALSE"
  killers: [access::lockouts::costly::links::forget_waits_for_all_names_and_leaves_none_also_in_many_short_calls]

- id: S-names-unlink-approvals
  what: "unlink deletes the approvals that needed the link"
  statement: unlink.find_approvals_through_link
  text: "proposal.status = 1"
  replacement: "FALSE"
  killers: [access::lockouts::costly::links::an_owner_decides_under_a_linked_name_and_unlink_deletes_only_that_approval]

- id: R-names-main
  what: "the main name of a person has a row, so no other person gets it"
  file: shared/src/transactions/access/names/link.rs
  text: "!persons.is_linked(self.person.as_str())"
  replacement: "false"
  killers: [access::lockouts::costly::links::a_name_belongs_to_one_person_and_the_others_stay_linked_without_the_first]

- id: R-names-own
  what: "operators cannot change their own names"
  file: shared/src/transactions/access/names.rs
  text: "own.contains(&Party::named(name.as_str()))"
  replacement: "own.contains(&Party::named(name.as_str())) && false"
  killers: [access::lockouts::costly::links::an_operator_cannot_change_their_own_names]

- id: R-names-locked
  what: "the links of a person do not change during a lock-out"
  file: shared/src/transactions/access/names.rs
  text: "is_any_locked(tx, &[Party::named(name.as_str())]).await?"
  replacement: "false"
  killers: [access::lockouts::costly::links::offboard_locks_all_names_out_and_ends_their_proposals_and_approvals]

- id: R-names-lockout-extends
  what: "a new name of an offboarded person is locked out"
  file: shared/src/transactions/access/names/link.rs
  text: "tx.insert_new(INSERT_NEW_LOCKOUT, (name.folded(),)).await?"
  replacement: "crate::tx::Inserted::New(0)"
  killers: [access::lockouts::costly::links::races::a_lockout_covers_a_new_name]

- id: R-typed-grant
  what: "no grant goes to a login that is not linked to its person"
  file: shared/src/transactions/admit/linked.rs
  text: "!state.persons.are_one(subject, name.as_str())"
  replacement: "false"
  killers: [access::lockouts::costly::links::typed::a_link_and_a_request_get_the_form_that_the_list_has]

- id: R-names-ended-access
  what: "a grant does not go to a name whose access has just ended"
  file: shared/src/transactions/admit/steps.rs
  text: "renamed.ended_accesses(&state)"
  replacement: "Vec::new()"
  killers: [places::renaming::a_grant_during_the_read_of_a_rename_adds_no_second_entry]

- id: R-names-second-entry
  what: "a round adds no entry beside that of a linked name"
  file: crates/model/src/decide/claim/render/entries/checks.rs
  text: "!others.is_empty()"
  replacement: "false"
  killers: [places::costly::linked_entries::a_grant_adds_no_entry_beside_one_that_a_colleague_has_added_meanwhile]

- id: R-names-own-entry
  what: "a grant may change its own entry beside that of a linked name"
  file: crates/model/src/decide/claim/render/entries/checks.rs
  within: "if !start.of(access).is_empty() {"
  text: "!start.of(access).is_empty()"
  replacement: "false"
  killers: [places::costly::linked_entries::a_grant_changes_its_own_entry_although_a_linked_name_has_one_too]

- id: R-names-unmerged-end
  what: "an entry does not get the end of a grant that has not merged"
  file: pipeline/src/accesses/past.rs
  text: "old.row.in_force || old.row.removed.is_some()"
  replacement: "true"
  killers: [places::costly::linked_entries::a_grant_that_does_not_merge_gives_its_end_to_no_entry]

- id: R-names-unsettled-end
  what: "a renamed entry waits for the settlement of its grant"
  file: pipeline/src/branch/accesses/postponed.rs
  text: "!purpose.other_names.is_empty()"
  replacement: "false"
  killers: [places::costly::linked_entries::a_rename_between_a_merge_and_its_settlement_keeps_the_end]

- id: R-names-carried-end
  what: "a renamed entry with a role by hand does not get the end of the temporary role"
  file: pipeline/src/accesses/linked.rs
  text: "old.row.expires_at != outlasted"
  replacement: "true"
  killers: [places::costly::linked_entries::an_edit_during_a_temporary_role_ends_the_same_with_a_rename]

- id: R-names-rebased-entry
  what: "a rebased batch adds no entry beside that of a linked name"
  file: pipeline/src/settlement/head.rs
  text: "add_names_to_grants(&relay.store, &mut members).await?"
  replacement: "()"
  killers: [places::costly::linked_entries::a_rebase_brings_no_second_entry_into_the_branch]

- id: R-names-adopted-early
  what: "`adopt` takes no renamed entry before the settlement of its grant"
  file: functions/ops/src/access/adoption.rs
  text: "too_early.contains(&finding.key)"
  replacement: "false"
  killers: [places::costly::linked_entries::a_rename_between_a_merge_and_its_settlement_keeps_the_end]

- id: R-names-copied-end
  what: "a copy of an own file has the end that it names"
  file: pipeline/src/accesses/carry.rs
  text: "!is_copy"
  replacement: "true"
  killers: [places::costly::linked_entries::a_copy_of_an_own_file_has_the_end_that_it_names]

- id: S-expiry-entry-before-merge
  what: "an expiry leaves the entry of a linked name that came before the merge of its grant"
  statement: changes.list_lasting_names
  text: "COALESCE(expiring.settled_at, expiring.created_at)"
  replacement: "expiring.created_at"
  killers: [places::costly::linked_entries::the_expiry_of_an_own_change_leaves_an_entry_that_came_before_its_merge]

- id: R-order-case-number
  what: "keys that differ by letter case have their own numbers"
  file: shared/src/transactions/admit/numbers.rs
  text: "has_other_keys && naming_keys(request).is_some()"
  replacement: "false"
  killers: [values::admitting::keys_and_files_that_differ_only_by_letter_case_have_their_own_numbers]

- id: R-order-case-proposal
  what: "keys that differ by letter case have their own proposals"
  file: shared/src/transactions/admit/proposing.rs
  text: "subject.as_str() != subject.folded()"
  replacement: "false"
  killers: [values::proposing::keys_that_differ_only_by_letter_case_have_their_own_proposals]

- id: R-rehearsal
  what: "a dry run is rolled back"
  file: shared/src/tx/rehearsal.rs
  text: "Decision::Refuse(outcome)"
  replacement: "Decision::Commit(outcome)"
  killers: [places::renaming::offboard_reports_a_probable_login_and_a_target_of_another_partition]

- id: R-names-claim
  what: "a claim takes no name of another account"
  file: shared/src/transactions/access/names/link.rs
  text: "tx.first::<(String,)>(READ_PRINCIPAL, (name.folded(),)).await?.is_some()"
  replacement: "false"
  killers: [access::lockouts::costly::links::a_claim_links_only_a_free_name_and_no_second_account_gets_the_person]

- id: R-names-admission
  what: "an admission fails if it has used a link that has ended"
  file: shared/src/transactions/admit/linked.rs
  text: "!state.persons.is_empty()"
  replacement: "false"
  killers: [access::lockouts::costly::links::races::a_request_for_an_own_name_is_refused_if_the_link_ends_after_its_read]

- id: R-lock-own
  what: "an operator cannot lock themselves out"
  file: shared/src/transactions/access/set_lockout.rs
  text: "was_actor_locked || is_any_locked(tx, &actor).await?"
  replacement: "was_actor_locked"
  killers: [access::lockouts::an_operator_cannot_offboard_themselves]

- id: R-lock-order
  what: "an order fails if its actor was locked out meanwhile"
  file: shared/src/transactions/command.rs
  text: "self.actor != Principal::muster()"
  replacement: "false"
  killers: [access::lockouts::races::a_write_is_refused_if_the_lockout_comes_after_its_read]

- id: R-lock-called
  what: "a withdrawal fails if its caller was locked out meanwhile"
  file: shared/src/transactions/called.rs
  text: "is_any_locked_at_commit(tx, &parties).await?"
  replacement: "false"
  killers: [access::lockouts::races::a_write_is_refused_if_the_lockout_comes_after_its_read]

- id: R-lock-bind
  what: "an account cannot leave a lock-out by a new name"
  file: shared/src/transactions/access/bind.rs
  text: "is_any_locked_at_commit(tx, &persons).await?"
  replacement: "false"
  killers: [access::lockouts::her_approvals_stop_counting_and_her_proposals_end_also_under_an_earlier_address]

- id: R-told-members
  what: "the message of the forge about one member is not shown to the others"
  file: shared/src/transactions/settle/fail.rs
  text: "self.members.grants + self.members.revokes > 1"
  replacement: "false"
  killers: [scenarios::neighbours::redaction::only_operators_see_gitlabs_message_about_a_file]

- id: S-admit-rank
  what: "a priority is worth five minutes a step"
  statement: admit.insert_waiting_rows
  text: "INTERVAL ? MINUTE"
  replacement: "INTERVAL 0 * ? MINUTE"
  killers: [claim::each_priority_step_counts_as_five_minutes_of_waiting]

- id: R-admit-change-unmerged
  what: "an access whose grant never merged is not changed"
  file: shared/src/transactions/admit/stored_state.rs
  text: "self.unmerged_grant.is_some()"
  replacement: "false"
  killers: [e2e::changes::ended::a_stopped_grant_in_a_batch_can_be_changed_only_after_its_merge]

- id: R-admit-expiry-past
  what: "an expiry in the past is refused"
  file: shared/src/transactions/admit/checks/grant.rs
  text: "at <= state.now"
  replacement: "false"
  killers: [admit::refusals::an_expiry_in_the_past_is_refused]

- id: R-admit-hash
  what: "another body under a key is refused"
  file: shared/src/transactions/admit/steps.rs
  text: "*payload_hash != member.request.payload_hash()"
  replacement: "false"
  killers: [admit::refusals::a_key_with_another_body_is_refused]

- id: R-admit-mine
  what: "an admission whose COMMIT was lost is no replay"
  file: shared/src/transactions/admit/steps.rs
  text: "admission.operation == member.operation"
  replacement: "false"
  killers: [database::lost_commit::an_admission_after_a_lost_commit_is_not_called_a_replay]

- id: R-admit-same-key
  what: "a key that an earlier member used decides"
  file: shared/src/transactions/admit/steps.rs
  text: "keys.get(&key)"
  replacement: "None::<&(&Member, FirstAnswer)>"
  killers: [admit::group::slow::a_group_gives_the_same_results_as_single_admissions]

- id: R-admit-unknown
  what: "no request is refused while an earlier COMMIT may still arrive"
  file: shared/src/transactions/admit/steps.rs
  text: "tx.is_resumed()"
  replacement: "false"
  killers: [database::lost_commit::a_refusal_after_a_lost_commit_is_reported_as_unknown]

- id: R-admit-held
  what: "an access that is held is not applied for"
  file: shared/src/transactions/admit/checks/grant.rs
  text: "access.is_none_or(Access::takes_grant)"
  replacement: "true"
  killers: [admit::refusals::a_grant_of_an_existing_access_is_refused]

- id: R-admit-revoke-held
  what: "only an ACTIVE access is revoked"
  file: shared/src/transactions/admit/checks/revoke.rs
  text: "access.takes_revoke(&member.principal)"
  replacement: "true"
  killers: [admit::refusals::a_revoke_of_an_inactive_access_is_refused]

- id: S-change-holder
  what: "an access is changed only where it rests on the operation read"
  statement: admit.change_active_bindings
  text: " AND binding.operation_id = asked.read_operation"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_active_access_stops_a_change_request]

- id: S-change-version
  what: "an access is changed only in the version read"
  statement: admit.change_active_bindings
  text: " AND binding.version = asked.read_version"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_active_access_stops_a_change_request]

- id: S-change-active
  what: "only an ACTIVE access is changed in place"
  statement: admit.change_active_bindings
  text: "binding.status = 2 AND "
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_active_access_stops_a_change_request]

- id: S-overtake-unclaimed
  what: "a revoke withdraws a change only while it waits"
  statement: admit.delete_waiting_change
  text: " AND batch_id IS NULL"
  replacement: ""
  killers: [e2e::changes::overtaken::a_revoke_overtakes_only_an_unchanged_change]

- id: S-overtake-version
  what: "a revoke withdraws a change only in the version read"
  statement: admit.withdraw_waiting_change
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [e2e::changes::overtaken::a_revoke_overtakes_only_an_unchanged_change]

- id: S-overtake-waiting
  what: "a revoke withdraws only a change that has not ended"
  statement: admit.withdraw_waiting_change
  text: " AND status = 1"
  replacement: ""
  killers: [e2e::changes::overtaken::a_revoke_overtakes_only_an_unchanged_change]

- id: S-overtake-batched
  what: "a revoke stops only a change that a batch has"
  statement: admit.stop_batched_change
  text: " AND status = 2"
  replacement: ""
  killers: [e2e::changes::overtaken::a_revoke_overtakes_only_an_unchanged_change]

- id: S-overtake-batched-version
  what: "a revoke stops a change only in the version read"
  statement: admit.stop_batched_change
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [e2e::changes::overtaken::a_revoke_overtakes_only_an_unchanged_change]

- id: S-change-ends-whole
  what: "an access whose change came to nothing rests on its grant again"
  statement: members.move_applied_bindings
  text: "IF(asked.changes = 1 AND asked.is_granted = 0, binding.granted_by_operation_id, binding.operation_id)"
  replacement: "binding.operation_id"
  killers: [e2e::changes::states::a_change_in_a_failed_batch_does_not_alter_the_access]

- id: S-change-renews-older
  what: "a change that merges late does not undo a newer one"
  statement: members.renew_older_grants
  text: " AND binding.granted_by_operation_id < asked.operation_id"
  replacement: ""
  killers: [e2e::changes::states::a_late_merge_of_an_older_change_does_not_undo_a_newer_one]

- id: S-change-reopen-rest
  what: "a rejected change waits again only if nothing else is under way for the access"
  statement: recover.change_unchanged_binding
  text: " AND operation_id = granted_by_operation_id"
  replacement: ""
  killers: [e2e::changes::states::a_rejected_change_can_be_reopened_if_the_access_is_unchanged]

- id: S-change-reopen-older
  what: "a rejected change waits again only if no newer one was merged"
  statement: recover.change_unchanged_binding
  text: " AND granted_by_operation_id < ?"
  replacement: " AND ? IS NOT NULL"
  killers: [e2e::changes::states::a_rejected_change_can_be_reopened_if_the_access_is_unchanged]

- id: S-change-reopen-target
  what: "a rejected change waits again only for an open target"
  statement: recover.find_open_target
  text: " AND closed_at IS NULL"
  replacement: ""
  killers: [e2e::changes::states::a_rejected_change_can_be_reopened_if_the_access_is_unchanged]

- id: R-change-prolonging
  what: "an access that is being prolonged does not end for having run out"
  file: shared/src/transactions/admit/stored_state.rs
  text: "!underway.is_prolonging || *by != Principal::expiry()"
  replacement: "true"
  killers: [e2e::changes::states::a_waiting_extension_delays_the_expiry_by_a_day]

- id: R-change-behind
  what: "a revoke that follows a merged change takes back what that wrote"
  file: shared/src/transactions/admit/checks/revoke.rs
  text: "access.underway.as_ref().is_some_and(Underway::is_in_batch)"
  replacement: "false"
  killers: [e2e::changes::overtaken::slow::a_revoke_after_a_batched_change_removes_the_access]

- id: S-forge-longer
  what: "a shorter hold takes nothing from a longer one"
  statement: note_forge.hold_forge_longer
  text: " AND (until_at IS NULL OR until_at < CURRENT_TIMESTAMP(6) + INTERVAL ? SECOND)"
  replacement: " AND ? IS NOT NULL"
  killers: [sweep::forge_circuit::a_pause_of_forge_calls_can_be_extended_but_not_shortened]

- id: S-forge-release
  what: "a hold that runs is not ended by an answer from before it"
  statement: note_forge.release_forge_that_is_asked_again
  text: " AND (until_at IS NULL OR until_at <= CURRENT_TIMESTAMP(6))"
  replacement: ""
  killers: [sweep::forge_circuit::a_pause_of_forge_calls_can_be_extended_but_not_shortened]

- id: S-budget-low
  what: "a request names only a budget that holds rounds back"
  statement: waits.read_situation
  text: " AND detail IS NOT NULL"
  replacement: ""
  killers: [sweep::forge_circuit::a_waiting_request_names_a_low_budget_and_promises_no_time]

- id: S-budget-closed
  what: "the cause of an outage is no low budget"
  statement: waits.read_situation
  text: "state = 1 AND detail"
  replacement: "detail"
  killers: [sweep::forge_circuit::a_waiting_request_names_a_low_budget_and_promises_no_time]

- id: S-budget-age
  what: "an old budget does not count"
  statement: waits.read_situation
  text: "noted_at >= CURRENT_TIMESTAMP(6) - INTERVAL ? SECOND"
  replacement: "? IS NOT NULL"
  killers: [sweep::forge_circuit::a_waiting_request_names_a_low_budget_and_promises_no_time]

- id: R-forge-duplicate
  what: "a process that loses the race for the row writes into it"
  file: shared/src/transactions/sweep/note_forge.rs
  text: "rerun(NoteForgeOutcome::Unchanged)"
  replacement: "refuse(NoteForgeOutcome::Unchanged)"
  killers: [sweep::forge_circuit::the_longer_of_two_simultaneous_pauses_is_kept]

- id: S-rearm-arm
  what: "only a RUNNING batch is armed again"
  statement: rearm.raise_running_opened_batch
  text: " AND status = 1 AND fail_code IS NULL"
  replacement: ""
  killers: [settle::rearming::an_effect_is_repeated_only_in_the_matching_batch_state]

- id: S-rearm-disarm
  what: "only a BLOCKED batch is disarmed again"
  statement: rearm.raise_blocked_opened_batch
  text: " AND status = 4 AND fail_code IS NULL"
  replacement: ""
  killers: [settle::rearming::an_effect_is_repeated_only_in_the_matching_batch_state]

- id: S-rearm-withdraw
  what: "only a failing batch is withdrawn again"
  statement: rearm.raise_failing_batch
  text: " AND status IN (1, 4) AND fail_code IS NOT NULL"
  replacement: ""
  killers: [settle::rearming::an_effect_is_repeated_only_in_the_matching_batch_state]

- id: S-rearm-pending
  what: "an effect that is pending is not ordered twice"
  statement: rearm.read_pending_effect
  text: " AND delivered_at IS NULL AND given_up_at IS NULL"
  replacement: " AND delivered_at IS NOT NULL"
  killers: [settle::rearming::an_effect_is_repeated_only_in_the_matching_batch_state]

- id: S-requeue-claimed
  what: "the row is this batch's"
  statement: members.requeue_claimed_rows
  text: " WHERE r.batch_id = ?"
  replacement: " WHERE ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::batches::a_row_that_left_the_batch_is_not_changed]

- id: S-requeue-counts
  what: "an infrastructure failure is counted"
  statement: members.requeue_claimed_rows
  text: "r.infra_attempts = r.infra_attempts + j.counts, "
  replacement: ""
  killers: [settle::after_an_infrastructure_failure_requests_keep_their_place]

- id: S-requeue-suspects-claimed
  what: "the row is this batch's"
  statement: members.requeue_suspect_claimed_rows
  text: " WHERE r.batch_id = ?"
  replacement: " WHERE ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::batches::a_row_that_left_the_batch_is_not_changed]

- id: S-requeue-suspects-limit
  what: "suspects have a peer limit"
  statement: members.requeue_suspect_claimed_rows
  text: "r.peer_limit = j.peer_limit"
  replacement: "r.peer_limit = 1000"
  killers: [settle::bisect::a_content_failure_of_several_requests_convicts_none]

- id: S-requeue-suspects-count
  what: "a content failure is counted"
  statement: members.requeue_suspect_claimed_rows
  text: "r.content_attempts = r.content_attempts + 1, "
  replacement: ""
  killers: [settle::bisect::a_content_failure_of_several_requests_convicts_none]

- id: S-delete-claimed
  what: "the row is this batch's"
  statement: members.delete_claimed_rows
  text: " WHERE r.batch_id = ?"
  replacement: " WHERE ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::batches::a_row_that_left_the_batch_is_not_changed]

- id: S-end-in-batch
  what: "the operation is IN_BATCH"
  statement: members.move_batched_operations
  text: "o.status = 2 AND "
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_failing_batch_does_not_overwrite_a_changed_request]

- id: S-end-this-batch
  what: "the operation is in this batch"
  statement: members.move_batched_operations
  text: " AND o.batch_id = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::batches::a_failing_batch_does_not_overwrite_a_changed_request]

- id: S-end-version
  what: "the operation is in the version read"
  statement: members.move_batched_operations
  text: " AND o.version = j.version"
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_failing_batch_does_not_overwrite_a_changed_request]

- id: S-end-raises
  what: "the operation's version is raised"
  statement: members.move_batched_operations
  text: ", o.version = o.version + 1"
  replacement: ""
  killers: [slow::versions::every_guarded_write_raises_the_version]

- id: S-end-index
  what: "members are written through PRIMARY"
  statement: members.move_batched_operations
  text: "FORCE INDEX (PRIMARY)"
  replacement: "FORCE INDEX (idx_status_updated)"
  killers: [slow::footprints::existing_rows_are_locked_through_primary_and_without_gap_locks]

- id: S-end-binding-state
  what: "the access is in the state that the request brought it to"
  statement: members.move_applied_bindings
  text: "binding.status = asked.from_status AND "
  replacement: ""
  killers: [scenarios::stale_writes::a_manually_changed_access_is_not_overwritten]

- id: S-end-binding-holder
  what: "the access is this request's"
  statement: members.move_applied_bindings
  text: " AND binding.operation_id = asked.operation_id"
  replacement: ""
  killers: [scenarios::stale_writes::a_manually_changed_access_is_not_overwritten]

- id: S-end-outcome-once
  what: "a member's outcome is written once"
  statement: members.record_open_outcomes
  text: " WHERE m.outcome IS NULL"
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_failing_batch_does_not_overwrite_a_changed_request]

- id: S-end-reads-claimed
  what: "only members still in the batch are ended"
  statement: members.read
  text: " AND request.status = 2"
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_request_that_ended_before_its_batch_is_not_changed]

- id: S-withdraw-unclaimed
  what: "the row is unclaimed"
  statement: withdraw.delete_waiting_row
  text: " AND batch_id IS NULL"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_row_stops_a_withdrawal]

- id: S-withdraw-waiting
  what: "the operation still waits"
  statement: withdraw.end_waiting_operation
  text: " AND status = 1"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_row_stops_a_withdrawal]

- id: S-withdraw-version
  what: "the operation is in the version read"
  statement: withdraw.end_waiting_operation
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_row_stops_a_withdrawal]

- id: S-withdraw-both
  what: "the operation still waits, as it was read"
  statement: withdraw.end_waiting_operation
  text: " AND status = 1 AND version = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_row_stops_a_withdrawal]

- id: S-wish-state
  what: "the operation is in the state read"
  statement: withdraw.note_wish_of_unended_operation
  text: " AND status = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_batched_request_stops_a_withdrawal_note]

- id: S-wish-version
  what: "the operation is in the version read"
  statement: withdraw.note_wish_of_unended_operation
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_batched_request_stops_a_withdrawal_note]

- id: S-wish-once
  what: "the wish is noted once"
  statement: withdraw.note_wish_of_unended_operation
  text: " AND withdraw_requested_at IS NULL"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_batched_request_stops_a_withdrawal_note]

- id: S-wish-all
  what: "the operation is as it was read"
  statement: withdraw.note_wish_of_unended_operation
  text: " AND status = ? AND version = ? AND withdraw_requested_at IS NULL"
  replacement: " AND ? IS NOT NULL AND ? IS NOT NULL"
  killers: [admit::withdraw::a_withdrawal_at_the_end_of_the_batch_returns_the_final_state]

- id: S-withdraw-binding-holder
  what: "the access is this request's"
  statement: withdraw.move_applied_binding
  text: " AND operation_id = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [admit::withdraw::a_manually_changed_access_is_not_overwritten]

- id: S-withdraw-binding-state
  what: "the access is in the state that the request brought it to"
  statement: withdraw.move_applied_binding
  text: " AND status = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [admit::withdraw::a_manually_changed_access_is_not_overwritten]

- id: S-withdraw-change-again
  what: "a change in a batch owns the access again after its revoke is withdrawn"
  statement: withdraw.move_applied_binding
  text: "COALESCE(?, operation_id)"
  replacement: "COALESCE(IF(? IS NULL, NULL, NULL), operation_id)"
  killers: [e2e::changes::overtaken::slow::a_second_revoke_after_a_batched_change_removes_the_access]

- id: S-withdraw-change-held
  what: "the batch of a change does not end while the revoke after it is withdrawn"
  statement: withdraw.hold_batched_change
  text: " FOR UPDATE"
  replacement: ""
  killers: [e2e::changes::overtaken::a_change_does_not_end_while_its_revoke_is_being_withdrawn]

- id: S-close-failed
  what: "the operation is FAILED"
  statement: close_failed.close_failed_operation
  text: " AND status = 5"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_failed_request_is_not_closed]

- id: S-close-version
  what: "the operation is in the version read"
  statement: close_failed.close_failed_operation
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_failed_request_is_not_closed]

- id: S-close-wish
  what: "its requester wants it closed"
  statement: close_failed.read_failed_request
  text: " AND withdraw_requested_at IS NOT NULL"
  replacement: ""
  equivalent: "the guarded write that follows asks again"

- id: S-close-row
  what: "the row is still kept by its batch"
  statement: close_failed.delete_kept_row
  text: " AND batch_id = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_failed_request_is_not_closed]

- id: S-close-binding-holder
  what: "the access is this request's"
  statement: close_failed.close_failed_binding
  text: " AND operation_id = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_failed_request_is_not_closed]

- id: S-close-binding-state
  what: "the access is FAILED"
  statement: close_failed.close_failed_binding
  text: " AND status = 5"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_failed_request_is_not_closed]

- id: S-recover-failed
  what: "the operation is FAILED"
  statement: recover.move_failed_operation
  text: " AND status = 5"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_failed_request_is_not_recovered]

- id: S-recover-version
  what: "the operation is in the version that Git was asked about"
  statement: recover.move_failed_operation
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_failed_request_is_not_recovered]

- id: S-recover-row
  what: "the row is still kept by its batch"
  statement: recover.reset_kept_row
  text: " AND batch_id = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_failed_request_is_not_recovered]

- id: S-recover-closed-row
  what: "the row that goes is still kept by its batch"
  statement: recover.delete_kept_row
  text: " AND batch_id = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_failed_request_is_not_recovered]

- id: S-recover-attempts
  what: "the attempts are forgotten"
  statement: recover.reset_kept_row
  text: "content_attempts = 0, infra_attempts = 0, suspect_of = NULL, peer_limit = NULL, "
  replacement: ""
  killers: [operate::ops::recovering::a_recovered_grant_returns_to_its_old_place_in_the_queue]

- id: S-reopen-rejected
  what: "the operation is REJECTED"
  statement: recover.move_rejected_operation
  text: " AND status = 4"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_rejected_request_is_not_reopened]

- id: S-reopen-version
  what: "the operation is in the version that was read"
  statement: recover.move_rejected_operation
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_rejected_request_is_not_reopened]

- id: S-reopen-kept
  what: "the content is kept for long enough"
  statement: recover.read_kept_content
  text: " AND o.settled_at > CURRENT_TIMESTAMP(6) - INTERVAL 29 DAY"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_rejected_request_is_not_reopened]

- id: S-reopen-expired
  what: "the access has not run out"
  statement: recover.read_kept_content
  text: " AND (o.expires_at IS NULL OR o.expires_at > CURRENT_TIMESTAMP(6))"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_rejected_request_is_not_reopened]

- id: S-reopen-binding-state
  what: "the access is as the rejection left it"
  statement: recover.move_unchanged_binding
  text: " AND status = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_rejected_request_is_not_reopened]

- id: S-reopen-binding-holder
  what: "no other request has changed the access"
  statement: recover.move_unchanged_binding
  text: " AND operation_id = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_rejected_request_is_not_reopened]

- id: S-reopen-seat
  what: "the target has a free seat"
  statement: recover.take_free_seat
  text: " AND (capacity IS NULL OR used < capacity)"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_rejected_request_is_not_reopened]

- id: S-reopen-target
  what: "the target is open"
  statement: recover.take_free_seat
  text: " AND closed_at IS NULL"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_rejected_request_is_not_reopened]

- id: S-reopen-partition
  what: "the partition is open"
  statement: recover.find_open_partition
  text: " AND closed_at IS NULL"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_rejected_request_is_not_reopened]

- id: S-doubt-success
  what: "who fails while others pass is not tried again"
  statement: convictions.list_doubtful_grants
  text: " AND passed.created_at < last_failure.created_at "
  replacement: " AND FALSE "
  killers: [e2e::verdicts::a_request_that_fails_while_others_pass_stays_convicted]

- id: S-doubt-later
  what: "a success before the conviction says nothing of it"
  statement: convictions.list_doubtful_grants
  text: " AND passed.created_at > last_failure.created_at"
  replacement: ""
  killers: [e2e::verdicts::a_single_request_is_retried_after_a_broken_pipeline]

- id: S-doubt-once
  what: "without a success it is tried again once"
  statement: convictions.list_doubtful_grants
  text: "waiting.retries = 0 AND "
  replacement: ""
  killers: [e2e::verdicts::a_single_request_is_retried_after_a_broken_pipeline]

- id: S-recover-binding-holder
  what: "the access is this request's"
  statement: recover.move_failed_binding
  text: " AND operation_id = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::guards_one_by_one::a_changed_failed_request_is_not_recovered]

- id: S-recover-binding-state
  what: "the access is FAILED"
  statement: recover.move_failed_binding
  text: " AND status = 5"
  replacement: ""
  killers: [scenarios::guards_one_by_one::a_changed_failed_request_is_not_recovered]

- id: S-late-failed
  what: "the batch is FAILED"
  statement: reconcile_late_merge.mark_unmarked_failed_batch
  text: " AND status = 3"
  replacement: ""
  killers: [settle::late_merge::only_a_failed_batch_is_reconciled_and_only_once]

- id: S-late-once
  what: "it is reconciled once"
  statement: reconcile_late_merge.mark_unmarked_failed_batch
  text: " AND late_merged_at IS NULL"
  replacement: ""
  killers: [settle::late_merge::only_a_failed_batch_is_reconciled_and_only_once]

- id: S-late-row-unclaimed
  what: "the row is unclaimed"
  statement: reconcile_late_merge.delete_waiting_rows
  text: " WHERE r.batch_id IS NULL"
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_changed_request_or_access_stops_a_late_merge]

- id: S-late-operation-read
  what: "the operation is as it was read"
  statement: reconcile_late_merge.merge_read_operations
  text: " WHERE o.status = j.from_status AND o.version = j.version"
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_changed_request_or_access_stops_a_late_merge]

- id: S-late-binding-read
  what: "the access is as it was read"
  statement: reconcile_late_merge.move_read_bindings
  text: " WHERE b.status = j.from_status AND b.version = j.version AND b.operation_id = j.operation_id"
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_changed_request_or_access_stops_a_late_merge]

- id: S-late-expelled
  what: "an expelled member was not in the commit"
  statement: reconcile_late_merge.read_gone_members
  text: " AND membership.outcome <> 6"
  replacement: ""
  killers: [settle::late_merge::a_late_merge_does_not_change_an_expelled_request]

- id: S-late-elsewhere
  what: "a member of a later batch is left to it"
  statement: reconcile_late_merge.read_gone_members
  text: " AND request.status NOT IN (2, 3)"
  replacement: " AND request.status <> 3"
  killers: [settle::late_merge::a_late_merge_does_not_change_requests_of_a_later_batch]

- id: S-late-holder
  what: "an access with a newer request is left to that request"
  statement: reconcile_late_merge.read_gone_members
  text: "binding.operation_id <=> request.operation_id"
  replacement: "1"
  killers: [settle::late_merge::a_late_merge_does_not_change_the_access_of_a_newer_request]

- id: S-seats-enough
  what: "no more seats are given back than are taken"
  statement: seats.move_seats_of_counted_target
  text: "used = used + ? - ?"
  replacement: "used = GREATEST(CAST(used AS SIGNED) + ? - ?, 0)"
  killers: [scenarios::guards_one_by_one::batches::an_error_reports_a_target_with_too_few_used_seats]

- id: S-seats-counted
  what: "the target is still counted"
  statement: seats.move_seats_of_counted_target
  text: " AND capacity IS NOT NULL"
  replacement: ""
  killers: [admit::target_races::a_capacity_removed_during_a_settlement_leaves_the_count_unchanged]

- id: S-seats-pin
  what: "an uncounted target is pinned"
  statement: seats.pin_uncounted_target
  text: " LOCK IN SHARE MODE"
  replacement: ""
  killers: [admit::target_races::a_capacity_set_during_a_settlement_does_not_count_freed_seats]

- id: S-seats-moved
  what: "the seats are counted"
  statement: seats.move_seats_of_counted_target
  text: "used = used + ? - ?"
  replacement: "used = used + 0 * ? * ?"
  killers: [settle::a_rejected_batch_rejects_its_requests_and_frees_seats]

- id: S-lease-due-all
  what: "what is not due is not leased"
  statement: deliveries.find_due_effects
  text: " AND due_at <= CURRENT_TIMESTAMP(6)"
  replacement: ""
  equivalent: "what is due comes first, and the lock that follows asks again, row by row"

- id: S-status-lost-event
  what: "the alarm for a lost event ends after a week"
  statement: status.count_given_up_effects
  text: " AND g.given_up_at > CURRENT_TIMESTAMP(6) - INTERVAL 7 DAY"
  replacement: ""
  killers: [operate::ops::retention::a_lost_event_is_reported_for_a_week]

- id: S-lease-openings
  what: "a merge request is opened before branches are deleted"
  statement: deliveries.find_due_effects
  text: "kind = 'delete_branch', "
  replacement: ""
  killers: [deliveries::a_merge_request_is_opened_before_older_branches_are_deleted]

- id: S-lease-due
  what: "a locked row is due"
  statement: deliveries.lock_free_due_rows
  text: " AND due_at <= CURRENT_TIMESTAMP(6)"
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_changed_effect_is_not_leased]

- id: S-lease-free
  what: "a locked row is not leased"
  statement: deliveries.lock_free_due_rows
  text: " AND (leased_until IS NULL OR leased_until <= CURRENT_TIMESTAMP(6))"
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_changed_effect_is_not_leased]

- id: S-lease-undelivered
  what: "a locked row is undelivered"
  statement: deliveries.lock_free_due_rows
  text: " AND delivered_at IS NULL AND given_up_at IS NULL"
  replacement: ""
  killers: [scenarios::guards_one_by_one::batches::a_changed_effect_is_not_leased]

- id: S-lease-skip
  what: "a row that another relay leases is not waited for"
  statement: deliveries.lock_free_due_rows
  text: " SKIP LOCKED"
  replacement: ""
  killers: [deliveries::rows_locked_by_another_relay_are_skipped]

- id: S-lease-attempts
  what: "an attempt is counted"
  statement: deliveries.lease_locked_rows
  text: "o.attempts = o.attempts + 1, "
  replacement: ""
  killers: [deliveries::a_postponed_effect_is_leased_again_after_its_delay]

- id: S-lease-locked-undelivered
  what: "the leased row is undelivered"
  statement: deliveries.lease_locked_rows
  text: " WHERE o.delivered_at IS NULL AND o.given_up_at IS NULL"
  replacement: ""
  equivalent: "this transaction has locked each row under the same condition"

- id: S-lease-batch-due
  what: "what is not due of a batch is not leased"
  statement: deliveries.find_due_effects_of_batch
  text: " AND due_at <= CURRENT_TIMESTAMP(6)"
  replacement: ""
  equivalent: "the lock that follows asks again, row by row, and the batch's rows are few"

- id: S-deliver-lease
  what: "only the lease's holder records a delivery"
  statement: deliveries.deliver_leased_rows
  text: " AND o.lease_token = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [deliveries::the_holder_of_an_expired_lease_cannot_record_a_result]

- id: S-postpone-lease
  what: "only the lease's holder postpones"
  statement: deliveries.postpone_leased_rows
  text: " AND o.lease_token = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [deliveries::the_holder_of_an_expired_lease_cannot_record_a_result]

- id: S-taken-stored
  what: "a postponed event notes who has accepted it"
  statement: deliveries.postpone_leased_rows
  text: "o.taken_by = j.taken_by, "
  replacement: ""
  killers: [deliveries::receivers::each_receiver_gets_an_event_once_although_one_was_down]

- id: S-taken-read
  what: "a lease says who has accepted the event"
  statement: deliveries.lock_free_due_rows
  text: ", taken_by"
  replacement: ", 0 AS taken_by"
  killers: [deliveries::receivers::each_receiver_gets_an_event_once_although_one_was_down]

- id: S-taken-resumed
  what: "a resumed lease says who has accepted the event"
  statement: deliveries.read_leased_rows
  text: ", taken_by"
  replacement: ", 0 AS taken_by"
  killers: [database::lost_commit::leased_effects_are_recorded_once_after_a_lost_commit]

- id: S-new-events-untried
  what: "a refused event is not new"
  statement: deliveries.find_new_events
  text: " AND attempts = 0"
  replacement: ""
  killers: [deliveries::receivers::a_new_event_does_not_wait_behind_those_that_a_receiver_has_refused]

- id: S-new-events-unpostponed
  what: "an event that waits for a receiver is not new"
  statement: deliveries.find_new_events
  text: " AND last_error IS NULL"
  replacement: ""
  killers: [deliveries::receivers::an_event_that_was_not_sent_uses_no_attempt_and_is_no_longer_new]

- id: S-not-sent-attempt
  what: "an event that was not sent uses no attempt"
  statement: deliveries.postpone_leased_rows
  text: "o.attempts = o.attempts - j.unused_attempts, "
  replacement: ""
  killers: [deliveries::receivers::an_event_that_was_not_sent_uses_no_attempt_and_is_no_longer_new]

- id: S-lease-passes
  what: "a lease says how many passes have had the event"
  statement: deliveries.lock_free_due_rows
  text: "(version + 1) DIV 2"
  replacement: "attempts + 1"
  killers: [deliveries::receivers::an_event_is_given_up_only_after_a_day_and_many_passes]

- id: S-new-events-undelivered
  what: "a delivered event is not new"
  statement: deliveries.find_new_events
  text: "delivered_at IS NULL AND "
  replacement: ""
  killers: [deliveries::receivers::a_lease_of_one_new_event_takes_the_oldest_that_waits]

- id: S-new-events-given-up
  what: "an event that was given up is not new"
  statement: deliveries.find_new_events
  text: " AND given_up_at IS NULL"
  replacement: ""
  killers: [deliveries::receivers::a_lease_of_one_new_event_takes_the_oldest_that_waits]

- id: S-new-events-kind
  what: "an effect is not a new event"
  statement: deliveries.find_new_events
  text: " AND effect_of IS NULL"
  replacement: ""
  killers: [deliveries::receivers::a_lease_of_one_new_event_takes_the_oldest_that_waits]

- id: S-new-events-order
  what: "the oldest new event is first"
  statement: deliveries.find_new_events
  text: "ORDER BY due_at, "
  replacement: "ORDER BY "
  killers: [deliveries::receivers::a_lease_of_one_new_event_takes_the_oldest_that_waits]

- id: S-new-events-due
  what: "a new event that is not due is not leased"
  statement: deliveries.find_new_events
  text: " AND due_at <= CURRENT_TIMESTAMP(6)"
  replacement: ""
  equivalent: "what is due comes first, and the lock that follows asks again, row by row"

- id: S-refused-undelivered
  what: "a delivered event gives no warning"
  statement: events.find_refused
  text: "delivered_at IS NULL AND "
  replacement: ""
  killers: [deliveries::receivers::only_a_waiting_event_in_its_second_pass_counts_as_refused]

- id: S-refused-given-up
  what: "an event that was given up does not wait for a receiver"
  statement: events.find_refused
  text: " AND given_up_at IS NULL"
  replacement: ""
  killers: [deliveries::receivers::only_a_waiting_event_in_its_second_pass_counts_as_refused]

- id: S-refused-kind
  what: "an effect has no receiver"
  statement: events.find_refused
  text: " AND effect_of IS NULL"
  replacement: ""
  killers: [deliveries::receivers::only_a_waiting_event_in_its_second_pass_counts_as_refused]

- id: S-refused-error
  what: "an event without an answer is not a refused one"
  statement: events.find_refused
  text: " AND last_error IS NOT NULL"
  replacement: ""
  killers: [deliveries::receivers::only_a_waiting_event_in_its_second_pass_counts_as_refused]

- id: S-refused-twice
  what: "a single refusal gives no warning"
  statement: events.find_refused
  text: " AND version > 3"
  replacement: ""
  killers: [deliveries::receivers::only_a_waiting_event_in_its_second_pass_counts_as_refused]

- id: S-give-up-lease
  what: "only the lease's holder gives up"
  statement: deliveries.give_up_leased_rows
  text: " AND o.lease_token = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [deliveries::the_holder_of_an_expired_lease_cannot_record_a_result]

- id: S-return-lease
  what: "only the lease's holder returns"
  statement: deliveries.return_leased_rows
  text: " AND o.lease_token = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [deliveries::the_holder_of_an_expired_lease_cannot_record_a_result]

- id: S-deliver-own-lease
  what: "a merge request that is recorded marks only its own lease as delivered"
  statement: deliveries.deliver_leased_row
  text: " AND lease_token = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [settle::record::an_expired_lease_cannot_mark_an_effect_as_delivered]

- id: S-purge-keys-expired
  what: "a key's time is over"
  statement: purge.find_expired_keys
  text: "i.expires_at <= CURRENT_TIMESTAMP(6) AND "
  replacement: ""
  equivalent: "the oldest come first, and the deletion asks again"

- id: S-purge-keys-ended
  what: "a key of a request that has not ended is kept"
  statement: purge.find_expired_keys
  text: " AND o.status IN (3, 4, 6, 7)"
  replacement: ""
  killers: [operate::ops::retention::purge_deletes_nothing_before_its_retention_time]

- id: S-purge-deliveries
  what: "a delivery is kept for seven days"
  statement: purge.find_old_deliveries
  text: " - INTERVAL 7 DAY"
  replacement: ""
  equivalent: "the oldest come first, and the deletion asks again"

- id: S-purge-contents-live
  what: "what a living access rests on is kept"
  statement: purge.find_ended_contents
  text: "b.status IN (4, 6)"
  replacement: "b.status IN (2, 4, 6)"
  killers: [operate::ops::retention::purge_keeps_the_content_of_a_grant_until_its_revoke_is_merged]

- id: S-target-lock
  what: "a target is changed under its lock"
  statement: set_target.lock
  text: " FOR UPDATE"
  replacement: ""
  killers: [operate::ops::targets::a_capacity_set_during_an_admission_has_the_right_seat_count]

- id: S-target-version
  what: "a target is in the version read"
  statement: set_target.update_read_target
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  equivalent: "the row has been held exclusively since it was read"

- id: S-target-seats
  what: "seats are counted from accesses"
  statement: set_target.count_seats
  text: " AND status IN (1, 2, 3, 5)"
  replacement: ""
  killers: [operate::ops::targets::setting_a_capacity_counts_the_used_seats]

- id: S-pause-version
  what: "a partition that is paused is in the version read"
  statement: pause.set_pause_of_read_partition
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  equivalent: "the row has been held exclusively since it was read"

- id: S-partition-version
  what: "a partition that is changed is in the version read"
  statement: set_partition.update_read_partition
  text: " AND version = ?"
  replacement: " AND ? IS NOT NULL"
  equivalent: "the row has been held exclusively since it was read"

- id: R-claim-rows-count
  what: "as many rows as were read"
  file: shared/src/transactions/claim.rs
  within: "CLAIM_WAITING_ROWS, rows, |rows| (rows, batch), Some(EXPECT_CHANGED)"
  text: "Some(EXPECT_CHANGED)"
  replacement: "None"
  killers: [claim::races::a_row_claimed_after_the_read_is_not_taken_again]

- id: R-claim-operations-count
  what: "as many operations as were read"
  file: shared/src/transactions/claim.rs
  within: "MOVE_WAITING_OPERATIONS, operations, |rows| (rows, batch), Some(EXPECT_CHANGED)"
  text: "Some(EXPECT_CHANGED)"
  replacement: "None"
  killers: [claim::races::a_row_of_a_manually_ended_request_is_not_claimed]

- id: R-claim-empty
  what: "an empty round gives the slot back"
  file: shared/src/transactions/claim.rs
  within: "return refuse(nothing_taken); // The rollback"
  text: "refuse(nothing_taken)"
  replacement: "commit(nothing_taken)"
  killers: [claim::a_round_without_requests_creates_no_batch]

- id: R-claim-held-back
  what: "a round that is held back gives the slot back"
  file: shared/src/transactions/claim.rs
  text: "refuse(ClaimOutcome::HeldBack)"
  replacement: "commit(ClaimOutcome::HeldBack)"
  killers: [claim::a_scheduled_round_waits_for_min_requests_or_max_wait]

- id: R-claim-preempted
  what: "a claim that lost a row is rolled back"
  file: shared/src/transactions/claim.rs
  text: "rerun(ClaimOutcome::Preempted)"
  replacement: "commit(ClaimOutcome::Preempted)"
  killers: [claim::races::a_row_claimed_after_the_read_is_not_taken_again]

- id: R-claim-preempted-rerun
  what: "a claim that lost a row is run again"
  file: shared/src/transactions/claim.rs
  text: "rerun(ClaimOutcome::Preempted)"
  replacement: "refuse(ClaimOutcome::Preempted)"
  killers: [claim::races::a_row_claimed_after_the_read_is_not_taken_again]

- id: R-claim-mine
  what: "a duplicate is looked for by token first"
  file: shared/src/transactions/claim.rs
  within: "if let Some(mine) = self.already_claimed(tx).await? {\n            return Ok(mine);"
  text: "self.already_claimed(tx).await?"
  replacement: "None::<ClaimOutcome>"
  killers: [claim::a_redelivered_trigger_returns_its_own_claim]

- id: R-claim-resumed
  what: "a resumed claim looks for its own batch before it judges"
  file: shared/src/transactions/claim.rs
  within: "if tx.is_resumed()\n            && let Some(mine)"
  text: "tx.is_resumed()"
  replacement: "false"
  killers: [database::lost_commit::a_claim_returns_its_own_batch_even_in_a_paused_partition]

- id: R-claim-paused
  what: "a paused partition is not claimed"
  file: shared/src/read/claim/gate.rs
  within: "(Some(pause), _, _) => (None, Some"
  text: "None"
  replacement: "Some(Claimable::Revokes)"
  killers: [access::revokes::a_pause_except_for_revokes_claims_only_revokes]

- id: R-claim-spared
  what: "of a paused partition only revokes are claimed"
  file: shared/src/read/claim/gate.rs
  within: "pause.spares_revokes => (Some(Claimable::Revokes)"
  text: "Claimable::Revokes"
  replacement: "Claimable::All"
  killers: [access::revokes::a_pause_except_for_revokes_claims_only_revokes]

- id: R-claim-frozen
  what: "of a frozen partition only revokes are claimed"
  file: shared/src/read/claim/gate.rs
  within: "Some(frozen), _) => (Some(Claimable::DuringFreeze)"
  text: "Claimable::DuringFreeze"
  replacement: "Claimable::All"
  killers: [claim::freezes::a_claim_takes_only_revokes_from_the_first_to_the_last_second_of_a_window]

- id: S-revoke-urgent
  what: "a revoke of a failed batch is claimed next"
  statement: members.requeue_suspect_claimed_rows
  text: "r.is_urgent = (j.revokes = 1 AND r.retries = 0)"
  replacement: "r.is_urgent = 0"
  killers: [access::revokes::the_next_batch_after_a_failure_has_only_the_revokes]

- id: S-rest-halved
  what: "where half of the suspects landed the others are halved"
  statement: suspects.halve_waiting
  text: "r.peer_limit = ?"
  replacement: "r.peer_limit = IF(? > 0, 1000, 1)"
  killers: [settle::bisect::after_half_of_a_batch_has_landed_the_rest_is_halved]

- id: R-search-ends-alone
  what: "only a request that has failed alone ends its search"
  file: shared/src/transactions/settle/fail.rs
  text: "explains_search && ends.len() == 1"
  replacement: "explains_search"
  killers: [settle::bisect::a_failed_half_does_not_end_the_search]

- id: S-search-ends-whole
  what: "the suspects of all failed batches of the search are cleared"
  statement: suspects.read_failed_batch
  text: "SELECT suspect_of,"
  replacement: "SELECT NULL,"
  killers: [settle::bisect::after_a_request_has_failed_alone_the_other_suspects_wait_as_new_requests]

- id: S-search-ends-count
  what: "the failures of a cleared suspect no longer count"
  statement: suspects.clear_waiting
  text: "waiting.content_attempts = 0, "
  replacement: ""
  killers: [settle::bisect::after_a_request_has_failed_alone_the_other_suspects_wait_as_new_requests]

- id: S-search-keeps-named
  what: "a request that the errors name stays a suspect"
  statement: suspects.read_failed_batch
  text: "named_requests IS NOT NULL"
  replacement: "FALSE"
  killers: [settle::bisect::a_request_that_the_errors_name_is_tried_alone_after_another_has_failed]

- id: S-wish-ends-access
  what: "an access that was taken back too late ends"
  statement: members.move_applied_bindings
  text: "asked.ends_now = 1"
  replacement: "FALSE"
  killers: [access::revokes::a_grant_withdrawn_too_late_is_revoked_automatically]

- id: S-retry-patience
  what: "a failed revoke is tried again after a time that grows"
  statement: expiry.list_failed_revokes
  text: "LEAST(POW(2, LEAST(r.retries, 9)), 360)"
  replacement: "0"
  killers: [access::revokes::a_failed_revoke_is_retried_automatically]

- id: R-exactly
  what: "a write that must change so many rows changes just those"
  file: shared/src/tx.rs
  text: "changed == expected as u64"
  replacement: "true"
  killers: [database::runner::a_wrong_number_of_changed_rows_is_corruption]

- id: R-poisoned
  what: "a transaction takes no further statement after a failed one"
  file: shared/src/tx.rs
  within: "if self.phase == Phase::Failed || self.phase == Phase::Committed {"
  text: "self.phase == Phase::Failed"
  replacement: "false"
  killers: [database::runner::a_transaction_cannot_continue_after_an_ignored_error]

- id: S-batch-lock
  what: "a settling transaction holds the batch from the moment it reads its version"
  statement: batch.lock
  text: " FOR UPDATE"
  replacement: ""
  killers: [scenarios::interleavings::a_progress_note_during_the_last_expulsion_causes_no_corruption]

- id: R-after-commit
  what: "a transaction takes no further statement after its COMMIT"
  file: shared/src/tx.rs
  within: "if self.phase == Phase::Failed || self.phase == Phase::Committed {"
  text: "self.phase == Phase::Committed"
  replacement: "false"
  killers: [database::runner::the_last_statements_stop_at_the_first_failure]

- id: R-last-duplicate
  what: "a duplicate among the last statements is an answer"
  file: shared/src/tx/packets.rs
  within: "Err((_, MysqlError::Server(server))) if server.code == code::DUPLICATE_KEY => {"
  text: "server.code == code::DUPLICATE_KEY"
  replacement: "false"
  killers: [database::runner::the_last_statements_stop_at_the_first_failure]

- id: R-last-unanswered
  what: "whether a transaction was committed is open when the answer of what commits it is lost"
  file: shared/src/tx.rs
  text: "self.may_have_committed()"
  replacement: "false"
  killers: [database::runner::the_last_statements_return_the_real_outcome_after_a_lost_response]

- id: R-alone-is-open
  what: "a statement by itself may have been done when its answer is lost"
  file: shared/src/tx.rs
  within: "(Phase::Committing, Commits::ByItself)"
  text: "Phase::Committing"
  replacement: "Phase::Open"
  killers: [database::runner::a_single_statement_returns_the_real_outcome_after_a_lost_response]

- id: R-alone-is-one
  what: "a transaction of one statement runs no second"
  file: shared/src/tx.rs
  text: "self.statements > 1"
  replacement: "false"
  killers: [database::runner::a_single_statement_returns_the_real_outcome_after_a_lost_response]

- id: R-open-stays-open
  what: "an error after an unanswered COMMIT does not prove that the transaction was undone"
  file: shared/src/store/runner.rs
  within: "(_, Some(why)) => Err(StoreError::CommitUnknown(why))"
  text: "StoreError::CommitUnknown(why)"
  replacement: "StoreError::LockWait"
  killers: [database::runner::a_commit_without_a_response_stays_unknown_after_later_errors]

- id: R-ending-is-open
  what: "a transaction whose time ends while its last statements are under way may be committed"
  file: shared/src/store/runner.rs
  within: "Err(if may_have_committed {"
  text: "may_have_committed"
  replacement: "false"
  killers: [database::runner::a_transaction_that_times_out_during_commit_has_an_unknown_outcome]

- id: R-idle-broken
  what: "what broke one connection is thought to have broken the idle ones"
  file: shared/src/store/runner.rs
  text: "self.close_idle().await;"
  replacement: ""
  killers: [database::runner::a_transaction_succeeds_after_all_idle_connections_were_reset]

- id: R-duplicate-answer
  what: "a duplicate key is an answer"
  file: shared/src/tx.rs
  within: "Err(MysqlError::Server(server)) if server.code == code::DUPLICATE_KEY"
  text: "server.code == code::DUPLICATE_KEY"
  replacement: "false"
  killers: [database::runner::a_transaction_can_commit_after_a_duplicate_key]

- id: R-refuse-rolls-back
  what: "a refusal and a lost race are rolled back"
  file: shared/src/store/runner.rs
  within: "if is_open {\n                    self.roll_back(held).await;"
  text: "self.roll_back(held).await"
  replacement: "{ let _ = mysql_async::prelude::Queryable::query_drop(&mut held.conn, \"COMMIT\").await; self.keep(held) }"
  killers: [database::runner::a_refusal_rolls_back_all_writes, claim::races::a_row_claimed_after_the_read_is_not_taken_again]

- id: R-error-rolls-back
  what: "a failed transaction is rolled back before its connection is used again"
  file: shared/src/store/runner.rs
  within: "Ok(Err(error)) => {\n                self.roll_back(held).await;"
  text: "self.roll_back(held).await"
  replacement: "self.keep(held)"
  killers: [database::runner::a_lock_timeout_writes_nothing_and_keeps_the_connection]

- id: R-undone-reruns
  what: "a deadlock's victim is run again"
  file: shared/src/store/runner.rs
  text: "undone < UNDONE_RERUNS"
  replacement: "false"
  killers: [database::runner::a_deadlock_victim_is_rerun_from_the_start]

- id: R-undone-gives-up
  what: "a transaction is not run again for ever"
  file: shared/src/store/runner.rs
  within: "StoreError::Undone { .. } if undone < UNDONE_RERUNS"
  text: "undone < UNDONE_RERUNS"
  replacement: "true"
  killers: [database::runner::a_repeatedly_undone_transaction_fails_after_five_reruns]

- id: R-broken-reruns
  what: "a transaction whose connection broke is run again"
  file: shared/src/store/runner.rs
  text: "breaks < CONNECTION_RERUNS"
  replacement: "false"
  killers: [database::runner::a_transaction_is_rerun_after_its_connection_is_killed]

- id: R-unknown-resumes
  what: "after a lost COMMIT the transaction is resumed"
  file: shared/src/store/runner.rs
  text: "unanswered = Some(why)"
  replacement: "drop(why)"
  killers: [database::lost_commit::a_batch_succeeds_once_after_a_lost_commit]

- id: R-begin-again
  what: "a connection that died while idle is replaced at BEGIN"
  file: shared/src/store.rs
  within: "if !held.reused {"
  text: "!held.reused"
  replacement: "true"
  equivalent: "the transaction is run again on a fresh connection, a back-off later"

- id: R-transaction-limit
  what: "a transaction ends within its limit"
  file: shared/src/store/runner.rs
  within: "self.run_to_outcome(transaction, started + self.inner.transaction_limit)"
  text: "self.inner.transaction_limit"
  replacement: "Duration::from_secs(3600)"
  killers: [database::runner::a_transaction_over_its_time_limit_loses_its_locks]

- id: R-rows-left-count
  what: "as many rows leave as were read"
  file: shared/src/transactions/settle/members.rs
  within: "let guard = Some(EXPECT_CHANGED)"
  text: "Some(EXPECT_CHANGED)"
  replacement: "None"
  killers: [scenarios::guards_one_by_one::batches::a_row_that_left_the_batch_is_not_changed]

- id: R-operations-moved-count
  what: "as many operations end as were read"
  file: shared/src/transactions/settle/members.rs
  within: "ends.iter().map(operation_row), |rows| (rows, batch.id), Some(EXPECT_CHANGED)"
  text: "Some(EXPECT_CHANGED)"
  replacement: "None"
  killers: [scenarios::guards_one_by_one::batches::a_failing_batch_does_not_overwrite_a_changed_request]

- id: S-kept
  what: "a row that only its batch may change has not changed"
  statement: packet.expect_kept
  text: "ROW_COUNT() <> ?"
  replacement: "? IS NULL"
  killers: [scenarios::guards_one_by_one::batches::a_failing_batch_does_not_overwrite_a_changed_request, scenarios::stale_writes::a_manually_changed_access_is_not_overwritten]

- id: R-requeue-in-place
  what: "a requeued row is reset in place"
  file: shared/src/transactions/settle/members.rs
  text: "matches!(transition(&self.member, self.outcome).0, Rejected | Withdrawn)"
  replacement: "true"
  killers: [settle::after_an_infrastructure_failure_requests_keep_their_place]

- id: R-guard-lost-signature
  what: "only one's own signature is one's own settlement"
  file: shared/src/transactions/settle/batch_row.rs
  text: "row.settled_by.as_deref() == Some(by)"
  replacement: "true"
  killers: [database::lost_commit::a_settlement_reports_that_another_one_was_faster]

- id: R-guard-lost-resumed
  what: "a resumed settlement finds its own signature"
  file: shared/src/transactions/settle/batch_row.rs
  within: "if resumed && row.settled_by"
  text: "resumed"
  replacement: "false"
  killers: [database::lost_commit::a_batch_succeeds_once_after_a_lost_commit]

- id: R-delivery-count
  what: "deliveries that the guard refused are not recorded"
  file: shared/src/transactions/deliveries/record.rs
  within: "Some(_) if changed == 0"
  text: "changed == 0"
  replacement: "false"
  killers: [deliveries::the_holder_of_an_expired_lease_cannot_record_a_result]

- id: R-lease-resumed
  what: "a resumed lease finds its own rows"
  file: shared/src/transactions/deliveries.rs
  text: "tx.is_resumed()"
  replacement: "false"
  killers: [database::lost_commit::leased_effects_are_recorded_once_after_a_lost_commit]

- id: S-seats-uncounted
  what: "a capacity that came meanwhile runs the transaction again"
  statement: seats.pin_uncounted_target
  text: "capacity IS NULL"
  replacement: "TRUE"
  killers: [settle::counts::a_capacity_set_during_a_failure_has_the_right_seat_count]

- id: R-seats-summed
  what: "seats are summed by target"
  file: shared/src/transactions/seats.rs
  text: "*(if to.holds_seat() { taken } else { given_back }) += 1"
  replacement: "*(if to.holds_seat() { taken } else { given_back }) = 1"
  killers: [scenarios::guards_one_by_one::batches::a_failed_batch_frees_all_its_seats_of_a_target]

- id: R-late-count
  what: "as many operations are merged as were read"
  file: shared/src/transactions/settle/reconcile_late_merge.rs
  text: "tx.write(MERGE_READ_OPERATIONS, (json!(rows).to_string(), batch)).await? != chunk.len() as u64"
  replacement: "tx.write(MERGE_READ_OPERATIONS, (json!(rows).to_string(), batch)).await? > chunk.len() as u64"
  killers: [scenarios::guards_one_by_one::batches::a_changed_request_or_access_stops_a_late_merge]

- id: R-withdraw-count
  what: "a row that a round claimed first is not withdrawn"
  file: shared/src/transactions/admit/withdraw.rs
  text: "tx.write(DELETE_WAITING_ROW, (row,)).await? == 0"
  replacement: "tx.write(DELETE_WAITING_ROW, (row,)).await? > 1"
  killers: [scenarios::guards_one_by_one::a_changed_row_stops_a_withdrawal]

- id: R-withdraw-operation-count
  what: "an operation that changed meanwhile is not withdrawn"
  file: shared/src/transactions/admit/withdraw.rs
  text: "tx.write(END_WAITING_OPERATION, (to, code, &self.operation, operation.version)).await? == 0"
  replacement: "tx.write(END_WAITING_OPERATION, (to, code, &self.operation, operation.version)).await? > 1"
  killers: [scenarios::guards_one_by_one::a_changed_row_stops_a_withdrawal]

- id: R-withdraw-resumed
  what: "a resumed withdrawal was its own"
  file: shared/src/transactions/admit/withdraw.rs
  text: "tx.is_resumed()"
  replacement: "false"
  killers: [database::lost_commit::a_request_is_withdrawn_once_after_a_lost_commit]

- id: R-convict-alone
  what: "only a batch of one convicts"
  file: shared/src/transactions/settle/fail.rs
  text: "self.members.grants + self.members.revokes == 1"
  replacement: "self.members.grants + self.members.revokes >= 1"
  killers: [settle::bisect::a_content_failure_of_several_requests_convicts_none]

- id: R-wish-wins
  what: "a wish to withdraw wins over waiting again"
  file: shared/src/transactions/settle/fail.rs
  text: "member.withdraw_requested"
  replacement: "false"
  killers: [settle::wishes::a_request_withdrawn_in_a_failed_batch_is_not_retried]

- id: R-peer-limit
  what: "the peer limit is half of the batch"
  file: crates/model/src/decide/settle/bisect.rs
  text: "members.div_ceil(2) as u64"
  replacement: "members as u64"
  killers: [settle::bisect::a_content_failure_of_several_requests_convicts_none]

- id: R-peer-limit-alone
  what: "a request that has failed too often is tried alone"
  file: crates/model/src/decide/settle/bisect.rs
  text: "attempts >= attempts_max"
  replacement: "false"
  killers: [settle::bisect::a_request_at_its_failure_limit_is_tried_alone]

- id: S-blame-others-first
  what: "the members that the errors do not name go on before the named ones"
  statement: claim.read_last_was_suspects
  text: " OR named_requests IS NOT NULL"
  replacement: ""
  killers: [e2e::failed_jobs::the_others_go_on_with_new_requests_and_the_named_one_fails_alone]

- id: S-blame-cleared-count
  what: "a failure also counts for the members that the errors do not name"
  statement: fail.clear_claimed_rows
  text: ", claimed.content_attempts = claimed.content_attempts + 1"
  replacement: ""
  killers: [e2e::failed_jobs::the_others_go_on_with_new_requests_and_the_named_one_fails_alone]

- id: S-blame-lone-count
  what: "a request that fails alone gets only job_retries more batches"
  statement: fail.count_lone_failure
  text: "claimed.lone_failures + 1"
  replacement: "0"
  killers: [github::journeys::a_status_that_fails_a_single_request_gets_a_second_batch]

- id: S-blame-forget
  what: "forget finds a name in the lines of a failed job"
  statement: forget.rewrite_batch
  text: "failed_job = ?"
  replacement: "failed_job = COALESCE(failed_job, ?)"
  killers: [e2e::failed_jobs::the_others_go_on_with_new_requests_and_the_named_one_fails_alone]

- id: S-blame-lines-off
  what: "log_lines also hides stored lines"
  statement: failed_job.read
  text: "settings.log_lines"
  replacement: "10"
  killers: [e2e::failed_jobs::the_others_go_on_with_new_requests_and_the_named_one_fails_alone]

- id: S-blame-red-noted
  what: "requests that failed on a red target branch go last"
  statement: fail.note_red_target
  text: "claimed.failed_on_red = 1"
  replacement: "claimed.failed_on_red = 0"
  killers: [e2e::red_target::a_repair_passes_the_requests_that_wait_for_the_branch]

- id: S-blame-red-new
  what: "a batch that waits for the target branch gives way only to a newer request"
  statement: red_target.list_last_waiting
  text: " >= "
  replacement: " <> "
  killers: [e2e::red_target::a_repair_passes_the_requests_that_wait_for_the_branch]

- id: S-blame-red-ends
  what: "after a merge, no request waits for the target branch"
  statement: claim.read_last_was_suspects
  text: "status = 3 AND code NOT IN"
  replacement: "COALESCE(code, '') NOT IN"
  killers: [e2e::red_target::a_repair_passes_the_requests_that_wait_for_the_branch]

- id: R-since-each-commit
  what: "if the list of a file fails, each commit of others is compared"
  file: pipeline/src/history/line.rs
  text: "self.changes_in(line, path).await?"
  replacement: "self.changes_in(line, path).await?.or(Some(BTreeSet::new()))"
  killers: [values::costly::reverts::a_revert_counts_also_behind_many_commits]

- id: R-since-of-file
  what: "of many commits, those of the file are compared"
  file: pipeline/src/history/line.rs
  within: "of_file.extend(page.into_iter().map"
  text: "page.into_iter()"
  replacement: "Vec::new().into_iter()"
  killers: [values::costly::reverts::a_revert_counts_also_behind_many_commits]

- id: R-since-full-page
  what: "behind a full page of the file, each commit is compared"
  file: pipeline/src/history/line.rs
  text: "page.len() < PAGE_MIN"
  replacement: "page.len() < PAGE_MIN * 100"
  killers: [values::costly::reverts::a_revert_counts_also_behind_a_full_page_of_its_file]

- id: R-since-fork
  what: "the second merge of a branch has the fork of the first one"
  file: pipeline/src/past/commits.rs
  text: "(*id, brought.fork)"
  replacement: "(*id, position)"
  killers: [values::costly::reverts::a_revert_counts_also_behind_the_second_merge_of_one_branch]

- id: R-since-goes-on
  what: "a search goes on after the end of an invocation"
  file: pipeline/src/forge/timely.rs
  text: "self.forge.note_interruption()"
  replacement: "()"
  killers: [values::costly::long_searches::a_search_of_many_commits_goes_on_in_the_next_invocation]

- id: R-since-halved
  what: "a batch that cannot be checked in time is halved"
  file: pipeline/src/relay/open/start.rs
  within: "attempts > 2 && members"
  text: "attempts > 2"
  replacement: "false"
  killers: [values::costly::long_searches::a_batch_with_too_many_files_for_one_invocation_is_halved_and_blames_nobody]

- id: R-since-gives-up
  what: "a search that never ends is given up"
  file: pipeline/src/history/line.rs
  text: "!self.gives_up"
  replacement: "!self.head.is_empty()"
  killers: [values::costly::long_searches::a_search_that_never_ends_stops_only_its_own_change]

- id: R-since-merges
  what: "a merge is compared also if the list of the file omits it"
  file: pipeline/src/history/line.rs
  text: "hiding.contains(&position)"
  replacement: "hiding.contains(&usize::MAX)"
  killers: [values::costly::reverts::a_merge_that_discards_a_hotfix_is_a_revert]

- id: R-list-cut
  what: "a cut list is continued"
  file: pipeline/src/past/pages.rs
  text: "listed.len() < LISTED_COMMITS_MAX"
  replacement: "listed.len() < usize::MAX"
  killers: [values::costly::reverts::a_branch_from_the_noted_head_hides_no_revert_behind_a_cut_list]

- id: R-list-failed
  what: "the ancestors replace a list that fails"
  file: pipeline/src/past/pages.rs
  text: "self.walk(head, since, usize::MAX, gives_up).await"
  replacement: "Ok(Some(Vec::new()))"
  killers: [sweep::branches::costly::ancestors::a_revert_between_two_reads_stops_a_build_and_is_named]

- id: R-list-root
  what: "a walk that reaches the first commit reads the old side to its end"
  file: pipeline/src/past/pages.rs
  text: "!commit.parents.is_empty()"
  replacement: "!commit.id.is_empty()"
  killers: [sweep::branches::costly::ancestors::the_ancestors_of_an_old_merged_branch_are_not_new]

- id: R-list-gives-up
  what: "a list that never ends is given up"
  file: pipeline/src/past/pages.rs
  text: "self.calls >= SHORT_PAGES_MAX"
  replacement: "self.calls >= SHORT_PAGES_MAX * 100"
  killers: [values::costly::long_searches::a_list_that_never_ends_stops_only_the_change_that_needs_it]

- id: R-list-failing-page
  what: "a page that always fails is given up"
  file: pipeline/src/past/pages.rs
  text: "is_failed_list(&error) || matches!(error, ForgeError::Busy { .. })"
  replacement: "matches!(error, ForgeError::Busy { .. })"
  killers: [values::costly::long_searches::a_page_that_always_fails_stops_only_the_change_that_needs_it]

- id: R-rewritten-search
  what: "the commits after a force-push are searched"
  file: pipeline/src/history/rewritten.rs
  text: "line.len() > 2"
  replacement: "line.len() > 2_000"
  killers: [values::costly::reverts::a_revert_counts_also_after_a_force_push]

- id: R-rewritten-start
  what: "the commits that set the present value again do not count"
  file: pipeline/src/history/rewritten.rs
  text: "self.replaced(&line[position], path, change).await?.as_ref() == Some(&present)"
  replacement: "!present.is_null()"
  killers: [values::costly::reverts::a_force_push_that_repeats_older_commits_rejects_no_change]

- id: R-rewritten-copy
  what: "a rebased revert does not count again"
  file: pipeline/src/history/rewritten.rs
  text: "commit.message == copy.message"
  replacement: "commit.id == copy.id"
  killers: [values::costly::reverts::a_force_push_that_repeats_older_commits_rejects_no_change]

- id: R-rewritten-step
  what: "a commit with other values is no copy"
  file: pipeline/src/history/rewritten.rs
  text: "self.is_same_step([before, &original.id], [before_copy, id], path, change).await?"
  replacement: "before != before_copy || !id.is_empty()"
  killers: [values::costly::reverts::a_revert_after_a_force_push_counts_also_with_the_message_of_a_removed_commit]

- id: R-rewritten-below
  what: "the search goes on below a copy"
  file: pipeline/src/history/rewritten.rs
  text: "line.len() < 2"
  replacement: "line.len() < 2_000"
  killers: [values::costly::reverts::a_revert_counts_also_below_the_copies_of_a_rebase]

- id: R-away-followed
  what: "a file is followed to a path that no stored move has"
  file: pipeline/src/history/away.rs
  text: "file.after.as_ref() == Some(&blob)"
  replacement: "file.path == blob"
  killers: [sweep::branches::costly::ancestors::only_a_revert_of_its_key_stops_a_build_while_the_file_has_another_name]

- id: R-away-compared
  what: "each commit is compared while the file is away"
  file: pipeline/src/history/away.rs
  text: "!is_away && !may_leave"
  replacement: "!may_leave || is_away && position == 0"
  killers: [values::costly::reverts::a_revert_at_another_path_counts_also_if_the_list_of_the_file_has_only_the_renames]

- id: R-away-edited
  what: "a rename with an edit is followed within a move"
  file: pipeline/src/history/away.rs
  text: "paths.is_empty() && is_within_move"
  replacement: "path.is_empty()"
  killers: [sweep::branches::costly::ancestors::only_a_revert_of_its_key_stops_a_build_while_the_file_has_another_name]

- id: R-away-swapped-back
  what: "a build lands after two swaps"
  file: pipeline/src/relay/old_paths/taken.rs
  text: "moved.from == mark.path"
  replacement: "moved.from.is_empty()"
  killers: [values::recording::costly::replaced_files::a_swap_and_its_return_stop_a_build_only_with_a_revert]

- id: R-away-between-swaps
  what: "only the moves after the admission count"
  file: pipeline/src/relay/old_paths/taken.rs
  text: "was_sent_before(head, mark, moved, gives_up).await?"
  replacement: "Some(gives_up || moved.id > 0)"
  killers: [values::recording::costly::replaced_files::a_build_that_is_sent_between_two_swaps_does_not_land_in_the_other_file]

- id: R-rewritten-once
  what: "a removed commit has only one copy"
  file: pipeline/src/history/rewritten.rs
  text: "removed.swap_remove(original)"
  replacement: "removed[original].clone()"
  killers: [values::costly::reverts::a_revert_counts_also_below_the_copies_of_a_rebase]

- id: R-move-old-path
  what: "an edit at the old path counts within a move of several commits"
  file: pipeline/src/history/moved.rs
  text: "is_own(from, after)"
  replacement: "is_own(from, read)"
  killers: [sweep::branches::costly::ancestors::a_revert_between_the_copy_and_the_deletion_of_a_file_stops_a_build]

- id: R-move-new-path
  what: "an edit at the new path counts within a move of several commits"
  file: pipeline/src/history/moved.rs
  text: "is_own(found, before)"
  replacement: "is_own(found, read)"
  killers: [values::recording::costly::replaced_files::a_swap_and_its_return_stop_a_build_only_with_a_revert]

- id: R-move-other-file
  what: "the other file of a swap does not count"
  file: pipeline/src/history/moved.rs
  text: "Some(id) != self.contents.id(other, path)"
  replacement: "id != other"
  killers: [values::recording::costly::replaced_files::a_swap_and_its_return_stop_a_build_only_with_a_revert]

- id: R-since-empty-list
  what: "an empty list of a file that exists does not count as complete"
  file: pipeline/src/history/line.rs
  text: "listed_path == path"
  replacement: "listed_path.is_empty()"
  killers: [values::costly::reverts::a_revert_counts_also_behind_many_commits]

- id: R-list-between-swaps
  what: "a file does not count as moved back if the search is given up"
  file: pipeline/src/relay/old_paths/taken.rs
  text: "break"
  replacement: "return Ok(true)"
  killers: [values::costly::long_searches::a_page_that_always_fails_lets_no_build_land_after_a_second_swap]

- id: R-list-taken-path
  what: "a build whose path has another file is rejected if the search is given up"
  file: pipeline/src/relay/old_paths.rs
  within: "&at_taken, scope.gives_up"
  text: "scope.gives_up"
  replacement: "false"
  killers: [values::costly::long_searches::a_page_that_always_fails_lets_no_build_land_in_another_file]

- id: R-since-time-to-disarm
  what: "a comparison leaves time to cancel the auto-merge"
  file: pipeline/src/settlement/deciding.rs
  within: "&relay.with_calls_until(deadline), batch"
  text: "relay.with_calls_until(deadline)"
  replacement: "relay.until(deadline)"
  killers: [values::costly::long_searches::a_comparison_that_outlasts_its_settlement_cancels_the_auto_merge]

- id: R-since-pull
  what: "the message of a merge says which parent was the branch"
  file: pipeline/src/past/commits.rs
  text: "merges_branch(&commit.message, branch)"
  replacement: "merges_branch(&commit.message, &branch[1..])"
  killers: [values::costly::reverts::the_message_of_a_merge_says_which_parent_was_the_branch]

- id: R-since-second-parent
  what: "the list of a file can omit the target branch behind a `git pull`"
  file: pipeline/src/history/line.rs
  text: "first != line[position + 1]"
  replacement: "first.is_empty()"
  killers: [values::costly::reverts::a_revert_counts_also_if_the_list_of_its_file_omits_it]

- id: R-since-plain-merge
  what: "a merge that keeps the file needs no long search"
  file: pipeline/src/history/line.rs
  text: "self.blob(&line[position], path).await? != self.blob(&first, path).await?"
  replacement: "!path.is_empty()"
  killers: [values::costly::reverts::the_merge_of_an_old_branch_with_other_files_needs_no_long_search]

- id: R-late-missing
  what: "a late merge does not merge a member whose change it lacks"
  file: shared/src/transactions/settle/reconcile_late_merge.rs
  text: "!self.missing.contains(&member.operation)"
  replacement: "!self.missing[..0].contains(&member.operation)"
  killers: [sweep::branches::costly::late_merges::a_late_merge_with_another_value_merges_only_the_requests_that_it_brings]

- id: R-since-dates
  what: "a list of the file that is out of order does not count"
  file: pipeline/src/history/line.rs
  within: "if is_out_of_order ||"
  text: "is_out_of_order"
  replacement: "false"
  killers: [values::costly::reverts::a_revert_in_a_copied_file_counts_also_behind_a_commit_with_an_old_date]

- id: R-since-disarm
  what: "a batch that may not fit loses its auto-merge"
  file: pipeline/src/settlement/waiting.rs
  within: "(must_not_merge ||"
  text: "must_not_merge"
  replacement: "false"
  killers: [scenarios::costly::open_batches::a_push_cancels_the_auto_merge_while_the_forge_lists_no_commits]

- id: R-since-outdated
  what: "a batch that no longer fits the branch is made again"
  file: crates/model/src/decide/settle/settlement.rs
  text: "asked.start != Some(Start::Fits)"
  replacement: "false"
  killers: [scenarios::costly::open_batches::a_person_who_is_added_by_hand_too_gets_one_entry]

- id: R-since-shared-files
  what: "the shared comparison passes only a batch whose files are the same"
  file: pipeline/src/settlement/start/paths.rs
  text: "self.entry(one, path) == self.entry(other, path)"
  replacement: "self.entry(one, path) == self.entry(other, path) || true"
  killers: [operate::ops::costly::folders::comparisons::only_the_batches_whose_value_came_back_or_whose_file_has_moved_are_made_again]

- id: R-since-shared-came-back
  what: "the shared comparison reads each new commit for a batch with values"
  file: pipeline/src/settlement/start/untouched.rs
  text: "change.sets_values()"
  replacement: "change.sets_values() && false"
  killers: [operate::ops::costly::folders::comparisons::only_the_batches_whose_value_came_back_or_whose_file_has_moved_are_made_again]

- id: R-since-shared-head
  what: "the shared comparison uses the stored commits only if they end at the head"
  file: pipeline/src/settlement/start/untouched.rs
  text: "stored.first()?.0 != head"
  replacement: "head.is_empty()"
  killers: [operate::ops::costly::folders::comparisons::a_commit_that_the_reader_has_not_stored_counts]

- id: R-since-values
  what: "the keys of an open batch are untouched"
  file: crates/model/src/decide/settle/fit.rs
  text: "has_same_values(members, start, head)"
  replacement: "true"
  killers: [contract::reviewers::an_update_of_the_branch_hides_no_commit_to_the_key]

- id: R-since-entries
  what: "the entries of an open batch are untouched"
  file: crates/model/src/decide/settle/fit.rs
  text: "has_same_entries(places, members, start, head)"
  replacement: "true"
  killers: [scenarios::costly::open_batches::another_entry_of_the_person_also_stops_a_grant_with_its_own_change]

- id: R-since-merged-text
  what: "the merged text is valid"
  file: crates/model/src/decide/settle/fit.rs
  text: "survives_merge(file, &again, start, head)"
  replacement: "true"
  killers: [scenarios::costly::open_batches::a_list_that_a_person_has_created_too_is_not_created_twice]

- id: R-since-own-merge
  what: "Muster compares the batch directly before its own merge"
  file: pipeline/src/relay/own_merge.rs
  text: "self.is_outdated(batch).await?"
  replacement: "false"
  killers: [contract::reviewers::muster_does_not_merge_into_a_file_that_has_moved]

- id: R-since-revoke-round
  what: "a revoke of a grant in a batch starts a round"
  file: shared/src/transactions/admit/decide.rs
  text: "grant.is_in_batch()"
  replacement: "false"
  killers: [scenarios::costly::open_batches::a_revoke_takes_its_grant_out_of_the_open_batch]

- id: S-since-revoke
  what: "a grant that a revoke has overtaken stops its batch"
  statement: corrections.read_active_batch
  text: "request.withdraw_requested_at IS NOT NULL"
  replacement: "FALSE"
  killers: [scenarios::costly::open_batches::a_revoke_takes_its_grant_out_of_the_open_batch]

- id: S-since-start
  what: "the batch still has the start commit that was compared"
  statement: note_look.set_fit_of_compared_batch
  text: " AND start_sha = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [scenarios::costly::open_batches::the_entry_of_another_person_keeps_the_merge_request_and_is_compared_once]

- id: R-convictions-window
  what: "a larger setting of convictions reads more batches"
  file: shared/src/read/claim/failures.rs
  text: "(convictions * BATCHES_FOR_CONVICTION).max(BATCHES_MIN)"
  replacement: "(convictions * BATCHES_FOR_CONVICTION).min(BATCHES_MIN)"
  killers: [values::costly::returning::a_large_setting_of_convictions_counts_a_failure_before_200_other_batches]

- id: S-waits-without-limit
  what: "no limit runs while people or the target branch are waited for"
  statement: batch.read_batch
  text: "WHEN b.step IN ("
  replacement: "WHEN FALSE AND b.step IN ("
  killers: [e2e::verdicts::the_time_limits_restart_after_the_approval]

- id: R-merged-content
  what: "other content on the target is no success"
  file: crates/model/src/decide/settle/settlement.rs
  within: "Next::Wait,\n        Some(OnTarget::OtherContent) => Next::Block { code: MERGED_OTHER_CONTENT }"
  text: "Next::Block { code: MERGED_OTHER_CONTENT }"
  replacement: "Next::Succeed"
  killers: [scenarios::journeys::a_merge_with_other_content_blocks_the_batch_and_partition, settle::settlement_table::the_document_shows_every_cell_as_it_is_decided]

- id: R-recorded-begin-fail
  what: "what is in the audit already is no obstacle"
  file: shared/src/transactions/settle/begin_fail.rs
  text: "tx.record_once(RECORD_AUDIT, audit).await"
  replacement: "tx.write_exactly(1, RECORD_AUDIT, audit).await"
  killers: [settle::already_recorded::a_rerun_command_writes_no_second_audit_record]

- id: R-recorded-withdraw
  what: "what is in the audit already is no obstacle"
  file: shared/src/transactions/admit/withdraw.rs
  text: "tx.record_once(INSERT_AUDIT, (key, action, &self.actor, &operation.partition, &self.operation, before, after)).await"
  replacement: "tx.write_exactly(1, INSERT_AUDIT, (key, action, &self.actor, &operation.partition, &self.operation, before, after)).await"
  killers: [settle::already_recorded::a_rerun_command_writes_no_second_audit_record]

- id: R-recorded-close
  what: "what is in the audit already is no obstacle"
  file: shared/src/transactions/settle/close_failed.rs
  text: "tx.record_once(INSERT_AUDIT, audit).await"
  replacement: "tx.write_exactly(1, INSERT_AUDIT, audit).await"
  killers: [settle::already_recorded::a_rerun_command_writes_no_second_audit_record]

- id: R-recorded-late
  what: "what is in the audit already is no obstacle"
  file: shared/src/transactions/settle/reconcile_late_merge.rs
  text: "tx.record_once(INSERT_AUDIT, audit).await"
  replacement: "tx.write_exactly(1, INSERT_AUDIT, audit).await"
  killers: [settle::already_recorded::a_rerun_command_writes_no_second_audit_record]

- id: R-recorded-command
  what: "what is in the audit already is no obstacle"
  file: shared/src/transactions/command.rs
  text: "tx.record_once(RECORD_COMMAND, row).await"
  replacement: "tx.write_exactly(1, RECORD_COMMAND, row).await"
  killers: [settle::already_recorded::a_rerun_command_writes_no_second_audit_record]

- id: R-chunks-claim
  what: "a claim's rows are written by chunks"
  file: shared/src/packet.rs
  within: "Vec::from_iter(items).chunks(CHUNK)"
  text: "CHUNK"
  replacement: "1"
  killers: [claim::the_statements_of_a_claim_grow_with_chunks_not_requests]

- id: R-chunks-settlement
  what: "a settlement's rows are written by chunks"
  file: shared/src/transactions/settle/members/bindings.rs
  text: "moving.chunks(CHUNK)"
  replacement: "moving.chunks(1)"
  killers: [settle::counts::the_statements_of_a_settlement_grow_with_chunks_not_requests]

- id: S-counter-lock
  what: "the counter's row is locked"
  statement: counters.lock_counter
  text: " FOR UPDATE"
  replacement: ""
  killers: [database::hot_row_library::a_group_locks_its_counter_from_the_read_to_the_write]

- id: S-counter-as-read
  what: "the counter is set only as it was read"
  statement: counters.set_read_counter
  text: " AND value = ? AND sequence = ?"
  replacement: " AND ? IS NOT NULL AND ? IS NOT NULL"
  equivalent: "this transaction has held the row's lock since it read it"

- id: R-looks-first
  what: "after a duplicate the group looks for what was applied before"
  file: shared/src/hot_row/merge.rs
  text: "self.looks_first.load(Ordering::Relaxed)"
  replacement: "false"
  killers: [database::hot_row::an_operation_id_sent_by_eight_processes_is_applied_once]

- id: R-id-reused
  what: "another operation under a known id is refused"
  file: shared/src/hot_row/counters.rs
  text: "earlier.delta == *delta"
  replacement: "true"
  killers: [database::hot_row::an_operation_id_sent_by_eight_processes_is_applied_once]

- id: S-counter-bounds
  what: "an operation alone is applied only within the bounds"
  statement: counters.add_within_bounds
  text: "CAST(value AS DECIMAL(20)) + ? BETWEEN low AND high"
  replacement: "? IS NOT NULL"
  killers: [database::hot_row_library::a_counter_keeps_its_bounds_and_a_record_of_each_operation]

- id: S-counter-logged
  what: "an operation alone is applied only if it is logged"
  statement: counters.add_within_bounds
  text: "ROW_COUNT() = 1"
  replacement: "TRUE"
  killers: [database::hot_row_library::an_operation_is_logged_if_its_counter_is_created_during_it]

- id: R-refused-is-halved
  what: "what the database refuses is found by halving"
  file: shared/src/hot_row/merger.rs
  text: "part.len() > 1 && why.as_ref().is_none_or(|why| matches!(**why, StoreError::Refused { .. }))"
  replacement: "false"
  killers: [database::hot_row::a_refused_operation_does_not_affect_its_group]

- id: R-claim-same-place
  what: "two edits of one place are in no round together"
  file: crates/model/src/decide/claim/reserved.rs
  text: "edits.iter().any(|edit| places.touches(edit))"
  replacement: "false"
  killers: [e2e::shared_files::edits_of_the_same_position_land_in_separate_batches]

- id: R-render-base-missing
  what: "a file that others wrote is replaced only by who names its content"
  file: crates/model/src/decide/claim/render/misfit.rs
  text: "file.content.is_none() || is_written(file, found)"
  replacement: "true"
  killers: [e2e::shared_files::a_whole_file_without_a_base_does_not_replace_an_existing_file]

- id: R-undo-as-written
  what: "a revoke deletes a file only as its grant wrote it"
  file: crates/model/src/request/undo.rs
  text: "Some(Base::Written(blob_id(content)))"
  replacement: "None"
  killers: [e2e::shared_files::undoing::an_expired_access_does_not_delete_a_changed_file]

- id: R-landed-missing
  what: "a member whose change is not on the branch is not MERGED"
  file: shared/src/transactions/settle/succeed.rs
  text: "one.operation == member.operation"
  replacement: "false"
  killers: [e2e::shared_files::accepting::a_file_changed_by_the_merge_fails_only_its_own_request]

- id: R-conflict-at-once
  what: "what a push has left behind is rendered again at once"
  file: shared/src/transactions/settle/fail.rs
  text: "((is_outdated || is_too_slow) && waits)"
  replacement: "false"
  killers: [e2e::shared_files::others::a_manually_removed_entry_stays_removed_after_a_conflict]

- id: R-edits-whole-after
  what: "a whole file is in no round with an earlier edit of it"
  file: crates/model/src/decide/claim/reserved.rs
  text: "self.whole.touches(&touched.path) || self.edited.touches(&touched.path)"
  replacement: "self.whole.touches(&touched.path)"
  killers: [e2e::shared_files::a_whole_file_and_its_edits_land_in_separate_batches]

- id: R-edits-whole-before
  what: "an edit is in no round with an earlier write of its whole file"
  file: crates/model/src/decide/claim/reserved.rs
  within: "if self.whole.touches(&touched.path) {"
  text: "self.whole.touches(&touched.path)"
  replacement: "false"
  killers: [e2e::shared_files::a_whole_file_and_its_edits_land_in_separate_batches]

- id: R-edits-landed
  what: "an entry that the merge left out is not taken for done"
  file: crates/model/src/decide/settle/landed.rs
  text: "!outcome.as_ref().is_ok_and(|result| !result.changed)"
  replacement: "false"
  killers: [e2e::shared_files::accepting::a_manual_merge_without_the_entry_does_not_count_as_merged]

- id: R-edits-base
  what: "a whole file is written only over the content that its base names"
  file: crates/model/src/decide/claim/render/misfit.rs
  text: "found.sha256.as_ref() == Some(expected)"
  replacement: "true"
  killers: [e2e::shared_files::a_second_whole_file_with_an_outdated_base_is_refused]

- id: R-edits-base-written
  what: "a file goes with its access only as the grant wrote it"
  file: crates/model/src/decide/claim/render/misfit.rs
  text: "has_id(found, expected) || is_written(file, found)"
  replacement: "true"
  killers: [e2e::shared_files::undoing::an_expired_access_does_not_delete_a_changed_file]

- id: R-edits-undo-was
  what: "a revoke puts a value back only over what its grant set"
  file: crates/model/src/request/undo.rs
  text: "(Action::Set(old.clone()), Some(Some(new.clone())))"
  replacement: "(Action::Set(old.clone()), None)"
  killers: [e2e::shared_files::undoing::a_revoke_does_not_overwrite_a_manually_set_value]

- id: R-edits-undo-create
  what: "a revoke makes the TOML tables again that went with what its grant took away"
  file: crates/edits/src/change.rs
  text: "around.may_vanish && removes"
  replacement: "false"
  killers: [e2e::shared_files::undoing::a_revoke_restores_a_toml_table_that_the_grant_removed]

- id: R-edits-was
  what: "an edit changes only the value that it expects"
  file: crates/edits/src/change.rs
  text: "read(found.and_then(some).as_ref()) == read(was.as_ref())"
  replacement: "true"
  killers: [e2e::shared_files::undoing::a_revoke_does_not_overwrite_a_manually_set_value]

- id: S-chain-offboarded
  what: "an offboard ends the access that a grant in a batch requires"
  statement: accesses.read_newer_offboard
  text: "o.is_offboard = 1"
  replacement: "o.is_offboard = 0"
  killers: [places::e2e::chains::an_offboard_also_ends_the_access_that_a_grant_in_a_batch_requires]

- id: R-edits-read-back
  what: "a file that would say something else is not committed"
  file: crates/edits/src/syntax.rs
  text: "verify::check(wanted, &reads_back, before)"
  replacement: "Ok::<(), String>(())"
  killers: [e2e::shared_files::refused::a_file_that_cannot_be_edited_rejects_only_its_own_request]

- id: R-edits-idle
  what: "a revoke that found nothing to take away has a message that says so"
  file: shared/src/transactions/settle/succeed.rs
  text: "if member.idle.is_some() { Some(ALREADY_APPLIED) } else { self.code }"
  replacement: "self.code"
  killers: [e2e::shared_files::undoing::a_revoke_in_a_larger_batch_reports_a_missing_entry]

- id: S-accesses-merged
  what: "an access whose grant never merged is not listed"
  statement: access_list.of_all
  text: " AND granted.status = 3"
  replacement: ""
  killers: [e2e::changes::ended::an_access_whose_grant_never_merged_is_revoked_before_the_next_grant]

- id: S-accesses-caller-of-target
  what: "nor where a target is named"
  statement: access_list.of_target
  text: " OR JSON_CONTAINS(?, JSON_QUOTE(binding.subject_id)) OR granted.requested_by = ?"
  replacement: " OR ? IS NOT NULL OR ? IS NOT NULL"
  killers: [access::accesses::callers_see_their_own_accesses_and_those_they_requested]

- id: S-accesses-caller-of-subject
  what: "nor where a person is named"
  statement: access_list.of_subject
  text: " OR JSON_CONTAINS(?, JSON_QUOTE(binding.subject_id)) OR granted.requested_by = ?"
  replacement: " OR ? IS NOT NULL OR ? IS NOT NULL"
  killers: [access::accesses::callers_see_their_own_accesses_and_those_they_requested]

- id: S-accesses-caller-then
  what: "nor those of an earlier moment"
  statement: access_list.at_of_keys
  text: " OR JSON_CONTAINS(?, JSON_QUOTE(binding.subject_id)) OR granted.requested_by = ?"
  replacement: " OR ? IS NOT NULL OR ? IS NOT NULL"
  killers: [access::accesses::the_history_shows_who_had_access_at_a_given_time]

- id: S-accesses-ended
  what: "an access that has ended is not listed"
  statement: access_list.of_target
  text: " AND binding.status NOT IN (4, 6)"
  replacement: ""
  killers: [access::accesses::an_access_is_listed_until_its_revoke_is_merged]

- id: S-accesses-ended-then
  what: "nor one that had ended by then"
  statement: access_list.at_of_target
  text: " AND moved.to_status NOT IN (1, 4, 6)"
  replacement: ""
  killers: [access::accesses::the_history_shows_who_had_access_at_a_given_time]

- id: S-accesses-failed-grant-then
  what: "nor one whose grant had failed"
  statement: access_list.at_of_target
  text: "ended.id < moved.id"
  replacement: "FALSE"
  killers: [access::accesses::a_failed_grant_is_not_listed_as_an_access]

- id: S-accesses-period-ended
  what: "an access that had ended before a period is not listed for it"
  statement: access_list.during_of_target
  text: "ended.at IS NULL OR ended.at > ?"
  replacement: "? IS NOT NULL"
  killers: [access::accesses::periods::a_period_has_each_role_that_overlaps_it]

- id: S-accesses-period-caller
  what: "a period has the accesses that the caller has requested"
  statement: access_list.during_of_keys
  text: " OR JSON_CONTAINS(?, JSON_QUOTE(binding.subject_id)) OR granted.requested_by = ?"
  replacement: " OR ? IS NULL OR ? IS NULL"
  killers: [access::accesses::periods::a_page_can_end_among_the_roles_of_one_access]

- id: S-accesses-moment
  what: "what came later is not looked at"
  statement: access_list.at_of_target
  text: " AND earlier.at <= ?"
  replacement: " AND ? IS NOT NULL"
  killers: [access::accesses::the_history_shows_who_had_access_at_a_given_time]

- id: S-forget-live
  what: "the person has no access"
  statement: forget.find_live_accesses
  text: "b.status NOT IN (4, 6)"
  replacement: "b.status = 0"
  killers: [operate::ops::costly::forgetting::forget_is_refused_while_the_name_is_in_use]

- id: S-forget-open
  what: "no request of the person is under way"
  statement: forget.find_open_requests
  text: "status IN (1, 2)"
  replacement: "status = 0"
  killers: [operate::ops::costly::forgetting::forget_is_refused_while_the_name_is_in_use]

- id: S-forget-undelivered
  what: "nothing about the person is still to be delivered"
  statement: forget.find_undelivered
  text: "outbox.delivered_at IS NULL AND outbox.given_up_at IS NULL"
  replacement: "FALSE"
  killers: [operate::ops::costly::forgetting::forget_is_refused_while_the_name_is_in_use]

- id: S-forget-lock
  what: "an admission that holds the name is waited for"
  statement: forget.lock_name
  text: " FOR UPDATE"
  replacement: ""
  killers: [operate::ops::costly::forgetting::a_running_admission_stops_a_forget_action]

- id: S-admit-remembered-lock
  what: "an admission holds the names of its persons"
  statement: admit.hold_spellings
  text: "VALUES (1,"
  replacement: "VALUES (2,"
  killers: [operate::ops::costly::forgetting::a_running_admission_stops_a_forget_action]

- id: S-admit-remembered
  what: "no access begins of a person who is being forgotten"
  statement: admit.expect_remembered_subjects
  text: "COUNT(*) = 0"
  replacement: "COUNT(*) >= 0"
  killers: [operate::ops::costly::forgetting::a_grant_during_forget_is_admitted_only_afterwards]

- id: S-recover-remembered
  what: "no rejected request of a person who is being forgotten waits again"
  statement: recover.hold_remembered_subject
  text: " AND forgotten_as IS NULL"
  replacement: ""
  killers: [operate::ops::costly::forgetting::a_rejected_request_is_not_reopened_during_forget]

- id: S-forget-marked
  what: "rows are changed only while the name is marked"
  statement: forget.expect_mark
  text: "COUNT(*) = 1"
  replacement: "COUNT(*) >= 0"
  killers: [operate::ops::costly::forgetting::a_delayed_part_of_forget_does_not_change_new_rows]

- id: S-forget-requester
  what: "a requester who calls meanwhile keeps the requests of that time"
  statement: forget.rewrite_operation
  text: "IF(EXISTS"
  replacement: "IF(NOT EXISTS"
  killers: [operate::ops::costly::forgetting::a_request_sent_during_forget_keeps_its_requester]

- id: S-admit-count-limited
  what: "the waiting requests of a caller with a limit are counted"
  statement: admit.read_backlogs
  text: "turns.is_limited = 0 OR"
  replacement: "TRUE OR"
  killers: [scenarios::neighbours::turns::a_withdrawn_request_does_not_count_for_the_limit]

- id: S-admit-count-unlimited
  what: "the waiting requests of a caller without a limit are not counted"
  statement: admit.read_backlogs
  text: "turns.is_limited = 0 OR "
  replacement: ""
  killers: [database::costly::growth::waiting_requests_are_counted_only_for_a_caller_with_a_limit]

- id: S-pause-past
  what: "the end of a pause is in the future"
  statement: pause.is_past
  text: "<= CURRENT_TIMESTAMP(6)"
  replacement: "IS NULL"
  killers: [operate::ops::partitions::a_paused_partition_claims_nothing_until_it_is_resumed]

- id: R-doctor-row-count
  what: "the doctor compares the count of changed rows in a packet"
  file: shared/src/read/operate/doctor.rs
  text: "tx.together(trip).await?.take(changed)? != [1]"
  replacement: "false"
  killers: [operate::ops::doctoring::the_doctor_finds_a_proxy_that_loses_the_count_of_changed_rows]

- id: S-doctor-probe
  what: "the probe of the doctor matches a row without a change"
  statement: doctor.change_nothing
  text: "state = 1"
  replacement: "detail = 'probed'"
  killers: [operate::ops::doctoring::the_doctor_checks_the_forge_and_writes_nothing]

- id: S-counter-exists
  what: "a counter that exists is not created again"
  statement: counters.insert_absent_counter
  text: "INSERT INTO"
  replacement: "REPLACE INTO"
  killers: [database::hot_row_library::a_counter_is_created_once]

- id: R-purge-dated-dry-run
  what: "a dry run keeps old keys and events"
  file: shared/src/transactions/sweep/purge.rs
  within: "decide(dated(tx).await?, self.dry_run)"
  text: "self.dry_run"
  replacement: "false"
  killers: [operate::ops::retention::a_dry_run_of_purge_removes_nothing]

- id: R-purge-contents-dry-run
  what: "a dry run keeps old contents"
  file: shared/src/transactions/sweep/purge.rs
  within: "decide(contents_after(tx, after, WINDOW).await?, self.dry_run)"
  text: "self.dry_run"
  replacement: "false"
  killers: [operate::ops::retention::a_dry_run_of_purge_removes_nothing]

- id: R-tally-new-key
  what: "forget knows a row whose key has got a pseudonym"
  file: shared/src/transactions/access/forget/tables.rs
  text: 'found.tally.remember(table.name, key(table, &names, &values))'
  replacement: 'false'
  killers: [operate::ops::costly::forgetting::forget_and_its_dry_run_count_each_changed_row_once]

- id: R-end-forgetting-own
  what: "a call ends only its own forgetting"
  file: shared/src/transactions/access/forget.rs
  text: "pseudonym == self.pseudonym"
  replacement: "!pseudonym.is_empty()"
  killers: [operate::ops::costly::forgetting::only_its_own_pseudonym_ends_a_forgetting]

- id: R-end-proposal-late
  what: "a proposal expires only after its deadline"
  file: shared/src/transactions/admit/proposals/end.rs
  text: "!proposal.is_late"
  replacement: "false"
  killers: [admit::approvals::ending::a_late_approval_fails_before_any_sweep]

- id: R-record-lease-lost
  what: "a relay learns that it has lost its lease"
  file: shared/src/transactions/deliveries/record.rs
  text: "changed == 0"
  replacement: "false"
  killers: [deliveries::the_holder_of_an_expired_lease_cannot_record_a_result]

- id: R-record-command
  what: "a recorded command is in the audit"
  file: shared/src/transactions/operate/record_command.rs
  text: "self.command.conclude_unguarded(tx, &self.concerns, self.change.clone()).await"
  replacement: "Command { dry_run: true, ..self.command.clone() }.conclude_unguarded(tx, &self.concerns, self.change.clone()).await"
  killers: [settle::already_recorded::a_command_is_recorded_once]

- id: R-commanded-refusal
  what: "the operator gets the refusal of the ordered transaction"
  file: shared/src/transactions/operate/commanded.rs
  text: "CommandOutcome::Refused(outcome)"
  replacement: "{ drop(outcome); CommandOutcome::Preempted }"
  killers: [operate::ops::requests::a_waiting_request_is_withdrawn_once]

- id: R-late-second-closed
  what: "a late runner closes the second merge request that it has opened"
  file: pipeline/src/relay/open/stop.rs
  text: "stored != Some(iid)"
  replacement: "stored.is_none()"
  killers: [gitlab::squashing::a_second_merge_request_of_a_late_runner_is_closed_at_once]

- id: R-late-branch-deleted
  what: "a late runner deletes the branch that it has made again"
  file: pipeline/src/relay/open.rs
  within: "Some(now) if !now.status.is_active()"
  text: "!now.status.is_active()"
  replacement: "false"
  killers: [github::deleted_branches::a_branch_that_a_late_runner_makes_again_gets_no_pull_request_and_is_deleted]

- id: R-late-squash-named
  what: "the last look at a failed batch uses the commit that its merge request names"
  file: pipeline/src/branch/late_merges.rs
  text: "facts.as_ref()"
  replacement: "facts.as_ref().filter(|_| false)"
  killers: [gitlab::squashing::a_persons_squash_of_a_failed_batch_is_recorded_without_a_webhook]

- id: S-look-note-running
  what: "only a running batch gets a note"
  statement: note_look.set_note_of_running_batch
  text: " AND status = 1"
  replacement: ""
  killers: [contract::github::an_objection_stops_the_merge_and_why_names_the_reviewer]

- id: S-objectors-of-active-batch
  what: "the objectors of an ended batch stay"
  statement: note_look.set_objectors_of_active_batch
  text: " AND status IN (1, 4)"
  replacement: ""
  killers: [contract::github::an_objection_outlives_a_withdrawal_and_a_requeue]

- id: S-objection-of-earlier-batch
  what: "an objection holds the later batches of the same requests"
  statement: objectors.list_of_members
  text: "earlier.objectors IS NOT NULL"
  replacement: "FALSE"
  killers: [contract::github::an_objection_outlives_a_withdrawal_and_a_requeue]

- id: S-objection-of-replaced-request
  what: "a request inherits the objections to all requests that it has replaced"
  statement: objectors.list_of_replaced
  text: "replaced.superseded_by = asked.operation_id"
  replacement: "FALSE"
  killers: [contract::objections::a_job_that_sends_its_value_again_inherits_the_objection]

- id: S-several-repositories
  what: "a change that fits several repositories must name one"
  statement: siblings.read_reaches
  text: "closed_at IS NULL"
  replacement: "FALSE"
  killers: [http::repositories::a_change_that_fits_two_repositories_must_name_one]

- id: S-look-taken-once
  what: "one process gets a due look"
  statement: note_look.take_due_look_at_active_batch
  text: "last_look_at <=> ?"
  replacement: "(last_look_at <=> ? OR TRUE)"
  killers: [sweep::looks::a_due_look_is_taken_once_and_only_for_an_active_batch]

- id: S-look-due-active
  what: "only an active batch gets a timed look"
  statement: note_look.take_due_look_at_active_batch
  text: " AND status IN (1, 4)"
  replacement: ""
  killers: [sweep::looks::a_due_look_is_taken_once_and_only_for_an_active_batch]

- id: S-look-hint-active
  what: "a hint changes only an active batch"
  statement: note_look.set_hint_of_active_batch
  text: " AND status IN (1, 4)"
  replacement: ""
  killers: [sweep::looks::a_due_look_is_taken_once_and_only_for_an_active_batch]

- id: S-look-digest-running
  what: "only a running batch gets a digest"
  statement: note_look.set_digest_of_running_batch
  text: " AND status = 1"
  replacement: ""
  killers: [contract::github::an_objection_stops_the_merge_and_why_names_the_reviewer]

- id: R-train-alone
  what: "a request is convicted on a merge train only after it was dropped alone"
  file: shared/src/read/settle/convictions.rs
  text: "batch.members > 1"
  replacement: "true"
  killers: [contract::github::a_request_that_fails_only_in_the_merge_queue_is_found]

- id: R-target-moved-attempt
  what: "a moved target uses up no attempt"
  file: shared/src/transactions/settle/members.rs
  text: "matches!(code, Some(TARGET_MOVED | SIBLING_MERGED | TARGET_RED | PIPELINE_FAILED | FAILS_EVERYBODY))"
  replacement: "matches!(code, Some(SIBLING_MERGED | TARGET_RED | PIPELINE_FAILED | FAILS_EVERYBODY))"
  killers: [settle::slow_commits::a_moved_target_starts_a_round_at_once_and_uses_up_no_attempt]

- id: S-review-head-read
  what: "the batch has the head that was compared"
  statement: accept_head.replace_read_head
  text: " AND head_sha = ?"
  replacement: " AND ? IS NOT NULL"
  killers: [settle::record::only_a_running_batch_with_the_compared_head_accepts_a_new_one]

- id: S-review-head-failing
  what: "a failing batch accepts no head"
  statement: accept_head.replace_read_head
  text: " AND fail_code IS NULL"
  replacement: ""
  killers: [settle::record::only_a_running_batch_with_the_compared_head_accepts_a_new_one]

- id: S-review-number
  what: "the newer change inherits the number of the replaced member"
  statement: replace_waiting.inherit_numbers
  text: "mark.sequence = asked.sequence, mark.is_inherited = 1, "
  replacement: ""
  killers: [values::costly::returning::a_member_that_waits_again_is_replaced_and_leaves_its_number]

- id: R-resume-all-fault
  what: "resume --all leaves a pause that reports a fault"
  file: shared/src/transactions/operate/pause.rs
  within: "Some(pause)) => pause.cause.is_fault(),"
  text: "pause.cause.is_fault()"
  replacement: "pause.cause.is_fault() && false"
  killers: [operate::ops::costly::auditing::an_audit_takes_over_the_pause_of_an_operator_and_keeps_its_reason]

- id: R-pause-keeps-fault
  what: "an operator's pause does not replace one that reports a fault"
  file: shared/src/transactions/operate/pause.rs
  text: "self.yields_to(pause)"
  replacement: "self.yields_to(pause) && false"
  killers: [operate::ops::costly::auditing::the_pause_of_an_audit_survives_the_pause_of_an_operator]

- id: R-pause-later-fault
  what: "a later fault gets its own pause"
  file: shared/src/transactions/operate/pause.rs
  text: "!self.cause().is_some_and(PauseCause::is_fault)"
  replacement: "true"
  killers: [operate::ops::costly::auditing::each_fault_replaces_the_pause_before_it]

- id: S-apply-in-batch
  what: "only a member of an active batch gets its files"
  statement: expect_apply.store_batched_members
  text: "request.status = 2 AND "
  replacement: ""
  killers: [values::apply::guards::only_the_present_batch_stores_files_and_they_count_after_the_merge]

- id: S-apply-own-batch
  what: "only the present batch of a request stores its files"
  statement: expect_apply.store_batched_members
  text: "request.batch_id = ?"
  replacement: "(request.batch_id = ? OR TRUE)"
  killers: [values::apply::guards::only_the_present_batch_stores_files_and_they_count_after_the_merge]

- id: S-apply-merged
  what: "only a merged request has a state of its checks"
  statement: apply.read_of_requests
  text: " WHERE request.status = 3"
  replacement: ""
  killers: [values::apply::guards::only_the_present_batch_stores_files_and_they_count_after_the_merge]

- id: S-apply-version
  what: "a result is stored only on the row that the look has read"
  statement: record_apply.move_read_state
  text: "AND version = ?"
  replacement: "AND (version = ? OR TRUE)"
  killers: [values::apply::guards::a_result_that_arrives_after_the_read_stays]

- id: S-apply-delete-version
  what: "only the row that the look has read is deleted"
  statement: record_apply.delete_read_state
  text: "AND version = ?"
  replacement: "AND (version = ? OR TRUE)"
  killers: [values::apply::guards::a_result_that_arrives_after_the_read_stays]

- id: S-apply-overdue-revoke
  what: "a revoke raises its alarm only after the time limit"
  statement: apply.count_open
  text: "INTERVAL settings.apply_limit_s SECOND"
  replacement: "INTERVAL 0 SECOND"
  killers: [values::apply::costly::accesses::a_revoke_that_is_not_applied_in_time_raises_an_alarm_and_offboard_lists_it]

- id: R-apply-skipped
  what: "only a success applies a request"
  file: crates/model/src/decide/values/apply.rs
  text: "check.result == CheckResult::Passed"
  replacement: "check.result <= CheckResult::NotRun"
  killers: [values::apply::costly::values::a_later_success_mends_a_failure_and_a_silence_of_its_own_application]

- id: R-apply-replaced
  what: "a later success applies only what its commit still has"
  file: crates/model/src/decide/values/apply.rs
  text: "file.is_in(there)"
  replacement: "file.is_in(there) || true"
  killers: [values::apply::costly::values::a_value_that_a_request_or_a_person_replaced_before_the_success_is_not_applied]

- id: R-apply-pause
  what: "the calls of a look cause a pause"
  file: pipeline/src/apply/schedule.rs
  text: "last.pause_s.max(least)"
  replacement: "least"
  killers: [values::apply::costly::values::a_broken_job_costs_few_calls_however_often_muster_sweeps]

- id: S-branch-read-position
  what: "a slow reader does not replace a later position"
  statement: advance_branch.move_read_position
  text: "AND last_number = ?"
  replacement: "AND (last_number = ? OR TRUE)"
  killers: [sweep::branches::a_slow_reader_changes_nothing_after_a_quicker_one]

- id: S-branch-lease
  what: "one process reads the head for all new changes"
  statement: note_branch.lease_free_branch
  text: "leased_until IS NULL"
  replacement: "TRUE"
  killers: [sweep::branches::a_slow_reader_changes_nothing_after_a_quicker_one]

- id: S-branch-failures
  what: "simultaneous failures count once"
  statement: note_branch.raise_read_failures
  text: "AND failures = ?"
  replacement: "AND (failures = ? OR TRUE)"
  killers: [sweep::branches::a_slow_reader_changes_nothing_after_a_quicker_one]

- id: R-branch-awaited
  what: "no round takes a request whose file may have moved"
  file: shared/src/read/claim/waiting.rs
  text: "row.waits_for_reader"
  replacement: "false"
  killers: [values::recording::costly::unread::an_outage_during_a_move_loses_no_hold_and_stops_only_the_moved_file]

- id: R-branch-rewritten
  what: "a head without the old position starts the search for lost merges"
  file: pipeline/src/branch/rewrites.rs
  text: "moved.contains(from)"
  replacement: "true"
  killers: [sweep::branches::costly::rewrites::quick::a_lost_revoke_raises_its_alarm_until_an_operator_resumes]

- id: R-branch-unseen-merge
  what: "a merge that no read has seen is missed too"
  file: pipeline/src/branch/rewrites.rs
  text: "!batch.is_followed"
  replacement: "false"
  killers: [sweep::branches::costly::rewrites::a_merge_is_missed_also_if_no_read_has_seen_it]

- id: R-restore-round
  what: "a round makes no commit after lost batches"
  file: pipeline/src/branch.rs
  text: "lost_batches::has_paused(&found)"
  replacement: "false"
  killers: [operate::costly::restores::quick::no_older_build_lands_after_a_restore_until_an_operator_resumes]

- id: R-restore-own-tokens
  what: "the batches of another installation are not lost"
  file: pipeline/src/branch/lost_batches.rs
  text: "suffix.ends(*token)"
  replacement: "suffix.ends(*token) || true"
  killers: [operate::costly::restores::two_installations_share_a_branch_without_an_alarm]

- id: R-early-end-counts
  what: "a rejected early end of a temporary role does not count against its return at the expiry"
  file: shared/src/transactions/settle/members.rs
  text: "!end.member.has_requester"
  replacement: "(end.member.has_requester || true)"
  killers: [scenarios::rights::temporary_roles::rejected_early_ends_do_not_cost_the_permanent_role_at_the_expiry]

- id: R-end-role-senders
  what: "an extension does not let its sender end the temporary role that another caller has given"
  file: shared/src/read/access/access_list/grants.rs
  text: "grant.requested_by != present.requested_by"
  replacement: "grant.requested_by != present.requested_by && false"
  killers: [scenarios::rights::temporary_roles::nobody_ends_a_lower_role_that_another_caller_has_given_them]

- id: R-review-links
  what: "a decision is refused if the reviewer's name is linked to the subject after the read"
  file: shared/src/transactions/access/review.rs
  text: "state.persons.guards()"
  replacement: "{ let [accounts, _] = state.persons.guards(); [accounts.clone(), accounts] }"
  killers: [access::reviews::guards::a_link_after_the_read_still_makes_an_access_the_reviewers_own]

- id: S-forget-unapplied
  what: "a person is not forgotten while a revoke waits for its check"
  statement: forget.find_unapplied_revokes
  text: "request.action = 2"
  replacement: "FALSE"
  killers: [values::apply::costly::accesses::a_revoke_that_is_not_applied_in_time_raises_an_alarm_and_offboard_lists_it]

- id: S-layout-position
  what: "a slow reader stores no layout of an older head"
  statement: record_layout.lock_read_layout
  text: "AND head_sha <=> ?"
  replacement: "AND (head_sha <=> ? OR TRUE)"
  killers: [values::recording::costly::layouts::a_slow_reader_does_not_replace_a_later_layout]

- id: S-layout-file
  what: "a slow reader stores nothing that it has read with an older layout"
  statement: record_layout.lock_read_layout
  text: "AND layout_blob_id <=> ?"
  replacement: "AND (layout_blob_id <=> ? OR TRUE)"
  killers: [values::recording::costly::layouts::a_slow_reader_does_not_replace_a_later_layout]

- id: S-deaths-of-running-batch
  what: "only a running batch counts deaths"
  statement: note_look.set_deaths_of_running_batch
  text: " AND status = 1"
  replacement: ""
  killers: [scenarios::deadly_requests::only_a_running_batch_counts_deaths]

- id: S-lease-counts-lost-passes
  what: "a lease counts the passes that have stored no result"
  statement: deliveries.lock_free_due_rows
  text: "2 * attempts + 1"
  replacement: "0"
  killers: [scenarios::deadly_requests::many_deaths_in_calls_divide_a_batch_and_then_wait_for_an_operator]

- id: S-lease-notices-abandoned
  what: "a lease notices that the pass before it has stored no result"
  statement: deliveries.lock_free_due_rows
  text: "lease_token IS NOT NULL AS"
  replacement: "FALSE AS"
  killers: [scenarios::deadly_requests::smaller_batches_find_the_request_that_kills_its_round]

- id: S-lost-commit-once
  what: "a lost commit is recorded once"
  statement: record_lost.find_record
  text: "dedup_key = ?"
  replacement: "dedup_key = ? AND FALSE"
  killers: [values::restoring::a_lost_hold_is_recorded_once_and_ends_by_its_id]

- id: R-lost-mark-is-last
  what: "a lost mark takes the next position of its file"
  file: shared/src/transactions/values/record_lost.rs
  text: "mark.position + 1"
  replacement: "mark.position"
  killers: [values::restoring::a_lost_build_refuses_only_older_builds_of_its_key]

- id: R-lost-trailers-of-first-commit
  what: "the trailers of a lost batch come from the first commit of its merge request"
  file: pipeline/src/branch/lost_commits/own_commit.rs
  text: "trusted(&first.message, token, seal_key)"
  replacement: "trusted(&first.id, token, seal_key)"
  killers: [operate::costly::restores::values::the_trailers_of_a_person_do_not_count]

- id: R-lost-expiry-only-shortens
  what: "a trailer makes no access longer"
  file: pipeline/src/branch/accesses/pass/lost.rs
  text: "end < expiry.until"
  replacement: "end < expiry.until && false"
  killers: [operate::costly::restores::accesses::a_trailer_extends_no_access_and_returns_no_role_that_a_person_has_taken]

- id: S-seal-key
  what: "a seal fits the key of this installation"
  statement: installation.read_seal_key
  text: "id = 1"
  replacement: "FALSE"
  killers: [operate::costly::restores::accesses::lost_grants_expire_and_the_past_has_them_from_their_commits]

- id: S-lost-revoke-is-no-absence
  what: "an entry must not return after a lost revoke"
  statement: end_absent.insert_operations
  text: "'lost_revoke'"
  replacement: "'absent'"
  killers: [operate::costly::restores::accesses::an_entry_returns_after_a_lost_revoke_only_if_a_person_adds_it]

- id: R-resume-after-lost-commits
  what: "resume waits until the lost commits are recorded"
  file: functions/ops/src/operate/pause.rs
  text: "lost_batches::has_paused(own)"
  replacement: "lost_batches::has_paused(own) && false"
  killers: [operate::costly::restores::values::resume_is_refused_until_the_lost_commits_are_recorded]
