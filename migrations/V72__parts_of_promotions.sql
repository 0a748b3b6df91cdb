-- The requests and proposals of each promotion, and the versions that they copy.

CREATE TABLE promotion_part (
  id           VARCHAR(36) COLLATE ascii_bin NOT NULL COMMENT 'of a request or a proposal',
  promotion_id VARCHAR(36) COLLATE ascii_bin NOT NULL,
  short_id     VARCHAR(8) COLLATE ascii_bin GENERATED ALWAYS AS (RIGHT(promotion_id, 8)) STORED,
  part         MEDIUMTEXT COLLATE utf8mb4_bin NOT NULL COMMENT 'JSON: the service, both environments, and the keys of the source',

  PRIMARY KEY (id),
  KEY idx_promotion (short_id)
) ENGINE = InnoDB;
