-- A job without a slot becomes due, but still needs one.
-- With `state = 'waiting'` the planner may use the index of waiting jobs.
WITH due AS (
    UPDATE stanchion_jobs.jobs
    SET run_at = CASE WHEN run_at = {never} THEN run_at ELSE least(run_at, clock_timestamp()) END,
        concurrency_since = CASE WHEN concurrency_key IS NOT NULL THEN least(concurrency_since, clock_timestamp()) END
    WHERE id = $1 AND state <> 'running' AND state <> 'parked'
    RETURNING queue, concurrency_key
), requested AS (
    INSERT INTO stanchion_jobs.admission_requests (queue, key) SELECT queue, concurrency_key FROM due WHERE concurrency_key IS NOT NULL
)
SELECT EXISTS (SELECT FROM due)
