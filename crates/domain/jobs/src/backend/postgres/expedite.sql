-- Gives jobs the start and the priority of their duplicates, as far as they are more urgent. Claims
-- may have passed a job's position under its new priority, so it counts as returned.
WITH given AS (
    SELECT id, producer, min(priority) AS priority,
        min(greatest(statement_timestamp(), run_at, statement_timestamp() + delay_us * interval '1 microsecond')) AS due_at
    FROM unnest((SELECT $1::uuid[]), (SELECT $2::text[]), (SELECT $3::smallint[]), (SELECT $4::timestamptz[]), (SELECT $5::bigint[]))
        AS g (id, producer, priority, run_at, delay_us)
    GROUP BY id, producer
), expedited AS (
    UPDATE stanchion_jobs.jobs AS j
    SET run_at = least(j.run_at, g.due_at), priority = least(j.priority, g.priority),
        returned = j.state = 'waiting' AND NOT j.alone AND least(j.run_at, g.due_at) <= statement_timestamp()
    FROM given AS g
    WHERE j.id = ANY (ARRAY[g.id]) AND j.attempt = 0 AND j.producer IS NOT DISTINCT FROM g.producer
        AND (j.run_at > g.due_at OR j.priority > g.priority)
    RETURNING j.queue, j.concurrency_key
)
INSERT INTO stanchion_jobs.admission_requests (queue, key)
SELECT DISTINCT queue, concurrency_key FROM expedited WHERE concurrency_key IS NOT NULL
