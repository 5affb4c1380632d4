-- Ends attempts. Final jobs move to the history, the others are requeued. Jobs without a valid
-- fence do not change. The attempt is recorded unless it completed the job. A job with a requested
-- cancellation is cancelled instead of requeued. The trigger `pass_on_places` admits the successors
-- of final jobs.
-- Poison counts as a crash only if the attempt had started.
-- Jobs are joined by `= ANY (ARRAY[…])`. For an equation, the planner may read a whole table or
-- index. Subqueries hide the length of the arrays. Otherwise the planner may read the whole table
-- if its statistics say that it is empty.
WITH given AS (
    SELECT g.*
    FROM unnest(
        (SELECT :id::uuid[]), (SELECT :attempt::integer[]), (SELECT :lease::uuid[]), (SELECT :state::text[]),
        (SELECT :delay_us::bigint[]), (SELECT :is_failure::boolean[]), (SELECT :is_lost::boolean[]), (SELECT :reason::text[]),
        (SELECT :message::text[]), (SELECT :is_crash::boolean[]), (SELECT :crashes::bigint[]),
        (SELECT :clears_input::boolean[]), (SELECT :kept_scope::smallint[]), (SELECT :group_limit::bigint[]),
        (SELECT :is_lone_loss::boolean[]), (SELECT :result::text[])
    ) AS g (
        id, attempt, lease, state, delay_us, is_failure, is_lost, reason, message, is_crash, crashes, clears_input,
        kept_scope, group_limit, is_lone_loss, result
    )
    CROSS JOIN LATERAL ( --? skip_locked
        SELECT FROM stanchion_jobs.jobs AS j WHERE j.id = ANY (ARRAY[g.id]) FOR UPDATE SKIP LOCKED --? skip_locked
    ) AS unlocked --? skip_locked
), ended AS (
    DELETE FROM stanchion_jobs.jobs AS j USING given AS g
    WHERE j.id = ANY (ARRAY[g.id]) AND j.attempt IS NOT DISTINCT FROM g.attempt AND j.lease IS NOT DISTINCT FROM g.lease
        AND (g.state IN ('completed', 'dead', 'cancelled') OR j.cancel_requested)
    RETURNING j.id, j.queue, j.kind, j.priority, j.args, j.input, j.max_attempts, j.max_lost_leases, j.timeout_us,
        j.backoff_base_us, j.backoff_cap_us, j.jitter, j.attempt, j.failures, j.lost_leases, j.alone, j.percent,
        j.progress, j.traceparent, j.unique_key, j.unique_scope, j.worker, j.lease, j.created_at, j.run_at,
        j.started_at, j.attempts, g.state IN ('waiting', 'parked') AS is_cancelled, g.state, g.is_failure, g.is_lost,
        g.reason, g.message, g.is_crash AND (g.reason <> 'poison' OR j.started_at IS NOT NULL) AS is_crash, g.crashes,
        g.clears_input, g.kept_scope, j.producer, g.result, j.concurrency_key, j.concurrency_max, j.notify
), kept AS (
    INSERT INTO stanchion_jobs.history (
        id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
        backoff_cap_us, jitter, attempt, failures, lost_leases, alone, percent, progress, traceparent, unique_key,
        unique_scope, worker, created_at, run_at, started_at, finished_at, reason, message, attempts, producer, result,
        concurrency_key, concurrency_max, notify
    )
    SELECT id, queue, kind, priority, CASE WHEN is_cancelled THEN 'cancelled' ELSE state END, args, input, max_attempts,
        max_lost_leases, timeout_us, backoff_base_us, backoff_cap_us, jitter, attempt, failures + is_failure::integer,
        lost_leases + is_lost::integer, alone, percent, progress, traceparent, unique_key, unique_scope, worker,
        created_at, run_at, started_at, clock_timestamp(), CASE WHEN is_cancelled THEN 'cancelled' ELSE reason END, message,
        CASE WHEN reason IS NULL THEN attempts ELSE stanchion_jobs.with_attempt(
            attempts, attempt, worker, started_at, clock_timestamp(), reason, message
        ) END,
        producer, result, concurrency_key, concurrency_max, notify
    FROM ended
), freed AS (
    DELETE FROM stanchion_jobs.uniques AS u USING ended AS e
    WHERE e.unique_key IS NOT NULL
        AND e.unique_scope < CASE WHEN e.is_cancelled THEN :kept_if_cancelled ELSE e.kept_scope END
        AND u.key = ANY (ARRAY[e.unique_key::bytea]) AND u.job IS NOT DISTINCT FROM e.id
), dead_letters AS (
    INSERT INTO stanchion_store.feed (topic, key, version, kind)
    SELECT 'job', id::text, attempt, 'updated' FROM ended WHERE state = 'dead'
), requeued AS (
    UPDATE stanchion_jobs.jobs AS j
    SET state = g.state,
        run_at = CASE
            WHEN g.delay_us IS NULL THEN j.run_at
            ELSE clock_timestamp() + g.delay_us * interval '1 microsecond'
        END,
        failures = j.failures + g.is_failure::integer, lost_leases = j.lost_leases + g.is_lost::integer,
        alone = g.is_crash OR (j.alone AND NOT g.clears_input),
        group_limit = CASE WHEN g.is_crash THEN g.group_limit ELSE j.group_limit END,
        lone_losses = CASE WHEN g.clears_input THEN 0 ELSE j.lone_losses + g.is_lone_loss::integer END,
        returned = g.delay_us IS NULL AND g.state = 'waiting' AND NOT (g.is_crash OR (j.alone AND NOT g.clears_input)),
        lease = NULL, leased_until = NULL, started_at = NULL, group_size = 1,
        attempts = stanchion_jobs.with_attempt(
            j.attempts, j.attempt, j.worker, j.started_at, clock_timestamp(), g.reason, g.message
        )
    FROM given AS g JOIN stanchion_jobs.jobs AS old ON old.id = ANY (ARRAY[g.id])
    WHERE j.id = ANY (ARRAY[g.id]) AND j.attempt IS NOT DISTINCT FROM g.attempt AND j.lease IS NOT DISTINCT FROM g.lease
        AND g.state IN ('waiting', 'parked') AND NOT j.cancel_requested
    RETURNING j.id, j.attempt, g.lease, j.queue, j.input, old.alone, g.is_crash, g.crashes, g.clears_input
), settled AS (
    SELECT id, attempt, lease, queue, input, alone, is_crash, crashes, clears_input, concurrency_key IS NOT NULL AS frees_slot,
        CASE
            WHEN state = 'dead' THEN false
            ELSE stanchion_jobs.announce(id, CASE WHEN is_cancelled THEN 'cancelled' ELSE state END, attempt, queue, producer, notify)
        END AS is_announced
    FROM ended
    UNION ALL
    SELECT id, attempt, lease, queue, input, alone, is_crash, crashes, clears_input, false, false FROM requeued
), suspected AS (
    INSERT INTO stanchion_jobs.suspects AS s (input, crashes, last_at)
    SELECT input, greatest(sum(crashes), 1), clock_timestamp()
    FROM settled WHERE is_crash GROUP BY input ORDER BY input
    ON CONFLICT (input) DO UPDATE SET last_at = excluded.last_at,
        crashes = s.crashes + (SELECT sum(t.crashes) FROM settled AS t WHERE t.is_crash AND t.input = s.input)
), cleared AS (
    DELETE FROM stanchion_jobs.suspects AS s USING settled AS t
    WHERE t.alone AND t.clears_input AND s.input = t.input
)
SELECT id, attempt, lease, queue, frees_slot, is_announced FROM settled
