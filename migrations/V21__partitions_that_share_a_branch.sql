-- Several partitions can share a target branch, each with its own folders.

-- A partition joins a branch under the gates of the partitions that are there, and takes the next position. On a branch without a
-- partition there is no gate: two first partitions both take position 0, and the key refuses one. An older version always takes 0.
ALTER TABLE merge_partition
  ADD COLUMN branch_position INT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'the order in which the gates of one branch are locked',
  ADD COLUMN split_from VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'the partition that had its folders before',
  DROP KEY uk_project_branch,
  ADD UNIQUE KEY uk_project_branch (project, target_branch, branch_position);
