-- Keys whose wait list nothing will move: no job has a slot, and there is no request.
SELECT queue, concurrency_key FROM stanchion_jobs_jobs WHERE concurrency_key IS NOT NULL AND run_at_us = 32503680000000000
EXCEPT
SELECT queue, concurrency_key FROM stanchion_jobs_jobs WHERE concurrency_key IS NOT NULL AND run_at_us <> 32503680000000000
EXCEPT
SELECT queue, key FROM stanchion_jobs_admission_requests
