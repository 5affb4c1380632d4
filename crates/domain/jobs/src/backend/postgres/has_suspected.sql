-- Whether the first suspect of a queue is due and no more urgent job is. Each $2 microseconds of
-- its wait count as one priority. A suspect that has reserved a worker keeps its turn.
SELECT EXISTS (
    SELECT
    FROM unnest($1::text[]) AS q (queue)
    CROSS JOIN LATERAL (
        SELECT j.priority, j.reserved_until, stanchion_jobs.waiting_since(j.run_at, j.attempts) AS since
        FROM stanchion_jobs.jobs AS j
        WHERE j.state = 'waiting' AND j.alone AND j.queue = q.queue AND j.run_at <= statement_timestamp()
        ORDER BY j.priority, j.run_at, j.id
        LIMIT 1
    ) AS suspect
    WHERE suspect.reserved_until > statement_timestamp() OR NOT EXISTS (
        SELECT
        FROM generate_series(0, 8) AS p (priority)
        CROSS JOIN LATERAL (
            SELECT
            FROM stanchion_jobs.jobs AS j
            WHERE j.state = 'waiting' AND NOT j.alone AND j.queue = q.queue AND j.priority = p.priority
                AND j.run_at <= statement_timestamp()
            -- The oldest entries of the index are dead.
            ORDER BY j.run_at DESC
            LIMIT 1
        ) AS urgent
        WHERE p.priority < suspect.priority
            - (extract(epoch FROM statement_timestamp() - suspect.since) * 1000000)::bigint / greatest($2::bigint, 1)
    )
)
