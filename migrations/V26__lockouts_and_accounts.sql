-- A person who has left is locked out. A person has one account at the sign-in service, and an account counts once in a proposal.

CREATE TABLE lockout (
  person  VARCHAR(384) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'folded',
  version BIGINT UNSIGNED NOT NULL DEFAULT 1,
  PRIMARY KEY (person)
) ENGINE = InnoDB;

-- READ COMMITTED cannot lock an absent row of lockout. So a write for a caller shares this one row, and a new lock-out takes it alone.
CREATE TABLE lockout_gate (
  id      TINYINT NOT NULL,
  version BIGINT UNSIGNED NOT NULL DEFAULT 1,
  PRIMARY KEY (id)
) ENGINE = InnoDB;

INSERT INTO lockout_gate (id) VALUES (1);

-- is_current is NULL after an operator has replaced the row. So the unique keys allow one account for a person, and one person for an account.
CREATE TABLE sign_in_account (
  person     VARCHAR(384) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'folded',
  bound_at   DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  issuer     VARCHAR(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  principal  VARCHAR(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'the claim sub',
  is_current TINYINT NULL DEFAULT 1,
  version    BIGINT UNSIGNED NOT NULL DEFAULT 1,
  PRIMARY KEY (person, bound_at),
  UNIQUE KEY uk_account_person (person, is_current),
  UNIQUE KEY uk_account_principal (principal, is_current, issuer)
) ENGINE = InnoDB;

-- The previous version leaves these columns NULL, which passes the key and the CHECK.
ALTER TABLE decision
  ADD COLUMN principal VARCHAR(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'the account that decided',
  ADD COLUMN requester_principal VARCHAR(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL,
  ADD COLUMN subject_principal VARCHAR(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NULL COMMENT 'NULL: the subject has no account',
  ADD UNIQUE KEY uk_decision_account (proposal_id, principal),
  ADD CONSTRAINT ck_decision_account CHECK (principal <> requester_principal AND principal <> subject_principal);
