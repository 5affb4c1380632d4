CREATE INDEX stanchion_guard_unaudited_entries ON stanchion_guard_entries (id) WHERE NOT is_audited;
