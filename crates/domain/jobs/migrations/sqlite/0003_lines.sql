CREATE INDEX stanchion_jobs_jobs_lines ON stanchion_jobs_jobs (concurrency_key, queue, concurrency_since_us, id)
    WHERE concurrency_key IS NOT NULL AND run_at_us = 32503680000000000;
