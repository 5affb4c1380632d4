-- Release 0.2 restores a backup without the columns that it does not know, so jobs without a place lose their keys and would wait forever.
-- They become plain jobs. For this case, an enqueue copies their start time into `renewed_at_us`, which means nothing until a job runs.
UPDATE stanchion_jobs_jobs SET run_at_us = coalesce(renewed_at_us, created_at_us)
WHERE run_at_us = 32503680000000000 AND concurrency_key IS NULL;
