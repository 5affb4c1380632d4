-- Checks the dependencies in $2 and $3. It removes up to $1 on jobs that have ended for good, and
-- returns them with the state of that job; NULL if it is no longer stored. The others are checked
-- again after three times their age, but within ten minutes, as long as their own job is waiting.
WITH due AS MATERIALIZED (
    SELECT d.awaited, d.job, coalesce(
        (SELECT j.state::text FROM stanchion_jobs.jobs AS j WHERE j.id = ANY (ARRAY[d.awaited])),
        (SELECT h.state::text FROM stanchion_jobs.history AS h WHERE h.id = ANY (ARRAY[d.awaited]))
    ) AS state
    FROM unnest((SELECT $2::uuid[]), (SELECT $3::uuid[])) AS d (awaited, job)
), postponed AS (
    UPDATE stanchion_jobs.dependencies AS d
    SET due_at = (
        SELECT statement_timestamp() + least(greatest(3 * (statement_timestamp() - j.created_at), interval '1 second'), interval '10 minutes')
        FROM stanchion_jobs.jobs AS j
        WHERE j.id = ANY (ARRAY[d.job])
    )
    FROM due
    WHERE d.awaited = ANY (ARRAY[due.awaited]) AND d.job = ANY (ARRAY[due.job]) AND due.state NOT IN ('completed', 'cancelled')
), resolved AS MATERIALIZED (
    SELECT ended.awaited, ended.state, dependent.job
    FROM (SELECT DISTINCT awaited, state FROM due WHERE state IS NULL OR state IN ('completed', 'cancelled')) AS ended
    CROSS JOIN LATERAL (
        SELECT d.job FROM stanchion_jobs.dependencies AS d WHERE d.awaited = ended.awaited ORDER BY d.job LIMIT $1
    ) AS dependent
    LIMIT $1
), removed AS (
    DELETE FROM stanchion_jobs.dependencies AS d USING resolved AS r WHERE d.awaited = ANY (ARRAY[r.awaited]) AND d.job = ANY (ARRAY[r.job])
)
SELECT greatest((SELECT count(*) FROM due), (SELECT count(*) FROM resolved)) AS checked, r.awaited, r.state, r.jobs
FROM (SELECT) AS always
LEFT JOIN (SELECT awaited, state, array_agg(job) AS jobs FROM resolved GROUP BY awaited, state) AS r ON true
