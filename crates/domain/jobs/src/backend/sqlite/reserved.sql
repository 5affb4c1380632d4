SELECT 1 FROM stanchion_jobs_jobs WHERE reserved_worker = ?1 AND reserved_until_us > ?2
