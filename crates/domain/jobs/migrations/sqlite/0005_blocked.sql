CREATE INDEX stanchion_jobs_jobs_blocked ON stanchion_jobs_jobs (queue, priority, concurrency_since_us) WHERE run_at_us = 32503680000000000;
