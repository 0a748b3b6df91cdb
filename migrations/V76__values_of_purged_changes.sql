-- The harmless values of a change that has not landed, after the purge of its content. Lists make its title from them.
CREATE TABLE asked_value (
  operation_id VARCHAR(36) COLLATE ascii_bin NOT NULL,
  asked        MEDIUMTEXT COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (operation_id)
) ENGINE = InnoDB;
