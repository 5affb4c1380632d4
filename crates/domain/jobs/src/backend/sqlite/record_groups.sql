-- Leases of a dead worker expire one by one, so each remembers how many there were.
UPDATE stanchion_jobs_jobs AS j SET group_size = h.leases
FROM (
    SELECT worker, count(*) AS leases FROM stanchion_jobs_jobs WHERE state = 'running'
    GROUP BY worker HAVING min(leased_until_us) <= ?1
) AS h
WHERE j.state = 'running' AND j.worker = h.worker AND j.group_size < h.leases
