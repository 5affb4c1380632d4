-- What a single value must be is said by its type: PostgreSQL keeps the condition of a domain at hand, and reads that of
-- a table's CHECK anew for every statement.
CREATE DOMAIN stanchion_jobs.name AS text COLLATE "C" CHECK (length(VALUE) BETWEEN 1 AND 64);
CREATE DOMAIN stanchion_jobs.priority AS smallint CHECK (VALUE BETWEEN 0 AND 9);
CREATE DOMAIN stanchion_jobs.live_state AS text COLLATE "C" CHECK (VALUE IN ('waiting', 'running', 'parked'));
CREATE DOMAIN stanchion_jobs.end_state AS text COLLATE "C" CHECK (VALUE IN ('completed', 'dead', 'cancelled'));
CREATE DOMAIN stanchion_jobs.args AS text CHECK (octet_length(VALUE) BETWEEN 1 AND 65536);
CREATE DOMAIN stanchion_jobs.hash AS bytea CHECK (length(VALUE) = 32);
CREATE DOMAIN stanchion_jobs.tries AS integer CHECK (VALUE BETWEEN 1 AND 1000);
CREATE DOMAIN stanchion_jobs.count AS integer CHECK (VALUE >= 0);
CREATE DOMAIN stanchion_jobs.micros AS bigint CHECK (VALUE >= 0);
CREATE DOMAIN stanchion_jobs.jitter AS text COLLATE "C" CHECK (VALUE IN ('full', 'equal', 'none'));
CREATE DOMAIN stanchion_jobs.percent AS smallint CHECK (VALUE BETWEEN 0 AND 100);
CREATE DOMAIN stanchion_jobs.message AS text CHECK (length(VALUE) <= 2000);
CREATE DOMAIN stanchion_jobs.scope AS smallint CHECK (VALUE BETWEEN 0 AND 3);
CREATE DOMAIN stanchion_jobs.reason AS text COLLATE "C" CHECK (VALUE IN (
    'error', 'permanent', 'arguments', 'panic', 'timeout', 'out_of_memory', 'crash', 'lost_lease', 'poison', 'cancelled',
    'given_back', 'snoozed', 'unknown_kind'
));

-- What has not ended. It stays small beside the history, and all its indexes are partial. Its pages are never given back
-- to the system, and it begins with some: a plan that was made while it was empty must not read it from end to end later.
CREATE TABLE stanchion_jobs.jobs (
    id uuid PRIMARY KEY,
    queue stanchion_jobs.name NOT NULL,
    kind stanchion_jobs.name NOT NULL,
    priority stanchion_jobs.priority NOT NULL,
    state stanchion_jobs.live_state NOT NULL,
    args stanchion_jobs.args NOT NULL,
    input stanchion_jobs.hash NOT NULL,
    max_attempts stanchion_jobs.tries NOT NULL,
    max_lost_leases stanchion_jobs.tries NOT NULL,
    timeout_us stanchion_jobs.micros NOT NULL,
    backoff_base_us stanchion_jobs.micros NOT NULL,
    backoff_cap_us stanchion_jobs.micros NOT NULL,
    jitter stanchion_jobs.jitter NOT NULL,
    -- Rises with every claim, and is part of its fence.
    attempt stanchion_jobs.count NOT NULL DEFAULT 0,
    failures stanchion_jobs.count NOT NULL DEFAULT 0,
    lost_leases stanchion_jobs.count NOT NULL DEFAULT 0,
    -- A process died on its input: it is a suspect.
    alone boolean NOT NULL DEFAULT false,
    -- Maximum number of leases of a worker that holds this suspect.
    group_limit stanchion_jobs.count NOT NULL DEFAULT 1,
    -- Worker that gets no other jobs until it has room for this waiting suspect, and the end of that reservation.
    reserved_worker text,
    reserved_until timestamptz,
    -- Largest number of leases that the worker held when another of them expired during this attempt.
    group_size integer NOT NULL DEFAULT 1,
    -- Number of leases that expired while their worker held no other, since the job last ran to an end.
    lone_losses stanchion_jobs.count NOT NULL DEFAULT 0,
    cancel_requested boolean NOT NULL DEFAULT false,
    percent stanchion_jobs.percent,
    progress stanchion_jobs.message,
    traceparent text CHECK (length(traceparent) = 55),
    unique_key stanchion_jobs.hash,
    unique_scope stanchion_jobs.scope,
    worker text,
    lease uuid,
    created_at timestamptz NOT NULL,
    run_at timestamptz NOT NULL,
    started_at timestamptz,
    leased_until timestamptz,
    -- [{"number", "worker", "started_at", "ended_at", "reason", "message"}], the oldest first.
    attempts jsonb NOT NULL DEFAULT '[]',
    -- The job waits at a position that claims may have passed. Such jobs have their own index, which has few dead entries.
    returned boolean NOT NULL DEFAULT false,
    -- Duration of the lease, and the latest time at which it was granted or renewed.
    lease_us bigint,
    renewed_at timestamptz,
    -- Time at which the job's message was published to a broker. Only a metric uses it, so the history does not keep it.
    published_at timestamptz,
    -- Identity of the caller that enqueued the job, and may read it.
    producer text,
    CHECK ((state = 'running') = (lease IS NOT NULL) AND (lease IS NULL) = (leased_until IS NULL))
) WITH (
    vacuum_truncate = false,
    autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000
);

INSERT INTO stanchion_jobs.jobs (
    id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, created_at, run_at
)
SELECT gen_random_uuid(), 'none', 'none', 0, 'parked', repeat(' ', 1600), decode(repeat('00', 32), 'hex'), 1, 1, 0, 0, 0,
    'none', now(), now()
FROM generate_series(1, 1000);
DELETE FROM stanchion_jobs.jobs;

CREATE INDEX jobs_ready ON stanchion_jobs.jobs (queue, priority, run_at, id) WHERE state = 'waiting' AND NOT alone;
CREATE INDEX jobs_alone ON stanchion_jobs.jobs (queue, priority, run_at, id) WHERE state = 'waiting' AND alone;
-- With `state = 'running'` the planner may prefer the index of all leases.
CREATE INDEX jobs_held_suspects ON stanchion_jobs.jobs (worker) WHERE alone AND lease IS NOT NULL;
CREATE INDEX jobs_reserving ON stanchion_jobs.jobs (reserved_worker) WHERE reserved_worker IS NOT NULL;
CREATE INDEX jobs_leased ON stanchion_jobs.jobs (leased_until) WHERE state = 'running';
CREATE INDEX jobs_parked ON stanchion_jobs.jobs (kind, id) WHERE state = 'parked';
CREATE INDEX jobs_returned ON stanchion_jobs.jobs (queue, priority, run_at, id) WHERE returned;
CREATE INDEX jobs_retrying ON stanchion_jobs.jobs (queue, priority, run_at) WHERE state = 'waiting' AND NOT alone AND failures > 0;

-- What has ended.
CREATE TABLE stanchion_jobs.history (
    id uuid PRIMARY KEY,
    queue stanchion_jobs.name NOT NULL,
    kind stanchion_jobs.name NOT NULL,
    priority stanchion_jobs.priority NOT NULL,
    state stanchion_jobs.end_state NOT NULL,
    args stanchion_jobs.args NOT NULL,
    input stanchion_jobs.hash NOT NULL,
    max_attempts stanchion_jobs.tries NOT NULL,
    max_lost_leases stanchion_jobs.tries NOT NULL,
    timeout_us stanchion_jobs.micros NOT NULL,
    backoff_base_us stanchion_jobs.micros NOT NULL,
    backoff_cap_us stanchion_jobs.micros NOT NULL,
    jitter stanchion_jobs.jitter NOT NULL,
    attempt stanchion_jobs.count NOT NULL,
    failures stanchion_jobs.count NOT NULL,
    lost_leases stanchion_jobs.count NOT NULL,
    alone boolean NOT NULL,
    percent stanchion_jobs.percent,
    progress stanchion_jobs.message,
    traceparent text,
    unique_key stanchion_jobs.hash,
    unique_scope stanchion_jobs.scope,
    worker text,
    created_at timestamptz NOT NULL,
    run_at timestamptz NOT NULL,
    started_at timestamptz,
    finished_at timestamptz NOT NULL,
    reason stanchion_jobs.reason,
    message stanchion_jobs.message,
    attempts jsonb NOT NULL,
    producer text,
    -- JSON that the worker returned with the completion.
    result text CHECK (octet_length(result) <= 4096)
) WITH (
    vacuum_truncate = false,
    autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000,
    -- Inserts start a vacuum only when the table has doubled, because beside an old snapshot each vacuum reads all of it in vain.
    autovacuum_vacuum_insert_scale_factor = 1
);

INSERT INTO stanchion_jobs.history (
    id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, attempt, failures, lost_leases, alone, created_at, run_at, finished_at, attempts
)
SELECT gen_random_uuid(), 'none', 'none', 0, 'completed', repeat(' ', 1600), decode(repeat('00', 32), 'hex'), 1, 1, 0, 0,
    0, 'none', 0, 0, 0, false, now(), now(), now(), '[]'
FROM generate_series(1, 1000);
DELETE FROM stanchion_jobs.history;

CREATE INDEX history_completed ON stanchion_jobs.history (finished_at) WHERE state = 'completed';
CREATE INDEX history_ended ON stanchion_jobs.history (state, finished_at) WHERE state <> 'completed';
CREATE INDEX history_by_state ON stanchion_jobs.history (state, id) WHERE state <> 'completed';
-- The condition on the priority is always true. It reserves the index for counts, because other statements need another order.
CREATE INDEX history_dead ON stanchion_jobs.history (queue, priority) WHERE state = 'dead' AND priority >= 0;

-- Who is the only one of what. The key is the hash of the queue, the kind and the unique key of the job.
CREATE TABLE stanchion_jobs.uniques (
    key stanchion_jobs.hash PRIMARY KEY,
    job uuid NOT NULL
) WITH (vacuum_truncate = false, fillfactor = 10);

-- Like the tables of jobs, this table starts with free pages, because a plan for a table without pages scans all later rows. The low
-- fill factor lets few rows allocate 2 MB.
INSERT INTO stanchion_jobs.uniques (key, job)
SELECT sha256(('room ' || n)::bytea), '00000000-0000-0000-0000-000000000000' FROM generate_series(1, 2500) AS n;
DELETE FROM stanchion_jobs.uniques WHERE job = '00000000-0000-0000-0000-000000000000';
ALTER TABLE stanchion_jobs.uniques RESET (fillfactor);

-- Inputs on which processes died.
CREATE TABLE stanchion_jobs.suspects (
    input stanchion_jobs.hash PRIMARY KEY,
    crashes stanchion_jobs.count NOT NULL,
    last_at timestamptz NOT NULL
);
CREATE INDEX suspects_by_age ON stanchion_jobs.suspects (last_at);

-- The last tick of each schedule that was fired. A schedule with a producer is stored; the others come from code or a configuration.
CREATE TABLE stanchion_jobs.schedules (
    name text COLLATE "C" PRIMARY KEY CHECK (length(name) BETWEEN 1 AND 128),
    definition text NOT NULL,
    producer text,
    fired timestamptz NOT NULL
);
CREATE INDEX schedules_stored ON stanchion_jobs.schedules (name) WHERE producer IS NOT NULL;

-- A job's ended attempts with one more, of which the last 50 are kept.
CREATE FUNCTION stanchion_jobs.with_attempt(
    attempts jsonb, number integer, worker text, started timestamptz, ended timestamptz, reason text, message text
) RETURNS jsonb LANGUAGE sql STABLE AS $$
    SELECT CASE WHEN jsonb_array_length(attempts) < 50 THEN attempts ELSE attempts - 0 END || jsonb_build_object(
        'number', number, 'worker', coalesce(worker, ''),
        'started_at', to_char(started AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
        'ended_at', to_char(ended AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
        'reason', reason, 'message', coalesce(message, '')
    )
$$;

-- Start of a job's wait. A job that returns to the queue keeps its `run_at`, but has not waited while it ran.
CREATE FUNCTION stanchion_jobs.waiting_since(run_at timestamptz, attempts jsonb) RETURNS timestamptz LANGUAGE sql STABLE AS $$
    SELECT greatest(run_at, (attempts -> -1 ->> 'ended_at')::timestamptz)
$$;

-- Number of further leases that a worker may get; NULL if there is no limit. `suspect_limit` is the group limit of the suspect that it
-- claims, or NULL for other jobs. Claims of one worker can run concurrently on several servers, so the locks order those that have a
-- limit. Unlike its caller, a volatile function sees what was committed while it waited.
CREATE FUNCTION stanchion_jobs.room(holder text, suspect_limit integer) RETURNS bigint LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    most integer;
BEGIN
    IF suspect_limit IS NULL THEN
        PERFORM pg_advisory_xact_lock_shared(hashtextextended('stanchion claim ' || holder, 0));
        IF EXISTS (SELECT FROM stanchion_jobs.jobs WHERE reserved_worker = holder AND reserved_until > statement_timestamp()) THEN
            RETURN 0;
        END IF;
    ELSE
        PERFORM pg_advisory_xact_lock(hashtextextended('stanchion claim ' || holder, 0));
    END IF;
    SELECT least(min(group_limit), suspect_limit) INTO most
    FROM stanchion_jobs.jobs WHERE alone AND lease IS NOT NULL AND worker = holder;
    IF most IS NULL THEN
        RETURN NULL;
    END IF;
    PERFORM pg_advisory_xact_lock(hashtextextended('stanchion room ' || holder, 0));
    -- Leases that expired earlier have been rescued, and their index entries are dead.
    RETURN (
        SELECT greatest(most - count(*), 0) FROM stanchion_jobs.jobs
        WHERE state = 'running' AND leased_until > statement_timestamp() - interval '10 seconds' AND worker = holder
    );
END
$$;

-- Whether `enqueue` refuses a queue or a kind. A host with jobs of its own replaces this function in its migrations.
CREATE FUNCTION stanchion_jobs.is_reserved(queue text, kind text) RETURNS boolean LANGUAGE sql STABLE AS 'SELECT false';

-- Key in `uniques` that limits a transaction to one spare job for each unique key; see `drop_spare`.
CREATE FUNCTION stanchion_jobs.spare_key(unique_key bytea) RETURNS bytea LANGUAGE sql STABLE AS $$
    SELECT sha256(unique_key || xid8send(pg_current_xact_id()))
$$;

-- Enqueues a job in the caller's transaction, with the rules and defaults of `NewJob`. NULL selects the default of a parameter.
-- It has the rights of its owner, so that its callers need none on the tables. It takes no lock except that of its own unique key.
CREATE FUNCTION stanchion_jobs.enqueue(
    kind text, queue text, args jsonb DEFAULT NULL, priority bigint DEFAULT NULL, run_at timestamptz DEFAULT NULL,
    delay_seconds bigint DEFAULT NULL, unique_key text DEFAULT NULL, unique_scope text DEFAULT NULL, max_attempts bigint DEFAULT NULL,
    max_lost_leases bigint DEFAULT NULL, timeout_seconds bigint DEFAULT NULL, backoff_base_ms bigint DEFAULT NULL,
    backoff_cap_ms bigint DEFAULT NULL, jitter text DEFAULT NULL, traceparent text DEFAULT NULL, OUT id uuid, OUT duplicate boolean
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
    problem text;
BEGIN
    -- Removes the spaces outside of strings. They are at most a third of the text, so a much larger one cannot fit.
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
        CASE WHEN jitter NOT IN ('full', 'equal', 'none') THEN 'jitter must be one of full, equal, none' END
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

    INSERT INTO stanchion_jobs.jobs (
        id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us, backoff_cap_us, jitter,
        traceparent, unique_key, unique_scope, producer, created_at, run_at
    ) VALUES (
        id, queue, kind, coalesce(priority, 4), 'waiting', args_text, sha256(uuid_send(id)), coalesce(max_attempts, 10),
        coalesce(max_lost_leases, 5), coalesce(timeout_seconds, 300) * 1000000, base_ms * 1000, cap_ms * 1000, coalesce(jitter, 'full'),
        -- As for the HTTP header, an invalid trace context is no error.
        substring(traceparent FROM '^00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}$'),
        key_hash, CASE WHEN key_hash IS NOT NULL THEN array_position(scopes, coalesce(unique_scope, 'unfinished')) - 1 END,
        -- `current_user` is the owner of this function. The setting is the role of a `SET ROLE`.
        'role:' || coalesce(nullif(current_setting('role'), 'none'), session_user),
        created, greatest(created, run_at, created + delay_seconds * interval '1 second')
    );
    id := coalesce(holder, id);
END
$$;

-- A duplicate in the scope `unstarted` relies on the waiting job to see its transaction's changes, but that job can start before the
-- commit. So the duplicate is inserted too, as a spare. This trigger runs at the commit, and drops the spare if a job with its key still
-- waits. It locks that job, so that claims skip it until the changes are visible.
CREATE FUNCTION stanchion_jobs.drop_spare() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
BEGIN
    DELETE FROM stanchion_jobs.uniques WHERE key = stanchion_jobs.spare_key(NEW.unique_key) AND job = NEW.id;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    PERFORM FROM stanchion_jobs.uniques AS u
    WHERE u.key = NEW.unique_key AND (
        -- A job with a wider scope suppresses duplicates even after its start.
        (SELECT j.unique_scope FROM stanchion_jobs.jobs AS j WHERE j.id = u.job) IS DISTINCT FROM 0
        OR EXISTS (SELECT FROM stanchion_jobs.jobs AS j WHERE j.id = u.job AND j.lease IS NULL FOR SHARE SKIP LOCKED)
    );
    IF FOUND THEN
        DELETE FROM stanchion_jobs.jobs WHERE id = NEW.id;
    END IF;
    RETURN NULL;
END
$$;
-- The condition on the time excludes the jobs that a requeue or a restore inserts.
CREATE CONSTRAINT TRIGGER drop_spare AFTER INSERT ON stanchion_jobs.jobs DEFERRABLE INITIALLY DEFERRED
FOR EACH ROW WHEN (NEW.unique_scope = 0 AND NEW.created_at >= statement_timestamp())
EXECUTE FUNCTION stanchion_jobs.drop_spare();

-- Claims resume where the last one ended, so they would not see a job whose transaction stayed open while newer jobs were claimed.
-- This trigger runs at the commit, and moves such a job to the present. Short transactions do not need the extra write.
CREATE FUNCTION stanchion_jobs.due_at_commit() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
    committed CONSTANT timestamptz := clock_timestamp();
BEGIN
    IF committed > transaction_timestamp() + interval '20 milliseconds' AND NEW.run_at < committed THEN
        UPDATE stanchion_jobs.jobs SET created_at = CASE WHEN run_at = created_at THEN committed ELSE created_at END, run_at = committed
        WHERE id = NEW.id;
    END IF;
    RETURN NULL;
END
$$;
-- The condition on the time excludes the jobs that a requeue or a restore inserts.
CREATE CONSTRAINT TRIGGER due_at_commit AFTER INSERT ON stanchion_jobs.jobs DEFERRABLE INITIALLY DEFERRED
FOR EACH ROW WHEN (NEW.created_at > statement_timestamp() AND starts_with(NEW.producer, 'role:'))
EXECUTE FUNCTION stanchion_jobs.due_at_commit();

REVOKE ALL ON FUNCTION stanchion_jobs.enqueue, stanchion_jobs.drop_spare, stanchion_jobs.due_at_commit FROM PUBLIC;
