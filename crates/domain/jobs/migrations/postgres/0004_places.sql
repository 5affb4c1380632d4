-- no-transaction
CREATE INDEX CONCURRENTLY IF NOT EXISTS jobs_places ON stanchion_jobs.jobs (queue, concurrency_key, concurrency_since, id)
WHERE concurrency_key IS NOT NULL AND run_at <> '3000-01-01Z';
