-- Its keys are hashes of names, and `forget` no longer deletes them. The table stays, because `forget` of 0.7.0 names it.
DELETE FROM change_pair;

-- Release 0.2.0 has left the names of the checks when it stored a result.
UPDATE apply_state SET found_checks = NULL, version = version + 1 WHERE result_sha IS NOT NULL AND found_checks IS NOT NULL;
