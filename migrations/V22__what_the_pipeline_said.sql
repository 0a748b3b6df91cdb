-- What the failed jobs said about the requests of a batch, and earlier failures that blame no request.

ALTER TABLE merge_partition
  ADD COLUMN log_lines INT UNSIGNED NOT NULL DEFAULT 10 COMMENT 'most lines of a failed job that a FAILED request shows';

ALTER TABLE merge_batch
  ADD COLUMN named_requests TEXT CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'JSON: the members whose files the errors name. NULL: all or none',
  ADD COLUMN failed_job TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: name, url and lines. Only for a single member';

ALTER TABLE merge_batch_request
  ADD COLUMN lone_failures INT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'batches in which it failed alone, and whose jobs could not run again',
  ADD COLUMN failed_on_red TINYINT NOT NULL DEFAULT 0 COMMENT '1: it failed while the target branch was red';
