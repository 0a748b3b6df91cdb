-- Rewrites what releases before 0.7.0 have stored in other forms. Release 0.7.0 reads the results, and writes none of the old forms.
-- `src/old_forms.rs` runs directly before this file, and does what SQL cannot do. Each statement can run again.

-- A pause had no cause, or that of the pause before it. The beginning of its reason shows the cause.
UPDATE merge_partition
SET pause_cause = CASE
    WHEN pause_by <> 'muster' AND pause_reason NOT LIKE 'the audit found broken%' THEN 'operator'
    WHEN pause_reason LIKE 'the target branch has batches that the database has lost%' THEN 'lost_batches'
    WHEN pause_reason LIKE 'a force-push has removed merged requests from the target branch%' THEN 'lost_merges'
    ELSE 'fault' END,
  pause_checksum = CRC32(CONCAT(pause_reason, ' ', pause_by))
WHERE pause_reason IS NOT NULL AND (pause_cause IS NULL OR NOT pause_checksum <=> CRC32(CONCAT(pause_reason, ' ', pause_by)));

-- A partition with entries had a slash before its template.
UPDATE merge_partition SET path_template = TRIM(LEADING '/' FROM path_template) WHERE entry_template IS NOT NULL;

-- Each change with edits had a row that names no file.
DELETE marker FROM merge_partition settings
STRAIGHT_JOIN request_path marker FORCE INDEX (idx_partition_path) ON marker.partition_key = settings.partition_key
  AND marker.path = '/an entry of a file, which this version of Muster cannot undo; send the request again later';

-- The reader has skipped files, or has not finished a read, and no row of unread_work stands for that. So it must read all files again.
INSERT INTO unread_work (project, target_branch, kind, number, step, since_sha, since_at, before_sha, after_sha, files, found_at, due_at)
SELECT project, target_branch, 'all_files', last_number, 4294967295, head_sha, read_at, head_sha, head_sha, 'null', UTC_TIMESTAMP(6), read_at
FROM branch_position WHERE head_sha IS NOT NULL AND (NOT skipped_at <=> covered_skip_at OR begun_heads <> '');

UPDATE branch_position SET covered_skip_at = skipped_at, begun_heads = '', done_part = NULL, half_moves = NULL;

-- The commit of an active batch was stored without that batch.
UPDATE merge_batch batch
STRAIGHT_JOIN branch_commit seen FORCE INDEX (idx_branch_commit) ON seen.commit_sha = batch.head_sha
SET seen.batch_id = batch.id
WHERE batch.status IN (1, 4) AND seen.batch_id IS NULL;
