ALTER TABLE operation
  ADD COLUMN is_offboard TINYINT NOT NULL DEFAULT 0 COMMENT '1: a revoke of an offboard';
