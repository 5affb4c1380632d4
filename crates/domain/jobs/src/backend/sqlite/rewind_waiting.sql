-- Makes jobs due that were enqueued without a delay, admitted or retried by a clock that was ahead.
UPDATE stanchion_jobs_jobs
SET run_at_us = ?3
WHERE id IN (
    SELECT id FROM (
        SELECT id FROM stanchion_jobs_jobs
        WHERE state = 'waiting' AND alone = 0 AND queue = ?4 AND priority = ?5 AND run_at_us > ?1
        ORDER BY run_at_us
        LIMIT ?2
    )
    UNION ALL
    SELECT id FROM (
        SELECT id FROM stanchion_jobs_jobs
        WHERE state = 'waiting' AND alone = 1 AND queue = ?4 AND priority = ?5 AND run_at_us > ?1
        ORDER BY run_at_us
        LIMIT ?2
    )
) AND (
    run_at_us IN (created_at_us, concurrency_since_us)
    OR CAST(unixepoch(attempts ->> '$[#-1].ended_at', 'subsec') * 1000000 AS INTEGER) > ?1
)
