-- Moves completed jobs to the history, and returns the columns of `running.sql`. Most attempts end
-- this way, so it leaves out the parts of `settle.sql` that only failures need.
-- `queues` lists those on which the worker may report, separated by spaces; NULL stands for all.
-- Jobs are joined by `= ANY (ARRAY[…])`. For an equation, the planner may read a whole table or
-- index. Subqueries hide the length of the arrays. Otherwise the planner may read the whole table
-- if its statistics say that it is empty.
WITH held AS MATERIALIZED (
    SELECT g.id, g.result, g.message
    FROM unnest(
        (SELECT $1::uuid[]), (SELECT $2::integer[]), (SELECT $3::uuid[]), (SELECT $4::text[]), (SELECT $5::text[]), (SELECT $6::text[])
    ) AS g (id, attempt, lease, result, message, queues)
    CROSS JOIN LATERAL (
        SELECT FROM stanchion_jobs.jobs AS j
        WHERE j.id = ANY (ARRAY[g.id]) AND j.attempt IS NOT DISTINCT FROM g.attempt AND j.lease IS NOT DISTINCT FROM g.lease
            AND (g.queues IS NULL OR j.queue = ANY (string_to_array(g.queues, ' ')))
        FOR UPDATE
        SKIP LOCKED --? skip_locked
    ) AS locked
), ended AS (
    DELETE FROM stanchion_jobs.jobs AS j USING held AS h WHERE j.id = ANY (ARRAY[h.id])
    RETURNING j.id, j.queue, j.kind, j.priority, j.args, j.input, j.max_attempts, j.max_lost_leases, j.timeout_us, j.backoff_base_us,
        j.backoff_cap_us, j.jitter, j.attempt, j.failures, j.lost_leases, j.alone, j.percent, j.progress, j.traceparent, j.unique_key,
        j.unique_scope, j.worker, j.lease, j.lease_us, j.published_at, j.created_at, j.run_at, j.started_at, j.attempts,
        j.producer, h.result, h.message, j.concurrency_key, j.concurrency_max, j.notify
), kept AS (
    INSERT INTO stanchion_jobs.history (
        id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
        backoff_cap_us, jitter, attempt, failures, lost_leases, alone, percent, progress, traceparent, unique_key,
        unique_scope, worker, created_at, run_at, started_at, finished_at, attempts, producer, result, concurrency_key, concurrency_max,
        message, notify
    )
    SELECT id, queue, kind, priority, 'completed', args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
        backoff_cap_us, jitter, attempt, failures, lost_leases, alone, percent, progress, traceparent, unique_key,
        unique_scope, worker, created_at, run_at, started_at, clock_timestamp(), attempts, producer, result,
        concurrency_key, concurrency_max, message, notify
    FROM ended
), freed AS (
    DELETE FROM stanchion_jobs.uniques AS u USING ended AS e
    WHERE e.unique_scope < $7 AND u.key = ANY (ARRAY[e.unique_key::bytea]) AND u.job IS NOT DISTINCT FROM e.id
), cleared AS (
    DELETE FROM stanchion_jobs.suspects AS s USING ended AS e WHERE e.alone AND s.input = e.input
)
SELECT id, attempt, lease, queue, priority, max_attempts, max_lost_leases, timeout_us, backoff_base_us, backoff_cap_us, jitter,
    failures, published_at, created_at, started_at, lease_us, concurrency_key IS NOT NULL AS frees_slot,
    CASE
        WHEN notify OR (SELECT true FROM stanchion_jobs.dependencies AS d WHERE d.awaited = ended.id LIMIT 1)
        THEN stanchion_jobs.announce(id, 'completed', attempt, queue, producer, notify)
        ELSE false
    END AS is_announced
FROM ended
