-- Whether the audit log has taken the entry over.
ALTER TABLE stanchion_guard_entries ADD COLUMN is_audited INTEGER NOT NULL DEFAULT 0 CHECK (is_audited IN (0, 1));
