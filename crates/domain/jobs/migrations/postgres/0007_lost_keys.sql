-- Release 0.2 restores a backup without the columns that it does not know, so jobs without a place lose their keys and would wait forever.
-- They become plain jobs. For this case, an enqueue copies their start time into `renewed_at`, which means nothing until a job runs.
UPDATE stanchion_jobs.jobs SET run_at = greatest(now(), renewed_at)
WHERE run_at = '3000-01-01Z' AND priority >= 0 AND concurrency_key IS NULL;
