CREATE INDEX stanchion_jobs_jobs_places ON stanchion_jobs_jobs (queue, concurrency_key, concurrency_since_us, id)
    WHERE concurrency_key IS NOT NULL AND run_at_us <> 32503680000000000;
