-- An event is sent again only to the receivers that have not accepted it.

ALTER TABLE outbox
  ADD COLUMN taken_by TINYINT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'of a postponed event: one bit for each receiver that has accepted it';
