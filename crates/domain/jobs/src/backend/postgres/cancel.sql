-- Cancels jobs that no worker holds. The holders of the others are notified with their next
-- heartbeat. Jobs are joined by `= ANY (ARRAY[…])`, and a subquery hides the length of the array.
-- Otherwise the planner may read the whole table.
WITH given AS MATERIALIZED (
    SELECT locked.*
    FROM unnest((SELECT :ids::uuid[])) AS g (id)
    CROSS JOIN LATERAL (
        SELECT j.id, j.lease IS NOT NULL AS is_held FROM stanchion_jobs.jobs AS j WHERE j.id = ANY (ARRAY[g.id])
        FOR UPDATE
        SKIP LOCKED --? skip_locked
    ) AS locked
), ended AS (
    DELETE FROM stanchion_jobs.jobs AS j USING given AS g WHERE j.id = ANY (ARRAY[g.id]) AND NOT g.is_held
    RETURNING j.*
), kept AS (
    INSERT INTO stanchion_jobs.history (
        id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
        backoff_cap_us, jitter, attempt, failures, lost_leases, alone, percent, progress, traceparent, unique_key,
        unique_scope, worker, created_at, run_at, started_at, finished_at, reason, message, attempts, producer,
        concurrency_key, concurrency_max, notify
    )
    SELECT id, queue, kind, priority, 'cancelled', args, input, max_attempts, max_lost_leases, timeout_us,
        backoff_base_us, backoff_cap_us, jitter, attempt, failures, lost_leases, alone, percent, progress, traceparent,
        unique_key, unique_scope, worker, created_at, run_at, started_at, clock_timestamp(), 'cancelled', :message::text, attempts,
        producer, concurrency_key, concurrency_max, notify
    FROM ended
), freed AS (
    DELETE FROM stanchion_jobs.uniques AS u USING ended AS e
    WHERE e.unique_scope < :kept_scope AND u.key = ANY (ARRAY[e.unique_key::bytea]) AND u.job IS NOT DISTINCT FROM e.id
), requested AS (
    UPDATE stanchion_jobs.jobs AS j SET cancel_requested = true FROM given AS g WHERE j.id = ANY (ARRAY[g.id]) AND g.is_held
), announced AS MATERIALIZED (
    SELECT count(stanchion_jobs.announce(id, 'cancelled', attempt, queue, producer, notify)) FROM ended
)
SELECT id, is_held FROM given CROSS JOIN announced
