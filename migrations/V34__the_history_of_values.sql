-- One row for each key that a batch changes, written when the batch is rendered. A row counts once its request is MERGED by this batch.
-- Admissions delete the marks that no rule of order needs, so the history has its own table.
CREATE TABLE value_change (
  batch_id      BIGINT UNSIGNED NOT NULL,
  operation_id  VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  number        INT UNSIGNED NOT NULL COMMENT 'counts the keys of the batch',
  path          VARBINARY(1024) NOT NULL,
  partition_key VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'of the batch; it names the repository and the branch',
  target_key    VARCHAR(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  key_name      VARBINARY(1024) NOT NULL COMMENT 'as people write it; empty for a whole file',
  place         TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'JSON: the edit without its value; null for a whole file or a list entry',
  old_value     TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: [value], or [] for a missing key; NULL: not kept',
  new_value     TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'as old_value',
  is_hold       TINYINT NOT NULL,
  recorded_at   DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (batch_id, operation_id, number),
  KEY idx_value_key (path, partition_key, target_key, key_name, batch_id),
  KEY idx_value_recorded (recorded_at)
) ENGINE = InnoDB;

ALTER TABLE place_mark
  ADD COLUMN began_as_hold TINYINT NOT NULL DEFAULT 0 COMMENT '1: holds was 1 at the admission';
