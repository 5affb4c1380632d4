-- A job without a slot becomes due, but still needs one.
UPDATE stanchion_jobs_jobs
SET run_at_us = min(run_at_us, ?2)
WHERE id = ?1 AND state IN ('waiting', 'blocked')
