-- Reads a job after `claim.sql`. With `RETURNING`, SQLite would build a temporary table
-- for each job.
SELECT attempt, queue, kind, priority, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, failures, lost_leases, traceparent, published_at_us, created_at_us, run_at_us,
    max(run_at_us, coalesce(CAST(unixepoch(attempts ->> '$[#-1].ended_at', 'subsec') * 1000000 AS INTEGER), 0)),
    concurrency_key IS NOT NULL, unique_key, unique_scope
FROM stanchion_jobs_jobs
WHERE id = ?1
