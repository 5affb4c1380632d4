-- The next key that has a wait list, after this one.
SELECT queue, concurrency_key FROM (
    SELECT * FROM (
        SELECT queue, concurrency_key FROM stanchion_jobs_jobs INDEXED BY stanchion_jobs_jobs_lines
        WHERE concurrency_key = ?2 AND queue > ?1 AND run_at_us = 32503680000000000
        ORDER BY queue
        LIMIT 1
    )
    UNION ALL
    SELECT * FROM (
        SELECT queue, concurrency_key FROM stanchion_jobs_jobs INDEXED BY stanchion_jobs_jobs_lines
        WHERE concurrency_key > ?2 AND run_at_us = 32503680000000000
        ORDER BY concurrency_key, queue
        LIMIT 1
    )
)
LIMIT 1
