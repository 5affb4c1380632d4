SELECT count(*), count(DISTINCT args::text) FROM stanchion_jobs.jobs
