-- Three lists of a partition, as JSON. NULL is an empty list, so an older release can still create a partition.

ALTER TABLE merge_partition
  ADD COLUMN labels TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: the labels of its merge requests',
  ADD COLUMN reviewers TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: the accounts and teams that are asked for a review',
  ADD COLUMN generated_paths TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: what others may change on the branch of a batch';
