-- With `state = 'waiting'` the planner may use the index of waiting jobs.
UPDATE stanchion_jobs.jobs SET run_at = least(run_at, clock_timestamp())
WHERE id = $1 AND state <> 'running' AND state <> 'parked'
