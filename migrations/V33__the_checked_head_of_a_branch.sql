-- After a restore, the commits that follow this head show the batches that the database has lost.

ALTER TABLE merge_partition
  ADD COLUMN checked_head VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'up to this commit, the target branch has no unknown batch';
