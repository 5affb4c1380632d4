-- Locks expired leases from a cursor on, because PostgreSQL cannot remove the dead entries before it while an old snapshot is open.
WITH holders AS MATERIALIZED (
    SELECT worker, count(*)::integer AS leases FROM stanchion_jobs.jobs WHERE state = 'running' AND leased_until > $1 GROUP BY worker
)
SELECT j.id, j.attempt, j.lease, j.queue, j.kind, j.max_attempts, j.max_lost_leases, j.timeout_us, j.backoff_base_us,
    j.backoff_cap_us, j.jitter, j.lone_losses, j.started_at IS NOT NULL, j.cancel_requested,
    coalesce((SELECT h.leases FROM holders AS h WHERE h.worker = j.worker), 1)
FROM stanchion_jobs.jobs AS j
WHERE j.state = 'running' AND j.leased_until > $1 AND j.leased_until <= statement_timestamp()
    AND coalesce(j.lease_us, 0) <= $3 AND coalesce(j.queue = ANY ($4::text[]), true)
ORDER BY j.leased_until
LIMIT $2
FOR UPDATE OF j SKIP LOCKED
