-- A partition can name required checks, or say that it has none. The checks that the forge requires always apply.

ALTER TABLE merge_partition
  ADD COLUMN required_checks TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: a list of names. NULL: the forge must name them';
