-- A renamed file renames its target. 0.4.0 reads the renamed rows as any others, and ignores these columns.
ALTER TABLE operation
  ADD COLUMN first_target VARCHAR(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'the target that was asked for; NULL: never renamed';

-- A batch keeps the names with which it was claimed, because its commit has them.
ALTER TABLE merge_batch_member
  ADD COLUMN renames MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: the renames of the request during this batch',
  ADD COLUMN next_partition VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'gets the request when it leaves the batch';
