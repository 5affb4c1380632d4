-- Whether the first suspect of a queue is due and no more urgent job is. Each ?3 microseconds of
-- its wait count as one priority. A suspect that has reserved a worker keeps its turn.
SELECT 1 FROM stanchion_jobs_jobs AS s
WHERE id = (
    SELECT id FROM stanchion_jobs_jobs
    WHERE state = 'waiting' AND alone = 1 AND queue = ?1 AND run_at_us <= ?2
    ORDER BY priority, run_at_us, id
    LIMIT 1
) AND (reserved_until_us > ?2 OR NOT EXISTS (
    SELECT 1 FROM stanchion_jobs_jobs AS j
    -- With a list of priorities, the search skips the jobs that are not due.
    WHERE j.state = 'waiting' AND j.alone = 0 AND j.queue = ?1 AND j.priority IN (0, 1, 2, 3, 4, 5, 6, 7, 8) AND j.run_at_us <= ?2
        AND +j.priority < s.priority - (
            ?2 - max(s.run_at_us, coalesce(CAST(unixepoch(s.attempts ->> '$[#-1].ended_at', 'subsec') * 1000000 AS INTEGER), 0))
        ) / max(?3, 1)
))
