-- no-transaction
CREATE INDEX CONCURRENTLY IF NOT EXISTS unaudited_entries ON stanchion_guard.entries (id) WHERE NOT is_audited;
