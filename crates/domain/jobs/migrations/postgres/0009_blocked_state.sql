-- A job that waits for a slot of its concurrency key gets the state `blocked`. Its `run_at` is the
-- time at which it is due, and orders the key's wait list. `concurrency_since` is the time at which
-- a job got its slot, and NULL until then.
--
-- Before this step, such a job was `waiting` until the year 3000, with its real time in
-- `concurrency_since`.

-- Waits for the transactions that have enqueued a job. The step needs no other table, so it cannot
-- deadlock with an enqueue.
LOCK TABLE stanchion_jobs.jobs IN ACCESS EXCLUSIVE MODE;

-- PostgreSQL would refuse the drop too, but name the objects only in the error's detail.
DO $$
DECLARE
    dependents text;
BEGIN
    SELECT string_agg(DISTINCT dependent.type || ' ' || dependent.identity, ', ') INTO dependents
    FROM pg_depend AS d
    -- A view depends on a function through its rule.
    LEFT JOIN pg_rewrite AS r ON d.classid = 'pg_rewrite'::regclass AND r.oid = d.objid AND r.rulename = '_RETURN'
    CROSS JOIN LATERAL pg_identify_object(
        CASE WHEN r.oid IS NULL THEN d.classid ELSE 'pg_class'::regclass END, coalesce(r.ev_class, d.objid), d.objsubid
    ) AS dependent
    WHERE d.refclassid = 'pg_proc'::regclass AND d.refobjid = 'stanchion_jobs.enqueue_0_2'::regproc;
    IF dependents IS NOT NULL THEN
        RAISE dependent_objects_still_exist USING MESSAGE = format(
            'cannot drop stanchion_jobs.enqueue_0_2, the former version of stanchion_jobs.enqueue, because it is used by %s: '
            'drop these objects, migrate, and create them again with stanchion_jobs.enqueue',
            dependents
        );
    END IF;
END
$$;
DROP FUNCTION stanchion_jobs.enqueue_0_2;

ALTER DOMAIN stanchion_jobs.live_state DROP CONSTRAINT live_state_check;
ALTER DOMAIN stanchion_jobs.live_state ADD CONSTRAINT live_state_check CHECK (VALUE IN ('blocked', 'waiting', 'running', 'parked'));

DROP INDEX stanchion_jobs.jobs_lines, stanchion_jobs.jobs_places, stanchion_jobs.jobs_blocked;

UPDATE stanchion_jobs.jobs
SET state = 'blocked', run_at = coalesce(concurrency_since, created_at), concurrency_since = NULL, renewed_at = NULL
WHERE state = 'waiting' AND concurrency_key IS NOT NULL AND run_at = '3000-01-01Z';

-- The wait list of each key, and the jobs that have its slots.
CREATE INDEX jobs_lines ON stanchion_jobs.jobs (concurrency_key, queue, run_at, id)
WHERE concurrency_key IS NOT NULL AND state = 'blocked';
CREATE INDEX jobs_places ON stanchion_jobs.jobs (queue, concurrency_key, concurrency_since, id)
WHERE concurrency_key IS NOT NULL AND state <> 'blocked';
-- The condition on the priority is always true. It reserves the index for counts.
CREATE INDEX jobs_blocked ON stanchion_jobs.jobs (queue, priority, run_at) WHERE state = 'blocked' AND priority >= 0;

-- Applications keep enqueuing during this step, and replacing a function does not affect the calls
-- that have begun. So a call that waits for our lock inserts its job in the old form after we have
-- committed. So can an open transaction that has cached the function. This converts their jobs.
CREATE FUNCTION stanchion_jobs.convert_to_blocked() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.state := 'blocked';
    NEW.run_at := NEW.concurrency_since;
    NEW.concurrency_since := NULL;
    NEW.renewed_at := NULL;
    RETURN NEW;
END
$$;
CREATE TRIGGER convert_to_blocked BEFORE INSERT ON stanchion_jobs.jobs
FOR EACH ROW WHEN (NEW.run_at = '3000-01-01Z' AND NEW.concurrency_since IS NOT NULL)
EXECUTE FUNCTION stanchion_jobs.convert_to_blocked();

-- A blocked job keeps its time, and so its position on the wait list. Claims cannot miss it,
-- because its admission moves it to the present.
DROP TRIGGER due_at_commit ON stanchion_jobs.jobs;
CREATE CONSTRAINT TRIGGER due_at_commit AFTER INSERT ON stanchion_jobs.jobs DEFERRABLE INITIALLY DEFERRED
FOR EACH ROW WHEN (NEW.state = 'waiting' AND NEW.created_at > statement_timestamp() AND starts_with(NEW.producer, 'role:'))
EXECUTE FUNCTION stanchion_jobs.due_at_commit();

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
                WHERE j.queue = k.queue AND j.concurrency_key = k.key AND j.state = 'blocked'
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

-- Passes on the slots of jobs that have ended. As a trigger, it covers every way in which a job can
-- end.
CREATE OR REPLACE FUNCTION stanchion_jobs.pass_on_places() RETURNS trigger LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    IF NOT EXISTS (SELECT FROM ended WHERE concurrency_key IS NOT NULL) THEN
        RETURN NULL;
    END IF;
    -- A blocked job only leaves a request, because `drop_spare` deletes such jobs in an
    -- application's transaction.
    INSERT INTO stanchion_jobs.admission_requests (queue, key)
    SELECT DISTINCT queue, concurrency_key FROM ended WHERE concurrency_key IS NOT NULL AND state = 'blocked';
    PERFORM stanchion_jobs.admit(array_agg(queue), array_agg(concurrency_key))
    FROM (SELECT DISTINCT queue::text, concurrency_key FROM ended WHERE concurrency_key IS NOT NULL AND state <> 'blocked') AS freed
    HAVING count(*) > 0;
    RETURN NULL;
END
$$;

-- Enqueues a job in the caller's transaction, with the rules and defaults of `NewJob`. NULL selects
-- the default of a parameter. It has the rights of its owner, so that its callers need none on the
-- tables. It takes no lock except that of its own unique key.
CREATE OR REPLACE FUNCTION stanchion_jobs.enqueue(
    kind text, queue text, args jsonb DEFAULT NULL, priority bigint DEFAULT NULL, run_at timestamptz DEFAULT NULL,
    delay_seconds bigint DEFAULT NULL, unique_key text DEFAULT NULL, unique_scope text DEFAULT NULL, max_attempts bigint DEFAULT NULL,
    max_lost_leases bigint DEFAULT NULL, timeout_seconds bigint DEFAULT NULL, backoff_base_ms bigint DEFAULT NULL,
    backoff_cap_ms bigint DEFAULT NULL, jitter text DEFAULT NULL, traceparent text DEFAULT NULL, concurrency_key text DEFAULT NULL,
    concurrency_max bigint DEFAULT NULL, OUT id uuid, OUT duplicate boolean
) LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
    name_pattern CONSTANT text := '^[a-z][a-z0-9._-]{0,63}$';
    scopes CONSTANT text[] := '{unstarted,unfinished,unfinished_or_dead,remembered}';
    created CONSTANT timestamptz := clock_timestamp();
    created_us CONSTANT bigint := extract(epoch FROM created) * 1000000;
    cap_ms CONSTANT bigint := coalesce(backoff_cap_ms, 3600000);
    base_ms CONSTANT bigint := coalesce(backoff_base_ms, least(1000, cap_ms));
    key_bytes CONSTANT bytea := convert_to(unique_key, 'UTF8');
    args_text text := coalesce(args::text, 'null');
    key_hash bytea;
    holder uuid;
    due timestamptz;
    problem text;
BEGIN
    -- Removes the spaces outside of strings. They are at most a third of the text, so a much larger
    -- one cannot fit.
    IF octet_length(args_text) <= 2 * 65536 THEN
        args_text := regexp_replace(args_text, E'("(?:[^"\\\\]|\\\\.)*")| ', E'\\1', 'g');
    END IF;
    problem := nullif(concat_ws('; ',
        CASE WHEN (kind ~ name_pattern) IS NOT TRUE THEN 'kind must match ' || name_pattern END,
        CASE WHEN (queue ~ name_pattern) IS NOT TRUE THEN 'queue must match ' || name_pattern END,
        CASE WHEN octet_length(convert_to(args_text, 'UTF8')) > 65536 THEN 'args must have at most 65536 bytes' END,
        CASE WHEN args @? 'strict $.**{126} ? (@.type() == "array" || @.type() == "object")' THEN 'args must have at most 126 levels' END,
        CASE WHEN priority NOT BETWEEN 0 AND 9 THEN 'priority must be from 0 to 9' END,
        CASE WHEN run_at < '1970-01-01Z' OR run_at >= '3000-01-01Z' THEN 'run_at must be between the years 1970 and 2999' END,
        CASE WHEN delay_seconds NOT BETWEEN 0 AND 316224000 THEN 'delay_seconds must be from 0 to 316224000' END,
        CASE WHEN num_nonnulls(run_at, delay_seconds) = 2 THEN 'delay_seconds must not be combined with run_at' END,
        CASE WHEN length(key_bytes) NOT BETWEEN 1 AND 1024 THEN 'unique_key must have 1 to 1024 bytes' END,
        CASE WHEN unique_scope <> ALL (scopes) THEN 'unique_scope must be one of ' || array_to_string(scopes, ', ') END,
        CASE WHEN unique_scope IS NOT NULL AND unique_key IS NULL THEN 'unique_scope requires unique_key' END,
        CASE WHEN max_attempts NOT BETWEEN 1 AND 1000 THEN 'max_attempts must be from 1 to 1000' END,
        CASE WHEN max_lost_leases NOT BETWEEN 1 AND 1000 THEN 'max_lost_leases must be from 1 to 1000' END,
        CASE WHEN timeout_seconds NOT BETWEEN 1 AND 86400 THEN 'timeout_seconds must be from 1 to 86400' END,
        CASE WHEN cap_ms NOT BETWEEN 0 AND 2592000000 THEN 'backoff_cap_ms must be from 0 to 2592000000' END,
        CASE WHEN backoff_base_ms NOT BETWEEN 0 AND cap_ms THEN 'backoff_base_ms must be from 0 to backoff_cap_ms' END,
        CASE WHEN jitter NOT IN ('full', 'equal', 'none') THEN 'jitter must be one of full, equal, none' END,
        CASE WHEN length(convert_to(concurrency_key, 'UTF8')) NOT BETWEEN 1 AND 255 OR concurrency_key ~ E'[\\x01-\\x1f\\x7f]'
            THEN 'concurrency_key must have 1 to 255 bytes and no control characters' END,
        CASE WHEN concurrency_max NOT BETWEEN 1 AND 1000 THEN 'concurrency_max must be from 1 to 1000' END,
        CASE WHEN concurrency_max IS NOT NULL AND concurrency_key IS NULL THEN 'concurrency_max requires concurrency_key' END
    ), '');
    IF problem IS NOT NULL THEN
        RAISE invalid_parameter_value USING MESSAGE = 'cannot enqueue the job: ' || problem;
    END IF;
    IF stanchion_jobs.is_reserved(queue, kind) THEN
        RAISE insufficient_privilege USING MESSAGE = format(
            'cannot enqueue the job: the queue "%s" or the kind "%s" is reserved for the server', queue, kind
        );
    END IF;

    -- A UUIDv7 with the fraction of the millisecond in its next 12 bits (RFC 9562 §6.2, method 3).
    id := encode(
        int8send(((created_us / 1000) << 16) | (7 << 12) | (created_us % 1000 * 4096 / 1000)) || substr(uuid_send(gen_random_uuid()), 9),
        'hex'
    );
    duplicate := false;
    key_hash := sha256(convert_to(queue || ' ' || kind || ' ', 'UTF8') || key_bytes);
    -- The owner of a taken key can free it before we have read its id.
    FOR attempt IN 1..5 LOOP
        EXIT WHEN key_hash IS NULL;
        INSERT INTO stanchion_jobs.uniques (key, job) VALUES (key_hash, id) ON CONFLICT (key) DO NOTHING;
        EXIT WHEN FOUND;
        SELECT u.job INTO holder FROM stanchion_jobs.uniques AS u WHERE u.key = key_hash;
        IF FOUND THEN
            duplicate := true;
            IF unique_scope = 'unstarted' THEN
                INSERT INTO stanchion_jobs.uniques (key, job) VALUES (stanchion_jobs.spare_key(key_hash), id) ON CONFLICT (key) DO NOTHING;
                EXIT WHEN FOUND;
            END IF;
            id := holder;
            PERFORM stanchion_store.replicate_at_commit();
            RETURN;
        ELSIF attempt = 5 THEN
            RAISE serialization_failure USING MESSAGE = 'cannot enqueue the job: its unique key was taken and freed repeatedly';
        END IF;
    END LOOP;

    due := greatest(created, run_at, created + delay_seconds * interval '1 second');
    INSERT INTO stanchion_jobs.jobs (
        id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us, backoff_cap_us, jitter,
        traceparent, unique_key, unique_scope, producer, created_at, run_at, concurrency_key, concurrency_max
    ) VALUES (
        id, queue, kind, coalesce(priority, 4), CASE WHEN concurrency_key IS NULL THEN 'waiting' ELSE 'blocked' END,
        args_text, sha256(uuid_send(id)), coalesce(max_attempts, 10),
        coalesce(max_lost_leases, 5), coalesce(timeout_seconds, 300) * 1000000, base_ms * 1000, cap_ms * 1000, coalesce(jitter, 'full'),
        -- As for the HTTP header, an invalid trace context is no error.
        substring(traceparent FROM '^00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}$'),
        key_hash, CASE WHEN key_hash IS NOT NULL THEN array_position(scopes, coalesce(unique_scope, 'unfinished')) - 1 END,
        -- `current_user` is the owner of this function. The setting is the role of a `SET ROLE`.
        'role:' || coalesce(nullif(current_setting('role'), 'none'), session_user),
        created, due, concurrency_key, CASE WHEN concurrency_key IS NOT NULL THEN coalesce(concurrency_max, 1) END
    );
    IF concurrency_key IS NOT NULL THEN
        INSERT INTO stanchion_jobs.admission_requests (queue, key) VALUES (queue, concurrency_key);
    END IF;
    id := coalesce(holder, id);
END
$$;
