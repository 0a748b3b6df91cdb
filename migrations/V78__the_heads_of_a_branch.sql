-- When Muster saw each head of a target branch.

CREATE TABLE branch_head (
  id            BIGINT UNSIGNED NOT NULL AUTO_INCREMENT,
  project       VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  target_branch VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  head_sha      VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  at            DATETIME(6) NOT NULL,
  earlier_sha   VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL,
  earlier_at    DATETIME(6) NULL,
  is_unwatched  TINYINT NOT NULL DEFAULT 0,

  PRIMARY KEY (id),
  KEY idx_head_at (project, target_branch, at)
) ENGINE = InnoDB;

-- Earlier releases have stored only their own merges, and the last head.
INSERT INTO branch_head (project, target_branch, head_sha, at)
SELECT owner.project, owner.target_branch, batch.merge_sha, MIN(batch.settled_at)
FROM merge_batch batch JOIN merge_partition owner ON owner.partition_key = batch.partition_key
WHERE batch.status = 2 AND batch.merge_sha IS NOT NULL
GROUP BY owner.project, owner.target_branch, batch.merge_sha;

INSERT INTO branch_head (project, target_branch, head_sha, at)
SELECT project, target_branch, head_sha, read_at FROM branch_position WHERE head_sha IS NOT NULL;
