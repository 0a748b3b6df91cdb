-- On a forge without safe auto-merge, Muster merges by itself. It records each attempt before the call.
ALTER TABLE merge_batch
  ADD COLUMN merge_attempt BINARY(16) NULL COMMENT 'token of the last call to merge; NULL: none, or the forge refused it',
  ADD COLUMN merge_attempt_at DATETIME(6) NULL;

-- After a commit that took the forge too long, batches are smaller for some time.
ALTER TABLE merge_partition
  ADD COLUMN reduced_max_requests INT UNSIGNED NULL,
  ADD COLUMN reduced_until DATETIME(6) NULL;
