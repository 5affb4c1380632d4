SELECT DISTINCT kind::text FROM stanchion_jobs.jobs WHERE state = 'parked' AND queue = $1 LIMIT $2
