-- Creates or replaces a schedule. It starts again if its definition changes, or if its tick is more
-- than a minute ahead of the clock. A schedule with a producer counts against the bounds, and
-- replaces only its own definition, as the caller has read it.
INSERT INTO stanchion_jobs.schedules AS s (name, definition, producer, fired)
SELECT $1::text, $2::text, $3::text, $4::timestamptz
WHERE $3 IS NULL OR (
    SELECT count(*) < $5 AND count(*) FILTER (WHERE producer = $3) < $6
    FROM stanchion_jobs.schedules WHERE producer IS NOT NULL AND name <> $1
) AND $7::text IS NOT DISTINCT FROM (SELECT definition FROM stanchion_jobs.schedules WHERE producer IS NOT NULL AND name = $1)
ON CONFLICT (name) DO UPDATE SET definition = excluded.definition, producer = excluded.producer, fired = CASE
    WHEN s.fired > clock_timestamp() + interval '1 minute' THEN excluded.fired
    WHEN s.definition = excluded.definition THEN s.fired
    ELSE greatest(s.fired, excluded.fired)
END
WHERE $3 IS NULL OR s.producer IS NULL OR s.producer = $3
RETURNING fired
