-- Jobs can wait for other jobs and announce their end, and results can have 64 KiB.
--
-- A job that waits for others `is_dependent`. Meanwhile it is `blocked`, but on no wait list.
ALTER TABLE stanchion_jobs.jobs
    ADD COLUMN notify boolean NOT NULL DEFAULT false, ADD COLUMN is_dependent boolean NOT NULL DEFAULT false;
-- The stored results are smaller, so the new constraint need not read them.
ALTER TABLE stanchion_jobs.history
    ADD COLUMN notify boolean NOT NULL DEFAULT false,
    DROP CONSTRAINT history_result_check,
    ADD CONSTRAINT history_result_check CHECK (octet_length(result) <= 65536) NOT VALID;

DROP INDEX stanchion_jobs.jobs_lines;
CREATE INDEX jobs_lines ON stanchion_jobs.jobs (concurrency_key, queue, run_at, id)
WHERE concurrency_key IS NOT NULL AND state = 'blocked' AND NOT is_dependent;

-- `job` waits for `awaited` to complete. From `due_at` on, the state of `awaited` must be checked.
CREATE TABLE stanchion_jobs.dependencies (
    awaited uuid NOT NULL,
    job uuid NOT NULL,
    due_at timestamptz DEFAULT 'epoch',
    PRIMARY KEY (awaited, job)
) WITH (vacuum_truncate = false, fillfactor = 10);
-- The table starts with free pages, because a plan for a table without pages scans all later rows.
INSERT INTO stanchion_jobs.dependencies (awaited, job) SELECT gen_random_uuid(), gen_random_uuid() FROM generate_series(1, 2500);
DELETE FROM stanchion_jobs.dependencies;
ALTER TABLE stanchion_jobs.dependencies RESET (fillfactor);
-- The condition is always true, so only a statement that repeats it can use this index. Otherwise,
-- a search by `awaited` could read all of it, because it has the wanted order by `job`.
CREATE INDEX dependencies_by_job ON stanchion_jobs.dependencies (job, awaited) WHERE awaited <> job;
CREATE INDEX dependencies_due ON stanchion_jobs.dependencies (due_at) WHERE due_at IS NOT NULL;

-- Announces that a job is completed or cancelled: in the change feed if `notify` is set, and to the
-- jobs that wait for it. Returns whether anybody is interested.
--
-- One due row stands for all dependencies on the job. It is the last one, because they are resolved
-- in order.
CREATE FUNCTION stanchion_jobs.announce(id uuid, state text, attempt integer, queue text, producer text, notify boolean) RETURNS boolean
LANGUAGE plpgsql VOLATILE SET enable_seqscan = off SET jit = off AS $$
BEGIN
    IF notify THEN
        INSERT INTO stanchion_store.feed (topic, key, version, kind, state)
        VALUES ('job_' || announce.state, id::text, attempt, 'updated', queue || ' ' || coalesce(producer, ''));
    END IF;
    UPDATE stanchion_jobs.dependencies SET due_at = 'epoch'
    WHERE awaited = id AND job = (SELECT d.job FROM stanchion_jobs.dependencies AS d WHERE d.awaited = id ORDER BY d.job DESC LIMIT 1);
    RETURN notify OR FOUND;
END
$$;

-- Gives the free slots of these keys to the first jobs on their wait lists. Each key must be listed
-- once.
--
-- It never waits, so it can neither deadlock nor let one key hold up the others. For whatever it
-- cannot do now, it leaves a request.
CREATE OR REPLACE FUNCTION stanchion_jobs.admit(queues text[], keys text[]) RETURNS void
LANGUAGE plpgsql VOLATILE
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_memoize = off SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
    admitted_at CONSTANT timestamptz := clock_timestamp();
    max_locks integer := 100;
BEGIN
    -- By default, PostgreSQL's lock table has room for 6,400 locks. Large batches share seven
    -- permits, so that they cannot fill it.
    FOR permit IN 1..7 LOOP
        EXIT WHEN max_locks >= cardinality(keys);
        IF pg_try_advisory_xact_lock(hashtextextended('stanchion many keys', permit)) THEN
            max_locks := max_locks + 500;
        END IF;
    END LOOP;
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        -- The transaction's snapshot may lack jobs that have a slot.
        max_locks := 0;
    END IF;
    WITH tried AS MATERIALIZED (
        SELECT k.queue, k.key, CASE
            WHEN k.n > max_locks THEN false
            ELSE pg_try_advisory_xact_lock(hashtextextended('stanchion key ' || k.queue || ' ' || k.key, 0))
        END AS is_locked
        FROM unnest(queues, keys) WITH ORDINALITY AS k (queue, key, n)
    ), requested AS (
        INSERT INTO stanchion_jobs.admission_requests (queue, key) SELECT queue, key FROM tried WHERE NOT is_locked
    )
    SELECT array_agg(queue), array_agg(key) INTO queues, keys FROM tried WHERE is_locked;

    -- A key needs a request for its next delayed job only, and none if that job was cancelled. The
    -- loop below makes a new one.
    IF EXISTS (SELECT FROM stanchion_jobs.admission_requests WHERE due_at > 'epoch') THEN
        DELETE FROM stanchion_jobs.admission_requests
        WHERE ctid = ANY (ARRAY(
            SELECT later.ctid
            FROM unnest(queues, keys) AS k (queue, key)
            CROSS JOIN LATERAL (
                SELECT r.ctid FROM stanchion_jobs.admission_requests AS r WHERE r.queue = k.queue AND r.key = k.key AND r.due_at > 'epoch'
                FOR UPDATE SKIP LOCKED
            ) AS later
        ));
    END IF;

    -- The statement has a new snapshot, so it sees what the previous holder of each lock has done.
    -- If no job of a key has a slot, it admits only the first one. A second round then fills the
    -- other slots that this job's limit allows.
    WHILE keys IS NOT NULL LOOP
        WITH next AS MATERIALIZED (
            SELECT k.queue, k.key, front.run_at, front.is_due, slots.taken = 0 AND front.max > 1 AS opens_slots, (
                SELECT j.ctid FROM stanchion_jobs.jobs AS j WHERE front.is_due AND j.ctid = front.ctid FOR NO KEY UPDATE SKIP LOCKED
            ) AS locked_row
            FROM unnest(queues, keys) AS k (queue, key)
            CROSS JOIN LATERAL (
                SELECT count(*) AS taken, (array_agg(oldest_first.concurrency_max))[1] AS max
                FROM (
                    SELECT j.concurrency_max FROM stanchion_jobs.jobs AS j
                    WHERE j.queue = k.queue AND j.concurrency_key = k.key AND j.state <> 'blocked'
                    ORDER BY j.concurrency_since, j.id
                ) AS oldest_first
            ) AS slots
            CROSS JOIN LATERAL (
                -- A job without a delay is due even if the clock has been set back.
                SELECT j.ctid, j.concurrency_max AS max, j.run_at, j.run_at <= greatest(admitted_at, j.created_at) AS is_due
                FROM stanchion_jobs.jobs AS j
                WHERE j.queue = k.queue AND j.concurrency_key = k.key AND j.state = 'blocked' AND NOT j.is_dependent
                ORDER BY j.run_at, j.id
                LIMIT greatest(coalesce(slots.max, 1) - slots.taken, 0)
            ) AS front
        ), admitted AS (
            UPDATE stanchion_jobs.jobs SET state = 'waiting', run_at = admitted_at, concurrency_since = admitted_at
            WHERE ctid = ANY (ARRAY(SELECT locked_row FROM next WHERE locked_row IS NOT NULL))
        ), requested AS (
            INSERT INTO stanchion_jobs.admission_requests (queue, key, due_at)
            SELECT queue, key, min(CASE WHEN is_due THEN 'epoch' ELSE run_at END) FROM next WHERE locked_row IS NULL GROUP BY queue, key
        )
        SELECT array_agg(queue), array_agg(key) INTO queues, keys FROM next WHERE opens_slots AND locked_row IS NOT NULL;
    END LOOP;
END
$$;
