-- A refused item of a batch call keeps its refusal, if a later item of the call was accepted for the same access. Its row names the
-- request or the proposal of that later item. Release 0.6.0 answers with that id, and so changes nothing either.
ALTER TABLE revoke_key
  ADD COLUMN refusal MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'JSON: the outcome of an overtaken item';
