-- A request with the action `change` sets values in files. It has no access.
ALTER TABLE operation
  ADD COLUMN sequence BIGINT UNSIGNED NULL COMMENT 'the build number that the caller gave',
  ADD COLUMN superseded_by VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'the newer request for the same places';

-- A change that supersedes a waiting one keeps its created_at and rank_at, but is still the newer request.
ALTER TABLE merge_batch_request
  ADD COLUMN admitted_at DATETIME(6) NULL COMMENT 'created_at of a change; NULL for a grant or a revoke';

-- One row for each subject and target with changes. Each admission raises its version, so the changes of a pair have one order.
CREATE TABLE change_pair (
  pair_key              VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'SHA-256 of the folded subject and target',
  last_admitted_at      DATETIME(6) NOT NULL,
  sequence              BIGINT UNSIGNED NULL COMMENT 'the highest so far',
  sequence_operation_id VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NULL,
  open_changes          MEDIUMTEXT CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'JSON: the changes that had not ended at the last admission',
  version               BIGINT UNSIGNED NOT NULL DEFAULT 1,
  PRIMARY KEY (pair_key),
  CONSTRAINT ck_pair_key CHECK (CHAR_LENGTH(pair_key) = 64),
  CONSTRAINT ck_pair_sequence CHECK ((sequence IS NULL) = (sequence_operation_id IS NULL))
) ENGINE = InnoDB;
