-- Locks expired leases from a cursor on, because PostgreSQL cannot remove the dead entries before it while an old snapshot is open.
SELECT j.id, j.attempt, j.lease, j.queue, j.kind, j.max_attempts, j.max_lost_leases, j.timeout_us, j.backoff_base_us,
    j.backoff_cap_us, j.jitter, j.lost_leases, j.started_at IS NOT NULL, j.alone, j.cancel_requested,
    coalesce((SELECT s.crashes FROM stanchion_jobs.suspects AS s WHERE s.input = j.input), 0)
FROM stanchion_jobs.jobs AS j
WHERE j.state = 'running' AND j.leased_until > $1 AND j.leased_until <= statement_timestamp()
    AND coalesce(j.lease_us, 0) <= $3 AND coalesce(j.queue = ANY ($4::text[]), true)
ORDER BY j.leased_until
LIMIT $2
FOR UPDATE OF j SKIP LOCKED
