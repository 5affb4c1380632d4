SELECT queue, kind, priority, created_at, stanchion_jobs.waiting_since(run_at, attempts), started_at, finished_at
FROM stanchion_jobs.history
WHERE state = 'completed'
ORDER BY finished_at DESC
LIMIT $1
