-- There is no condition for the state, because the planner may read the index of all leases for it.
SELECT 1 FROM stanchion_jobs.jobs
WHERE id = $1 AND attempt = $2 AND lease = $3
FOR NO KEY UPDATE
