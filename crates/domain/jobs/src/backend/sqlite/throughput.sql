-- Counts ended jobs by queue. Each state has an index in the order of time. Delayed jobs and dead
-- letters are no load, so their cancellations do not count.
SELECT queue, sum(served), sum(served * (finished_at_us - coalesce(started_at_us, finished_at_us))), sum(NOT served)
FROM (
    SELECT * FROM (
        SELECT queue, started_at_us, finished_at_us, 1 AS served FROM stanchion_jobs_history
        WHERE state = 'completed' AND finished_at_us > :since AND finished_at_us <= :until
        ORDER BY finished_at_us
        LIMIT :count_to
    )
    UNION ALL
    SELECT * FROM (
        SELECT queue, started_at_us, finished_at_us, 1 FROM stanchion_jobs_history
        WHERE state <> 'completed' AND state = 'dead' AND finished_at_us > :since AND finished_at_us <= :until
        ORDER BY finished_at_us
        LIMIT :count_to
    )
    UNION ALL
    SELECT * FROM (
        SELECT queue, started_at_us, finished_at_us,
            CASE WHEN reason = 'cancelled' AND run_at_us <= finished_at_us AND concurrency_key IS NULL THEN 0 END
        FROM stanchion_jobs_history
        WHERE state <> 'completed' AND state = 'cancelled' AND finished_at_us > :since AND finished_at_us <= :until
        ORDER BY finished_at_us
        LIMIT :count_to
    )
)
WHERE served IS NOT NULL
GROUP BY queue
ORDER BY queue
