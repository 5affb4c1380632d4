-- Leases that expired earlier have been rescued, and their index entries are dead.
SELECT worker, count(*)
FROM stanchion_jobs.jobs
WHERE state = 'running' AND leased_until > statement_timestamp() - interval '10 seconds' AND worker IS NOT NULL
GROUP BY worker
ORDER BY worker
