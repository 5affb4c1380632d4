-- The jobs that wait for a slot of a key, in their order. A job without a delay is due even if the
-- clock has been set back.
SELECT id, concurrency_max, run_at_us, run_at_us <= max(?3, created_at_us)
FROM stanchion_jobs_jobs INDEXED BY stanchion_jobs_jobs_lines
WHERE queue = ?1 AND concurrency_key = ?2 AND state = 'blocked' AND is_dependent = 0
ORDER BY run_at_us, id
