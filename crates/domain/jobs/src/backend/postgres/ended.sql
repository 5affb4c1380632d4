-- A subquery hides the queues of `within` from the planner, which would otherwise read the whole
-- table for those that look rare.
SELECT id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, attempt, failures, lost_leases, alone, false AS cancel_requested, percent, progress,
    traceparent, worker, created_at, run_at, started_at, NULL::timestamptz AS leased_until, finished_at, reason, message,
    attempts::text AS attempts, producer, result, concurrency_key, concurrency_max, false AS blocked, NULL::uuid AS blocked_by,
    NULL::text AS waiting_for, notify
FROM stanchion_jobs.history
WHERE true
    AND id = :id --? id
    AND id < :before --? before
    AND state = :state --? state
    AND state <> 'completed' --? unsuccessful
    AND queue = :queue --? queue
    AND queue = ANY ((SELECT :within::text[])::text[]) --? within
    AND kind = :kind --? kind
    AND reason = :reason --? reason
    AND input = :input --? input
    AND concurrency_key = :concurrency_key --? concurrency_key
ORDER BY id DESC
LIMIT :limit
