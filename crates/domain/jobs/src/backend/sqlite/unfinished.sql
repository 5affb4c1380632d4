SELECT id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, attempt, failures, lost_leases, alone, cancel_requested, percent, progress, traceparent,
    worker, created_at_us, run_at_us, started_at_us,
    leased_until_us, NULL, NULL, NULL, attempts, producer, NULL, concurrency_key, concurrency_max, blocked, iif(blocked AND NOT is_dependent, (
        SELECT holder.id FROM stanchion_jobs_jobs AS holder INDEXED BY stanchion_jobs_jobs_places
        WHERE holder.queue = j.queue AND holder.concurrency_key = j.concurrency_key AND holder.state <> 'blocked'
        ORDER BY holder.concurrency_since_us, holder.id
        LIMIT 1
    ), NULL), iif(is_dependent, (
        SELECT group_concat(hex(d.awaited), ' ' ORDER BY h.state IS NOT 'dead', d.awaited)
        FROM stanchion_jobs_dependencies AS d INDEXED BY stanchion_jobs_dependencies_by_job
        LEFT JOIN stanchion_jobs_history AS h ON h.id = d.awaited
        WHERE d.job = j.id AND h.state IS NOT 'completed'
    ), NULL), notify
FROM (SELECT *, (state = 'blocked' AND run_at_us <= :now) AS blocked FROM stanchion_jobs_jobs) AS j
WHERE true
    AND id = :id --? id
    AND id < :before --? before
    AND (state = :state OR (state = 'blocked' AND :state = 'waiting')) --? state
    AND queue = :queue --? queue
    AND instr(:within, ' ' || queue || ' ') > 0 --? within
    AND kind = :kind --? kind
    AND input = :input --? input
    AND concurrency_key = :concurrency_key --? concurrency_key
    AND blocked = :blocked --? blocked
ORDER BY id DESC
LIMIT :limit
