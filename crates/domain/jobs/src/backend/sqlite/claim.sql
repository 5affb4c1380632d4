UPDATE stanchion_jobs_jobs
SET state = 'running', attempt = attempt + 1, worker = ?2, lease = ?3, leased_until_us = ?4, started_at_us = ?5,
    percent = NULL, progress = NULL, lease_us = ?4 - ?6, renewed_at_us = ?6, reserved_worker = NULL, reserved_until_us = NULL
WHERE id = ?1
