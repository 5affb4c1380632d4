-- Locks one suspect of each queue and claims the most urgent, if the worker has room for it.
-- Otherwise the suspect reserves the worker. The reservation ends when the oldest job of the worker
-- has run for one lease (at most 10 seconds) or an eighth of the suspect's wait, whichever is
-- longer. A long job thus stops no worker, and the suspect outwaits jobs of any length. Unless
-- renewed, it ends in a minute. Jobs are joined by `= ANY (ARRAY[…])`. For an equation, the planner
-- may read a whole table or index. A queue with a rate needs a token.
WITH rated AS MATERIALIZED (
    SELECT r.queue::text, bucket.*
    FROM (SELECT queue FROM stanchion_jobs.rates WHERE queue = ANY ($1::text[]) ORDER BY queue) AS r
    CROSS JOIN LATERAL stanchion_jobs.lock_rate(r.queue) AS bucket
    WHERE bucket.credit_us IS NOT NULL
), picked AS MATERIALIZED (
    SELECT p.id, q.queue, p.priority, p.run_at, p.group_limit
    FROM unnest(ARRAY(SELECT unnest($1::text[]) EXCEPT SELECT queue FROM rated WHERE credit_us < interval_us)) AS q (queue)
    CROSS JOIN LATERAL (
        SELECT j.id, j.priority, j.run_at, j.group_limit
        FROM stanchion_jobs.jobs AS j
        WHERE j.state = 'waiting' AND j.alone AND j.queue = q.queue AND j.run_at <= statement_timestamp()
        ORDER BY j.priority, j.run_at, j.id
        LIMIT 1
        FOR UPDATE SKIP LOCKED
    ) AS p
), chosen AS MATERIALIZED (
    SELECT id, queue, stanchion_jobs.room($2, group_limit) > 0 AS fits
    FROM (SELECT id, queue, group_limit FROM picked ORDER BY priority, run_at, id LIMIT 1) AS first
), paid AS MATERIALIZED (
    SELECT id, (SELECT stanchion_jobs.spend_tokens(r.queue, r.at_us, 1) FROM rated AS r WHERE r.queue = f.queue)
    FROM chosen AS f
    WHERE f.fits
), reserved AS (
    UPDATE stanchion_jobs.jobs AS j
    SET reserved_worker = $2, reserved_until = least(
        statement_timestamp() + interval '1 minute',
        (
            SELECT coalesce(min(h.started_at), statement_timestamp()) FROM stanchion_jobs.jobs AS h
            WHERE h.state = 'running' AND h.leased_until > statement_timestamp() - interval '10 seconds' AND h.worker = $2
        ) + greatest(
            least($4::bigint * interval '1 microsecond', interval '10 seconds'),
            (statement_timestamp() - stanchion_jobs.waiting_since(j.run_at, j.attempts)) / 8
        )
    )
    FROM chosen AS f
    WHERE NOT f.fits AND j.id = ANY (ARRAY[f.id])
        AND coalesce(j.reserved_worker = $2 OR j.reserved_until <= statement_timestamp(), true)
), claimed AS (
    UPDATE stanchion_jobs.jobs AS j
    SET state = 'running', attempt = j.attempt + 1, worker = $2, lease = $3,
        leased_until = clock_timestamp() + $4::bigint * interval '1 microsecond', lease_us = $4, renewed_at = clock_timestamp(),
        started_at = NULL, percent = NULL, progress = NULL, reserved_worker = NULL, reserved_until = NULL
    FROM paid AS f
    WHERE j.id = ANY (ARRAY[f.id])
    RETURNING j.id, j.attempt, j.queue, j.kind, j.priority, j.args, j.input, j.max_attempts, j.max_lost_leases,
        j.timeout_us, j.backoff_base_us, j.backoff_cap_us, j.jitter, j.failures, j.lost_leases, j.traceparent,
        j.published_at, j.created_at, j.run_at, j.unique_key, j.unique_scope, j.concurrency_key,
        stanchion_jobs.waiting_since(j.run_at, j.attempts) AS waiting_since
), freed AS (
    DELETE FROM stanchion_jobs.uniques AS u USING claimed AS c
    WHERE c.unique_scope = 0 AND u.key = ANY (ARRAY[c.unique_key::bytea]) AND u.job IS NOT DISTINCT FROM c.id
)
SELECT id, attempt, queue, kind, priority, args, c.input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, failures, lost_leases, coalesce(s.crashes, 0), traceparent, published_at, created_at, run_at, waiting_since,
    statement_timestamp(), concurrency_key IS NOT NULL
FROM claimed AS c
LEFT JOIN stanchion_jobs.suspects AS s ON s.input = c.input
