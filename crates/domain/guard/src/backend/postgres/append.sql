INSERT INTO stanchion_guard.entries (id, subject, entry, ends_at) VALUES ($1, $2, $3, now() + make_interval(secs => $4))
ON CONFLICT (id) DO NOTHING
