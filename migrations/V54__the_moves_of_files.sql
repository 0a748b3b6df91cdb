-- Each file that has moved, or may have moved. 0.4.0 does not read this table, and stores no row for the moves that it follows.
CREATE TABLE file_move (
  id            BIGINT UNSIGNED NOT NULL AUTO_INCREMENT,
  project       VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  target_branch VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  comparison    VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'the same for all rows of one list of changed files',
  before_sha    VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'a commit that has the old file',
  commit_sha    VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'the commit that has completed the move, or a later one',
  author        VARCHAR(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL,
  old_path      VARBINARY(1024) NOT NULL COMMENT 'empty: a half that has only added a file',
  new_path      VARBINARY(1024) NOT NULL COMMENT 'empty: a half that has only deleted a file',
  blob_id       VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'of the new file, or else of the deleted one',
  evidence      TINYINT NOT NULL COMMENT 'a MoveEvidence',
  state         TINYINT NOT NULL COMMENT '1 half, 2 doubtful, 3 sure, 4 carried',
  found_at      DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  version       BIGINT UNSIGNED NOT NULL DEFAULT 1,
  PRIMARY KEY (id),
  KEY idx_move_comparison (comparison),
  KEY idx_move_state (project, target_branch, state),
  KEY idx_move_from (old_path),
  KEY idx_move_to (new_path)
) ENGINE = InnoDB;
