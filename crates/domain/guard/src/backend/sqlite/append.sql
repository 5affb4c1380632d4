INSERT INTO stanchion_guard_entries (id, subject, entry, ends_at_us) VALUES (?1, ?2, ?3, ?4)
ON CONFLICT (id) DO NOTHING
