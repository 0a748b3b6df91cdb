-- Pipelines that did not finish have their own count. Only release 0.7.0 reads unfinished_fails.

ALTER TABLE merge_batch_request
  ADD COLUMN unfinished_runs INT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'its pipelines that hung, were cancelled or lost their runner';
