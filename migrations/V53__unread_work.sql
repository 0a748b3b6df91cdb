-- What is left to read of the commits up to the position of a branch. A row goes when its work is done. An older release ignores the table.
CREATE TABLE unread_work (
  id            BIGINT UNSIGNED NOT NULL AUTO_INCREMENT,
  project       VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  target_branch VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  kind          VARCHAR(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'commits, comparison, moves, all_files, lost_merges or file',
  number        BIGINT UNSIGNED NOT NULL COMMENT 'of the position that has left this work; with step, the order of the commits',
  step          INT UNSIGNED NOT NULL,
  since_sha     VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'the position before',
  since_at      DATETIME(6) NOT NULL COMMENT 'read_at of that position',
  before_sha    VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  after_sha     VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  files         LONGTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'JSON: the files that it concerns; null: not known yet',
  found_at      DATETIME(6) NOT NULL,
  due_at        DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  taken_at      DATETIME(6) NULL COMMENT 'NULL: no process works on it',
  attempts      INT UNSIGNED NOT NULL DEFAULT 0,
  last_error    VARCHAR(500) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL,
  version       BIGINT UNSIGNED NOT NULL DEFAULT 1,
  PRIMARY KEY (id),
  KEY idx_unread_branch (project, target_branch)
) ENGINE = InnoDB;

ALTER TABLE branch_commit
  ADD COLUMN batch_id BIGINT UNSIGNED NULL COMMENT 'the batch that this commit brings to the branch',
  ADD KEY idx_commit_batch (batch_id);

ALTER TABLE branch_position
  ADD COLUMN covered_skip_at DATETIME(6) NULL COMMENT 'if skipped_at differs, an older release has skipped files, and no row stands for them',
  ADD COLUMN failing_since DATETIME(6) NULL COMMENT 'each read since this time has failed; NULL: the last read has worked',
  ADD COLUMN last_error VARCHAR(500) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL;

ALTER TABLE merge_batch_request
  ADD COLUMN unread_work_id BIGINT UNSIGNED NULL COMMENT 'no round takes the request while this row of unread_work exists';
