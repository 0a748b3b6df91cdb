-- The reader of a branch follows moved files, and reads a large commit in parts. An older release leaves these columns as they are.
-- A value that Muster has found in Git has the batch_id 0, and its operation_id is `found-` with a counter.
ALTER TABLE value_change
  ADD COLUMN first_path VARBINARY(1024) NULL COMMENT 'the path of the file in the commits of this row; NULL: it has not moved since';

ALTER TABLE branch_position
  ADD COLUMN begun_heads VARCHAR(4100) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT '' COMMENT 'of unfinished reads that may have recorded files; a space follows each',
  ADD COLUMN done_part TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: how far such a read has come',
  ADD COLUMN half_moves TEXT CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'JSON: the last commits that have only added or only deleted a file';
