-- Creates or replaces a schedule. It starts again if its definition changes, or if its tick is more
-- than a minute ahead of the clock. A schedule with a producer counts against the bounds, and
-- replaces only its own definition, as the caller has read it.
INSERT INTO stanchion_jobs_schedules AS s (name, definition, producer, fired_us)
SELECT ?1, ?2, ?3, ?4
WHERE ?3 IS NULL OR (
    SELECT count(*) < ?5 AND count(*) FILTER (WHERE producer = ?3) < ?6
    FROM stanchion_jobs_schedules WHERE producer IS NOT NULL AND name <> ?1
) AND ?8 IS (SELECT definition FROM stanchion_jobs_schedules WHERE producer IS NOT NULL AND name = ?1)
ON CONFLICT (name) DO UPDATE SET definition = excluded.definition, producer = excluded.producer, fired_us = CASE
    WHEN s.fired_us > ?7 + 60000000 THEN excluded.fired_us
    WHEN s.definition = excluded.definition THEN s.fired_us
    ELSE max(s.fired_us, excluded.fired_us)
END
WHERE ?3 IS NULL OR s.producer IS NULL OR s.producer = ?3
RETURNING fired_us
