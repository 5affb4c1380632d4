-- Jobs are joined by `= ANY (ARRAY[…])`. For an equation, the planner may read a whole table or
-- index. Subqueries hide the length of the arrays. Otherwise the planner may read the whole table
-- if its statistics say that it is empty.
UPDATE stanchion_jobs.jobs AS j
SET started_at = statement_timestamp()
FROM unnest((SELECT $1::uuid[]), (SELECT $2::integer[]), (SELECT $3::uuid[])) AS g (id, attempt, lease)
WHERE j.id = ANY (ARRAY[g.id]) AND j.attempt IS NOT DISTINCT FROM g.attempt AND j.lease IS NOT DISTINCT FROM g.lease
RETURNING j.id, j.attempt, j.lease
