-- What a person has done to the entry of the awaited request. The lists show it until the access itself can change.
ALTER TABLE due_comparison
  ADD COLUMN edit_kind TINYINT NULL COMMENT 'as hand_edit.kind; NULL: no edit',
  ADD COLUMN edit_role MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'the role of the entry, as JSON';
