-- Creates a new schedule. An existing one starts again only if its tick is more than a minute ahead of the clock.
INSERT INTO stanchion_jobs.schedules AS s (name, fired) VALUES ($1, $2)
ON CONFLICT (name) DO UPDATE SET fired = CASE WHEN s.fired > clock_timestamp() + interval '1 minute' THEN excluded.fired ELSE s.fired END
RETURNING fired
