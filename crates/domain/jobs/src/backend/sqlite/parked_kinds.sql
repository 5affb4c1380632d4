SELECT DISTINCT kind FROM stanchion_jobs_jobs WHERE state = 'parked' AND queue = ?1 LIMIT ?2
