-- Releases up to 0.7.0 have kept two facts in texts. Each statement can run again.

-- The beginning of its reason marked the revoke of an offboard. Those releases put such a reason of a caller in quotes.
UPDATE operation SET is_offboard = 1 WHERE action = 2 AND reason LIKE 'muster offboard%';

-- A message began with its code.
UPDATE operation SET message = SUBSTRING(message, LENGTH(code) + 3)
WHERE LEFT(message, LENGTH(code) + 2) = CONCAT(CONVERT(code USING utf8mb4), ': ') COLLATE utf8mb4_bin;

UPDATE merge_batch SET message = SUBSTRING(message, LENGTH(COALESCE(fail_code, code)) + 3)
WHERE LEFT(message, LENGTH(COALESCE(fail_code, code)) + 2) = CONCAT(CONVERT(COALESCE(fail_code, code) USING utf8mb4), ': ') COLLATE utf8mb4_bin;
