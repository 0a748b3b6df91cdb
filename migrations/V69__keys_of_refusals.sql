-- A key also keeps a refusal that names no request and no proposal. Release 0.7.0 ignores such a row, and decides again.
ALTER TABLE revoke_key
  /*!80016 DROP CHECK ck_revoke_key_answer, *//*M!100600 DROP CONSTRAINT ck_revoke_key_answer, */
  ADD CONSTRAINT ck_revoke_key_answer CHECK (
    (operation_id IS NULL OR proposal_id IS NULL) AND (operation_id IS NOT NULL OR proposal_id IS NOT NULL OR refusal IS NOT NULL));
