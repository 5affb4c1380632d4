-- Creates a new schedule. An existing one starts again only if its tick is more than a minute ahead of the clock.
INSERT INTO stanchion_jobs_schedules (name, fired_us) VALUES (?1, ?2)
ON CONFLICT (name) DO UPDATE SET fired_us = CASE WHEN fired_us > ?3 + 60000000 THEN excluded.fired_us ELSE fired_us END
RETURNING fired_us
