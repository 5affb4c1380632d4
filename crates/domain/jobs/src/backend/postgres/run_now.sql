-- A job without a slot becomes due, but still needs one.
-- If we named the states that qualify, the planner might use their indexes.
WITH due AS (
    UPDATE stanchion_jobs.jobs
    SET run_at = least(run_at, clock_timestamp())
    WHERE id = $1 AND state <> 'running' AND state <> 'parked'
    RETURNING queue, concurrency_key
), requested AS (
    INSERT INTO stanchion_jobs.admission_requests (queue, key) SELECT queue, concurrency_key FROM due WHERE concurrency_key IS NOT NULL
)
SELECT EXISTS (SELECT FROM due)
