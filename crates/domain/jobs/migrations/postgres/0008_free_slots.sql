-- Asks the sweep to look at the concurrency keys that have blocked jobs beside a free slot. Release
-- 0.2 leaves such keys on SQLite, and a restore by 0.3 can have copied them to this database.
INSERT INTO stanchion_jobs.admission_requests (queue, key)
SELECT queue, concurrency_key FROM stanchion_jobs.jobs
WHERE concurrency_key IS NOT NULL AND run_at = '3000-01-01Z'
EXCEPT
SELECT queue, concurrency_key FROM stanchion_jobs.jobs
WHERE concurrency_key IS NOT NULL AND run_at <> '3000-01-01Z'
GROUP BY queue, concurrency_key
HAVING count(*) >= max(concurrency_max)
EXCEPT
SELECT queue, key FROM stanchion_jobs.admission_requests;
