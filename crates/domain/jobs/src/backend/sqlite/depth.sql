-- Counts jobs by queue and priority, up to a limit. Each step of the recursion finds the next queue
-- and priority in the index.
WITH RECURSIVE lanes (queue, priority) AS (
    SELECT * FROM (
        SELECT queue, priority FROM stanchion_jobs_jobs
        WHERE state = 'waiting' AND alone = 0
        ORDER BY queue, priority
        LIMIT 1
    )
    UNION ALL
    SELECT (
        SELECT j.queue FROM stanchion_jobs_jobs AS j
        WHERE j.state = 'waiting' AND j.alone = 0 AND (j.queue, j.priority) > (l.queue, l.priority)
        ORDER BY j.queue, j.priority
        LIMIT 1
    ), (
        SELECT j.priority FROM stanchion_jobs_jobs AS j
        WHERE j.state = 'waiting' AND j.alone = 0 AND (j.queue, j.priority) > (l.queue, l.priority)
        ORDER BY j.queue, j.priority
        LIMIT 1
    )
    FROM lanes AS l
    WHERE l.queue IS NOT NULL
), dead_queues (queue) AS (
    SELECT min(queue) FROM stanchion_jobs_history WHERE state = 'dead' AND priority >= 0
    UNION ALL
    SELECT (SELECT min(h.queue) FROM stanchion_jobs_history AS h WHERE h.state = 'dead' AND h.priority >= 0 AND h.queue > d.queue)
    FROM dead_queues AS d
    WHERE d.queue IS NOT NULL
), blocked_queues (queue) AS (
    SELECT min(queue) FROM stanchion_jobs_jobs INDEXED BY stanchion_jobs_jobs_blocked WHERE state = 'blocked'
    UNION ALL
    SELECT (
        SELECT min(j.queue) FROM stanchion_jobs_jobs AS j INDEXED BY stanchion_jobs_jobs_blocked
        WHERE j.state = 'blocked' AND j.queue > b.queue
    )
    FROM blocked_queues AS b
    WHERE b.queue IS NOT NULL
), priorities (priority) AS (
    VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)
), blocked_lanes AS (
    SELECT queue, priority FROM blocked_queues, priorities WHERE queue IS NOT NULL
)
SELECT 'ready', l.queue, l.priority, (
    SELECT count(*) FROM (
        SELECT 1 FROM stanchion_jobs_jobs AS j
        WHERE j.state = 'waiting' AND j.alone = 0 AND j.queue = l.queue AND j.priority = l.priority
            AND j.run_at_us <= :now
        LIMIT :count_to
    )
), :now - (
    -- Jobs that have run before are at the front, but may have waited less than those behind them.
    SELECT min(max(run_at_us, coalesce(CAST(unixepoch(attempts ->> '$[#-1].ended_at', 'subsec') * 1000000 AS INTEGER), 0)))
    FROM (
        SELECT j.run_at_us, j.attempts FROM stanchion_jobs_jobs AS j
        WHERE j.state = 'waiting' AND j.alone = 0 AND j.queue = l.queue AND j.priority = l.priority AND j.run_at_us <= :now
        ORDER BY j.run_at_us
        LIMIT 1000
    )
)
FROM lanes AS l
WHERE l.queue IS NOT NULL
UNION ALL
SELECT 'scheduled', l.queue, l.priority, (
    SELECT count(*) FROM (
        SELECT 1 FROM stanchion_jobs_jobs AS j
        WHERE j.state = 'waiting' AND j.alone = 0 AND j.queue = l.queue AND j.priority = l.priority
            AND j.run_at_us > :now
        LIMIT 2 * :count_to
    )
), NULL
FROM lanes AS l
WHERE l.queue IS NOT NULL
UNION ALL
SELECT 'blocked', l.queue, l.priority, (
    SELECT count(*) FILTER (WHERE NOT is_dependent) FROM (
        SELECT j.is_dependent FROM stanchion_jobs_jobs AS j INDEXED BY stanchion_jobs_jobs_blocked
        WHERE j.state = 'blocked' AND j.queue = l.queue AND j.priority = l.priority AND j.run_at_us <= :now
        LIMIT :count_to
    )
), :now - (
    SELECT min(j.run_at_us) FROM stanchion_jobs_jobs AS j INDEXED BY stanchion_jobs_jobs_blocked
    WHERE j.state = 'blocked' AND j.queue = l.queue AND j.priority = l.priority AND j.run_at_us <= :now
)
FROM blocked_lanes AS l
UNION ALL
SELECT 'dependent', l.queue, l.priority, (
    SELECT count(*) FILTER (WHERE is_dependent) FROM (
        SELECT j.is_dependent FROM stanchion_jobs_jobs AS j INDEXED BY stanchion_jobs_jobs_blocked
        WHERE j.state = 'blocked' AND j.queue = l.queue AND j.priority = l.priority AND j.run_at_us <= :now
        LIMIT :count_to
    )
), NULL
FROM blocked_lanes AS l
UNION ALL
-- Blocked jobs count as scheduled until they are due.
SELECT 'scheduled', l.queue, l.priority, (
    SELECT count(*) FROM (
        SELECT 1 FROM stanchion_jobs_jobs AS j INDEXED BY stanchion_jobs_jobs_blocked
        WHERE j.state = 'blocked' AND j.queue = l.queue AND j.priority = l.priority AND j.run_at_us > :now
        LIMIT :count_to
    )
), NULL
FROM blocked_lanes AS l
UNION ALL
-- How long the jobs with a slot have blocked the first job on their wait lists, and how many of
-- them run or could run.
SELECT 'blocking', queue, priority, count(*) FILTER (WHERE can_run AND first_since_us <= :now), :now - min(max(since_us, first_since_us))
FROM (
    SELECT holder.queue, holder.priority, holder.concurrency_since_us AS since_us,
        holder.state <> 'parked' AND holder.run_at_us <= :now AS can_run, (
            SELECT min(j.run_at_us) FROM stanchion_jobs_jobs AS j INDEXED BY stanchion_jobs_jobs_lines
            WHERE j.queue = holder.queue AND j.concurrency_key = holder.concurrency_key AND j.state = 'blocked' AND j.is_dependent = 0
        ) AS first_since_us
    FROM blocked_queues AS q
    CROSS JOIN stanchion_jobs_jobs AS holder ON holder.id IN (
        SELECT j.id FROM stanchion_jobs_jobs AS j INDEXED BY stanchion_jobs_jobs_places
        WHERE j.queue = q.queue AND j.concurrency_key IS NOT NULL AND j.state <> 'blocked'
        LIMIT min(:count_to, 10000)
    )
)
GROUP BY queue, priority
UNION ALL
-- The same for the oldest blocked jobs, because a queue can have more jobs with a slot than we read
-- above.
SELECT 'blocking', holder.queue, holder.priority, 0, :now - min(max(holder.concurrency_since_us, oldest.run_at_us))
FROM blocked_lanes AS l
CROSS JOIN stanchion_jobs_jobs AS oldest ON oldest.id IN (
    SELECT j.id FROM stanchion_jobs_jobs AS j INDEXED BY stanchion_jobs_jobs_blocked
    WHERE j.state = 'blocked' AND j.queue = l.queue AND j.priority = l.priority AND j.run_at_us <= :now
    ORDER BY j.run_at_us
    LIMIT min(:count_to, 1000)
)
CROSS JOIN stanchion_jobs_jobs AS holder ON holder.id = (
    SELECT j.id FROM stanchion_jobs_jobs AS j INDEXED BY stanchion_jobs_jobs_places
    WHERE j.queue = oldest.queue AND j.concurrency_key = oldest.concurrency_key AND j.state <> 'blocked'
    ORDER BY j.concurrency_since_us
    LIMIT 1
)
WHERE oldest.is_dependent = 0
GROUP BY holder.queue, holder.priority
UNION ALL
SELECT CASE WHEN run_at_us <= :now THEN 'ready' ELSE 'scheduled' END AS state,
    queue, priority, count(*),
    :now - min(max(run_at_us, coalesce(CAST(unixepoch(attempts ->> '$[#-1].ended_at', 'subsec') * 1000000 AS INTEGER), 0)))
FROM (
    SELECT queue, priority, run_at_us, attempts FROM stanchion_jobs_jobs
    WHERE state = 'waiting' AND alone = 1
    LIMIT :count_to
)
GROUP BY state, queue, priority
UNION ALL
SELECT 'running', queue, priority, count(*), NULL
FROM stanchion_jobs_jobs WHERE state = 'running'
GROUP BY queue, priority
UNION ALL
SELECT 'parked', queue, priority, count(*), NULL
FROM (SELECT queue, priority FROM stanchion_jobs_jobs WHERE state = 'parked' LIMIT :count_to)
GROUP BY queue, priority
UNION ALL
SELECT 'retrying', l.queue, l.priority, (
    SELECT count(*) FROM (
        SELECT 1 FROM stanchion_jobs_jobs AS j INDEXED BY stanchion_jobs_jobs_retrying
        WHERE j.state = 'waiting' AND j.alone = 0 AND j.failures > 0 AND j.queue = l.queue AND j.priority = l.priority
            AND j.run_at_us > :now
        LIMIT 2 * :count_to
    )
), NULL
FROM lanes AS l
WHERE l.queue IS NOT NULL
UNION ALL
SELECT 'retrying', queue, priority, count(*), NULL
FROM (SELECT queue, priority, run_at_us, failures FROM stanchion_jobs_jobs WHERE state = 'waiting' AND alone = 1 LIMIT :count_to)
WHERE failures > 0 AND run_at_us > :now
GROUP BY queue, priority
UNION ALL
SELECT 'dead', d.queue, p.priority, (
    SELECT count(*) FROM (
        SELECT 1 FROM stanchion_jobs_history AS h
        WHERE h.state = 'dead' AND h.priority >= 0 AND h.queue = d.queue AND h.priority = p.priority
        LIMIT :count_to
    )
), NULL
FROM dead_queues AS d, priorities AS p
WHERE d.queue IS NOT NULL
