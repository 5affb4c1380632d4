-- Restarts leases that were granted, renewed or prolonged by a clock that was ahead.
UPDATE stanchion_jobs_jobs
SET leased_until_us = ?3 + lease_us, renewed_at_us = ?3, run_at_us = min(run_at_us, ?3), started_at_us = min(started_at_us, ?3)
WHERE id IN (
    SELECT id FROM stanchion_jobs_jobs
    WHERE state = 'running' AND leased_until_us > ?1 AND renewed_at_us > ?1
    ORDER BY leased_until_us
    LIMIT ?2
)
