-- Gives marks to the stored changes that have none. Both statements can run again.

-- Release a482c83 wrote no marks, and release 2a794981 deleted those of ended changes. The positions leave room for the admissions that run
-- at the same time.
INSERT INTO place_mark (operation_id, path, partition_key, position, places, sequence, is_inherited, is_of_place, holds, overwrites, head_sha)
SELECT touched.operation_id, touched.path, touched.partition_key,
  COALESCE(last_mark.position, 0) + 1000 + ROW_NUMBER() OVER (PARTITION BY touched.path, touched.partition_key ORDER BY request.created_at),
  COALESCE(touched.places, 'null'), request.sequence, 0, 0, 0, 0, batch.start_sha
FROM request_path touched
JOIN operation request ON request.operation_id = touched.operation_id
LEFT JOIN merge_batch batch ON batch.id = request.batch_id
LEFT JOIN place_mark mark ON mark.operation_id = touched.operation_id AND mark.path = touched.path
LEFT JOIN (SELECT path, partition_key, MAX(position) AS position FROM place_mark GROUP BY path, partition_key) AS last_mark
  ON last_mark.path = touched.path AND last_mark.partition_key = touched.partition_key
WHERE request.action = 3 AND mark.operation_id IS NULL AND touched.path NOT LIKE '/%' AND touched.path NOT LIKE '.git/%';

-- An open proposal gets a mark in each of its files. Muster reads its places and its options from its content.
INSERT INTO place_mark (operation_id, path, position, places, sequence, is_inherited, is_of_place, holds, overwrites)
SELECT DISTINCT proposal.proposal_id, named.path, 0, 'null',
  CAST(NULLIF(JSON_UNQUOTE(JSON_EXTRACT(proposal.content, '$.request.sequence')), 'null') AS UNSIGNED), 0, 0, 0, 0
FROM proposal
JOIN JSON_TABLE(JSON_EXTRACT(proposal.content, '$.request.change[*].path', '$.request.change.files[*].path', '$.request.change.edits[*].path'),
  '$[*]' COLUMNS (path VARCHAR(1024) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$')) AS named
LEFT JOIN place_mark mark ON mark.operation_id = proposal.proposal_id
WHERE proposal.status = 1 AND proposal.action = 3 AND mark.operation_id IS NULL;
