UPDATE stanchion_jobs_jobs
SET state = 'running', attempt = attempt + 1, worker = ?2, lease = ?3, leased_until_us = ?4, started_at_us = ?5,
    percent = NULL, progress = NULL, lease_us = ?4 - ?6, renewed_at_us = ?6, reserved_worker = NULL, reserved_until_us = NULL
WHERE id = ?1
RETURNING attempt, queue, kind, priority, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, failures, lost_leases, traceparent, published_at_us, created_at_us, run_at_us,
    max(run_at_us, coalesce(CAST(unixepoch(attempts ->> '$[#-1].ended_at', 'subsec') * 1000000 AS INTEGER), 0)),
    concurrency_key IS NOT NULL, unique_key, unique_scope
