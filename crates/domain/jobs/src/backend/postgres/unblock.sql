-- Unblocks those of the jobs that have no dependency left. A job with a concurrency key joins its
-- wait list. `awaited <> job` is always true, and selects the index `dependencies_by_job`.
WITH unblocked AS (
    UPDATE stanchion_jobs.jobs AS j
    SET is_dependent = false, state = CASE WHEN j.concurrency_key IS NULL THEN 'waiting' ELSE 'blocked' END,
        run_at = greatest(j.run_at, clock_timestamp())
    FROM unnest((SELECT $1::uuid[])) AS g (id)
    WHERE j.id = ANY (ARRAY[g.id]) AND j.is_dependent
        AND (SELECT true FROM stanchion_jobs.dependencies AS d WHERE d.job = g.id AND d.awaited <> d.job LIMIT 1) IS NULL
    RETURNING j.queue, j.concurrency_key
)
SELECT DISTINCT queue::text, concurrency_key FROM unblocked
