-- A person can have several names, such as an address and a login. A person with one name has no row.

-- The primary key gives a name to one person. The main name has a row, too, so it cannot be linked to another person.
CREATE TABLE person_name (
  name    VARCHAR(384) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'folded',
  spelled VARCHAR(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  person  VARCHAR(384) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'the folded main name',
  version BIGINT UNSIGNED NOT NULL DEFAULT 1,
  PRIMARY KEY (name),
  KEY idx_name_person (person)
) ENGINE = InnoDB;
