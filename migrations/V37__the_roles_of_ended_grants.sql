-- The purge deletes the content of a grant that has ended. It keeps the role here, for the list of accesses at an earlier moment.
CREATE TABLE grant_role (
  operation_id VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  role         TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'JSON',
  PRIMARY KEY (operation_id)
) ENGINE = InnoDB;
