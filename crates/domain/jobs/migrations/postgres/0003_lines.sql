-- no-transaction
CREATE INDEX CONCURRENTLY IF NOT EXISTS jobs_lines ON stanchion_jobs.jobs (concurrency_key, queue, concurrency_since, id)
WHERE concurrency_key IS NOT NULL AND run_at = '3000-01-01Z';
