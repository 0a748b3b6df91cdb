-- An objection also holds the later batches of the same requests, so it must be known after its merge request is closed.
ALTER TABLE merge_batch
  ADD COLUMN objectors TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: who has requested changes in its merge request';
