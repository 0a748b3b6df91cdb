-- One row for each change and file: the places that the change sets there, its number, and its hold. A row counts while its request waits,
-- is in a batch or is merged. Each admission takes the next position of the file, so the unique key gives the changes of a file one order.
CREATE TABLE place_mark (
  operation_id  VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  path          VARBINARY(1024) NOT NULL,
  partition_key VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  position      BIGINT UNSIGNED NOT NULL,
  places        MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'JSON: the edits without their values; null for the whole file',
  sequence      BIGINT UNSIGNED NULL,
  is_inherited  TINYINT NOT NULL COMMENT '1: the sequence is that of a change which this one replaced',
  is_of_place   TINYINT NOT NULL COMMENT '1: the sequence also counts for other subjects and targets',
  holds         TINYINT NOT NULL COMMENT '1 until the hold is released',
  overwrites    TINYINT NOT NULL COMMENT '1: the change also lands over a later change',
  base          VARCHAR(128) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'of a whole file: JSON of the content that the change expects',
  blob_id       VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'of a whole file: the content that the change writes',
  head_sha      VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'head of the target branch after the admission; NULL: still to be noted',
  version       BIGINT UNSIGNED NOT NULL DEFAULT 1,
  PRIMARY KEY (operation_id, path),
  UNIQUE KEY uk_mark_position (path, partition_key, position),
  KEY idx_unnoted (head_sha, partition_key),
  KEY idx_holds (holds)
) ENGINE = InnoDB;
