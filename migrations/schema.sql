-- The tables of Muster, as all migrations together make them. A test compares this file with a migrated database.
-- It is no migration, so do not create a database from it: run `muster migrate`.
--
-- Newest migration: 80
--
--   1. The core: requests, batches and accesses
--   2. Around the core: partitions, targets, contents and effects
--   3. Rules and approvals
--   4. Persons and their accesses
--   5. Values, and the checks that apply them
--   6. The reader of a branch
--   7. Popular rows and statistics
--   8. Tables that the next release drops
--   9. Views
--
-- ARCHITECTURE.md draws the core, and explains the words and the invariants I1 to I13.
--
-- Texts have binary collations, so two different ids are never equal. A folded name has no letter case, and is in Unicode's NFC.
-- Times are in UTC, by the clock of the database. A guard compares the `version` of a row to notice a change of its state.
-- There are no foreign keys, because their checks would lock the gate or a popular row. The audit finds orphaned rows instead.
-- No CHECK has a backslash, because its meaning would depend on the sql_mode of a session.
--
-- refinery_schema_history, which lists the applied migrations, is not here.
--
-- `muster migrate --fence` of 0.7.0 has changed some databases, so that they refuse a row without 1 in `cleared` and `passes_fence`. It
-- can do that again after a return to 0.7.0. So each INSERT still writes these columns, although nothing reads them. The next release
-- restores their defaults, drops the CHECK ck_request_cleared where it exists, and stops writing them.
--
-- `doctor` reads this file. Begin each column, key and CHECK on its own line after two spaces, and indent its further lines more.

-- =================================================================================================
-- 1. The core: requests, batches and accesses
-- =================================================================================================

-- A batch: the requests that share one merge request.
CREATE TABLE merge_batch (
  id                BIGINT UNSIGNED NOT NULL AUTO_INCREMENT,
  partition_key     VARCHAR(64) COLLATE ascii_bin NOT NULL,
  status            TINYINT NOT NULL DEFAULT 1,                 -- 1=RUNNING 2=SUCCEEDED 3=FAILED 4=BLOCKED
  active_slot       TINYINT GENERATED ALWAYS AS (CASE WHEN status IN (1, 4) THEN 1 END) STORED,
  claim_token       BINARY(16) NOT NULL,                        -- chosen before BEGIN; names the branch
  trigger_kind      TINYINT NOT NULL,                           -- 1=SCHEDULED 2=MANUAL 3=FOLLOW_UP
  requested_by      VARCHAR(255) COLLATE ascii_bin NOT NULL,
  mr_iid            BIGINT UNSIGNED NULL,
  mr_url            VARCHAR(1024) COLLATE utf8mb4_bin NULL,
  start_sha         VARCHAR(64) COLLATE ascii_bin NULL,
  head_sha          VARCHAR(64) COLLATE ascii_bin NULL,
  merge_sha         VARCHAR(64) COLLATE ascii_bin NULL,
  fail_code         VARCHAR(64) COLLATE ascii_bin NULL,         -- set by begin_fail while the batch is still active
  fail_cause        TINYINT NULL,                               -- 1=CONTENT 2=INFRASTRUCTURE 3=REJECTED
  fail_at           DATETIME(6) NULL,
  code              VARCHAR(64) COLLATE ascii_bin NULL,
  message           VARCHAR(1024) COLLATE utf8mb4_bin NULL,
  step              VARCHAR(64) COLLATE ascii_bin NOT NULL DEFAULT 'claimed', -- the last step, or the last status of its pipeline
  created_at        DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  updated_at        DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  progress_at       DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6), -- moves only on a new step or pipeline status
  runs_since        DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6), -- claimed or unblocked: the limits count from here
  settled_at        DATETIME(6) NULL,
  settled_by        VARCHAR(255) COLLATE ascii_bin NULL,
  late_merged_at    DATETIME(6) NULL,
  suspect_of        BIGINT UNSIGNED NULL,                       -- the failed batch whose members it tries again
  version           BIGINT UNSIGNED NOT NULL DEFAULT 1,
  merge_attempt     BINARY(16) NULL,                            -- token of the last call to merge; NULL: none, or the forge refused it
  merge_attempt_at  DATETIME(6) NULL,
  named_requests    TEXT COLLATE ascii_bin NULL,                -- JSON: the members whose files the errors name. NULL: all or none
  failed_job        TEXT COLLATE utf8mb4_bin NULL,              -- JSON: name, url and lines. Only for a single member
  passes_fence      TINYINT NOT NULL DEFAULT 0,                 -- written as 1; see the top
  wait_note         TEXT COLLATE utf8mb4_bin NULL,              -- the reviewers or checks that it waits for
  look_digest       VARCHAR(64) COLLATE ascii_bin NULL,         -- hash of its merge request before the last full look
  looked_at         DATETIME(6) NULL,                           -- when a sweep made that look
  fits_sha          VARCHAR(64) COLLATE ascii_bin NULL,         -- the last head of the target branch that the batch was found to fit
  last_look_at      DATETIME(6) NULL,                           -- when a timer or a webhook last began a look at its merge request
  has_pipeline_hint TINYINT NOT NULL DEFAULT 0,                 -- 1: a webhook has reported its pipeline
  without_pass      TINYINT NOT NULL DEFAULT 0,                 -- 1: it succeeded, but no pipeline has passed it
  is_unfinished     TINYINT NOT NULL DEFAULT 0,                 -- 1: its pipeline hung, was cancelled or lost its runner
  has_passed        TINYINT                                     -- 1: it shows that the pipeline works. 0.6.0 stores only the code
    GENERATED ALWAYS AS (CASE WHEN status = 2 AND without_pass = 0 AND (code IS NULL OR code <> 'already_applied') THEN 1 ELSE 0 END) VIRTUAL,
  objectors         TEXT COLLATE utf8mb4_bin NULL,              -- JSON: who has requested changes in its merge request
  render_deaths     TINYINT UNSIGNED NOT NULL DEFAULT 0,        -- how often in a row a process has ended while it rendered the batch

  PRIMARY KEY (id),
  -- I1: a partition has at most one active batch. active_slot is NULL after the end, and a unique key allows many NULLs.
  UNIQUE KEY uk_active_slot (partition_key, active_slot),
  -- A claim whose answer was lost finds its own batch by this token. The token also names the batch's one branch (I7).
  UNIQUE KEY uk_claim_token (claim_token),
  -- A merge request belongs to at most one batch of its partition.
  UNIQUE KEY uk_partition_mr (partition_key, mr_iid),
  KEY idx_status_updated (status, updated_at),
  KEY idx_partition_created (partition_key, created_at),
  CONSTRAINT ck_batch_status CHECK (status IN (1, 2, 3, 4)),
  CONSTRAINT ck_batch_settled CHECK ((status IN (2, 3)) = (settled_at IS NOT NULL) AND (settled_at IS NULL) = (settled_by IS NULL)),
  CONSTRAINT ck_batch_fail CHECK (
    (fail_code IS NULL) = (fail_cause IS NULL) AND (fail_code IS NULL) = (fail_at IS NULL) AND fail_cause IN (1, 2, 3)),
  CONSTRAINT ck_batch_late CHECK (late_merged_at IS NULL OR status = 3),
  CONSTRAINT ck_batch_trigger CHECK (trigger_kind IN (1, 2, 3))
) ENGINE = InnoDB;

-- The queue. A request waits while its batch_id is NULL, and a claim sets batch_id only while it is NULL.
CREATE TABLE merge_batch_request (
  id               BIGINT UNSIGNED NOT NULL AUTO_INCREMENT,
  operation_id     VARCHAR(36) COLLATE ascii_bin NOT NULL,
  partition_key    VARCHAR(64) COLLATE ascii_bin NOT NULL,
  batch_id         BIGINT UNSIGNED NULL,                       -- NULL means still waiting
  created_at       DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  rank_at          DATETIME(6) NOT NULL,                       -- created_at - priority x 5 min
  bytes            INT UNSIGNED NOT NULL,
  expires_at       DATETIME(6) NULL,                           -- when the request expires
  content_attempts INT UNSIGNED NOT NULL DEFAULT 0,
  infra_attempts   INT UNSIGNED NOT NULL DEFAULT 0,
  suspect_of       BIGINT UNSIGNED NULL,                       -- the batch in which it has failed
  peer_limit       INT UNSIGNED NULL,
  version          BIGINT UNSIGNED NOT NULL DEFAULT 1,
  is_urgent        TINYINT NOT NULL DEFAULT 0,                 -- 1: a revoke whose batch failed; claimed next, without grants
  retries          INT UNSIGNED NOT NULL DEFAULT 0,            -- how often a FAILED revoke was tried again by itself
  requested_by     VARCHAR(255) COLLATE ascii_bin NULL,        -- NULL: an older release has admitted it
  turn             BIGINT UNSIGNED NOT NULL DEFAULT 0,         -- one more than the last that its caller has waiting
  admitted_at      DATETIME(6) NULL,                           -- created_at of a change; NULL for a grant or a revoke
  cleared          TINYINT NOT NULL DEFAULT 1,                 -- written as 1; see the top
  lone_failures    INT UNSIGNED NOT NULL DEFAULT 0,            -- batches in which it failed alone, and that did not make it FAILED
  failed_on_red    TINYINT NOT NULL DEFAULT 0,                 -- 1: it failed while the target branch was red
  passes_fence     TINYINT NOT NULL DEFAULT 0,                 -- written as 1; see the top
  unread_work_id   BIGINT UNSIGNED NULL,                       -- no round takes the request while this row of unread_work exists
  unfinished_fails TINYINT NOT NULL DEFAULT 0,                 -- only release 0.7.0 reads it
  unfinished_runs  INT UNSIGNED NOT NULL DEFAULT 0,            -- its pipelines that hung, were cancelled or lost their runner

  PRIMARY KEY (id),
  -- I2 and I4: a request has one row here, so it waits once and is in at most one batch.
  UNIQUE KEY uk_operation_id (operation_id),
  KEY idx_waiting_rank (partition_key, batch_id, rank_at, id),
  KEY idx_suspects_rank (partition_key, batch_id, suspect_of, rank_at, id),
  KEY idx_batch (batch_id, id),
  KEY idx_caller_turn (partition_key, batch_id, requested_by, turn),
  CONSTRAINT ck_request_operation CHECK (CHAR_LENGTH(operation_id) = 36),
  CONSTRAINT ck_request_suspect CHECK ((suspect_of IS NULL) = (peer_limit IS NULL) AND (peer_limit IS NULL OR peer_limit >= 1))
) ENGINE = InnoDB;

-- The history of the claims. Each claim of a request adds a row, whose outcome is written once.
CREATE TABLE merge_batch_member (
  batch_id       BIGINT UNSIGNED NOT NULL,
  operation_id   VARCHAR(36) COLLATE ascii_bin NOT NULL,
  position       INT UNSIGNED NOT NULL,
  outcome        TINYINT NULL,                               -- 1=MERGED 2=REQUEUED 3=REJECTED 4=FAILED 5=WITHDRAWN 6=EXPELLED
  evidence       VARCHAR(1024) COLLATE utf8mb4_bin NULL,
  renames        MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- JSON: the renames of the request during this batch
  next_partition VARCHAR(64) COLLATE ascii_bin NULL,         -- gets the request when it leaves the batch

  -- A request is in a batch once.
  PRIMARY KEY (batch_id, operation_id),
  KEY idx_operation (operation_id, batch_id),
  KEY idx_position (batch_id, position),
  CONSTRAINT ck_member_outcome CHECK (outcome IS NULL OR outcome IN (1, 2, 3, 4, 5, 6))
) ENGINE = InnoDB;

-- A request and its state: a grant, a revoke or a change.
CREATE TABLE operation (
  operation_id          VARCHAR(36) COLLATE ascii_bin NOT NULL,
  partition_key         VARCHAR(64) COLLATE ascii_bin NOT NULL,
  subject_id            VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  target_key            VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  action                TINYINT NOT NULL,                           -- 1=GRANT 2=REVOKE 3=CHANGE
  -- 1=WAITING 2=IN_BATCH 3=MERGED 4=REJECTED 5=FAILED 6=WITHDRAWN 7=CLOSED
  status                TINYINT NOT NULL,
  requested_by          VARCHAR(255) COLLATE ascii_bin NOT NULL,
  approval_ref          VARCHAR(255) COLLATE utf8mb4_bin NULL,
  priority              TINYINT NOT NULL DEFAULT 0,
  expires_at            DATETIME(6) NULL,
  batch_id              BIGINT UNSIGNED NULL,                       -- the batch it is in, or was last in
  code                  VARCHAR(64) COLLATE ascii_bin NULL,
  message               VARCHAR(1024) COLLATE utf8mb4_bin NULL,
  withdraw_requested_at DATETIME(6) NULL,
  created_at            DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  updated_at            DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  settled_at            DATETIME(6) NULL,
  version               BIGINT UNSIGNED NOT NULL DEFAULT 1,
  changes               TINYINT NOT NULL DEFAULT 0,                 -- 1: a grant that changes an ACTIVE access in place
  sequence              BIGINT UNSIGNED NULL,                       -- the build number that the caller gave
  superseded_by         VARCHAR(36) COLLATE ascii_bin NULL,         -- the newer request for the same places
  requester             VARCHAR(128) COLLATE utf8mb4_bin NULL,      -- the person behind requested_by
  reason                VARCHAR(1000) COLLATE utf8mb4_bin NULL,
  clearance             TEXT COLLATE utf8mb4_bin NULL,              -- JSON: the rule that allowed it, and its approvers
  is_sequence_reset     TINYINT NOT NULL DEFAULT 0,                 -- 1: its sequence refuses no lower one
  first_target          VARCHAR(128) COLLATE utf8mb4_bin NULL,      -- the target that was asked for; NULL: never renamed
  is_offboard           TINYINT NOT NULL DEFAULT 0,                 -- 1: a revoke of an offboard

  -- A request has one state. Each write of it names the state or the version that it expects (I6).
  PRIMARY KEY (operation_id),
  KEY idx_status_updated (status, updated_at),
  KEY idx_subject_target (subject_id, target_key, operation_id),
  KEY idx_target (target_key, operation_id),
  KEY idx_status_operation (status, operation_id),
  KEY idx_requester (requested_by, operation_id),
  KEY idx_superseded_by (superseded_by),
  CONSTRAINT ck_operation_id CHECK (operation_id REGEXP '^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}'),
  CONSTRAINT ck_operation_subject CHECK (
    subject_id NOT REGEXP '[^ -~[:^ascii:]]' AND LENGTH(TRIM(subject_id)) = LENGTH(subject_id) AND subject_id NOT IN ('', '.', '..')),
  CONSTRAINT ck_operation_target CHECK (
    target_key NOT REGEXP '[^ -~[:^ascii:]]' AND LENGTH(TRIM(target_key)) = LENGTH(target_key) AND target_key NOT IN ('', '.', '..')),
  CONSTRAINT ck_operation_status CHECK (status IN (1, 2, 3, 4, 5, 6, 7)),
  CONSTRAINT ck_operation_action CHECK (action IN (1, 2, 3)),
  CONSTRAINT ck_operation_priority CHECK (priority BETWEEN 0 AND 9),
  CONSTRAINT ck_operation_settled CHECK ((status IN (3, 4, 6, 7)) = (settled_at IS NOT NULL)),
  CONSTRAINT ck_operation_in_batch CHECK (status NOT IN (2) OR batch_id IS NOT NULL)
) ENGINE = InnoDB;

-- An access: the present relationship of a subject to a target.
CREATE TABLE binding (
  subject_id              VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  target_key              VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  status                  TINYINT NOT NULL,                           -- 1=APPLYING 2=ACTIVE 3=REVOKING 4=REJECTED 5=FAILED 6=CLOSED
  operation_id            VARCHAR(36) COLLATE ascii_bin NOT NULL,     -- its last request
  granted_by_operation_id VARCHAR(36) COLLATE ascii_bin NULL,
  expires_at              DATETIME(6) NULL,
  expiry_rejections       INT UNSIGNED NOT NULL DEFAULT 0,
  created_at              DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  updated_at              DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  version                 BIGINT UNSIGNED NOT NULL DEFAULT 1,
  confirmed_at            DATETIME(6) NULL,                           -- when the access was last kept, or asked for again after its end
  unreviewed_since        DATETIME(6)
    GENERATED ALWAYS AS (COALESCE(confirmed_at, CASE WHEN YEAR(created_at) > 0 THEN created_at END)) VIRTUAL,

  -- I5: an access has one row. A new grant reuses it.
  PRIMARY KEY (subject_id, target_key),
  KEY idx_status_expires (status, expires_at),
  KEY idx_target_status (target_key, status),
  KEY idx_target_subject (target_key, subject_id),
  KEY idx_target_unreviewed (target_key, status, unreviewed_since),
  CONSTRAINT ck_binding_subject CHECK (CHAR_LENGTH(subject_id) BETWEEN 1 AND 128),
  CONSTRAINT ck_binding_target CHECK (CHAR_LENGTH(target_key) BETWEEN 1 AND 128),
  CONSTRAINT ck_binding_operation CHECK (CHAR_LENGTH(operation_id) = 36),
  CONSTRAINT ck_binding_status CHECK (status IN (1, 2, 3, 4, 5, 6)),
  CONSTRAINT ck_binding_granted CHECK (status NOT IN (2, 3) OR granted_by_operation_id IS NOT NULL)
) ENGINE = InnoDB;

-- Each change of the state of an access.
CREATE TABLE binding_history (
  id           BIGINT UNSIGNED NOT NULL AUTO_INCREMENT,
  subject_id   VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  target_key   VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  operation_id VARCHAR(36) COLLATE ascii_bin NOT NULL,
  from_status  TINYINT NULL,
  to_status    TINYINT NOT NULL,
  batch_id     BIGINT UNSIGNED NULL,
  actor        VARCHAR(255) COLLATE ascii_bin NOT NULL,
  at           DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),

  PRIMARY KEY (id),
  KEY idx_relationship (subject_id, target_key, id),
  KEY idx_operation (operation_id)
) ENGINE = InnoDB;

-- The key under which a caller has sent a request, until the key expires.
CREATE TABLE idempotency_record (
  principal    VARCHAR(255) COLLATE ascii_bin NOT NULL,
  request_key  VARCHAR(255) COLLATE ascii_bin NOT NULL,
  payload_hash BINARY(32) NOT NULL,                        -- SHA-256 of the canonical command
  operation_id VARCHAR(36) COLLATE ascii_bin NOT NULL,
  created_at   DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  expires_at   DATETIME(6) NOT NULL,

  -- I4: a request that is sent again is a duplicate here, and its caller gets the first request.
  PRIMARY KEY (principal, request_key),
  KEY idx_expires (expires_at),
  CONSTRAINT ck_idempotency_principal CHECK (principal NOT REGEXP '[^!-~]' AND LENGTH(principal) >= 1),
  CONSTRAINT ck_idempotency_key CHECK (
    request_key NOT REGEXP '[^ -~]' AND LENGTH(TRIM(request_key)) = LENGTH(request_key) AND LENGTH(request_key) >= 1)
) ENGINE = InnoDB;

-- The key of a call that has made no request, with its first answer, until the key expires: a refusal, or what a revoke has met.
-- The row of an overtaken item also names the request or the proposal of the later item.
CREATE TABLE revoke_key (
  principal    VARCHAR(255) COLLATE ascii_bin NOT NULL,
  request_key  VARCHAR(255) COLLATE ascii_bin NOT NULL,
  payload_hash BINARY(32) NOT NULL,                        -- SHA-256 of the canonical command
  subject_id   VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,  -- for forget
  operation_id VARCHAR(36) COLLATE ascii_bin NULL,         -- the revoke that it has met
  proposal_id  VARCHAR(36) COLLATE ascii_bin NULL,         -- the proposal that it has ended
  expires_at   DATETIME(6) NOT NULL,
  refusal      MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- JSON: the outcome of a refused call

  -- I4: such a call gets its first answer when it is sent again.
  PRIMARY KEY (principal, request_key),
  KEY idx_expires (expires_at),
  CONSTRAINT ck_revoke_key_answer CHECK (
    (operation_id IS NULL OR proposal_id IS NULL) AND (operation_id IS NOT NULL OR proposal_id IS NOT NULL OR refusal IS NOT NULL))
) ENGINE = InnoDB;

-- Who did what, and why.
CREATE TABLE audit_record (
  dedup_key     VARCHAR(191) COLLATE ascii_bin NOT NULL,    -- a duplicate means: already recorded
  action        VARCHAR(64) COLLATE ascii_bin NOT NULL,
  actor         VARCHAR(255) COLLATE ascii_bin NOT NULL,
  reason        VARCHAR(1024) COLLATE utf8mb4_bin NULL,
  partition_key VARCHAR(64) COLLATE ascii_bin NULL,
  operation_id  VARCHAR(36) COLLATE ascii_bin NULL,
  batch_id      BIGINT UNSIGNED NULL,
  before_state  JSON NULL,
  after_state   JSON NULL,
  at            DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  person        VARCHAR(128) COLLATE utf8mb4_bin NULL,      -- the person behind the actor of a command
  named_subject VARCHAR(128) COLLATE utf8mb4_bin
    GENERATED ALWAYS AS (CASE WHEN operation_id IS NULL THEN LEFT(LOWER(COALESCE(
      JSON_UNQUOTE(JSON_EXTRACT(after_state, '$.subject_id')),
      CASE WHEN action = 'bind' THEN JSON_UNQUOTE(JSON_EXTRACT(after_state, '$.person')) END
    )), 128) END) VIRTUAL,

  -- A transaction that runs again does not record its action twice.
  PRIMARY KEY (dedup_key),
  KEY idx_operation (operation_id),
  KEY idx_batch (batch_id),
  KEY idx_at (at),
  KEY idx_named_subject (named_subject),
  CONSTRAINT ck_audit_key CHECK (CHAR_LENGTH(dedup_key) >= 1)
) ENGINE = InnoDB;

-- =================================================================================================
-- 2. Around the core: partitions, targets, contents and effects
-- =================================================================================================

-- A partition: folders on one target branch, with their settings. Its row is the gate, which claims and settlements lock first.
CREATE TABLE merge_partition (
  partition_key        VARCHAR(64) COLLATE ascii_bin NOT NULL,
  project              VARCHAR(255) COLLATE ascii_bin NOT NULL,    -- path of the project on the forge
  target_branch        VARCHAR(255) COLLATE ascii_bin NOT NULL,
  project_id           BIGINT UNSIGNED NULL,                       -- the forge's number, from preflight
  path_template        VARCHAR(512) COLLATE ascii_bin NOT NULL,    -- holds {subject_id} and {target_key}
  allowed_prefixes     JSON NOT NULL,                              -- array of path prefixes a request may write below
  max_requests         INT UNSIGNED NOT NULL DEFAULT 100,
  max_bytes            BIGINT UNSIGNED NOT NULL DEFAULT 8388608,
  min_requests         INT UNSIGNED NOT NULL DEFAULT 1,
  max_wait_s           INT UNSIGNED NOT NULL DEFAULT 300,
  not_started_s        INT UNSIGNED NOT NULL DEFAULT 900,
  no_progress_s        INT UNSIGNED NOT NULL DEFAULT 3600,
  total_s              INT UNSIGNED NOT NULL DEFAULT 21600,
  content_attempts     INT UNSIGNED NOT NULL DEFAULT 8,
  infra_attempts       INT UNSIGNED NOT NULL DEFAULT 5,
  pause_reason         VARCHAR(255) COLLATE utf8mb4_bin NULL,
  pause_by             VARCHAR(255) COLLATE ascii_bin NULL,
  pause_until          DATETIME(6) NULL,                           -- NULL with a reason: until resumed
  closed_at            DATETIME(6) NULL,
  created_at           DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  updated_at           DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  version              BIGINT UNSIGNED NOT NULL DEFAULT 1,
  pause_spares_revokes TINYINT NOT NULL DEFAULT 0,                 -- 1: a paused partition still claims revokes
  gather_ms            INT UNSIGNED NOT NULL DEFAULT 1000,         -- how long a round waits for more requests
  entry_template       TEXT COLLATE utf8mb4_bin NULL,              -- JSON: path, at, value; NULL: a file for each access
  job_retries          INT UNSIGNED NOT NULL DEFAULT 1,            -- reruns of the failed jobs of a single request
  convictions          INT UNSIGNED NOT NULL DEFAULT 3,            -- so many in a row pause the partition
  message_template     VARCHAR(1024) COLLATE utf8mb4_bin NULL,     -- NULL: the text of Muster
  priority_max         INT UNSIGNED NOT NULL DEFAULT 9,            -- a higher priority is for operators
  waiting_max          INT UNSIGNED NOT NULL DEFAULT 100000,       -- grants that one caller may have waiting
  reduced_max_requests INT UNSIGNED NULL,
  reduced_until        DATETIME(6) NULL,
  freeze_windows       VARCHAR(1024) COLLATE ascii_bin NULL,       -- such as Fri 16:00-Mon 08:00; NULL: none
  freeze_time_zone     VARCHAR(64) COLLATE ascii_bin NULL,         -- IANA name
  required_checks      TEXT COLLATE utf8mb4_bin NULL,              -- JSON: a list of names. NULL: the forge must name them
  branch_position      INT UNSIGNED NOT NULL DEFAULT 0,            -- the order in which the gates of one branch are locked
  split_from           VARCHAR(64) COLLATE ascii_bin NULL,         -- the partition that had its folders before
  log_lines            INT UNSIGNED NOT NULL DEFAULT 10,           -- most lines of a failed job that a FAILED request shows
  labels               TEXT COLLATE utf8mb4_bin NULL,              -- JSON: the labels of its merge requests
  reviewers            TEXT COLLATE utf8mb4_bin NULL,              -- JSON: the accounts and teams that are asked for a review
  generated_paths      TEXT COLLATE utf8mb4_bin NULL,              -- JSON: what others may change on the branch of a batch
  checked_head         VARCHAR(64) COLLATE ascii_bin NULL,         -- only 0.7.0 uses it
  apply_checks         TEXT COLLATE utf8mb4_bin NULL,              -- JSON: texts PATHS=CHECK. NULL is an empty list
  apply_limit_s        INT UNSIGNED NOT NULL DEFAULT 3600,         -- after this time without a result, a merged request is not confirmed
  no_access            MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- JSON: the folders and files that give no access
  removed_at           DATETIME(6) NULL,                           -- its last removal
  former_projects      TEXT COLLATE ascii_bin NULL,                -- JSON: the earlier paths of its project
  is_removed           TINYINT GENERATED ALWAYS AS (CASE WHEN removed_at >= closed_at THEN 1 ELSE 0 END) STORED,
  secret_patterns      MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- JSON: the lists secret and plain
  pause_cause          VARCHAR(32) COLLATE ascii_bin NULL,         -- the name of a PauseCause
  pause_checksum       BIGINT NULL,                                -- of pause_by and pause_reason; only 0.7.0 reads it
  outage_since         DATETIME(6) NULL,                           -- the pipeline fails for everybody since then; NULL: it works
  outage_reason        VARCHAR(255) COLLATE utf8mb4_bin NULL,
  outage_failures      INT UNSIGNED NOT NULL DEFAULT 0,            -- each one doubles the pause before the next trial
  outage_trial_at      DATETIME(6) NULL,                           -- no round claims before this time

  PRIMARY KEY (partition_key),
  -- The gates of a branch have one order. If two first partitions are created at once, both take position 0, and one is refused.
  UNIQUE KEY uk_project_branch (project, target_branch, branch_position),
  CONSTRAINT ck_partition_key CHECK (partition_key REGEXP '^[A-Za-z0-9]' AND partition_key NOT REGEXP '[^A-Za-z0-9_-]'),
  CONSTRAINT ck_partition_template CHECK (path_template REGEXP '[{]subject_id[}]' AND path_template REGEXP '[{]target_key[}]'),
  CONSTRAINT ck_partition_prefixes CHECK (JSON_VALID(allowed_prefixes) AND JSON_LENGTH(allowed_prefixes) >= 1),
  CONSTRAINT ck_partition_sizes CHECK (
    max_requests BETWEEN 1 AND 1000 AND min_requests BETWEEN 1 AND max_requests AND max_bytes >= 262144),
  CONSTRAINT ck_partition_limits CHECK (not_started_s >= 1 AND no_progress_s >= 1 AND total_s >= 1 AND infra_attempts >= 1),
  CONSTRAINT ck_partition_attempts CHECK (content_attempts >= CEILING(LOG2(max_requests)) + 1),
  CONSTRAINT ck_partition_pause CHECK (
    (pause_reason IS NULL) = (pause_by IS NULL) AND (pause_until IS NULL OR pause_reason IS NOT NULL))
) ENGINE = InnoDB;

-- A resource that people get access to, with its seats. No CHECK limits `used`, because a late merge can exceed the capacity.
CREATE TABLE target (
  target_key    VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  partition_key VARCHAR(64) COLLATE ascii_bin NOT NULL,
  capacity      BIGINT UNSIGNED NULL,                       -- NULL: not counted
  used          BIGINT UNSIGNED NOT NULL DEFAULT 0,         -- kept only while capacity is set
  closed_at     DATETIME(6) NULL,
  created_at    DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  updated_at    DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  version       BIGINT UNSIGNED NOT NULL DEFAULT 1,

  -- A target belongs to one partition.
  PRIMARY KEY (target_key),
  KEY idx_partition (partition_key),
  CONSTRAINT ck_target_key CHECK (
    target_key NOT REGEXP '[^ -~[:^ascii:]]' AND LENGTH(TRIM(target_key)) = LENGTH(target_key) AND target_key NOT IN ('', '.', '..'))
) ENGINE = InnoDB;

-- What a request wants to write.
CREATE TABLE operation_content (
  operation_id VARCHAR(36) COLLATE ascii_bin NOT NULL,
  content      MEDIUMTEXT COLLATE utf8mb4_bin NOT NULL,    -- JSON
  PRIMARY KEY (operation_id)
) ENGINE = InnoDB;

-- The files that a request touches. A claim reads them to keep colliding requests apart.
CREATE TABLE request_path (
  operation_id  VARCHAR(36) COLLATE ascii_bin NOT NULL,
  path          VARBINARY(1024) NOT NULL,
  partition_key VARCHAR(64) COLLATE ascii_bin NOT NULL,
  deletes       TINYINT NOT NULL,                           -- 1: the request removes this file
  places        MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- JSON array of the places that are edited; NULL: the whole file
  creates       TINYINT NULL,                               -- 1: a new file, which belongs to its access

  PRIMARY KEY (operation_id, path),
  KEY idx_partition_path (partition_key, path),
  KEY idx_created_path (partition_key, path, creates),
  CONSTRAINT ck_path_length CHECK (LENGTH(path) >= 1),
  CONSTRAINT ck_path_deletes CHECK (deletes IN (0, 1))
) ENGINE = InnoDB;

-- The effects and events that are due. A transaction writes them with the state that causes them, and the relay performs them.
CREATE TABLE outbox (
  dedup_key     VARCHAR(191) COLLATE ascii_bin NOT NULL,    -- kind:(claim token or operation id):version
  kind          VARCHAR(32) COLLATE ascii_bin NOT NULL,
  partition_key VARCHAR(64) COLLATE ascii_bin NOT NULL,
  batch_id      BIGINT UNSIGNED NULL,
  operation_id  VARCHAR(36) COLLATE ascii_bin NULL,
  payload       JSON NOT NULL,
  created_at    DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  due_at        DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  lease_token   BINARY(16) NULL,
  leased_until  DATETIME(6) NULL,
  attempts      INT UNSIGNED NOT NULL DEFAULT 0,
  delivered_at  DATETIME(6) NULL,
  given_up_at   DATETIME(6) NULL,
  last_error    VARCHAR(1024) COLLATE utf8mb4_bin NULL,
  version       BIGINT UNSIGNED NOT NULL DEFAULT 1,
  -- the partition of an effect, NULL for an event
  effect_of     VARCHAR(64) COLLATE ascii_bin
    GENERATED ALWAYS AS (CASE WHEN kind <> 'publish' THEN partition_key END) VIRTUAL,
  taken_by      TINYINT UNSIGNED NOT NULL DEFAULT 0,        -- who has a postponed event already: 1=queue 2=chat 4=program

  -- I9: an effect is recorded once, also if its transaction runs again.
  PRIMARY KEY (dedup_key),
  KEY idx_due (delivered_at, given_up_at, due_at),
  KEY idx_batch (batch_id, due_at),
  KEY idx_undelivered (delivered_at, given_up_at, effect_of, due_at),
  CONSTRAINT ck_outbox_kind CHECK (
    kind IN ('open_merge_request', 'arm_merge', 'disarm_merge', 'withdraw_merge_request', 'delete_branch', 'start_round', 'publish')),
  CONSTRAINT ck_outbox_lease CHECK ((lease_token IS NULL) = (leased_until IS NULL)),
  CONSTRAINT ck_outbox_end CHECK (delivered_at IS NULL OR given_up_at IS NULL)
) ENGINE = InnoDB;

-- Whether a forge is down or limits our calls. All processes share this.
CREATE TABLE forge_circuit (
  forge_key   VARCHAR(191) COLLATE ascii_bin NOT NULL,    -- where the forge is: its base URL
  state       TINYINT NOT NULL DEFAULT 1,                 -- 1=CLOSED 2=LIMITED 3=DOWN
  until_at    DATETIME(6) NULL,                           -- not asked before; NULL while CLOSED
  detail      VARCHAR(1024) COLLATE utf8mb4_bin NULL,     -- the cause of the state; while CLOSED, why fewer rounds start
  budget      INT UNSIGNED NULL,                          -- the calls that its rate limit allows
  budget_left INT UNSIGNED NULL,
  noted_at    DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  version     BIGINT UNSIGNED NOT NULL DEFAULT 1,

  PRIMARY KEY (forge_key),
  CONSTRAINT ck_circuit_key CHECK (CHAR_LENGTH(forge_key) >= 1),
  CONSTRAINT ck_circuit_state CHECK (state IN (1, 2, 3)),
  CONSTRAINT ck_circuit_until CHECK ((state = 1) = (until_at IS NULL))
) ENGINE = InnoDB;

-- =================================================================================================
-- 3. Rules and approvals
-- =================================================================================================

-- The rules file of a partition, as last read from its target branch. A partition without a row has no rules.
CREATE TABLE rule_set (
  partition_key   VARCHAR(64) COLLATE ascii_bin NOT NULL,
  commit_sha      VARCHAR(64) COLLATE ascii_bin NOT NULL,     -- the commit in which this content was first read
  blob_id         VARCHAR(64) COLLATE ascii_bin NOT NULL,
  content         MEDIUMTEXT COLLATE utf8mb4_bin NOT NULL,    -- JSON
  confirmed_at    DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6), -- when the target branch last had this content
  problem         VARCHAR(1024) COLLATE utf8mb4_bin NULL,     -- why the present file is not used
  version         BIGINT UNSIGNED NOT NULL DEFAULT 1,
  targets         MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- the folded targets of the files, between line breaks; NULL: any
  targets_source  VARCHAR(128) COLLATE ascii_bin NULL,        -- the commit and the version of the partition
  full_content    MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- only 0.7.0 uses it
  full_blob_id    VARCHAR(64) COLLATE ascii_bin NULL,         -- only 0.7.0 uses it
  checked_sha     VARCHAR(64) COLLATE ascii_bin NULL,         -- the commit at which the file was last compared
  checked_version BIGINT UNSIGNED NULL,                       -- checked_sha counts while this equals version
  newer_blob_id   VARCHAR(64) COLLATE ascii_bin NULL,         -- only 0.7.0 uses it

  PRIMARY KEY (partition_key)
) ENGINE = InnoDB;

-- The approvers of each rule. A decision is selected from this table, so only a present owner can decide.
CREATE TABLE owner (
  partition_key VARCHAR(64) COLLATE ascii_bin NOT NULL,
  rule_name     VARCHAR(64) COLLATE ascii_bin NOT NULL,
  person        VARCHAR(384) COLLATE utf8mb4_bin NOT NULL,  -- folded; for a group, GROUP: and the SHA-256 of its name
  PRIMARY KEY (partition_key, rule_name, person),
  KEY idx_owner_person (person)
) ENGINE = InnoDB;

-- A request that needs approval. Its last approval admits it as an operation.
CREATE TABLE proposal (
  proposal_id      VARCHAR(36) COLLATE ascii_bin NOT NULL,
  partition_key    VARCHAR(64) COLLATE ascii_bin NOT NULL,
  rule_name        VARCHAR(64) COLLATE ascii_bin NOT NULL,
  principal        VARCHAR(255) COLLATE ascii_bin NOT NULL,
  request_key      VARCHAR(255) COLLATE ascii_bin NOT NULL,
  payload_hash     BINARY(32) NOT NULL,                        -- of the request as it was sent
  requester        VARCHAR(128) COLLATE utf8mb4_bin NULL,      -- the person behind principal
  subject_id       VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  target_key       VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  action           TINYINT NOT NULL,                           -- 1=GRANT 3=CHANGE
  folded_requester VARCHAR(384) COLLATE utf8mb4_bin NOT NULL,  -- of requester, or else of principal
  folded_subject   VARCHAR(384) COLLATE utf8mb4_bin NOT NULL,
  access_key       VARCHAR(64) COLLATE ascii_bin NOT NULL,     -- SHA-256 of the action, the subject and the target
  content          MEDIUMTEXT COLLATE utf8mb4_bin NOT NULL,    -- JSON: the completed request
  content_hash     VARCHAR(64) COLLATE ascii_bin NOT NULL,     -- SHA-256 of content
  needed           TINYINT NOT NULL,
  given            TINYINT NOT NULL DEFAULT 0,                 -- approvals of present owners at the last decision
  status           TINYINT NOT NULL DEFAULT 1,                 -- 1=OPEN 2=APPROVED 3=DENIED 4=WITHDRAWN 5=EXPIRED 6=REFUSED
  open_slot        TINYINT GENERATED ALWAYS AS (CASE WHEN status = 1 THEN 1 END) STORED,
  code             VARCHAR(64) COLLATE ascii_bin NULL,
  message          VARCHAR(1024) COLLATE utf8mb4_bin NULL,
  operation_id     VARCHAR(36) COLLATE ascii_bin NULL,
  deadline         DATETIME(6) NOT NULL,
  created_at       DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  ended_at         DATETIME(6) NULL,
  version          BIGINT UNSIGNED NOT NULL DEFAULT 1,
  passes_fence     TINYINT NOT NULL DEFAULT 0,                 -- written as 1; see the top

  PRIMARY KEY (proposal_id),
  -- I4: a request that is sent again makes no second proposal.
  UNIQUE KEY uk_proposal_key (principal, request_key),
  -- An action on an access has at most one open proposal. open_slot is NULL after the end.
  UNIQUE KEY uk_open_access (access_key, open_slot),
  -- An operation comes from at most one proposal.
  UNIQUE KEY uk_proposal_operation (operation_id),
  KEY idx_proposal_caller (principal, status, proposal_id),
  KEY idx_proposal_subject (folded_subject, proposal_id),
  KEY idx_proposal_rule (partition_key, rule_name, status, proposal_id),
  KEY idx_proposal_deadline (status, deadline),
  KEY idx_proposal_ended (ended_at),
  CONSTRAINT ck_proposal_status CHECK (status IN (1, 2, 3, 4, 5, 6) AND (status = 1) = (ended_at IS NULL)),
  CONSTRAINT ck_proposal_action CHECK (action IN (1, 3)),
  CONSTRAINT ck_proposal_needed CHECK (needed BETWEEN 1 AND 3),
  -- A proposal has an operation only if it has all its approvals.
  CONSTRAINT ck_proposal_approved CHECK ((status = 2) = (operation_id IS NOT NULL) AND (status <> 2 OR given >= needed))
) ENGINE = InnoDB;

-- One owner's approval or denial of a proposal.
CREATE TABLE decision (
  proposal_id         VARCHAR(36) COLLATE ascii_bin NOT NULL,
  person              VARCHAR(384) COLLATE utf8mb4_bin NOT NULL,  -- folded
  verdict             TINYINT NOT NULL,                           -- 1=approve 2=deny
  comment             VARCHAR(1000) COLLATE utf8mb4_bin NOT NULL,
  content_hash        VARCHAR(64) COLLATE ascii_bin NOT NULL,
  commit_sha          VARCHAR(64) COLLATE ascii_bin NOT NULL,     -- of the rules that named this owner
  folded_requester    VARCHAR(384) COLLATE utf8mb4_bin NOT NULL,
  folded_subject      VARCHAR(384) COLLATE utf8mb4_bin NOT NULL,
  decided_at          DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  principal           VARCHAR(255) COLLATE utf8mb4_bin NULL,      -- the account that decided
  requester_principal VARCHAR(255) COLLATE utf8mb4_bin NULL,
  subject_principal   VARCHAR(255) COLLATE utf8mb4_bin NULL,      -- NULL: the subject has no account
  passes_fence        TINYINT NOT NULL DEFAULT 0,                 -- written as 1; see the top
  member_of           MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- the keys of the groups in the token, with commas between them

  -- A person counts once.
  PRIMARY KEY (proposal_id, person),
  -- An account counts once, also under another name.
  UNIQUE KEY uk_decision_account (proposal_id, principal),
  KEY idx_decision_person (person),
  CONSTRAINT ck_decision_verdict CHECK (verdict IN (1, 2)),
  -- Neither the requester nor the subject decides, by name or by account.
  CONSTRAINT ck_decision_other CHECK (person <> folded_requester AND person <> folded_subject),
  CONSTRAINT ck_decision_account CHECK (principal <> requester_principal AND principal <> subject_principal)
) ENGINE = InnoDB;

-- =================================================================================================
-- 4. Persons and their accesses
-- =================================================================================================

-- How the name of a person or a target was first spelled. Muster stores it that way from then on.
CREATE TABLE spelling (
  kind         TINYINT NOT NULL,                           -- 1=SUBJECT 2=TARGET
  folded       VARCHAR(384) COLLATE utf8mb4_bin NOT NULL,  -- without letter case, in NFC
  twin         INT UNSIGNED NOT NULL DEFAULT 0,            -- 0: the first spelling; higher: others from an older release
  spelled      VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  forgotten_as VARCHAR(64) COLLATE ascii_bin NULL,         -- the pseudonym; NULL: not being forgotten
  -- Two spellings of a new name do not make two persons or two targets.
  PRIMARY KEY (kind, folded, twin),
  KEY idx_twin (twin, kind),
  CONSTRAINT ck_spelling_kind CHECK (kind IN (1, 2)),
  CONSTRAINT ck_spelling_text CHECK (CHAR_LENGTH(folded) >= 1 AND CHAR_LENGTH(spelled) >= 1)
) ENGINE = InnoDB;

-- The names of a person who has several, such as an address and a login. The main name has a row, too.
CREATE TABLE person_name (
  name    VARCHAR(384) COLLATE utf8mb4_bin NOT NULL,  -- folded
  spelled VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  person  VARCHAR(384) COLLATE utf8mb4_bin NOT NULL,  -- the folded main name
  version BIGINT UNSIGNED NOT NULL DEFAULT 1,
  -- A name belongs to one person.
  PRIMARY KEY (name),
  KEY idx_name_person (person)
) ENGINE = InnoDB;

-- A person's account at the sign-in service.
CREATE TABLE sign_in_account (
  person     VARCHAR(384) COLLATE utf8mb4_bin NOT NULL,  -- folded
  bound_at   DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  issuer     VARCHAR(255) COLLATE utf8mb4_bin NOT NULL,
  principal  VARCHAR(255) COLLATE utf8mb4_bin NOT NULL,  -- the claim sub
  is_current TINYINT NULL DEFAULT 1,                     -- NULL: an operator has replaced it
  version    BIGINT UNSIGNED NOT NULL DEFAULT 1,
  login      VARCHAR(384) COLLATE utf8mb4_bin NULL,      -- the claim preferred_username, folded

  PRIMARY KEY (person, bound_at),
  -- A person has one current account.
  UNIQUE KEY uk_account_person (person, is_current),
  -- A current account belongs to one person.
  UNIQUE KEY uk_account_principal (principal, is_current, issuer)
) ENGINE = InnoDB;

-- The persons who have left, and may neither ask nor approve.
CREATE TABLE lockout (
  person    VARCHAR(384) COLLATE utf8mb4_bin NOT NULL,  -- folded
  version   BIGINT UNSIGNED NOT NULL DEFAULT 1,
  locked_at DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (person)
) ENGINE = InnoDB;

-- One row. A write for a caller shares its lock, and a new lock-out takes it alone, because an absent row cannot be locked.
CREATE TABLE lockout_gate (
  id      TINYINT NOT NULL,
  version BIGINT UNSIGNED NOT NULL DEFAULT 1,
  PRIMARY KEY (id)
) ENGINE = InnoDB;

-- One decision of an access review. These rows are never purged.
CREATE TABLE review (
  review_id      VARCHAR(36) COLLATE ascii_bin NOT NULL,     -- of a removal: also the id of its revoke
  began_by       VARCHAR(36) COLLATE ascii_bin NOT NULL,     -- the grant that began the access
  granted_by     VARCHAR(36) COLLATE ascii_bin NOT NULL,     -- the grant whose role and end the reviewer saw
  target_key     VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  folded_subject VARCHAR(384) COLLATE utf8mb4_bin NOT NULL,
  reviewer       VARCHAR(384) COLLATE utf8mb4_bin NOT NULL,  -- folded
  is_owner       TINYINT NOT NULL,                           -- 0: an operator decided, because the target had no other owner
  verdict        TINYINT NOT NULL,                           -- 1=keep 2=remove
  comment        VARCHAR(1000) COLLATE utf8mb4_bin NULL,
  commit_sha     VARCHAR(64) COLLATE ascii_bin NOT NULL,     -- of the rules that named the owners
  due_at         DATETIME(6) NOT NULL,
  decided_at     DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),

  PRIMARY KEY (review_id),
  KEY idx_review_access (began_by, verdict, decided_at),
  KEY idx_review_target (target_key, review_id),
  CONSTRAINT ck_review_verdict CHECK (verdict IN (1, 2)),
  -- Nobody reviews their own access.
  CONSTRAINT ck_review_other CHECK (reviewer <> folded_subject)
) ENGINE = InnoDB;

-- The role of a grant whose content is purged, for the list of accesses at an earlier moment.
CREATE TABLE grant_role (
  operation_id VARCHAR(36) COLLATE ascii_bin NOT NULL,
  role         TEXT COLLATE utf8mb4_bin NOT NULL,          -- JSON
  PRIMARY KEY (operation_id)
) ENGINE = InnoDB;

-- What a person did to an entry in Git. A MERGED grant or revoke stands for the edit.
CREATE TABLE hand_edit (
  operation_id VARCHAR(36) COLLATE ascii_bin NOT NULL,
  target_key   VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  kind         TINYINT NOT NULL,                           -- 1=added 2=changed 3=moved 4=returned 5=removed 6=list_removed
  commit_sha   VARCHAR(64) COLLATE ascii_bin NULL,         -- NULL: an order of an operator has found it
  author       VARCHAR(255) COLLATE utf8mb4_bin NULL,
  carried_from VARCHAR(36) COLLATE ascii_bin NULL,         -- the grant whose access this one continues
  is_confirmed TINYINT NOT NULL,
  version      BIGINT UNSIGNED NOT NULL DEFAULT 1,

  PRIMARY KEY (operation_id),
  KEY idx_unconfirmed (is_confirmed, kind, target_key),
  KEY idx_carried_from (carried_from)
) ENGINE = InnoDB;

-- =================================================================================================
-- 5. Values, and the checks that apply them
-- =================================================================================================

-- The mark of a change in one file: its places, its number and its hold.
CREATE TABLE place_mark (
  operation_id  VARCHAR(36) COLLATE ascii_bin NOT NULL,
  path          VARBINARY(1024) NOT NULL,
  partition_key VARCHAR(64) COLLATE ascii_bin NULL,         -- NULL: operation_id is the id of a proposal
  position      BIGINT UNSIGNED NOT NULL,
  places        MEDIUMTEXT COLLATE utf8mb4_bin NOT NULL,    -- JSON: the edits without their values; null for the whole file
  sequence      BIGINT UNSIGNED NULL,
  is_inherited  TINYINT NOT NULL,                           -- 1: the sequence is that of a change which this one replaced
  is_of_place   TINYINT NOT NULL,                           -- 1: the sequence also counts for other subjects and targets
  holds         TINYINT NOT NULL,                           -- 1 until the hold is released
  overwrites    TINYINT NOT NULL,                           -- 1: the change also lands over a later change
  base          VARCHAR(128) COLLATE ascii_bin NULL,        -- of a whole file: JSON of the content that the change expects
  blob_id       VARCHAR(64) COLLATE ascii_bin NULL,         -- of a whole file: the content that the change writes
  head_sha      VARCHAR(64) COLLATE ascii_bin NULL,         -- head of the target branch after the admission; NULL: still to be noted
  version       BIGINT UNSIGNED NOT NULL DEFAULT 1,
  asked_at      DATETIME(6) NULL,                           -- the first run of its job, or its proposal; NULL: its own admission
  terms         MEDIUMTEXT COLLATE ascii_bin NULL,          -- JSON: hashes of the conditions of its places; always set
  may_return    TINYINT NOT NULL DEFAULT 0,                 -- 1: it was replaced, and its value returns if no later change lands
  passes_freeze TINYINT NOT NULL DEFAULT 0,                 -- 1: a hold that a round takes during a freeze
  old_values    MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- JSON, one for each place; NULL: not recorded
  new_values    MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- JSON, one for each place; NULL: not recorded
  began_as_hold TINYINT NOT NULL DEFAULT 0,                 -- 1: holds was 1 at the admission

  PRIMARY KEY (operation_id, path),
  -- I13: each admission takes the next position of its file, so two changes of one file cannot miss each other.
  UNIQUE KEY uk_mark_position (path, partition_key, position),
  KEY idx_unnoted (head_sha, partition_key),
  KEY idx_holds (holds),
  KEY idx_may_return (may_return, partition_key)
) ENGINE = InnoDB;

-- The history of values: one row for each key that a batch or another commit changes. A request's row counts once it is MERGED.
CREATE TABLE value_change (
  batch_id      BIGINT UNSIGNED NOT NULL,                   -- of another commit: the batch before it; 0: found in Git
  operation_id  VARCHAR(36) COLLATE ascii_bin NOT NULL,     -- or `outside-` or `found-` with a counter
  number        INT UNSIGNED NOT NULL,                      -- counts the keys of the batch
  path          VARBINARY(1024) NOT NULL,
  partition_key VARCHAR(64) COLLATE ascii_bin NOT NULL,     -- of the batch; it names the repository and the branch
  target_key    VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  key_name      VARBINARY(1024) NOT NULL,                   -- as people write it; empty for a whole file
  place         TEXT COLLATE utf8mb4_bin NOT NULL,          -- JSON: the edit without its value; null for a whole file or a list entry
  old_value     TEXT COLLATE utf8mb4_bin NULL,              -- JSON: [value], or [] for a missing key; NULL: not kept
  new_value     TEXT COLLATE utf8mb4_bin NULL,              -- as old_value
  is_hold       TINYINT NOT NULL,
  recorded_at   DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  commit_sha    VARCHAR(64) COLLATE ascii_bin NULL,         -- NULL: the row is that of a request
  old_sha       VARCHAR(64) COLLATE ascii_bin NULL,         -- with commit_sha: a commit that has the old value
  author        TEXT COLLATE utf8mb4_bin NULL,              -- of the commit; NULL: unknown
  seen_at       DATETIME(6) NULL,                           -- when Muster found the commit
  is_outdated   TINYINT NOT NULL DEFAULT 0,                 -- 1: a later row of its key, partition and target counts
  left_on       VARCHAR(64) COLLATE ascii_bin NULL,         -- its branch, while no partition has the file there
  first_path    VARBINARY(1024) NULL,                       -- the path of the file in the commits of this row; NULL: it has not moved since

  PRIMARY KEY (batch_id, operation_id, number),
  KEY idx_value_key (path, partition_key, target_key, key_name, batch_id),
  KEY idx_value_recorded (recorded_at),
  KEY idx_value_current (is_outdated, path, key_name, partition_key, target_key, left_on),
  KEY idx_value_file (path, batch_id DESC, operation_id DESC, number),
  KEY idx_value_seen (seen_at),
  KEY idx_value_commit (commit_sha)
) ENGINE = InnoDB;

-- What the title of a change needs after the purge of its content.
CREATE TABLE asked_value (
  operation_id VARCHAR(36) COLLATE ascii_bin NOT NULL,
  asked        MEDIUMTEXT COLLATE utf8mb4_bin NOT NULL,    -- JSON: whether it is a rollback; its harmless values, unless it has landed
  PRIMARY KEY (operation_id)
) ENGINE = InnoDB;

-- A request or a proposal that belongs to a promotion. These rows are never purged, so an old promotion can still be rolled back.
CREATE TABLE promotion_part (
  id           VARCHAR(36) COLLATE ascii_bin NOT NULL,      -- of a request or a proposal
  promotion_id VARCHAR(36) COLLATE ascii_bin NOT NULL,
  short_id     VARCHAR(8) COLLATE ascii_bin GENERATED ALWAYS AS (RIGHT(promotion_id, 8)) STORED,
  part         MEDIUMTEXT COLLATE utf8mb4_bin NOT NULL,     -- JSON: the service, both environments, and the keys of the source

  PRIMARY KEY (id),
  KEY idx_promotion (short_id)
) ENGINE = InnoDB;

-- Whether a merged request has taken effect, as the checks on the target branch report.
CREATE TABLE apply_state (
  operation_id  VARCHAR(36) COLLATE ascii_bin NOT NULL,
  partition_key VARCHAR(64) COLLATE ascii_bin NOT NULL,
  status        TINYINT NOT NULL DEFAULT 1,                 -- 1=PENDING 2=APPLIED 3=FAILED 4=NOT_CONFIRMED 5=REPLACED
  expected      MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- JSON: its files, and the checks that have passed. NULL in a final state
  digest        VARCHAR(64) COLLATE ascii_bin NOT NULL,     -- SHA-256 of its paths and their contents after its batch
  commit_sha    VARCHAR(64) COLLATE ascii_bin NULL,         -- results count from this commit on. NULL: from the merge of its batch
  check_name    VARCHAR(1024) COLLATE utf8mb4_bin NOT NULL, -- the check that has decided, or is awaited
  check_url     VARCHAR(1024) COLLATE utf8mb4_bin NULL,
  result_sha    VARCHAR(64) COLLATE ascii_bin NULL,         -- the commit on which the check has reported
  changed_at    DATETIME(6) NULL,                           -- when the status was last changed
  version       BIGINT UNSIGNED NOT NULL DEFAULT 1,
  found_checks  TEXT COLLATE utf8mb4_bin NULL,              -- JSON: the names of the checks on its commit, while it waits
  had_failed    TINYINT NOT NULL DEFAULT 0,                 -- 1: it is REPLACED, and its check had failed before
  watched       MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- JSON: as expected, while an APPLIED request can still fail
  is_watched    TINYINT NOT NULL DEFAULT 0,                 -- 1: watched is set

  PRIMARY KEY (operation_id),
  KEY idx_apply_open (status, partition_key),
  KEY idx_apply_digest (digest, partition_key),
  KEY idx_apply_watched (is_watched, partition_key),
  CONSTRAINT ck_apply_status CHECK (status IN (1, 2, 3, 4, 5)),
  CONSTRAINT ck_apply_final CHECK ((status IN (2, 5)) = (expected IS NULL)),
  CONSTRAINT ck_apply_result CHECK ((status IN (2, 3, 5)) = (result_sha IS NOT NULL))
) ENGINE = InnoDB;

-- The last look at those checks in each partition.
CREATE TABLE apply_look (
  partition_key VARCHAR(64) COLLATE ascii_bin NOT NULL,
  looked_at     DATETIME(6) NOT NULL,
  pause_s       INT UNSIGNED NOT NULL,                      -- least time until the next look
  progress      TEXT COLLATE ascii_bin NOT NULL,            -- JSON: the head of the branch, and the commits to read next
  PRIMARY KEY (partition_key)
) ENGINE = InnoDB;

-- =================================================================================================
-- 6. The reader of a branch
-- =================================================================================================

-- How far Muster has read each target branch.
CREATE TABLE branch_position (
  project         VARCHAR(255) COLLATE ascii_bin NOT NULL,
  target_branch   VARCHAR(255) COLLATE ascii_bin NOT NULL,
  head_sha        VARCHAR(64) COLLATE ascii_bin NULL,         -- NULL: the branch was never read
  last_number     BIGINT UNSIGNED NOT NULL DEFAULT 0,         -- of the head in branch_commit
  read_at         DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6), -- just before the forge was asked for this head
  swept_at        DATETIME(6) NULL,                           -- the last read by a sweep
  leased_until    DATETIME(6) NULL,                           -- one process reads the head for all new changes
  failures        INT UNSIGNED NOT NULL DEFAULT 0,            -- reads that got a head, and then failed
  skipped_at      DATETIME(6) NULL,                           -- when the position last moved past something unread
  lost_after      VARCHAR(64) COLLATE ascii_bin NULL,         -- batches that the database has lost follow this commit
  version         BIGINT UNSIGNED NOT NULL DEFAULT 1,
  compared_sha    VARCHAR(64) COLLATE ascii_bin NULL,         -- only a reader of this head may record entries
  -- only 0.7.0 uses it
  begun_heads     VARCHAR(4100) COLLATE ascii_bin NOT NULL DEFAULT '',
  done_part       TEXT COLLATE utf8mb4_bin NULL,              -- only 0.7.0 uses it
  half_moves      TEXT COLLATE ascii_bin NULL,                -- not used
  -- equal to skipped_at; only 0.7.0 reads it
  covered_skip_at DATETIME(6) NULL,
  failing_since   DATETIME(6) NULL,                           -- each read since this time has failed; NULL: the last read has worked
  last_error      VARCHAR(500) COLLATE utf8mb4_bin NULL,
  layout_blob_id  VARCHAR(64) COLLATE ascii_bin NULL,         -- of muster-services.yaml; NULL: there is none
  layout          MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- JSON: its last valid content
  layout_problem  VARCHAR(1024) COLLATE utf8mb4_bin NULL,     -- why the present file is not used

  -- A branch has one position, which all its partitions share.
  PRIMARY KEY (project, target_branch)
) ENGINE = InnoDB;

-- Each file that the layout of the services names. The history of values does not say which value overrides which.
CREATE TABLE file_outline (
  project       VARCHAR(255) COLLATE ascii_bin NOT NULL,
  target_branch VARCHAR(255) COLLATE ascii_bin NOT NULL,
  path          VARBINARY(1024) NOT NULL,
  outline       MEDIUMTEXT COLLATE utf8mb4_bin NOT NULL,    -- JSON: the object and the image of each version

  PRIMARY KEY (project, target_branch, path)
) ENGINE = InnoDB;

-- The newest commits up to the position, without a gap.
CREATE TABLE branch_commit (
  project       VARCHAR(255) COLLATE ascii_bin NOT NULL,
  target_branch VARCHAR(255) COLLATE ascii_bin NOT NULL,
  number        BIGINT UNSIGNED NOT NULL,
  commit_sha    VARCHAR(64) COLLATE ascii_bin NOT NULL,
  parents       TEXT COLLATE ascii_bin NOT NULL,            -- separated by spaces
  batch_id      BIGINT UNSIGNED NULL,                       -- the batch that this commit brings to the branch

  PRIMARY KEY (project, target_branch, number),
  KEY idx_branch_commit (commit_sha),
  KEY idx_commit_batch (batch_id)
) ENGINE = InnoDB;

-- One row: the secret with which Muster seals the trailers of its commits. Each backup has it.
CREATE TABLE seal_key (
  id     TINYINT NOT NULL,
  secret VARCHAR(64) COLLATE ascii_bin NOT NULL,
  PRIMARY KEY (id)
) ENGINE = InnoDB;

-- Each move of the position. It tells which commit was the head at an earlier time.
CREATE TABLE branch_head (
  id            BIGINT UNSIGNED NOT NULL AUTO_INCREMENT,
  project       VARCHAR(255) COLLATE ascii_bin NOT NULL,
  target_branch VARCHAR(255) COLLATE ascii_bin NOT NULL,
  head_sha      VARCHAR(64) COLLATE ascii_bin NOT NULL,
  at            DATETIME(6) NOT NULL,                       -- when Muster first saw this head
  earlier_sha   VARCHAR(64) COLLATE ascii_bin NULL,         -- the position before; NULL: not known
  earlier_at    DATETIME(6) NULL,                           -- when Muster last saw that one
  is_unwatched  TINYINT NOT NULL DEFAULT 0,                 -- 1: Muster was stopped between both times, or has lost their records

  PRIMARY KEY (id),
  KEY idx_head_at (project, target_branch, at)
) ENGINE = InnoDB;

-- What is left to read of the commits up to the position. A row stays until its work is done.
CREATE TABLE unread_work (
  id            BIGINT UNSIGNED NOT NULL AUTO_INCREMENT,
  project       VARCHAR(255) COLLATE ascii_bin NOT NULL,
  target_branch VARCHAR(255) COLLATE ascii_bin NOT NULL,
  kind          VARCHAR(16) COLLATE ascii_bin NOT NULL,     -- commits, comparison, moves, all_files, lost_merges or file
  number        BIGINT UNSIGNED NOT NULL,                   -- of the position that has left this work; with step, the order of the commits
  step          INT UNSIGNED NOT NULL,
  since_sha     VARCHAR(64) COLLATE ascii_bin NOT NULL,     -- the position before
  since_at      DATETIME(6) NOT NULL,                       -- read_at of that position
  before_sha    VARCHAR(64) COLLATE ascii_bin NOT NULL,
  after_sha     VARCHAR(64) COLLATE ascii_bin NOT NULL,
  files         LONGTEXT COLLATE utf8mb4_bin NOT NULL,      -- JSON: the files that it concerns; null: not known yet
  found_at      DATETIME(6) NOT NULL,
  due_at        DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  taken_at      DATETIME(6) NULL,                           -- NULL: no process works on it
  attempts      INT UNSIGNED NOT NULL DEFAULT 0,
  last_error    VARCHAR(500) COLLATE utf8mb4_bin NULL,
  version       BIGINT UNSIGNED NOT NULL DEFAULT 1,

  PRIMARY KEY (id),
  KEY idx_unread_branch (project, target_branch)
) ENGINE = InnoDB;

-- A target whose accesses must be compared with its files, although no new commit changes them.
CREATE TABLE due_comparison (
  operation_id  VARCHAR(36) COLLATE ascii_bin NOT NULL,     -- if this request exists, it must end first
  partition_key VARCHAR(64) COLLATE ascii_bin NOT NULL,
  target_key    VARCHAR(128) COLLATE utf8mb4_bin NOT NULL,
  commit_sha    VARCHAR(64) COLLATE ascii_bin NULL,
  author        VARCHAR(255) COLLATE utf8mb4_bin NULL,
  due_at        DATETIME(6) NOT NULL,
  version       BIGINT UNSIGNED NOT NULL DEFAULT 1,
  edit_kind     TINYINT NULL,                               -- as hand_edit.kind; NULL: no edit
  edit_role     MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- the role of the entry, as JSON

  PRIMARY KEY (operation_id, partition_key, target_key)
) ENGINE = InnoDB;

-- A revoke that has replaced the return of a role, perhaps because the pipeline was broken. After its merge, the role is granted again.
CREATE TABLE due_return (
  operation_id VARCHAR(36) COLLATE ascii_bin NOT NULL,     -- the revoke

  PRIMARY KEY (operation_id)
) ENGINE = InnoDB;

-- Each file that has moved, or may have moved.
CREATE TABLE file_move (
  id            BIGINT UNSIGNED NOT NULL AUTO_INCREMENT,
  project       VARCHAR(255) COLLATE ascii_bin NOT NULL,
  target_branch VARCHAR(255) COLLATE ascii_bin NOT NULL,
  comparison    VARCHAR(64) COLLATE ascii_bin NOT NULL,     -- the same for all rows of one list of changed files
  before_sha    VARCHAR(64) COLLATE ascii_bin NOT NULL,     -- a commit that has the old file
  commit_sha    VARCHAR(64) COLLATE ascii_bin NOT NULL,     -- the commit that has completed the move, or a later one
  author        VARCHAR(255) COLLATE utf8mb4_bin NULL,
  old_path      VARBINARY(1024) NOT NULL,                   -- empty: a half that has only added a file
  new_path      VARBINARY(1024) NOT NULL,                   -- empty: a half that has only deleted a file
  blob_id       VARCHAR(64) COLLATE ascii_bin NOT NULL,     -- of the new file, or else of the deleted one
  evidence      TINYINT NOT NULL,                           -- a MoveEvidence
  state         TINYINT NOT NULL,                           -- 1 half, 2 doubtful, 3 sure, 4 carried
  found_at      DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  version       BIGINT UNSIGNED NOT NULL DEFAULT 1,

  PRIMARY KEY (id),
  KEY idx_move_comparison (comparison),
  KEY idx_move_state (project, target_branch, state),
  KEY idx_move_from (old_path),
  KEY idx_move_to (new_path)
) ENGINE = InnoDB;

-- =================================================================================================
-- 7. Popular rows and statistics
-- =================================================================================================

-- A number between two bounds that many callers change at once. See shared/COUNTERS.md.
CREATE TABLE hot_counter (
  counter_key VARCHAR(128) COLLATE ascii_bin NOT NULL,
  value       BIGINT NOT NULL,
  low         BIGINT NOT NULL,
  high        BIGINT NOT NULL,
  sequence    BIGINT UNSIGNED NOT NULL DEFAULT 0,         -- operations applied so far
  created_at  DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  updated_at  DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  version     BIGINT UNSIGNED NOT NULL DEFAULT 1,

  PRIMARY KEY (counter_key),
  CONSTRAINT ck_counter_key CHECK (CHAR_LENGTH(counter_key) >= 1),
  -- No change takes a counter out of its bounds.
  CONSTRAINT ck_counter_bounds CHECK (value BETWEEN low AND high)
) ENGINE = InnoDB;

-- Each operation on a counter, applied or refused.
CREATE TABLE hot_log (
  operation_id VARCHAR(36) COLLATE ascii_bin NOT NULL,
  counter_key  VARCHAR(128) COLLATE ascii_bin NOT NULL,
  delta        BIGINT NOT NULL,
  verdict      TINYINT NOT NULL,                           -- 1=APPLIED 2=TOO_LOW 3=TOO_HIGH
  sequence     BIGINT UNSIGNED NULL,                       -- without a gap among the applied of one counter
  after_value  BIGINT NULL,
  at           DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),

  -- An operation that is sent again is applied once.
  PRIMARY KEY (operation_id),
  -- The applied operations of a counter have one order.
  UNIQUE KEY uk_counter_sequence (counter_key, sequence),
  CONSTRAINT ck_log_operation CHECK (CHAR_LENGTH(operation_id) = 36),
  CONSTRAINT ck_log_verdict CHECK (verdict IN (1, 2, 3)),
  CONSTRAINT ck_log_applied CHECK ((verdict = 1) = (sequence IS NOT NULL) AND (sequence IS NULL) = (after_value IS NULL))
) ENGINE = InnoDB;

-- How many operations on a popular target or counter have shared their transactions.
CREATE TABLE hot_row (
  row_key       VARCHAR(191) COLLATE utf8mb4_bin NOT NULL,  -- target:KEY or counter:KEY
  wait_us       INT UNSIGNED NOT NULL DEFAULT 3000,         -- how long an intent waits for its verdict, smoothed
  group_last    INT UNSIGNED NOT NULL DEFAULT 1,
  group_max     INT UNSIGNED NOT NULL DEFAULT 1,
  groups_merged BIGINT UNSIGNED NOT NULL DEFAULT 0,         -- of several operations, or of intents
  operations    BIGINT UNSIGNED NOT NULL DEFAULT 0,         -- in those groups
  intents       BIGINT UNSIGNED NOT NULL DEFAULT 0,         -- those of them that came from another process
  merged_at     DATETIME(6) NULL,
  version       BIGINT UNSIGNED NOT NULL DEFAULT 1,

  PRIMARY KEY (row_key),
  CONSTRAINT ck_hot_row_key CHECK (CHAR_LENGTH(row_key) >= 1)
) ENGINE = InnoDB;

-- The numbers of merged requests, for the charts of the last days.
CREATE TABLE merge_tally (
  ended         DATETIME(6) NOT NULL,                       -- the start of the day of the merge
  partition_key VARCHAR(64) COLLATE ascii_bin NOT NULL,
  asked         DATETIME(6) NOT NULL,                       -- the start of the day of the request
  took          INT UNSIGNED NOT NULL,                      -- a class of durations
  requests      BIGINT UNSIGNED NOT NULL,
  took_us       BIGINT NOT NULL,                            -- the sum of their durations

  PRIMARY KEY (ended, partition_key, asked, took)
) ENGINE = InnoDB;

-- How far merge_tally has counted. It has at most one row.
CREATE TABLE tally_position (
  slot          TINYINT NOT NULL,
  counted_until DATETIME(6) NOT NULL,                       -- merge_tally has the merges up to this moment
  PRIMARY KEY (slot)
) ENGINE = InnoDB;

-- =================================================================================================
-- 8. Tables that the next release drops
-- =================================================================================================

-- Nothing uses these tables, but 0.7.0 needs them. Drop them with their rights in grants.sql, and take hot_intent out of the view below.

-- The order of the changes of a subject and a target. place_mark has that job now.
CREATE TABLE change_pair (
  pair_key              VARCHAR(64) COLLATE ascii_bin NOT NULL,     -- SHA-256 of the folded subject and target
  last_admitted_at      DATETIME(6) NOT NULL,
  sequence              BIGINT UNSIGNED NULL,                       -- the highest so far
  sequence_operation_id VARCHAR(36) COLLATE ascii_bin NULL,
  open_changes          MEDIUMTEXT COLLATE ascii_bin NOT NULL,      -- JSON: the changes that had not ended at the last admission
  version               BIGINT UNSIGNED NOT NULL DEFAULT 1,

  PRIMARY KEY (pair_key),
  CONSTRAINT ck_pair_key CHECK (CHAR_LENGTH(pair_key) = 64),
  CONSTRAINT ck_pair_sequence CHECK ((sequence IS NULL) = (sequence_operation_id IS NULL))
) ENGINE = InnoDB;

-- An operation that one process handed to another.
CREATE TABLE hot_intent (
  row_key    VARCHAR(191) COLLATE utf8mb4_bin NOT NULL,
  intent_id  VARCHAR(36) COLLATE ascii_bin NOT NULL,
  body       MEDIUMTEXT COLLATE utf8mb4_bin NOT NULL,    -- the whole operation, JSON
  created_at DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  expires_at DATETIME(6) NOT NULL,                       -- taken along before, never after
  PRIMARY KEY (row_key, intent_id),
  CONSTRAINT ck_intent_id CHECK (CHAR_LENGTH(intent_id) = 36)
) ENGINE = InnoDB;

-- The result of such an operation.
CREATE TABLE hot_verdict (
  intent_id VARCHAR(36) COLLATE ascii_bin NOT NULL,
  verdict   MEDIUMTEXT COLLATE utf8mb4_bin NULL,        -- JSON; NULL: the database refused it by itself
  at        DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (intent_id)
) ENGINE = InnoDB;

-- Row locks that limited how many processes waited for a popular row.
CREATE TABLE hot_permit (
  row_key VARCHAR(191) COLLATE ascii_bin NOT NULL,
  slot    TINYINT UNSIGNED NOT NULL,
  PRIMARY KEY (row_key, slot)
) ENGINE = InnoDB;

-- =================================================================================================
-- 9. Views
-- =================================================================================================

-- The popular rows, for a person who reads the database.
CREATE SQL SECURITY INVOKER VIEW hot_row_stats AS
SELECT row_key, groups_merged, operations, operations / GREATEST(groups_merged, 1) AS group_mean, group_last, group_max, intents, wait_us,
  (SELECT COUNT(*) FROM hot_intent WHERE hot_intent.row_key = hot_row.row_key) AS waiting,
  (SELECT TIMESTAMPDIFF(MICROSECOND, MIN(hot_intent.created_at), CURRENT_TIMESTAMP(6)) FROM hot_intent
     WHERE hot_intent.row_key = hot_row.row_key) AS oldest_waiting_us,
  merged_at
FROM hot_row;
