-- Release 0.2 ends a job without admitting the next one of its concurrency key, so a rollback can
-- have left blocked jobs beside a free slot. This asks the sweep to look at their keys. Once is
-- enough, because 0.2 refuses a database that has this step. A restore applies it to older backups.
INSERT INTO stanchion_jobs_admission_requests (queue, key)
SELECT queue, concurrency_key FROM stanchion_jobs_jobs
WHERE concurrency_key IS NOT NULL AND run_at_us = 32503680000000000
EXCEPT
SELECT queue, concurrency_key FROM stanchion_jobs_jobs
WHERE concurrency_key IS NOT NULL AND run_at_us <> 32503680000000000
GROUP BY queue, concurrency_key
HAVING count(*) >= max(concurrency_max)
EXCEPT
SELECT queue, key FROM stanchion_jobs_admission_requests;
