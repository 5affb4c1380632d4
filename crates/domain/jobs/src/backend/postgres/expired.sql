-- Locks expired leases from a cursor on, because PostgreSQL cannot remove the dead entries before
-- it while an old snapshot is open. Leases of a dead worker expire one by one, so the remaining
-- ones remember how many there were. Jobs are joined by `= ANY (ARRAY[…])`. For an equation, the
-- planner may read a whole table or index.
WITH holders AS MATERIALIZED (
    SELECT worker, count(*)::integer AS leases FROM stanchion_jobs.jobs WHERE state = 'running' AND leased_until > $1 GROUP BY worker
), expired AS MATERIALIZED (
    SELECT j.id, j.attempt, j.lease, j.queue, j.kind, j.max_attempts, j.max_lost_leases, j.timeout_us, j.backoff_base_us,
        j.backoff_cap_us, j.jitter, j.lone_losses, j.started_at IS NOT NULL AS had_started, j.cancel_requested,
        greatest((SELECT h.leases FROM holders AS h WHERE h.worker = j.worker), j.group_size) AS leases, j.worker
    FROM stanchion_jobs.jobs AS j
    WHERE j.state = 'running' AND j.leased_until > $1 AND j.leased_until <= statement_timestamp()
        AND j.lease_us <= $3 AND coalesce(j.queue = ANY ($4::text[]), true)
    ORDER BY j.leased_until
    LIMIT $2
    FOR UPDATE OF j SKIP LOCKED
), remaining AS MATERIALIZED (
    SELECT j.id, h.leases
    FROM stanchion_jobs.jobs AS j JOIN holders AS h ON h.worker = j.worker
    WHERE j.state = 'running' AND j.leased_until > $1 AND j.group_size < h.leases
        AND j.worker IN (SELECT worker FROM expired) AND j.id NOT IN (SELECT id FROM expired)
    FOR UPDATE OF j SKIP LOCKED
), recorded AS (
    UPDATE stanchion_jobs.jobs AS j SET group_size = r.leases FROM remaining AS r WHERE j.id = ANY (ARRAY[r.id])
)
SELECT * FROM expired
