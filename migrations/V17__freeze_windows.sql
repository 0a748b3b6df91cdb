-- During a freeze window, rounds claim only revokes. Earlier versions ignore these columns.
ALTER TABLE merge_partition
  ADD COLUMN freeze_windows VARCHAR(1024) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'such as Fri 16:00-Mon 08:00; NULL: none',
  ADD COLUMN freeze_time_zone VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'IANA name';
