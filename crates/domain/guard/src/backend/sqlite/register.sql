INSERT OR REPLACE INTO stanchion_guard_servers (name, applied, expires_at_us) VALUES (?1, ?2, ?3)
