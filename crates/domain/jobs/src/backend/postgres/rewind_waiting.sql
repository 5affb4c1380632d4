-- Makes jobs due that were enqueued without a delay, admitted or retried by a clock that was ahead.
UPDATE stanchion_jobs.jobs
SET run_at = clock_timestamp()
WHERE id = ANY (ARRAY(
    (
        SELECT id FROM stanchion_jobs.jobs
        WHERE state = 'waiting' AND NOT alone AND queue = $3 AND priority = $4 AND run_at > $1
        ORDER BY run_at
        LIMIT $2
    )
    UNION ALL
    (
        SELECT id FROM stanchion_jobs.jobs
        WHERE state = 'waiting' AND alone AND queue = $3 AND priority = $4 AND run_at > $1
        ORDER BY run_at
        LIMIT $2
    )
)) AND run_at > $1 AND (run_at = created_at OR run_at = concurrency_since OR (attempts -> -1 ->> 'ended_at')::timestamptz > $1)
