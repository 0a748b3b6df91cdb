-- The copy of muster-services.yaml, and what the reader has found in the files that it names.

ALTER TABLE branch_position
  ADD COLUMN layout_blob_id VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'of muster-services.yaml; NULL: there is none',
  ADD COLUMN layout MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: its last valid content',
  ADD COLUMN layout_problem VARCHAR(1024) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'why the present file is not used';

CREATE TABLE file_outline (
  project       VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  target_branch VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  path          VARBINARY(1024) NOT NULL,
  outline       MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'JSON: the object and the image of each version',

  PRIMARY KEY (project, target_branch, path)
) ENGINE = InnoDB;
