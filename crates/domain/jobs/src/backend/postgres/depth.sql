-- Counts jobs by queue and priority, up to a limit. Known queues are counted from their cursors,
-- because the entries before them may be dead. The others are found by a search in the gaps between
-- the known ones. `next_at` is where the next count can start.
WITH RECURSIVE known AS (
    SELECT q.queue COLLATE "C" AS queue, q.priority, q.start_at
    FROM unnest($2::text[], $3::smallint[], $4::timestamptz[]) AS q (queue, priority, start_at)
), gap_ends AS (
    SELECT queue, priority FROM known
    UNION ALL
    -- This character is greater than all that a name can have.
    SELECT '~' COLLATE "C", 0::smallint
), gaps AS (
    SELECT coalesce(lag(queue) OVER w, '') AS queue, coalesce(lag(priority) OVER w, 0::smallint) AS priority,
        queue AS end_queue, priority AS end_priority, false AS is_found
    FROM gap_ends
    WINDOW w AS (ORDER BY queue, priority)
    UNION ALL
    SELECT found.queue, found.priority, g.end_queue, g.end_priority, true
    FROM gaps AS g
    CROSS JOIN LATERAL (
        SELECT j.queue::text AS queue, j.priority::smallint AS priority
        FROM stanchion_jobs.jobs AS j
        WHERE j.state = 'waiting' AND NOT j.alone AND (j.queue, j.priority) > (g.queue, g.priority)
            AND (j.queue, j.priority) < (g.end_queue, g.end_priority)
        ORDER BY j.queue, j.priority
        LIMIT 1
    ) AS found
), queues AS (
    SELECT queue, priority, start_at FROM known
    UNION ALL
    SELECT queue, priority, 'epoch' FROM gaps WHERE is_found
), dead_queues (queue) AS (
    SELECT min(queue) FROM stanchion_jobs.history WHERE state = 'dead' AND priority >= 0
    UNION ALL
    SELECT (SELECT min(h.queue) FROM stanchion_jobs.history AS h WHERE h.state = 'dead' AND h.priority >= 0 AND h.queue > d.queue)
    FROM dead_queues AS d
    WHERE d.queue IS NOT NULL
), blocked_queues (queue) AS (
    -- The search runs backward, because the dead entries of a wait list are at its front. The
    -- condition on the priority is always true, and reserves the index of blocked jobs for counts.
    SELECT max(queue) FROM stanchion_jobs.jobs WHERE state = 'blocked' AND priority >= 0
    UNION ALL
    SELECT (SELECT max(j.queue) FROM stanchion_jobs.jobs AS j WHERE j.state = 'blocked' AND j.priority >= 0 AND j.queue < b.queue)
    FROM blocked_queues AS b
    WHERE b.queue IS NOT NULL
), blocked_priorities AS (
    SELECT b.queue, p.priority::smallint FROM blocked_queues AS b CROSS JOIN generate_series(0, 9) AS p (priority) WHERE b.queue IS NOT NULL
)
SELECT 'ready' AS state, q.queue, q.priority, ready.jobs,
    (extract(epoch FROM statement_timestamp() - (
        -- Jobs that have run before are at the front, but may have waited less than those behind
        -- them.
        SELECT min(stanchion_jobs.waiting_since(run_at, attempts))
        FROM (
            SELECT j.run_at, j.attempts FROM stanchion_jobs.jobs AS j
            WHERE j.state = 'waiting' AND NOT j.alone AND j.queue = q.queue AND j.priority = q.priority
                AND j.run_at >= ready.first_at AND j.run_at <= statement_timestamp()
            ORDER BY j.run_at
            LIMIT least(ready.jobs, 1000)
        ) AS front
    )) * 1000000)::bigint AS age_us,
    least(ready.first_at, statement_timestamp() - interval '10 seconds') AS next_at, statement_timestamp() AS counted_at
FROM queues AS q
CROSS JOIN LATERAL (
    SELECT count(*) AS jobs, min(run_at) AS first_at
    FROM (
        SELECT j.run_at FROM stanchion_jobs.jobs AS j
        WHERE j.state = 'waiting' AND NOT j.alone AND j.queue = q.queue AND j.priority = q.priority
            AND j.run_at >= q.start_at AND j.run_at <= statement_timestamp()
        ORDER BY j.run_at
        LIMIT $1
    ) AS first
) AS ready
UNION ALL
-- Returned jobs before the cursor.
SELECT 'ready', q.queue, q.priority, back.jobs,
    (extract(epoch FROM statement_timestamp() - back.first_at) * 1000000)::bigint, NULL, statement_timestamp()
FROM queues AS q
CROSS JOIN LATERAL (
    SELECT count(*) AS jobs, min(stanchion_jobs.waiting_since(run_at, attempts)) AS first_at
    FROM (
        SELECT j.run_at, j.attempts FROM stanchion_jobs.jobs AS j
        WHERE j.returned AND j.state <> 'running' AND j.state <> 'parked' AND NOT j.alone AND j.queue = q.queue
            AND j.priority = q.priority AND j.run_at < q.start_at
        ORDER BY j.run_at
        LIMIT $1
    ) AS first
) AS back
UNION ALL
SELECT 'scheduled', q.queue, q.priority, later.jobs, NULL, NULL, statement_timestamp()
FROM queues AS q
CROSS JOIN LATERAL (
    SELECT count(*) AS jobs
    FROM (
        SELECT FROM stanchion_jobs.jobs AS j
        WHERE j.state = 'waiting' AND NOT j.alone AND j.queue = q.queue AND j.priority = q.priority
            AND j.run_at > statement_timestamp()
        LIMIT 2 * $1
    ) AS first
) AS later
UNION ALL
-- Blocked jobs count as scheduled until they are due.
SELECT wait_list.state, q.queue, q.priority, count(*), (extract(epoch FROM statement_timestamp() - min(wait_list.since)) * 1000000)::bigint,
    NULL, statement_timestamp()
FROM blocked_priorities AS q
CROSS JOIN LATERAL (
    (
        SELECT CASE WHEN j.is_dependent THEN 'dependent' ELSE 'blocked' END AS state, j.run_at AS since
        FROM stanchion_jobs.jobs AS j
        WHERE j.state = 'blocked' AND j.priority >= 0 AND j.queue = q.queue AND j.priority = q.priority
            AND j.run_at <= statement_timestamp()
        ORDER BY j.run_at
        LIMIT $1
    )
    UNION ALL
    (
        SELECT 'scheduled', NULL FROM stanchion_jobs.jobs AS j
        WHERE j.state = 'blocked' AND j.priority >= 0 AND j.queue = q.queue AND j.priority = q.priority
            AND j.run_at > statement_timestamp()
        LIMIT $1
    )
) AS wait_list
GROUP BY wait_list.state, q.queue, q.priority
UNION ALL
-- How long the jobs with a slot have blocked the first job on their wait lists, and how many of
-- them run or could run.
SELECT 'blocking', q.queue, holder.priority, count(*) FILTER (WHERE holder.can_run AND first.since <= statement_timestamp()),
    (extract(epoch FROM statement_timestamp() - min(greatest(holder.since, first.since))) * 1000000)::bigint, NULL, statement_timestamp()
FROM blocked_queues AS q
CROSS JOIN LATERAL (
    SELECT j.priority, j.concurrency_key, j.concurrency_since AS since, j.state <> 'parked' AND j.run_at <= statement_timestamp() AS can_run
    FROM stanchion_jobs.jobs AS j
    WHERE j.queue = q.queue AND j.concurrency_key IS NOT NULL AND j.state <> 'blocked'
    ORDER BY j.concurrency_key
    LIMIT least($1, 10000)
) AS holder
CROSS JOIN LATERAL (
    SELECT j.run_at AS since FROM stanchion_jobs.jobs AS j
    WHERE j.queue = q.queue AND j.concurrency_key = holder.concurrency_key AND j.state = 'blocked' AND NOT j.is_dependent
    ORDER BY j.run_at
    LIMIT 1
) AS first
GROUP BY q.queue, holder.priority
UNION ALL
-- The same for the oldest blocked jobs, because a queue can have more jobs with a slot than we read
-- above.
SELECT 'blocking', q.queue, holder.priority, 0,
    (extract(epoch FROM statement_timestamp() - min(greatest(holder.since, oldest.since))) * 1000000)::bigint, NULL, statement_timestamp()
FROM blocked_priorities AS q
CROSS JOIN LATERAL (
    SELECT j.concurrency_key, j.run_at AS since, j.is_dependent FROM stanchion_jobs.jobs AS j
    WHERE j.state = 'blocked' AND j.priority >= 0 AND j.queue = q.queue AND j.priority = q.priority
        AND j.run_at <= statement_timestamp()
    ORDER BY j.run_at
    LIMIT least($1, 1000)
) AS oldest
CROSS JOIN LATERAL (
    SELECT j.priority, j.concurrency_since AS since FROM stanchion_jobs.jobs AS j
    WHERE j.queue = q.queue AND j.concurrency_key = oldest.concurrency_key AND j.state <> 'blocked' AND NOT oldest.is_dependent
    ORDER BY j.concurrency_since
    LIMIT 1
) AS holder
GROUP BY q.queue, holder.priority
UNION ALL
SELECT 'retrying', q.queue, q.priority, (
    SELECT count(*) FROM (
        SELECT FROM stanchion_jobs.jobs AS j
        WHERE j.state = 'waiting' AND NOT j.alone AND j.failures > 0 AND j.queue = q.queue AND j.priority = q.priority
            AND j.run_at > statement_timestamp()
        LIMIT 2 * $1
    ) AS first
), NULL, NULL, statement_timestamp()
FROM queues AS q
UNION ALL
SELECT 'retrying', queue, priority, count(*), NULL, NULL, statement_timestamp()
FROM (SELECT queue, priority, run_at, failures FROM stanchion_jobs.jobs WHERE state = 'waiting' AND alone LIMIT $1) AS suspected
WHERE failures > 0 AND run_at > statement_timestamp()
GROUP BY queue, priority
UNION ALL
SELECT 'dead', d.queue, letters.priority, count(*), NULL, NULL, statement_timestamp()
FROM dead_queues AS d
CROSS JOIN generate_series(0, 9) AS p (priority)
CROSS JOIN LATERAL (
    SELECT h.priority FROM stanchion_jobs.history AS h
    WHERE h.state = 'dead' AND h.priority >= 0 AND h.queue = d.queue AND h.priority = p.priority
    LIMIT $1
) AS letters
GROUP BY d.queue, letters.priority
UNION ALL
-- Jobs with a suspected input.
SELECT CASE WHEN run_at <= statement_timestamp() THEN 'ready' ELSE 'scheduled' END AS state,
    queue, priority, count(*),
    (extract(epoch FROM statement_timestamp() - min(since)) * 1000000)::bigint, NULL, statement_timestamp()
FROM (
    SELECT queue, priority, run_at, stanchion_jobs.waiting_since(run_at, attempts) AS since
    FROM stanchion_jobs.jobs
    WHERE state = 'waiting' AND alone
    LIMIT $1
) AS suspected
GROUP BY state, queue, priority
UNION ALL
SELECT 'running', queue, priority, count(*), NULL, min(leased_until), statement_timestamp()
FROM stanchion_jobs.jobs
WHERE state = 'running' AND leased_until >= $5
GROUP BY queue, priority
UNION ALL
SELECT 'parked', queue, priority, count(*), NULL, NULL, statement_timestamp()
FROM (SELECT queue, priority FROM stanchion_jobs.jobs WHERE state = 'parked' LIMIT $1) AS parked
GROUP BY queue, priority
