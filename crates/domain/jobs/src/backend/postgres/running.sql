-- Jobs are joined by `= ANY (ARRAY[…])`. For an equation, the planner may read a whole table or
-- index. Subqueries hide the length of the arrays. Otherwise the planner may read the whole table
-- if its statistics say that it is empty.
SELECT j.id, j.attempt, j.lease, j.queue, j.priority, j.max_attempts, j.max_lost_leases, j.timeout_us, j.backoff_base_us,
    j.backoff_cap_us, j.jitter, j.failures, j.published_at, j.created_at, j.started_at, j.lease_us, j.concurrency_key IS NOT NULL
FROM unnest((SELECT $1::uuid[]), (SELECT $2::integer[]), (SELECT $3::uuid[])) AS g (id, attempt, lease)
JOIN stanchion_jobs.jobs AS j
    ON j.id = ANY (ARRAY[g.id]) AND j.attempt IS NOT DISTINCT FROM g.attempt AND j.lease IS NOT DISTINCT FROM g.lease
