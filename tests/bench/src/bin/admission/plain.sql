-- The rows of one grant, written by a plain transaction of one statement a trip.

START TRANSACTION

UPDATE target SET used = used + 1, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 WHERE target_key = 'popular' AND used < capacity

INSERT INTO idempotency_record (principal, request_key, payload_hash, operation_id, expires_at)
VALUES ('bench', :operation, REPEAT('h', 32), :operation, CURRENT_TIMESTAMP(6) + INTERVAL 7 DAY)

INSERT INTO operation (operation_id, partition_key, subject_id, target_key, action, status, requested_by)
VALUES (:operation, 'default', :operation, 'popular', 1, 1, 'bench')

INSERT INTO operation_content (operation_id, content) VALUES (:operation, :content)

INSERT INTO request_path (operation_id, path, partition_key, deletes) VALUES (:operation, :path, 'default', 0)

INSERT INTO spelling (kind, folded, spelled) VALUES (1, :operation, :operation)

INSERT INTO binding (subject_id, target_key, status, operation_id) VALUES (:operation, 'popular', 1, :operation)

INSERT INTO binding_history (subject_id, target_key, operation_id, to_status, actor) VALUES (:operation, 'popular', :operation, 1, 'bench')

INSERT INTO merge_batch_request (operation_id, partition_key, rank_at, bytes) VALUES (:operation, 'default', CURRENT_TIMESTAMP(6), 200)

INSERT INTO audit_record (dedup_key, action, actor, partition_key, operation_id, after_state)
VALUES (CONCAT('admit:', :operation), 'admit', 'bench', 'default', :operation, '{"status":"WAITING","action":"grant","files":1}')

INSERT INTO outbox (dedup_key, kind, partition_key, operation_id, payload)
VALUES (CONCAT('request.admitted:', :operation, ':1'), 'publish', 'default', :operation, :event)

COMMIT
