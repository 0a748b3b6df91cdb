-- Muster compares an open batch once with each new head of its target branch. An older release leaves the column NULL.

ALTER TABLE merge_batch
  ADD COLUMN fits_sha VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'the last head of the target branch that the batch was found to fit';
