-- A round refuses a grant that is older than the lock-out of its person. An earlier lock-out counts from this migration.

ALTER TABLE lockout
  ADD COLUMN locked_at DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6);
