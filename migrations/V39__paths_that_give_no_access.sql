-- A partition can name paths that `offboard` does not search. NULL is an empty list, so an older release can still create a partition.

ALTER TABLE merge_partition
  ADD COLUMN no_access MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: the folders and files that give no access';
