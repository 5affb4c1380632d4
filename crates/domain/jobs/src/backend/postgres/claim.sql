-- Claims due jobs. Each queue has two indexes: returned jobs, which are read from the start, and
-- waiting jobs, which are read from a cursor. The entries before the cursor are dead, and
-- PostgreSQL cannot remove them while an old snapshot is open. Jobs with a suspected input are set
-- aside and not claimed. The lease starts when it is granted, because the claim may have waited. In
-- a queue with a rate, each claimed job takes a token. The result has the content of those buckets
-- before the claim. Jobs are joined by `= ANY (ARRAY[…])`. For an equation, the planner may read a
-- whole table or index. Unless $11 is NULL, the claim gives way to due suspects, and to parked jobs
-- of the kinds in $11. Subqueries hide these values from the planner, which would otherwise prefer
-- to plan each call.
WITH turn AS MATERIALIZED (
    SELECT (SELECT $11::text[]) IS NOT NULL AND (
        EXISTS (
            SELECT FROM stanchion_jobs.jobs
            WHERE state = 'waiting' AND alone AND queue = ANY ((SELECT $1::text[])::text[]) AND run_at <= statement_timestamp()
        ) OR EXISTS (
            SELECT FROM stanchion_jobs.jobs
            WHERE state = 'parked' AND kind = ANY ((SELECT $11::text[])::text[]) AND queue = ANY ((SELECT $1::text[])::text[])
        )
    ) AS gives_way
), rated AS MATERIALIZED (
    SELECT r.queue, r.n, bucket.*, bucket.credit_us / bucket.interval_us AS tokens
    FROM unnest(ARRAY(SELECT queue::text FROM stanchion_jobs.rates WHERE queue = ANY ((SELECT $1::text[])::text[]) ORDER BY queue))
        WITH ORDINALITY AS r (queue, n)
    CROSS JOIN LATERAL stanchion_jobs.lock_rate(r.queue) AS bucket
    WHERE bucket.credit_us IS NOT NULL
), buckets AS MATERIALIZED (
    SELECT array_agg(queue) AS rated_queues, array_agg(credit_us) AS credits_us, array_agg(interval_us) AS intervals_us,
        clock_timestamp() AS claimed_at
    FROM rated
), allowed AS MATERIALIZED (
    -- Every claim locks its rates before its worker, so that no two of them deadlock.
    SELECT CASE WHEN gives_way THEN 0 ELSE stanchion_jobs.room($6, NULL) END AS room FROM turn, buckets
), picked AS MATERIALIZED (
    SELECT p.id, p.returned, EXISTS (SELECT FROM stanchion_jobs.suspects AS s WHERE s.input = p.input) AS suspected
    FROM unnest($1::text[], $2::smallint[], $3::bigint[], $4::timestamptz[], $5::uuid[])
        AS q (queue, priority, jobs, start_at, start_id)
    CROSS JOIN LATERAL (
        SELECT back.id, back.queue, back.input, true AS returned
        FROM (
            SELECT j.id, j.queue, j.input
            FROM stanchion_jobs.jobs AS j
            -- With `state = 'waiting'` the planner may use the index of waiting jobs.
            WHERE j.returned AND j.state <> 'running' AND j.state <> 'parked' AND NOT j.alone AND j.queue = q.queue
                AND j.priority = q.priority AND j.run_at <= statement_timestamp()
            ORDER BY j.run_at, j.id
            LIMIT q.jobs
            FOR UPDATE SKIP LOCKED
        ) AS back
        UNION ALL
        SELECT ready.id, ready.queue, ready.input, false
        FROM (
            SELECT j.id, j.queue, j.input
            FROM stanchion_jobs.jobs AS j
            WHERE j.state = 'waiting' AND NOT j.alone AND NOT j.returned AND j.queue = q.queue AND j.priority = q.priority
                AND (j.run_at, j.id) > (q.start_at, q.start_id) AND j.run_at <= statement_timestamp()
            ORDER BY j.run_at, j.id
            LIMIT q.jobs
            FOR UPDATE SKIP LOCKED
        ) AS ready
        LIMIT least(q.jobs, (SELECT r.tokens FROM rated AS r WHERE r.queue = q.queue))
    ) AS p
    WHERE coalesce((SELECT stanchion_jobs.count_token(r.n, r.tokens) FROM rated AS r WHERE r.queue = p.queue), true)
    -- Quotas are filled in their order, and the scan stops at the limit.
    LIMIT least($10::bigint, (SELECT room FROM allowed))
), set_aside AS (
    UPDATE stanchion_jobs.jobs AS j SET alone = true, group_limit = 1, returned = false
    FROM picked AS p
    WHERE p.suspected AND j.id = ANY (ARRAY[p.id])
), claimed AS (
    UPDATE stanchion_jobs.jobs AS j
    SET state = 'running', attempt = j.attempt + 1, worker = $6, lease = $7,
        leased_until = clock_timestamp() + $8::bigint * interval '1 microsecond', lease_us = $8, renewed_at = clock_timestamp(),
        started_at = CASE WHEN $9 THEN (SELECT claimed_at FROM buckets) END, percent = NULL, progress = NULL, returned = false
    FROM picked AS p
    WHERE NOT p.suspected AND j.id = ANY (ARRAY[p.id])
    RETURNING j.id, j.attempt, j.queue, j.kind, j.priority, j.args, j.input, j.max_attempts, j.max_lost_leases,
        j.timeout_us, j.backoff_base_us, j.backoff_cap_us, j.jitter, j.failures, j.lost_leases, j.traceparent,
        j.published_at, j.created_at, j.run_at, p.returned, j.unique_key, j.unique_scope, j.concurrency_key,
        stanchion_jobs.waiting_since(j.run_at, j.attempts) AS waiting_since
), freed AS (
    DELETE FROM stanchion_jobs.uniques AS u USING claimed AS c
    WHERE c.unique_scope = 0 AND u.key = ANY (ARRAY[c.unique_key::bytea]) AND u.job IS NOT DISTINCT FROM c.id
), paid AS MATERIALIZED (
    SELECT count(stanchion_jobs.spend_tokens(r.queue, r.at_us, (SELECT count(*) FROM claimed AS c WHERE c.queue = r.queue)))
    FROM rated AS r
)
SELECT id, attempt, queue, kind, priority, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, failures, lost_leases, 0 AS crashes, traceparent, published_at, created_at, run_at, waiting_since,
    claimed_at, concurrency_key IS NOT NULL, statement_timestamp() AS searched_at, returned, has_suspected, (SELECT gives_way FROM turn),
    rated_queues, credits_us, intervals_us, (SELECT coalesce(room = 0, false) FROM allowed) AS is_worker_full
FROM (SELECT coalesce(bool_or(suspected), false) OR (SELECT room IS NOT NULL FROM allowed) AS has_suspected FROM picked) AS found
CROSS JOIN buckets
CROSS JOIN paid
LEFT JOIN claimed ON true
ORDER BY priority, run_at, id
