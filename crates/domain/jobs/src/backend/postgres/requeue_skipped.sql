-- Finds jobs that claims and rescues have skipped, in a range of time, and moves them to a place
-- where the next call finds them: waiting jobs to the index of returned jobs, and expired leases to
-- the current time.
-- Jobs are joined by `= ANY (ARRAY[…])`. For an equation, the planner may read a whole table or
-- index.
WITH waiting AS MATERIALIZED (
    SELECT skipped.id
    FROM unnest($1::text[], $2::smallint[], $3::timestamptz[], $4::uuid[]) AS q (queue, priority, end_at, end_id)
    CROSS JOIN LATERAL (
        SELECT j.id
        FROM stanchion_jobs.jobs AS j
        WHERE j.state = 'waiting' AND NOT j.alone AND NOT j.returned AND j.queue = q.queue AND j.priority = q.priority
            AND j.run_at >= $5 AND (j.run_at, j.id) < (q.end_at, q.end_id)
        ORDER BY j.run_at, j.id
        LIMIT $7
        FOR UPDATE SKIP LOCKED
    ) AS skipped
    LIMIT $7
), expired AS MATERIALIZED (
    SELECT j.id
    FROM stanchion_jobs.jobs AS j
    WHERE j.state = 'running' AND j.leased_until >= $5
        -- Rescues still find newer ones.
        AND j.leased_until < least($6::timestamptz, statement_timestamp() - interval '10 seconds')
    ORDER BY j.leased_until
    LIMIT $7
    FOR UPDATE SKIP LOCKED
)
UPDATE stanchion_jobs.jobs AS j
SET returned = j.state = 'waiting',
    -- A rescue that runs now may already be past the current time.
    leased_until = CASE WHEN j.state = 'running' THEN clock_timestamp() + interval '1 second' END,
    renewed_at = CASE WHEN j.state = 'running' THEN clock_timestamp() END
FROM (SELECT id FROM waiting UNION ALL SELECT id FROM expired) AS skipped
WHERE j.id = ANY (ARRAY[skipped.id])
