-- The audit names the person behind an operator's sign-in.
ALTER TABLE audit_record
  ADD COLUMN person VARCHAR(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'the person behind the actor of a command';

-- An admission calls no forge. With this list it refuses a mistyped target before an owner is asked.
ALTER TABLE rule_set
  ADD COLUMN targets MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'the folded targets of the files, between line breaks; NULL: any',
  ADD COLUMN targets_source VARCHAR(128) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'the commit and the version of the partition';
