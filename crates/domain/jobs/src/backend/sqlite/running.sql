SELECT id, attempt, lease, queue, priority, max_attempts, max_lost_leases, timeout_us, backoff_base_us, backoff_cap_us,
    jitter, failures, published_at_us, created_at_us, started_at_us, lease_us, concurrency_key IS NOT NULL
FROM stanchion_jobs_jobs
WHERE id = ?1 AND attempt = ?2 AND lease = ?3
