-- The secret with which Muster seals the trailers of its commits.

CREATE TABLE seal_key (
  id     TINYINT NOT NULL,
  secret VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,

  PRIMARY KEY (id)
) ENGINE = InnoDB;

INSERT INTO seal_key (id, secret) VALUES (1, HEX(RANDOM_BYTES(32)));
