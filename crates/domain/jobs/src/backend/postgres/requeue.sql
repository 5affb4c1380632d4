-- Requeues dead letters. A quarantined input stays suspected, but its crashes are reset to one.
-- A job with a concurrency key goes to the end of the key's wait list.
-- Jobs are joined by `= ANY (ARRAY[…])`. For an equation, the planner may read a whole table or
-- index.
WITH given AS (
    SELECT g.* FROM unnest($1::uuid[], $2::text[], $3::bytea[]) AS g (id, args, input)
), revived AS (
    DELETE FROM stanchion_jobs.history AS h USING given AS g
    WHERE h.id = ANY (ARRAY[g.id]) AND h.state = 'dead'
    RETURNING h.*, g.args AS new_args, g.input AS new_input
), made AS (
    INSERT INTO stanchion_jobs.jobs (
        id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
        backoff_cap_us, jitter, attempt, alone, traceparent, unique_key, unique_scope, worker, created_at, run_at, attempts, producer,
        concurrency_key, concurrency_max, notify
    )
    SELECT id, queue, kind, priority, CASE WHEN concurrency_key IS NULL THEN 'waiting' ELSE 'blocked' END,
        new_args, new_input, max_attempts, max_lost_leases, timeout_us,
        backoff_base_us, backoff_cap_us, jitter, attempt, reason = 'poison', traceparent, unique_key, unique_scope, worker,
        created_at, statement_timestamp(), attempts, producer, concurrency_key, concurrency_max, notify
    FROM revived
), requested AS (
    INSERT INTO stanchion_jobs.admission_requests (queue, key)
    SELECT DISTINCT queue, concurrency_key FROM revived WHERE concurrency_key IS NOT NULL
), taken AS (
    INSERT INTO stanchion_jobs.uniques AS u (key, job)
    SELECT unique_key, id FROM revived WHERE unique_key IS NOT NULL AND unique_scope < $4 ORDER BY unique_key
), pardoned AS (
    UPDATE stanchion_jobs.suspects AS s SET crashes = least(s.crashes, 1), last_at = statement_timestamp()
    FROM (SELECT DISTINCT input FROM revived WHERE reason = 'poison') AS r
    WHERE s.input = r.input
)
SELECT count(*) FROM revived
