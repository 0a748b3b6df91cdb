-- Checks on the target branch report whether a merged request has taken effect.

ALTER TABLE merge_partition
  ADD COLUMN apply_checks TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: texts PATHS=CHECK. NULL is an empty list',
  ADD COLUMN apply_limit_s INT UNSIGNED NOT NULL DEFAULT 3600 COMMENT 'after this time without a result, a merged request is not confirmed';

-- One row for each request whose files a check applies. A round writes it before its commit. It counts when the request is MERGED.
CREATE TABLE apply_state (
  operation_id  VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  partition_key VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  status        TINYINT NOT NULL DEFAULT 1 COMMENT '1=PENDING 2=APPLIED 3=FAILED 4=NOT_CONFIRMED 5=REPLACED',
  expected      MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: its files, and the checks that have passed. NULL in a final state',
  digest        VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'SHA-256 of its paths and their contents after its batch',
  commit_sha    VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'results count from this commit on. NULL: from the merge of its batch',
  check_name    VARCHAR(1024) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'the check that has decided, or is awaited',
  check_url     VARCHAR(1024) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL,
  result_sha    VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'the commit on which the check has reported',
  changed_at    DATETIME(6) NULL COMMENT 'when the status was last changed',
  version       BIGINT UNSIGNED NOT NULL DEFAULT 1,
  PRIMARY KEY (operation_id),
  KEY idx_apply_open (status, partition_key),
  KEY idx_apply_digest (digest, partition_key),
  CONSTRAINT ck_apply_status CHECK (status IN (1, 2, 3, 4, 5)),
  CONSTRAINT ck_apply_final CHECK ((status IN (2, 5)) = (expected IS NULL)),
  CONSTRAINT ck_apply_result CHECK ((status IN (2, 3, 5)) = (result_sha IS NOT NULL))
) ENGINE = InnoDB;

-- The last look at the checks of a partition. All servers share its pause.
CREATE TABLE apply_look (
  partition_key VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  looked_at     DATETIME(6) NOT NULL,
  pause_s       INT UNSIGNED NOT NULL COMMENT 'least time until the next look',
  progress      TEXT CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'JSON: the head of the branch, and the commits to read next',
  PRIMARY KEY (partition_key)
) ENGINE = InnoDB;
