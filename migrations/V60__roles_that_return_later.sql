-- A revoke that has replaced the return of a role, perhaps because the pipeline was broken. After its merge, the role is granted again.
CREATE TABLE due_return (
  operation_id VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'the revoke',

  PRIMARY KEY (operation_id)
) ENGINE = InnoDB;
