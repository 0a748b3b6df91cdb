-- The server parses a CHECK again with the sql_mode of the session that opens its table first. With NO_BACKSLASH_ESCAPES, a CHECK that
-- contains a backslash then refuses valid rows in all sessions. These CHECKs have no backslash, and accept the same values as before.
--
-- They search for a forbidden character, because `$` also matches before a final line break. The columns limit the lengths.
-- `[^ -~[:^ascii:]]` matches the control characters of ASCII. A new CHECK copies its table, so each table has one ALTER.

ALTER TABLE merge_partition
  /*!80016 DROP CHECK ck_partition_key, DROP CHECK ck_partition_template, */
  /*M!100600 DROP CONSTRAINT ck_partition_key, DROP CONSTRAINT ck_partition_template, */
  ADD CONSTRAINT ck_partition_key CHECK (partition_key REGEXP '^[A-Za-z0-9]' AND partition_key NOT REGEXP '[^A-Za-z0-9_-]'),
  ADD CONSTRAINT ck_partition_template CHECK (path_template REGEXP '[{]subject_id[}]' AND path_template REGEXP '[{]target_key[}]');

ALTER TABLE target
  /*!80016 DROP CHECK ck_target_key, *//*M!100600 DROP CONSTRAINT ck_target_key, */
  ADD CONSTRAINT ck_target_key CHECK (target_key NOT REGEXP '[^ -~[:^ascii:]]' AND LENGTH(TRIM(target_key)) = LENGTH(target_key) AND target_key NOT IN ('', '.', '..'));

ALTER TABLE idempotency_record
  /*!80016 DROP CHECK ck_idempotency_principal, DROP CHECK ck_idempotency_key, */
  /*M!100600 DROP CONSTRAINT ck_idempotency_principal, DROP CONSTRAINT ck_idempotency_key, */
  ADD CONSTRAINT ck_idempotency_principal CHECK (principal NOT REGEXP '[^!-~]' AND LENGTH(principal) >= 1),
  ADD CONSTRAINT ck_idempotency_key CHECK (request_key NOT REGEXP '[^ -~]' AND LENGTH(TRIM(request_key)) = LENGTH(request_key) AND LENGTH(request_key) >= 1);

-- The same copy also allows the action CHANGE.
ALTER TABLE operation
  /*!80016 DROP CHECK ck_operation_id, DROP CHECK ck_operation_subject, DROP CHECK ck_operation_target, DROP CHECK ck_operation_action, */
  /*M!100600 DROP CONSTRAINT ck_operation_id, DROP CONSTRAINT ck_operation_subject, DROP CONSTRAINT ck_operation_target, DROP CONSTRAINT ck_operation_action, */
  MODIFY action TINYINT NOT NULL COMMENT '1=GRANT 2=REVOKE 3=CHANGE',
  ADD CONSTRAINT ck_operation_id CHECK (operation_id REGEXP '^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}'),
  ADD CONSTRAINT ck_operation_subject CHECK (subject_id NOT REGEXP '[^ -~[:^ascii:]]' AND LENGTH(TRIM(subject_id)) = LENGTH(subject_id) AND subject_id NOT IN ('', '.', '..')),
  ADD CONSTRAINT ck_operation_target CHECK (target_key NOT REGEXP '[^ -~[:^ascii:]]' AND LENGTH(TRIM(target_key)) = LENGTH(target_key) AND target_key NOT IN ('', '.', '..')),
  ADD CONSTRAINT ck_operation_action CHECK (action IN (1, 2, 3));
