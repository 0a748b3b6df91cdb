-- Release 0.3.0 pauses and resumes without writing these columns. So the cause counts only while the checksum fits the pause.

ALTER TABLE merge_partition
  ADD COLUMN pause_cause VARCHAR(32) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'the name of a PauseCause',
  ADD COLUMN pause_checksum BIGINT NULL COMMENT 'of pause_by and pause_reason when the cause was written';
