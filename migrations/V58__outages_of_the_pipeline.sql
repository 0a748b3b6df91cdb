-- A pipeline that fails for everybody has its own columns, so its end cannot end an operator's pause.
ALTER TABLE merge_partition
  ADD COLUMN outage_since DATETIME(6) NULL COMMENT 'the pipeline fails for everybody since then; NULL: it works',
  ADD COLUMN outage_reason VARCHAR(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL,
  ADD COLUMN outage_failures INT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'each one doubles the pause before the next trial',
  ADD COLUMN outage_trial_at DATETIME(6) NULL COMMENT 'no round claims before this time';
