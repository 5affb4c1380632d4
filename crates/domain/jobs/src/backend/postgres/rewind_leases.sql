-- Restarts leases that were granted, renewed or prolonged by a clock that was ahead.
UPDATE stanchion_jobs.jobs AS j
SET leased_until = clock_timestamp() + j.lease_us * interval '1 microsecond', renewed_at = clock_timestamp(),
    run_at = least(j.run_at, clock_timestamp()),
    started_at = CASE WHEN j.started_at > clock_timestamp() THEN clock_timestamp() ELSE j.started_at END
WHERE j.id = ANY (ARRAY(
    SELECT o.id FROM stanchion_jobs.jobs AS o
    WHERE o.state = 'running' AND o.leased_until > $1 AND o.renewed_at > $1
    ORDER BY o.leased_until
    LIMIT $2
    FOR NO KEY UPDATE SKIP LOCKED
))
