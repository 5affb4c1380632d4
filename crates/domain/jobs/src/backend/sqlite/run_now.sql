-- A job without a slot becomes due, but still needs one.
UPDATE stanchion_jobs_jobs
SET run_at_us = iif(run_at_us = {never}, run_at_us, min(run_at_us, ?2)), concurrency_since_us = min(concurrency_since_us, ?2)
WHERE id = ?1 AND state = 'waiting'
