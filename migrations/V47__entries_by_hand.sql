-- What a person did to an entry. A MERGED grant or revoke stands for it, so an older release shows the same accesses.
CREATE TABLE hand_edit (
  operation_id VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  target_key   VARCHAR(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  kind         TINYINT NOT NULL COMMENT '1=added 2=changed 3=moved 4=returned 5=removed 6=list_removed',
  commit_sha   VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'NULL: an order of an operator has found it',
  author       VARCHAR(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL,
  carried_from VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'the grant whose access this one continues',
  is_confirmed TINYINT NOT NULL,
  version      BIGINT UNSIGNED NOT NULL DEFAULT 1,
  PRIMARY KEY (operation_id),
  KEY idx_unconfirmed (is_confirmed, kind, target_key),
  KEY idx_carried_from (carried_from)
) ENGINE = InnoDB;

-- A target that the reader of the branch must compare, although no new commit changes its files.
CREATE TABLE due_comparison (
  operation_id  VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'if this request exists, it must end first',
  partition_key VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  target_key    VARCHAR(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  commit_sha    VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL,
  author        VARCHAR(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL,
  due_at        DATETIME(6) NOT NULL,
  version       BIGINT UNSIGNED NOT NULL DEFAULT 1,
  PRIMARY KEY (operation_id, partition_key, target_key)
) ENGINE = InnoDB;

ALTER TABLE branch_position
  ADD COLUMN compared_sha VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'only a reader of this head may record entries';
