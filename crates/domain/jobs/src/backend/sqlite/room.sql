-- Number of further leases that a worker may get; no row if there is no limit. ?2 is the group
-- limit of the suspect that it claims, or NULL for other jobs.
SELECT max(
    coalesce(min(min(group_limit), ?2), min(group_limit), ?2)
        - (SELECT count(*) FROM stanchion_jobs_jobs WHERE state = 'running' AND worker = ?1),
    0
)
FROM stanchion_jobs_jobs
WHERE state = 'running' AND worker = ?1 AND alone = 1
HAVING count(*) > 0 OR ?2 IS NOT NULL
