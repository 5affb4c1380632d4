INSERT INTO stanchion_limiter_servers (id, seen_at_us) VALUES (?1, ?2) ON CONFLICT (id) DO UPDATE SET seen_at_us = excluded.seen_at_us
