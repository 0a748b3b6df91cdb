-- All processes share the time of the last look at a batch. 0.4.0 reads looked_at as the time of look_digest, so this is another column.

ALTER TABLE merge_batch
  ADD COLUMN last_look_at DATETIME(6) NULL COMMENT 'when a timer or a webhook last began a look at its merge request',
  ADD COLUMN has_pipeline_hint TINYINT NOT NULL DEFAULT 0 COMMENT '1: a webhook has reported its pipeline';
