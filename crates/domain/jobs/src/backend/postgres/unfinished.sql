-- A subquery hides the queues of `within` from the planner, which would otherwise read the whole
-- table for those that look rare. `awaited <> job` is always true, and selects the index
-- `dependencies_by_job`.
SELECT id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, attempt, failures, lost_leases, alone, cancel_requested, percent, progress, traceparent,
    worker, created_at, run_at, started_at,
    leased_until, NULL::timestamptz AS finished_at, NULL::text AS reason, NULL::text AS message, attempts::text AS attempts, producer,
    NULL::text AS result, concurrency_key, concurrency_max, blocked, (
        SELECT holder.id FROM stanchion_jobs.jobs AS holder
        WHERE blocked AND NOT j.is_dependent AND holder.queue = j.queue AND holder.concurrency_key = j.concurrency_key
            AND holder.state <> 'blocked'
        ORDER BY holder.concurrency_since, holder.id
        LIMIT 1
    ) AS blocked_by, (
        SELECT string_agg(d.awaited::text, ' ' ORDER BY h.state IS DISTINCT FROM 'dead', d.awaited)
        FROM stanchion_jobs.dependencies AS d
        LEFT JOIN LATERAL (SELECT ended.state FROM stanchion_jobs.history AS ended WHERE ended.id = d.awaited LIMIT 1) AS h ON true
        WHERE j.is_dependent AND d.job = j.id AND d.awaited <> d.job AND h.state IS DISTINCT FROM 'completed'
    ) AS waiting_for, notify
FROM stanchion_jobs.jobs AS j
CROSS JOIN LATERAL (SELECT (state = 'blocked' AND run_at <= statement_timestamp()) AS blocked) AS wait_list
WHERE true
    AND id = :id --? id
    AND id < :before --? before
    AND (state = :state OR (state = 'blocked' AND :state = 'waiting')) --? state
    AND queue = :queue --? queue
    AND queue = ANY ((SELECT :within::text[])::text[]) --? within
    AND kind = :kind --? kind
    AND input = :input --? input
    AND concurrency_key = :concurrency_key --? concurrency_key
    AND blocked = :blocked --? blocked
ORDER BY id DESC
LIMIT :limit
