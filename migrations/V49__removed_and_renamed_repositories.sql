-- A removed partition keeps its row, because its requests and records name it. An older release takes it for a closed one.
-- If any release opens it again, it is no longer removed.

ALTER TABLE merge_partition
  ADD COLUMN removed_at DATETIME(6) NULL COMMENT 'its last removal',
  ADD COLUMN former_projects TEXT CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'JSON: the earlier paths of its project',
  ADD COLUMN is_removed TINYINT GENERATED ALWAYS AS (CASE WHEN removed_at >= closed_at THEN 1 ELSE 0 END) STORED;
