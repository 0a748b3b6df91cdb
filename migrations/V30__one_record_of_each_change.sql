-- The marks are the only record of the order of changes. A proposal has marks too. They have no partition, so they take no position, and
-- the last release does not read them.
ALTER TABLE place_mark
  MODIFY partition_key VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'NULL: operation_id is the id of a proposal',
  ADD COLUMN asked_at DATETIME(6) NULL COMMENT 'the first run of its job, or its proposal; NULL: its own admission',
  ADD COLUMN terms MEDIUMTEXT CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'JSON: hashes of the conditions of its places',
  ADD COLUMN may_return TINYINT NOT NULL DEFAULT 0 COMMENT '1: it was replaced, and its value returns if no later change lands',
  ADD COLUMN passes_freeze TINYINT NOT NULL DEFAULT 0 COMMENT '1: a hold that a round takes during a freeze',
  ADD COLUMN old_values MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON, one for each place; NULL: not recorded',
  ADD COLUMN new_values MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON, one for each place; NULL: not recorded',
  ADD KEY idx_may_return (may_return, partition_key);
