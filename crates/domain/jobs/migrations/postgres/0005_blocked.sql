-- no-transaction
CREATE INDEX CONCURRENTLY IF NOT EXISTS jobs_blocked ON stanchion_jobs.jobs (queue, priority, concurrency_since)
WHERE run_at = '3000-01-01Z' AND priority >= 0;
