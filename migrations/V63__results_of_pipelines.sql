-- The settlement stores how a pipeline has ended. has_passed is generated, so it also has a value for the batches of release 0.6.0.

ALTER TABLE merge_batch
  ADD COLUMN without_pass TINYINT NOT NULL DEFAULT 0 COMMENT '1: it succeeded, but no pipeline has passed it',
  ADD COLUMN is_unfinished TINYINT NOT NULL DEFAULT 0 COMMENT '1: its pipeline hung, was cancelled or lost its runner';

ALTER TABLE merge_batch
  ADD COLUMN has_passed TINYINT GENERATED ALWAYS AS (CASE WHEN status = 2 AND without_pass = 0 AND (code IS NULL OR code <> 'already_applied') THEN 1 ELSE 0 END) VIRTUAL;

ALTER TABLE merge_batch_request
  ADD COLUMN unfinished_fails TINYINT NOT NULL DEFAULT 0 COMMENT '1: each further pipeline that does not finish counts as failed';
