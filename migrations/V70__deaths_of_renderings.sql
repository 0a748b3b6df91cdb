-- A process cannot store its own death, so the relay stores one in advance, and takes it back if it survives.
ALTER TABLE merge_batch
  ADD COLUMN render_deaths TINYINT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'how often in a row a process has ended while it rendered the batch';
