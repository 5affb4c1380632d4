SELECT id, attempt, lease, queue, kind, max_attempts, max_lost_leases, timeout_us, backoff_base_us, backoff_cap_us,
    jitter, lone_losses, started_at_us IS NOT NULL, cancel_requested,
    max(group_size, (SELECT count(*) FROM stanchion_jobs_jobs AS h WHERE h.state = 'running' AND h.worker = j.worker))
FROM stanchion_jobs_jobs AS j
WHERE state = 'running' AND leased_until_us <= ?1 AND lease_us <= ?3
    -- ?4 is a JSON array of names, which contain no quotes.
    AND (?4 IS NULL OR instr(?4, json_quote(queue)) > 0)
ORDER BY leased_until_us
LIMIT ?2
