-- A team says which values are secret, and which are not. NULL means no patterns, so an older release can still create a partition.

ALTER TABLE merge_partition
  ADD COLUMN secret_patterns MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: the lists secret and plain';
