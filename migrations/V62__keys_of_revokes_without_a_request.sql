-- The key of a revoke that has made no request, with its first answer. Release 0.5.0 expects a request of the same caller for each row of
-- idempotency_record, so these keys need their own table.
CREATE TABLE revoke_key (
  principal    VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  request_key  VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  payload_hash BINARY(32) NOT NULL COMMENT 'SHA-256 of the canonical command',
  subject_id   VARCHAR(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'for forget',
  operation_id VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'the revoke that it has met',
  proposal_id  VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'the proposal that it has ended',
  expires_at   DATETIME(6) NOT NULL,

  PRIMARY KEY (principal, request_key),
  KEY idx_expires (expires_at),
  CONSTRAINT ck_revoke_key_answer CHECK ((operation_id IS NULL) <> (proposal_id IS NULL))
) ENGINE = InnoDB;
