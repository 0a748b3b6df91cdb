-- Older releases do not write this column. `muster migrate --fence-all` drops its default, and the database then refuses their rows.

ALTER TABLE merge_batch_request
  ADD COLUMN passes_fence TINYINT NOT NULL DEFAULT 0 COMMENT '1: written by a version that knows holds and lock-outs';

ALTER TABLE merge_batch
  ADD COLUMN passes_fence TINYINT NOT NULL DEFAULT 0 COMMENT '1: written by a version that knows holds and lock-outs';

ALTER TABLE proposal
  ADD COLUMN passes_fence TINYINT NOT NULL DEFAULT 0 COMMENT '1: written by a version that knows holds and lock-outs';

ALTER TABLE decision
  ADD COLUMN passes_fence TINYINT NOT NULL DEFAULT 0 COMMENT '1: written by a version that knows holds and lock-outs';
