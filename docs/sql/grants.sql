-- Creates a database user for each function, with only the grants that its transactions need, and a user for migrations.
-- The function `migrate` creates the users with the names and passwords in their secrets, and runs every GRANT below
-- (docs/guides/AWS.md). To do this by hand for a schema called `muster`, run this file as an administrator after the first migration,
-- and again after each upgrade that changed it. You can repeat it at any time. MySQL prints the generated passwords only once.
-- Store them in the secrets. `muster migrate --serve-user` gives the user of `muster serve` the grants of all functions.
--
-- Only muster_migrate may change the schema. No function may change or delete rows of audit_record and binding_history, or
-- delete an operation, a binding, a batch, a member, a partition or a target. There are two exceptions. For the action
-- `forget`, ops may change the columns of audit_record and binding_history that contain names of persons. For a renamed file, the
-- readers of the branch may change the target in binding_history. Nobody can change what happened, or when. SELECT … FOR UPDATE also needs the right UPDATE.

CREATE USER IF NOT EXISTS 'muster_migrate'@'%' IDENTIFIED BY RANDOM PASSWORD REQUIRE SSL;
CREATE USER IF NOT EXISTS 'muster_admit'@'%' IDENTIFIED BY RANDOM PASSWORD REQUIRE SSL;
CREATE USER IF NOT EXISTS 'muster_claim_round'@'%' IDENTIFIED BY RANDOM PASSWORD REQUIRE SSL;
CREATE USER IF NOT EXISTS 'muster_settle'@'%' IDENTIFIED BY RANDOM PASSWORD REQUIRE SSL;
CREATE USER IF NOT EXISTS 'muster_sweep'@'%' IDENTIFIED BY RANDOM PASSWORD REQUIRE SSL;
CREATE USER IF NOT EXISTS 'muster_ops'@'%' IDENTIFIED BY RANDOM PASSWORD REQUIRE SSL;

GRANT ALL ON muster.* TO 'muster_migrate'@'%';

-- admit: admits, shows and withdraws requests.
GRANT SELECT ON muster.* TO 'muster_admit'@'%';
GRANT INSERT ON muster.idempotency_record TO 'muster_admit'@'%';
GRANT INSERT ON muster.revoke_key TO 'muster_admit'@'%';
GRANT INSERT ON muster.spelling TO 'muster_admit'@'%';
GRANT INSERT ON muster.operation_content TO 'muster_admit'@'%';
GRANT INSERT ON muster.request_path TO 'muster_admit'@'%';
GRANT INSERT ON muster.promotion_part TO 'muster_admit'@'%';
GRANT INSERT ON muster.binding_history TO 'muster_admit'@'%';
GRANT INSERT ON muster.audit_record TO 'muster_admit'@'%';
GRANT INSERT ON muster.outbox TO 'muster_admit'@'%';
GRANT INSERT, UPDATE ON muster.operation TO 'muster_admit'@'%';
GRANT INSERT, UPDATE ON muster.binding TO 'muster_admit'@'%';
GRANT INSERT, UPDATE ON muster.target TO 'muster_admit'@'%';
GRANT INSERT, UPDATE, DELETE ON muster.place_mark TO 'muster_admit'@'%';
GRANT INSERT, UPDATE, DELETE ON muster.merge_batch_request TO 'muster_admit'@'%';
-- After a rollback, the previous version needs this table.
GRANT INSERT, UPDATE ON muster.change_pair TO 'muster_admit'@'%';
-- admit stores proposals and decisions. It cannot change the content, the hash or the deadline of a proposal, nor rules or owners.
GRANT INSERT ON muster.proposal TO 'muster_admit'@'%';
GRANT INSERT ON muster.decision TO 'muster_admit'@'%';
GRANT UPDATE (needed, given, status, code, message, operation_id, ended_at, version) ON muster.proposal TO 'muster_admit'@'%';
-- admit stores the decisions of reviews, and cannot change them.
GRANT INSERT ON muster.review TO 'muster_admit'@'%';
-- admit binds a person to an account at the first sign-in. It cannot change that, nor a lock-out. Older servers need UPDATE for a shared lock.
GRANT INSERT ON muster.sign_in_account TO 'muster_admit'@'%';
GRANT UPDATE (login, version) ON muster.sign_in_account TO 'muster_admit'@'%';
GRANT UPDATE ON muster.lockout_gate TO 'muster_admit'@'%';
-- admit links the names that a token states. It cannot change or remove a link.
GRANT INSERT ON muster.person_name TO 'muster_admit'@'%';
-- admit counts merged groups in hot_row.
GRANT INSERT, UPDATE ON muster.hot_row TO 'muster_admit'@'%';

-- claim-round, settle, sweep, ops: perform effects and settle batches.
GRANT SELECT ON muster.* TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.audit_record TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.binding_history TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT, UPDATE ON muster.outbox TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE ON muster.merge_partition TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE ON muster.merge_batch TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE ON muster.merge_batch_member TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE, DELETE ON muster.merge_batch_request TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE ON muster.operation TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE ON muster.binding TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE ON muster.target TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE ON muster.place_mark TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT, UPDATE (is_outdated) ON muster.value_change TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
-- Muster stores what an edit found in its file together with the edit.
GRANT UPDATE ON muster.operation_content TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT, UPDATE ON muster.forge_circuit TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';

-- Each of them follows the target branches.
GRANT INSERT, UPDATE ON muster.branch_position TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE (path, first_path, old_sha, partition_key, target_key), DELETE ON muster.value_change TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT, UPDATE, DELETE ON muster.file_move TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT, UPDATE, DELETE ON muster.unread_work TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT, DELETE ON muster.branch_commit TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.branch_head TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT, DELETE ON muster.file_outline TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';

-- They record the entries that persons have edited, and only ops confirms them. admit asks for a comparison before it refuses a revoke.
GRANT INSERT ON muster.hand_edit TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE (author, is_confirmed, version) ON muster.hand_edit TO 'muster_ops'@'%';
GRANT INSERT, UPDATE, DELETE ON muster.due_comparison TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT, UPDATE, DELETE ON muster.due_comparison TO 'muster_admit'@'%';

-- They give the rows of a renamed target its new name. Each rename has an audit record, and each request keeps its first target.
GRANT UPDATE (target_key) ON muster.binding_history TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE (target_key) ON muster.review TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE (target_key, version) ON muster.hand_edit TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE (target_key, access_key, partition_key) ON muster.proposal TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE (path, partition_key) ON muster.request_path TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';

-- A round sends a replaced value again if its replacement does not land.
GRANT INSERT, DELETE ON muster.place_mark TO 'muster_claim_round'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.promotion_part TO 'muster_claim_round'@'%', 'muster_ops'@'%';
-- After a restore, each reader of the branch stores the lost holds and build numbers.
GRANT INSERT ON muster.place_mark TO 'muster_settle'@'%', 'muster_sweep'@'%';

-- A round stores the files that a check applies. sweep stores the results of these checks.
GRANT INSERT, UPDATE ON muster.apply_state TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT DELETE ON muster.apply_state TO 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT, UPDATE ON muster.apply_look TO 'muster_sweep'@'%';

-- Only rounds create batches. The function orders has the user of ops, and runs the rounds that operators order.
GRANT INSERT ON muster.merge_batch TO 'muster_claim_round'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.merge_batch_member TO 'muster_claim_round'@'%', 'muster_ops'@'%';

-- sweep admits the revokes of expired accesses. ops offboards persons, and recovers requests that were rejected by mistake.
-- Each settlement records the accesses that a batch added or removed by `requires`.
GRANT INSERT ON muster.idempotency_record TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.operation_content TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.request_path TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.operation TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.binding TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.target TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.spelling TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.merge_batch_request TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
-- An admitted request ends the open proposal of its access. sweep and ops also end proposals that cannot be approved any more.
GRANT UPDATE (status, code, message, ended_at, version) ON muster.proposal TO 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';

-- sweep notes the roles that return after their revoke. Each other revoke of such an access prevents that return.
-- That return checks the lock-outs. Older servers need UPDATE for a shared lock.
GRANT UPDATE ON muster.lockout_gate TO 'muster_sweep'@'%';
GRANT INSERT ON muster.due_return TO 'muster_sweep'@'%';
GRANT DELETE ON muster.due_return TO 'muster_admit'@'%', 'muster_claim_round'@'%', 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';

-- ops replaces a person's name by a pseudonym.
GRANT UPDATE (actor, person, reason, before_state, after_state) ON muster.audit_record TO 'muster_ops'@'%';
GRANT UPDATE (subject_id, actor) ON muster.binding_history TO 'muster_ops'@'%';
GRANT UPDATE (key_name, place, old_value, new_value, author) ON muster.value_change TO 'muster_ops'@'%';
GRANT UPDATE (folded_subject, reviewer, comment) ON muster.review TO 'muster_ops'@'%';
GRANT UPDATE (role) ON muster.grant_role TO 'muster_ops'@'%';
GRANT UPDATE (asked) ON muster.asked_value TO 'muster_ops'@'%';
GRANT UPDATE, DELETE ON muster.spelling TO 'muster_ops'@'%';
GRANT UPDATE, DELETE ON muster.change_pair TO 'muster_ops'@'%';

-- ops locks persons out, and changes their accounts and their names.
GRANT INSERT, UPDATE, DELETE ON muster.person_name TO 'muster_ops'@'%';
GRANT INSERT, UPDATE, DELETE ON muster.lockout TO 'muster_ops'@'%';
GRANT INSERT, UPDATE ON muster.lockout_gate TO 'muster_ops'@'%';
GRANT INSERT, UPDATE, DELETE ON muster.sign_in_account TO 'muster_ops'@'%';

-- settle, sweep and ops store the rules that they read from the target branch. sweep and ops also delete ended proposals.
GRANT UPDATE ON muster.rule_set TO 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT, DELETE ON muster.owner TO 'muster_settle'@'%', 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT DELETE ON muster.proposal TO 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT DELETE ON muster.decision TO 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT DELETE ON muster.place_mark TO 'muster_sweep'@'%';
-- A round that renames a target drops the stored list of targets. It cannot change the rules.
GRANT UPDATE (targets, targets_source, version) ON muster.rule_set TO 'muster_claim_round'@'%';
-- Only ops turns rules on and off.
GRANT INSERT, DELETE ON muster.rule_set TO 'muster_ops'@'%';

-- sweep counts the merged requests for the charts.
GRANT INSERT, UPDATE, DELETE ON muster.merge_tally TO 'muster_sweep'@'%';
GRANT INSERT, UPDATE ON muster.tally_position TO 'muster_sweep'@'%';

-- ops sets up partitions. One that moves leaves the history of values on its branch.
GRANT UPDATE (left_on) ON muster.value_change TO 'muster_ops'@'%';
GRANT INSERT ON muster.merge_partition TO 'muster_ops'@'%';

-- sweep and ops purge rows that are no longer needed. They need UPDATE on tables whose rows they lock before they delete them.
GRANT UPDATE, DELETE ON muster.idempotency_record TO 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE, DELETE ON muster.revoke_key TO 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE, DELETE ON muster.operation_content TO 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE, DELETE ON muster.request_path TO 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT UPDATE (recorded_at) ON muster.value_change TO 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.grant_role TO 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT INSERT ON muster.asked_value TO 'muster_sweep'@'%', 'muster_ops'@'%';
GRANT DELETE ON muster.outbox TO 'muster_sweep'@'%', 'muster_ops'@'%';
