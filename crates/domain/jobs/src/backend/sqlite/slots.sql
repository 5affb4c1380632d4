-- The limits of the jobs that have a slot of a key, the oldest first.
SELECT concurrency_max FROM stanchion_jobs_jobs INDEXED BY stanchion_jobs_jobs_places
WHERE queue = ?1 AND concurrency_key = ?2 AND state <> 'blocked'
ORDER BY concurrency_since_us, id
