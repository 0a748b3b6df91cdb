-- An owner confirms or removes an access when its review is due.

-- Release 2a794981 cannot read rules with review_every, so `content` lacks that key. That release replaces rules without these columns.
ALTER TABLE rule_set
  ADD COLUMN full_content MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON with all keys',
  ADD COLUMN full_blob_id VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'full_content counts while this equals blob_id';

-- One decision. These rows are never purged. The CHECK refuses a decision about the reviewer's own access.
CREATE TABLE review (
  review_id      VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'of a removal: also the id of its revoke',
  began_by       VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'the grant that began the access',
  granted_by     VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'the grant whose role and end the reviewer saw',
  target_key     VARCHAR(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  folded_subject VARCHAR(384) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  reviewer       VARCHAR(384) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'folded',
  is_owner       TINYINT NOT NULL COMMENT '0: an operator decided, because the target had no other owner',
  verdict        TINYINT NOT NULL COMMENT '1=keep 2=remove',
  comment        VARCHAR(1000) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL,
  commit_sha     VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'of the rules that named the owners',
  due_at         DATETIME(6) NOT NULL,
  decided_at     DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (review_id),
  KEY idx_review_access (began_by, verdict, decided_at),
  KEY idx_review_target (target_key, review_id),
  CONSTRAINT ck_review_verdict CHECK (verdict IN (1, 2)),
  CONSTRAINT ck_review_other CHECK (reviewer <> folded_subject)
) ENGINE = InnoDB;
