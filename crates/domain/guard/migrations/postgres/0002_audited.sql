-- Whether the audit log has taken the entry over.
ALTER TABLE stanchion_guard.entries ADD COLUMN is_audited boolean NOT NULL DEFAULT false;
