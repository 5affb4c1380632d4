SELECT queue, kind, priority, created_at_us,
    max(run_at_us, coalesce(CAST(unixepoch(attempts ->> '$[#-1].ended_at', 'subsec') * 1000000 AS INTEGER), 0)),
    started_at_us, finished_at_us
FROM stanchion_jobs_history
WHERE state = 'completed'
ORDER BY finished_at_us DESC
LIMIT ?1
