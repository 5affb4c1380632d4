--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: stanchion_catalog; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA stanchion_catalog;


ALTER SCHEMA stanchion_catalog OWNER TO postgres;

--
-- Name: stanchion_events; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA stanchion_events;


ALTER SCHEMA stanchion_events OWNER TO postgres;

--
-- Name: stanchion_guard; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA stanchion_guard;


ALTER SCHEMA stanchion_guard OWNER TO postgres;

--
-- Name: stanchion_incident; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA stanchion_incident;


ALTER SCHEMA stanchion_incident OWNER TO postgres;

--
-- Name: stanchion_jobs; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA stanchion_jobs;


ALTER SCHEMA stanchion_jobs OWNER TO postgres;

--
-- Name: stanchion_limiter; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA stanchion_limiter;


ALTER SCHEMA stanchion_limiter OWNER TO postgres;

--
-- Name: stanchion_server; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA stanchion_server;


ALTER SCHEMA stanchion_server OWNER TO postgres;

--
-- Name: stanchion_stock; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA stanchion_stock;


ALTER SCHEMA stanchion_stock OWNER TO postgres;

--
-- Name: stanchion_store; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA stanchion_store;


ALTER SCHEMA stanchion_store OWNER TO postgres;

--
-- Name: stanchion_web; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA stanchion_web;


ALTER SCHEMA stanchion_web OWNER TO postgres;

--
-- Name: args; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.args AS text
	CONSTRAINT args_check CHECK (((octet_length(VALUE) >= 1) AND (octet_length(VALUE) <= 65536)));


ALTER DOMAIN stanchion_jobs.args OWNER TO postgres;

--
-- Name: count; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.count AS integer
	CONSTRAINT count_check CHECK ((VALUE >= 0));


ALTER DOMAIN stanchion_jobs.count OWNER TO postgres;

--
-- Name: end_state; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.end_state AS text COLLATE pg_catalog."C"
	CONSTRAINT end_state_check CHECK ((VALUE = ANY (ARRAY['completed'::text, 'dead'::text, 'cancelled'::text])));


ALTER DOMAIN stanchion_jobs.end_state OWNER TO postgres;

--
-- Name: hash; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.hash AS bytea
	CONSTRAINT hash_check CHECK ((length(VALUE) = 32));


ALTER DOMAIN stanchion_jobs.hash OWNER TO postgres;

--
-- Name: jitter; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.jitter AS text COLLATE pg_catalog."C"
	CONSTRAINT jitter_check CHECK ((VALUE = ANY (ARRAY['full'::text, 'equal'::text, 'none'::text])));


ALTER DOMAIN stanchion_jobs.jitter OWNER TO postgres;

--
-- Name: live_state; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.live_state AS text COLLATE pg_catalog."C"
	CONSTRAINT live_state_check CHECK ((VALUE = ANY (ARRAY['waiting'::text, 'running'::text, 'parked'::text])));


ALTER DOMAIN stanchion_jobs.live_state OWNER TO postgres;

--
-- Name: message; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.message AS text
	CONSTRAINT message_check CHECK ((length(VALUE) <= 2000));


ALTER DOMAIN stanchion_jobs.message OWNER TO postgres;

--
-- Name: micros; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.micros AS bigint
	CONSTRAINT micros_check CHECK ((VALUE >= 0));


ALTER DOMAIN stanchion_jobs.micros OWNER TO postgres;

--
-- Name: name; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.name AS text COLLATE pg_catalog."C"
	CONSTRAINT name_check CHECK (((length(VALUE) >= 1) AND (length(VALUE) <= 64)));


ALTER DOMAIN stanchion_jobs.name OWNER TO postgres;

--
-- Name: percent; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.percent AS smallint
	CONSTRAINT percent_check CHECK (((VALUE >= 0) AND (VALUE <= 100)));


ALTER DOMAIN stanchion_jobs.percent OWNER TO postgres;

--
-- Name: priority; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.priority AS smallint
	CONSTRAINT priority_check CHECK (((VALUE >= 0) AND (VALUE <= 9)));


ALTER DOMAIN stanchion_jobs.priority OWNER TO postgres;

--
-- Name: reason; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.reason AS text COLLATE pg_catalog."C"
	CONSTRAINT reason_check CHECK ((VALUE = ANY (ARRAY['error'::text, 'permanent'::text, 'arguments'::text, 'panic'::text, 'timeout'::text, 'out_of_memory'::text, 'crash'::text, 'lost_lease'::text, 'poison'::text, 'cancelled'::text, 'given_back'::text, 'snoozed'::text, 'unknown_kind'::text])));


ALTER DOMAIN stanchion_jobs.reason OWNER TO postgres;

--
-- Name: scope; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.scope AS smallint
	CONSTRAINT scope_check CHECK (((VALUE >= 0) AND (VALUE <= 3)));


ALTER DOMAIN stanchion_jobs.scope OWNER TO postgres;

--
-- Name: tries; Type: DOMAIN; Schema: stanchion_jobs; Owner: postgres
--

CREATE DOMAIN stanchion_jobs.tries AS integer
	CONSTRAINT tries_check CHECK (((VALUE >= 1) AND (VALUE <= 1000)));


ALTER DOMAIN stanchion_jobs.tries OWNER TO postgres;

--
-- Name: kind; Type: DOMAIN; Schema: stanchion_stock; Owner: postgres
--

CREATE DOMAIN stanchion_stock.kind AS text
	CONSTRAINT kind_check CHECK ((VALUE = ANY (ARRAY['received'::text, 'adjusted'::text, 'counted'::text, 'transferred'::text, 'configured'::text, 'renamed'::text, 'reserved'::text, 'amended'::text, 'reallocated'::text, 'confirmed'::text, 'imported'::text, 'fulfilled'::text, 'returned'::text, 'released'::text, 'expired'::text])));


ALTER DOMAIN stanchion_stock.kind OWNER TO postgres;

--
-- Name: lines; Type: DOMAIN; Schema: stanchion_stock; Owner: postgres
--

CREATE DOMAIN stanchion_stock.lines AS jsonb
	CONSTRAINT lines_check CHECK (((jsonb_typeof(VALUE) = 'array'::text) AND (jsonb_array_length(VALUE) >= 1) AND (NOT jsonb_path_exists(VALUE, '$[*]?((@."quantity" < 1 || @."fulfilled" < 0) || @."fulfilled" > @."quantity")'::jsonpath))));


ALTER DOMAIN stanchion_stock.lines OWNER TO postgres;

--
-- Name: reason; Type: DOMAIN; Schema: stanchion_stock; Owner: postgres
--

CREATE DOMAIN stanchion_stock.reason AS text
	CONSTRAINT reason_check CHECK (((length(VALUE) >= 1) AND (length(VALUE) <= 200)));


ALTER DOMAIN stanchion_stock.reason OWNER TO postgres;

--
-- Name: reference; Type: DOMAIN; Schema: stanchion_stock; Owner: postgres
--

CREATE DOMAIN stanchion_stock.reference AS text COLLATE pg_catalog."C"
	CONSTRAINT reference_check CHECK (((length(VALUE) >= 1) AND (length(VALUE) <= 200)));


ALTER DOMAIN stanchion_stock.reference OWNER TO postgres;

--
-- Name: sku; Type: DOMAIN; Schema: stanchion_stock; Owner: postgres
--

CREATE DOMAIN stanchion_stock.sku AS text COLLATE pg_catalog."C"
	CONSTRAINT sku_check CHECK (((length(VALUE) >= 1) AND (length(VALUE) <= 64)));


ALTER DOMAIN stanchion_stock.sku OWNER TO postgres;

--
-- Name: state; Type: DOMAIN; Schema: stanchion_stock; Owner: postgres
--

CREATE DOMAIN stanchion_stock.state AS text
	CONSTRAINT state_check CHECK ((VALUE = ANY (ARRAY['held'::text, 'confirmed'::text, 'fulfilled'::text, 'released'::text, 'expired'::text])));


ALTER DOMAIN stanchion_stock.state OWNER TO postgres;

--
-- Name: units; Type: DOMAIN; Schema: stanchion_stock; Owner: postgres
--

CREATE DOMAIN stanchion_stock.units AS bigint
	CONSTRAINT units_check CHECK (((VALUE >= 0) AND (VALUE <= '1000000000000'::bigint)));


ALTER DOMAIN stanchion_stock.units OWNER TO postgres;

--
-- Name: version; Type: DOMAIN; Schema: stanchion_stock; Owner: postgres
--

CREATE DOMAIN stanchion_stock.version AS bigint
	CONSTRAINT version_check CHECK ((VALUE >= 1));


ALTER DOMAIN stanchion_stock.version OWNER TO postgres;

--
-- Name: forget_publication(); Type: FUNCTION; Schema: stanchion_catalog; Owner: postgres
--

CREATE FUNCTION stanchion_catalog.forget_publication() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    DELETE FROM stanchion_catalog.publications WHERE id = old.id;
    RETURN NULL;
END
$$;


ALTER FUNCTION stanchion_catalog.forget_publication() OWNER TO postgres;

--
-- Name: remember_hiding(); Type: FUNCTION; Schema: stanchion_catalog; Owner: postgres
--

CREATE FUNCTION stanchion_catalog.remember_hiding() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO stanchion_catalog.publications (id, hidden_at) VALUES (new.id, new.updated_at)
    ON CONFLICT (id) DO UPDATE SET hidden_at = new.updated_at;
    RETURN NULL;
END
$$;


ALTER FUNCTION stanchion_catalog.remember_hiding() OWNER TO postgres;

--
-- Name: remember_market_entries(); Type: FUNCTION; Schema: stanchion_catalog; Owner: postgres
--

CREATE FUNCTION stanchion_catalog.remember_market_entries() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF json_typeof(old.markets) <> 'object' OR json_typeof(new.markets) <> 'object' THEN
        RETURN NULL;
    END IF;
    INSERT INTO stanchion_catalog.former_market_entries (variant_id, replaced_at, market, entry)
    SELECT old.id, new.updated_at, key, former.value
    FROM json_each_text(old.markets) AS former FULL JOIN json_each_text(new.markets) AS present USING (key)
    WHERE former.value IS DISTINCT FROM present.value
    ON CONFLICT DO NOTHING;
    RETURN NULL;
END
$$;


ALTER FUNCTION stanchion_catalog.remember_market_entries() OWNER TO postgres;

--
-- Name: remember_prices(); Type: FUNCTION; Schema: stanchion_catalog; Owner: postgres
--

CREATE FUNCTION stanchion_catalog.remember_prices() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO stanchion_catalog.former_prices (variant_id, replaced_at, regular_price, sale_price, sale_starts_at, sale_ends_at)
    VALUES (old.id, new.updated_at, old.regular_price, old.sale_price, old.sale_starts_at, old.sale_ends_at) ON CONFLICT DO NOTHING;
    RETURN NULL;
END
$$;


ALTER FUNCTION stanchion_catalog.remember_prices() OWNER TO postgres;

--
-- Name: remember_publication(); Type: FUNCTION; Schema: stanchion_catalog; Owner: postgres
--

CREATE FUNCTION stanchion_catalog.remember_publication() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO stanchion_catalog.publications AS p (id, published_at) VALUES (new.id, new.updated_at)
    ON CONFLICT (id) DO UPDATE SET published_at = new.updated_at, former_published_at = p.published_at, former_hidden_at = p.hidden_at
    WHERE p.hidden_at IS NULL OR p.hidden_at <= new.updated_at - interval '168 hours';
    RETURN NULL;
END
$$;


ALTER FUNCTION stanchion_catalog.remember_publication() OWNER TO postgres;

--
-- Name: remember_slug(); Type: FUNCTION; Schema: stanchion_catalog; Owner: postgres
--

CREATE FUNCTION stanchion_catalog.remember_slug() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO stanchion_catalog.former_slugs (slug, product_id)
    VALUES (old.slug, old.id) ON CONFLICT (slug) DO UPDATE SET product_id = old.id;
    RETURN NULL;
END
$$;


ALTER FUNCTION stanchion_catalog.remember_slug() OWNER TO postgres;

--
-- Name: admit(text[], text[]); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.admit(queues text[], keys text[]) RETURNS void
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_memoize TO 'off'
    SET plan_cache_mode TO 'force_generic_plan'
    SET jit TO 'off'
    AS $$
DECLARE
    admitted_at CONSTANT timestamptz := clock_timestamp();
    max_locks integer := 100;
BEGIN
    -- By default, PostgreSQL's lock table has room for 6,400 locks. Large batches share seven permits, so that they cannot fill it.
    FOR permit IN 1..7 LOOP
        EXIT WHEN max_locks >= cardinality(keys);
        IF pg_try_advisory_xact_lock(hashtextextended('stanchion many keys', permit)) THEN
            max_locks := max_locks + 500;
        END IF;
    END LOOP;
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        -- The transaction's snapshot may lack jobs that have a place.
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

    -- A key needs a request for its next delayed job only, and none if that job was cancelled. The loop below makes a new one.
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

    -- The statement has a new snapshot, so it sees what the previous holder of each lock has done. If no job of a key has a place, it
    -- admits only the first one. A second round then fills the other places that this job's limit allows.
    WHILE keys IS NOT NULL LOOP
        WITH next AS MATERIALIZED (
            SELECT k.queue, k.key, line.since, line.is_due, places.taken = 0 AND line.max > 1 AS opens_places, (
                SELECT j.ctid FROM stanchion_jobs.jobs AS j WHERE line.is_due AND j.ctid = line.ctid FOR NO KEY UPDATE SKIP LOCKED
            ) AS locked_row
            FROM unnest(queues, keys) AS k (queue, key)
            CROSS JOIN LATERAL (
                SELECT count(*) AS taken, (array_agg(oldest_first.concurrency_max))[1] AS max
                FROM (
                    SELECT j.concurrency_max FROM stanchion_jobs.jobs AS j
                    WHERE j.queue = k.queue AND j.concurrency_key = k.key AND j.run_at <> '3000-01-01Z'
                    ORDER BY j.concurrency_since, j.id
                ) AS oldest_first
            ) AS places
            CROSS JOIN LATERAL (
                -- A job without a delay is due even if the clock has been set back.
                SELECT j.ctid, j.concurrency_max AS max, j.concurrency_since AS since,
                    j.concurrency_since <= greatest(admitted_at, j.created_at) AS is_due
                FROM stanchion_jobs.jobs AS j
                WHERE j.queue = k.queue AND j.concurrency_key = k.key AND j.run_at = '3000-01-01Z'
                ORDER BY j.concurrency_since, j.id
                LIMIT greatest(coalesce(places.max, 1) - places.taken, 0)
            ) AS line
        ), admitted AS (
            UPDATE stanchion_jobs.jobs SET run_at = admitted_at, concurrency_since = admitted_at
            WHERE ctid = ANY (ARRAY(SELECT locked_row FROM next WHERE locked_row IS NOT NULL))
        ), requested AS (
            INSERT INTO stanchion_jobs.admission_requests (queue, key, due_at)
            SELECT queue, key, min(CASE WHEN is_due THEN 'epoch' ELSE since END) FROM next WHERE locked_row IS NULL GROUP BY queue, key
        )
        SELECT array_agg(queue), array_agg(key) INTO queues, keys FROM next WHERE opens_places AND locked_row IS NOT NULL;
    END LOOP;
END
$$;


ALTER FUNCTION stanchion_jobs.admit(queues text[], keys text[]) OWNER TO postgres;

--
-- Name: count_token(bigint, bigint); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.count_token(n bigint, tokens bigint) RETURNS boolean
    LANGUAGE sql
    AS $$
    SELECT set_config(
        'stanchion.tokens_' || n, (coalesce(nullif(current_setting('stanchion.tokens_' || n, true), '')::bigint, 0) + 1)::text, true
    )::bigint <= tokens
$$;


ALTER FUNCTION stanchion_jobs.count_token(n bigint, tokens bigint) OWNER TO postgres;

--
-- Name: drop_spare(); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.drop_spare() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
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


ALTER FUNCTION stanchion_jobs.drop_spare() OWNER TO postgres;

--
-- Name: due_at_commit(); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.due_at_commit() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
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


ALTER FUNCTION stanchion_jobs.due_at_commit() OWNER TO postgres;

--
-- Name: enqueue(text, text, jsonb, bigint, timestamp with time zone, bigint, text, text, bigint, bigint, bigint, bigint, bigint, text, text, text, bigint); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.enqueue(kind text, queue text, args jsonb DEFAULT NULL::jsonb, priority bigint DEFAULT NULL::bigint, run_at timestamp with time zone DEFAULT NULL::timestamp with time zone, delay_seconds bigint DEFAULT NULL::bigint, unique_key text DEFAULT NULL::text, unique_scope text DEFAULT NULL::text, max_attempts bigint DEFAULT NULL::bigint, max_lost_leases bigint DEFAULT NULL::bigint, timeout_seconds bigint DEFAULT NULL::bigint, backoff_base_ms bigint DEFAULT NULL::bigint, backoff_cap_ms bigint DEFAULT NULL::bigint, jitter text DEFAULT NULL::text, traceparent text DEFAULT NULL::text, concurrency_key text DEFAULT NULL::text, concurrency_max bigint DEFAULT NULL::bigint, OUT id uuid, OUT duplicate boolean) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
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
        traceparent, unique_key, unique_scope, producer, created_at, run_at, concurrency_key, concurrency_max, concurrency_since, renewed_at
    ) VALUES (
        id, queue, kind, coalesce(priority, 4), 'waiting', args_text, sha256(uuid_send(id)), coalesce(max_attempts, 10),
        coalesce(max_lost_leases, 5), coalesce(timeout_seconds, 300) * 1000000, base_ms * 1000, cap_ms * 1000, coalesce(jitter, 'full'),
        -- As for the HTTP header, an invalid trace context is no error.
        substring(traceparent FROM '^00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}$'),
        key_hash, CASE WHEN key_hash IS NOT NULL THEN array_position(scopes, coalesce(unique_scope, 'unfinished')) - 1 END,
        -- `current_user` is the owner of this function. The setting is the role of a `SET ROLE`.
        'role:' || coalesce(nullif(current_setting('role'), 'none'), session_user),
        created, CASE WHEN concurrency_key IS NULL THEN due ELSE '3000-01-01Z' END, concurrency_key,
        CASE WHEN concurrency_key IS NOT NULL THEN coalesce(concurrency_max, 1) END, CASE WHEN concurrency_key IS NOT NULL THEN due END,
        -- See `0007_lost_keys.sql`.
        CASE WHEN concurrency_key IS NOT NULL THEN due END
    );
    IF concurrency_key IS NOT NULL THEN
        INSERT INTO stanchion_jobs.admission_requests (queue, key) VALUES (queue, concurrency_key);
    END IF;
    id := coalesce(holder, id);
END
$_$;


ALTER FUNCTION stanchion_jobs.enqueue(kind text, queue text, args jsonb, priority bigint, run_at timestamp with time zone, delay_seconds bigint, unique_key text, unique_scope text, max_attempts bigint, max_lost_leases bigint, timeout_seconds bigint, backoff_base_ms bigint, backoff_cap_ms bigint, jitter text, traceparent text, concurrency_key text, concurrency_max bigint, OUT id uuid, OUT duplicate boolean) OWNER TO postgres;

--
-- Name: enqueue_0_2(text, text, jsonb, bigint, timestamp with time zone, bigint, text, text, bigint, bigint, bigint, bigint, bigint, text, text); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.enqueue_0_2(kind text, queue text, args jsonb DEFAULT NULL::jsonb, priority bigint DEFAULT NULL::bigint, run_at timestamp with time zone DEFAULT NULL::timestamp with time zone, delay_seconds bigint DEFAULT NULL::bigint, unique_key text DEFAULT NULL::text, unique_scope text DEFAULT NULL::text, max_attempts bigint DEFAULT NULL::bigint, max_lost_leases bigint DEFAULT NULL::bigint, timeout_seconds bigint DEFAULT NULL::bigint, backoff_base_ms bigint DEFAULT NULL::bigint, backoff_cap_ms bigint DEFAULT NULL::bigint, jitter text DEFAULT NULL::text, traceparent text DEFAULT NULL::text, OUT id uuid, OUT duplicate boolean) RETURNS record
    LANGUAGE plpgsql
    AS $_$
BEGIN
    SELECT * INTO id, duplicate FROM stanchion_jobs.enqueue($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15);
END
$_$;


ALTER FUNCTION stanchion_jobs.enqueue_0_2(kind text, queue text, args jsonb, priority bigint, run_at timestamp with time zone, delay_seconds bigint, unique_key text, unique_scope text, max_attempts bigint, max_lost_leases bigint, timeout_seconds bigint, backoff_base_ms bigint, backoff_cap_ms bigint, jitter text, traceparent text, OUT id uuid, OUT duplicate boolean) OWNER TO postgres;

--
-- Name: is_reserved(text, text); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.is_reserved(queue text, kind text) RETURNS boolean
    LANGUAGE sql STABLE
    AS $$
    SELECT queue IN ('images', 'renditions', 'stanchion.events')
        OR kind IN ('image.download', 'image.import', 'image.render', 'message.invalid')
$$;


ALTER FUNCTION stanchion_jobs.is_reserved(queue text, kind text) OWNER TO postgres;

--
-- Name: lock_rate(text); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.lock_rate(queue_name text, OUT at_us bigint, OUT credit_us bigint, OUT interval_us bigint) RETURNS record
    LANGUAGE plpgsql
    AS $$
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended('stanchion rate ' || queue_name, 0));
    at_us := extract(epoch FROM clock_timestamp()) * 1000000;
    SELECT r.burst * r.interval_us - greatest(r.full_at_us - at_us, 0), r.interval_us INTO credit_us, interval_us
    FROM stanchion_jobs.rates AS r WHERE r.queue = queue_name;
    -- The clock was set back. The bucket is empty, but the queue need not wait for the clock to catch up.
    IF credit_us < 0 THEN
        UPDATE stanchion_jobs.rates SET full_at_us = full_at_us + credit_us WHERE queue = queue_name;
        credit_us := 0;
    END IF;
END
$$;


ALTER FUNCTION stanchion_jobs.lock_rate(queue_name text, OUT at_us bigint, OUT credit_us bigint, OUT interval_us bigint) OWNER TO postgres;

--
-- Name: pass_on_places(); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.pass_on_places() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF NOT EXISTS (SELECT FROM ended WHERE concurrency_key IS NOT NULL) THEN
        RETURN NULL;
    END IF;
    -- A job without a place only leaves a request, because `drop_spare` deletes such jobs in an application's transaction.
    INSERT INTO stanchion_jobs.admission_requests (queue, key)
    SELECT DISTINCT queue, concurrency_key FROM ended WHERE run_at = '3000-01-01Z';
    PERFORM stanchion_jobs.admit(array_agg(queue), array_agg(concurrency_key))
    FROM (SELECT DISTINCT queue::text, concurrency_key FROM ended WHERE concurrency_key IS NOT NULL AND run_at <> '3000-01-01Z') AS freed
    HAVING count(*) > 0;
    RETURN NULL;
END
$$;


ALTER FUNCTION stanchion_jobs.pass_on_places() OWNER TO postgres;

--
-- Name: room(text, integer); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.room(holder text, suspect_limit integer) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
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


ALTER FUNCTION stanchion_jobs.room(holder text, suspect_limit integer) OWNER TO postgres;

--
-- Name: spare_key(bytea); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.spare_key(unique_key bytea) RETURNS bytea
    LANGUAGE sql STABLE
    AS $$
    SELECT sha256(unique_key || xid8send(pg_current_xact_id()))
$$;


ALTER FUNCTION stanchion_jobs.spare_key(unique_key bytea) OWNER TO postgres;

--
-- Name: spend_tokens(text, bigint, bigint); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.spend_tokens(queue_name text, at_us bigint, jobs bigint) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
BEGIN
    UPDATE stanchion_jobs.rates SET full_at_us = greatest(full_at_us, at_us) + jobs * interval_us WHERE queue = queue_name AND jobs > 0;
    RETURN FOUND;
END
$$;


ALTER FUNCTION stanchion_jobs.spend_tokens(queue_name text, at_us bigint, jobs bigint) OWNER TO postgres;

--
-- Name: sweep(bigint); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.sweep(max_requests bigint) RETURNS bigint
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    requests bigint;
    queues text[];
    keys text[];
BEGIN
    WITH taken AS (
        DELETE FROM stanchion_jobs.admission_requests
        WHERE ctid = ANY (ARRAY(
            SELECT ctid FROM stanchion_jobs.admission_requests WHERE due_at <= statement_timestamp()
            ORDER BY due_at
            LIMIT max_requests
            FOR UPDATE SKIP LOCKED
        ))
        RETURNING queue::text, key
    )
    SELECT coalesce(sum(n), 0), array_agg(queue), array_agg(key) INTO requests, queues, keys
    FROM (SELECT queue, key, count(*) AS n FROM taken GROUP BY queue, key) AS by_key;
    IF requests = 0 THEN
        RETURN 0;
    END IF;
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE feature_not_supported USING MESSAGE =
            'jobs with a concurrency key cannot run: set default_transaction_isolation to "read committed" for this role';
    END IF;
    -- An application has enqueued many jobs with one key. Its other requests would keep the next sweeps from other keys.
    IF requests > cardinality(keys) THEN
        DELETE FROM stanchion_jobs.admission_requests
        WHERE ctid = ANY (ARRAY(
            SELECT other.ctid
            FROM unnest(queues, keys) AS k (queue, key)
            CROSS JOIN LATERAL (
                SELECT r.ctid FROM stanchion_jobs.admission_requests AS r WHERE r.queue = k.queue AND r.key = k.key
                FOR UPDATE SKIP LOCKED
            ) AS other
            LIMIT 100000
        ));
    END IF;
    PERFORM stanchion_jobs.admit(queues, keys);
    RETURN requests;
END
$$;


ALTER FUNCTION stanchion_jobs.sweep(max_requests bigint) OWNER TO postgres;

--
-- Name: waiting_since(timestamp with time zone, jsonb); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.waiting_since(run_at timestamp with time zone, attempts jsonb) RETURNS timestamp with time zone
    LANGUAGE sql STABLE
    AS $$
    SELECT greatest(run_at, (attempts -> -1 ->> 'ended_at')::timestamptz)
$$;


ALTER FUNCTION stanchion_jobs.waiting_since(run_at timestamp with time zone, attempts jsonb) OWNER TO postgres;

--
-- Name: with_attempt(jsonb, integer, text, timestamp with time zone, timestamp with time zone, text, text); Type: FUNCTION; Schema: stanchion_jobs; Owner: postgres
--

CREATE FUNCTION stanchion_jobs.with_attempt(attempts jsonb, number integer, worker text, started timestamp with time zone, ended timestamp with time zone, reason text, message text) RETURNS jsonb
    LANGUAGE sql STABLE
    AS $$
    SELECT CASE WHEN jsonb_array_length(attempts) < 50 THEN attempts ELSE attempts - 0 END || jsonb_build_object(
        'number', number, 'worker', coalesce(worker, ''),
        'started_at', to_char(started AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
        'ended_at', to_char(ended AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
        'reason', reason, 'message', coalesce(message, '')
    )
$$;


ALTER FUNCTION stanchion_jobs.with_attempt(attempts jsonb, number integer, worker text, started timestamp with time zone, ended timestamp with time zone, reason text, message text) OWNER TO postgres;

SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: stock; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.stock (
    sku stanchion_stock.sku NOT NULL,
    on_hand stanchion_stock.units NOT NULL,
    reserved bigint NOT NULL,
    version stanchion_stock.version NOT NULL,
    low_stock stanchion_stock.units DEFAULT 0 NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    backorder_limit stanchion_stock.units DEFAULT 0 NOT NULL,
    shortage_version stanchion_stock.units DEFAULT 0 NOT NULL,
    bundle_count stanchion_stock.units DEFAULT 0 NOT NULL,
    default_stocked boolean DEFAULT true NOT NULL,
    elsewhere jsonb,
    components jsonb,
    has_own_low_stock boolean DEFAULT false NOT NULL,
    confirmed stanchion_stock.units DEFAULT 0 NOT NULL,
    has_backorder_limit boolean DEFAULT false NOT NULL,
    unsellable jsonb,
    epoch bigint DEFAULT 0 NOT NULL,
    imported_reservation uuid,
    safety_stock bigint DEFAULT 0 NOT NULL,
    has_own_safety_stock boolean DEFAULT false NOT NULL,
    preorder boolean DEFAULT false NOT NULL,
    counted_arrivals bigint DEFAULT 0 NOT NULL,
    counted_departures bigint DEFAULT 0 NOT NULL,
    restock_expected_at timestamp with time zone
)
WITH (fillfactor='20');


ALTER TABLE stanchion_stock.stock OWNER TO postgres;

--
-- Name: available_at_default(stanchion_stock.stock); Type: FUNCTION; Schema: stanchion_stock; Owner: postgres
--

CREATE FUNCTION stanchion_stock.available_at_default(s stanchion_stock.stock) RETURNS bigint
    LANGUAGE sql IMMUTABLE COST 10
    AS $$
    SELECT s.on_hand - s.reserved - coalesce(sum((value -> 'on_hand')::bigint - (value -> 'reserved')::bigint), 0)::bigint
    FROM jsonb_each(s.elsewhere)
$$;


ALTER FUNCTION stanchion_stock.available_at_default(s stanchion_stock.stock) OWNER TO postgres;

--
-- Name: bounds(stanchion_stock.stock); Type: FUNCTION; Schema: stanchion_stock; Owner: postgres
--

CREATE FUNCTION stanchion_stock.bounds(s stanchion_stock.stock) RETURNS TABLE(place text, capacity bigint, reserved bigint, confirmed bigint)
    LANGUAGE sql IMMUTABLE
    AS $$
    WITH other AS (
        SELECT key, (value -> 'on_hand')::bigint AS on_hand, (value -> 'reserved')::bigint AS reserved, (value -> 'confirmed')::bigint AS confirmed
        FROM jsonb_each(s.elsewhere)
    )
    SELECT * FROM other WHERE key <> ''
    UNION ALL
    SELECT 'default', s.on_hand - coalesce(sum(other.on_hand), 0)::bigint, s.reserved - coalesce(sum(other.reserved), 0)::bigint,
        s.confirmed - coalesce(sum(other.confirmed), 0)::bigint
    FROM other
    UNION ALL
    SELECT '', s.on_hand + s.backorder_limit, s.reserved, s.confirmed
$$;


ALTER FUNCTION stanchion_stock.bounds(s stanchion_stock.stock) OWNER TO postgres;

--
-- Name: check_bounds(); Type: FUNCTION; Schema: stanchion_stock; Owner: postgres
--

CREATE FUNCTION stanchion_stock.check_bounds() RETURNS trigger
    LANGUAGE plpgsql
    AS $_$
DECLARE
    -- The units at the default location.
    on_hand bigint := new.on_hand;
    reserved bigint := new.reserved;
    confirmed bigint := new.confirmed;
    is_broken boolean := new.components IS NOT NULL
        AND ((new.on_hand, new.reserved, new.bundle_count) <> (0, 0, 0) OR coalesce(new.elsewhere, new.unsellable) IS NOT NULL);
    is_short boolean := new.reserved > new.on_hand + new.backorder_limit;
    rest jsonb := jsonb_path_query_array(new.elsewhere, 'strict $.keyvalue()');
    units jsonb;
BEGIN
    -- Simple expressions cost a fraction of a query.
    FOR position IN 0 .. coalesce(jsonb_array_length(rest), 0) - 1 LOOP
        units := rest -> position -> 'value';
        is_broken := is_broken
            OR ((units -> 'on_hand')::bigint >= 0 AND (units -> 'confirmed')::bigint BETWEEN 0 AND (units -> 'reserved')::bigint) IS NOT true;
        is_short := is_short OR ((units -> 'reserved')::bigint > (units -> 'on_hand')::bigint AND rest -> position ->> 'key' <> '');
        on_hand := on_hand - (units -> 'on_hand')::bigint;
        reserved := reserved - (units -> 'reserved')::bigint;
        confirmed := confirmed - (units -> 'confirmed')::bigint;
    END LOOP;
    is_broken := is_broken OR on_hand < 0 OR confirmed NOT BETWEEN 0 AND reserved;
    IF NOT is_broken AND (is_short OR reserved > on_hand) AND new.shortage_version <= coalesce(old.shortage_version, 0) THEN
        is_broken := new.shortage_version = 0 OR EXISTS (
            SELECT FROM stanchion_stock.bounds(new) AS n LEFT JOIN stanchion_stock.bounds(old) AS o ON o.place = n.place
            WHERE n.reserved > greatest(n.capacity, o.reserved) OR n.confirmed > greatest(n.capacity, o.confirmed));
    END IF;
    IF is_broken THEN
        RAISE check_violation USING MESSAGE = format('the stock of %s violates the check constraint "stock_bounds"', new.sku),
            CONSTRAINT = 'stock_bounds';
    END IF;
    RETURN NULL;
END
$_$;


ALTER FUNCTION stanchion_stock.check_bounds() OWNER TO postgres;

--
-- Name: refuse_change(); Type: FUNCTION; Schema: stanchion_stock; Owner: postgres
--

CREATE FUNCTION stanchion_stock.refuse_change() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF TG_OP = 'DELETE' AND EXISTS (SELECT FROM stanchion_stock.opening_balances WHERE sku = old.sku AND version >= old.version) THEN
        RETURN old;
    END IF;
    RAISE EXCEPTION 'stock_movements is append-only';
END
$$;


ALTER FUNCTION stanchion_stock.refuse_change() OWNER TO postgres;

--
-- Name: cluster_id(); Type: FUNCTION; Schema: stanchion_store; Owner: postgres
--

CREATE FUNCTION stanchion_store.cluster_id() RETURNS bigint
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN (SELECT system_identifier FROM pg_control_system());
EXCEPTION WHEN OTHERS THEN
    RETURN NULL;
END
$$;


ALTER FUNCTION stanchion_store.cluster_id() OWNER TO postgres;

--
-- Name: feed; Type: TABLE; Schema: stanchion_store; Owner: postgres
--

CREATE TABLE stanchion_store.feed (
    seq bigint NOT NULL,
    xid xid8 DEFAULT pg_current_xact_id() NOT NULL,
    topic text NOT NULL,
    key text NOT NULL,
    version bigint NOT NULL,
    kind text NOT NULL,
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    state text
);


ALTER TABLE stanchion_store.feed OWNER TO postgres;

--
-- Name: feed_since(pg_snapshot, bigint); Type: FUNCTION; Schema: stanchion_store; Owner: postgres
--

CREATE FUNCTION stanchion_store.feed_since(seen pg_snapshot, max_entries bigint) RETURNS SETOF stanchion_store.feed
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
BEGIN
    RETURN QUERY
    SELECT fresh.*
    FROM (
        SELECT * FROM stanchion_store.feed WHERE xid >= pg_snapshot_xmax(seen)
        UNION ALL
        SELECT * FROM stanchion_store.feed WHERE xid = ANY (ARRAY(SELECT pg_snapshot_xip(seen)))
        -- Hides the order below, for which the planner would walk the whole feed by number.
        OFFSET 0
    ) AS fresh
    ORDER BY fresh.seq
    LIMIT max_entries;
END
$$;


ALTER FUNCTION stanchion_store.feed_since(seen pg_snapshot, max_entries bigint) OWNER TO postgres;

--
-- Name: log_positions(); Type: FUNCTION; Schema: stanchion_store; Owner: postgres
--

CREATE FUNCTION stanchion_store.log_positions(OUT written bigint, OUT replayed bigint) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    written := CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_lsn() - '0/0'::pg_lsn END;
    -- Crash recovery replays too, but receives nothing.
    replayed := CASE WHEN pg_is_in_recovery() OR pg_last_wal_receive_lsn() IS NOT NULL THEN pg_last_wal_replay_lsn() - '0/0'::pg_lsn END;
EXCEPTION WHEN OTHERS THEN
    RETURN;
END
$$;


ALTER FUNCTION stanchion_store.log_positions(OUT written bigint, OUT replayed bigint) OWNER TO postgres;

--
-- Name: replicate_at_commit(); Type: FUNCTION; Schema: stanchion_store; Owner: postgres
--

CREATE FUNCTION stanchion_store.replicate_at_commit() RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF current_setting('synchronous_standby_names') <> '' THEN
        PERFORM setval('stanchion_store.barrier', 1);
    END IF;
END
$$;


ALTER FUNCTION stanchion_store.replicate_at_commit() OWNER TO postgres;

--
-- Name: timeline(); Type: FUNCTION; Schema: stanchion_store; Owner: postgres
--

CREATE FUNCTION stanchion_store.timeline() RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN left(pg_walfile_name(pg_current_wal_lsn()), 8);
EXCEPTION WHEN OTHERS THEN
    RETURN NULL;
END
$$;


ALTER FUNCTION stanchion_store.timeline() OWNER TO postgres;

--
-- Name: action_keys; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.action_keys (
    author_id text NOT NULL COLLATE pg_catalog."C",
    action_key text NOT NULL COLLATE pg_catalog."C",
    action_id uuid NOT NULL
);


ALTER TABLE stanchion_catalog.action_keys OWNER TO postgres;

--
-- Name: actions; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.actions (
    id uuid NOT NULL,
    kind text NOT NULL,
    author_id text NOT NULL COLLATE pg_catalog."C",
    author_name text NOT NULL,
    created_at timestamp with time zone NOT NULL
);


ALTER TABLE stanchion_catalog.actions OWNER TO postgres;

--
-- Name: categories; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.categories (
    key text NOT NULL,
    name text NOT NULL,
    slug text NOT NULL,
    parent text,
    "position" bigint NOT NULL,
    description text NOT NULL,
    seo_title text,
    seo_description text,
    in_menu boolean NOT NULL,
    featured text,
    old_slugs text,
    created_at timestamp with time zone NOT NULL,
    rule text,
    translations json,
    CONSTRAINT categories_key_check CHECK (((length(key) >= 1) AND (length(key) <= 200)))
);


ALTER TABLE stanchion_catalog.categories OWNER TO postgres;

--
-- Name: changes; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.changes (
    action_id uuid NOT NULL,
    product_id uuid NOT NULL,
    version bigint NOT NULL,
    changed_at timestamp with time zone NOT NULL,
    kind text NOT NULL,
    category text,
    name text NOT NULL,
    diff text NOT NULL
);


ALTER TABLE stanchion_catalog.changes OWNER TO postgres;

--
-- Name: deleted_images; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.deleted_images (
    id uuid NOT NULL,
    image_id uuid NOT NULL,
    image text NOT NULL,
    is_restored boolean DEFAULT false NOT NULL
);


ALTER TABLE stanchion_catalog.deleted_images OWNER TO postgres;

--
-- Name: former_market_entries; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.former_market_entries (
    variant_id uuid NOT NULL,
    replaced_at timestamp with time zone NOT NULL,
    market text NOT NULL COLLATE pg_catalog."C",
    entry text
);


ALTER TABLE stanchion_catalog.former_market_entries OWNER TO postgres;

--
-- Name: former_markets; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.former_markets (
    key text NOT NULL COLLATE pg_catalog."C",
    status text NOT NULL,
    rate text,
    rounding_step bigint,
    rounding_ending bigint,
    follows_sales boolean,
    version bigint NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    replaced_at timestamp with time zone NOT NULL
);


ALTER TABLE stanchion_catalog.former_markets OWNER TO postgres;

--
-- Name: former_prices; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.former_prices (
    variant_id uuid NOT NULL,
    replaced_at timestamp with time zone NOT NULL,
    regular_price bigint NOT NULL,
    sale_price bigint,
    sale_starts_at timestamp with time zone,
    sale_ends_at timestamp with time zone
);


ALTER TABLE stanchion_catalog.former_prices OWNER TO postgres;

--
-- Name: former_slugs; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.former_slugs (
    slug text NOT NULL COLLATE pg_catalog."C",
    product_id uuid NOT NULL
);


ALTER TABLE stanchion_catalog.former_slugs OWNER TO postgres;

--
-- Name: image_lists; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.image_lists (
    product_id uuid NOT NULL,
    list json NOT NULL,
    downloaded json DEFAULT '{}'::json NOT NULL
);


ALTER TABLE stanchion_catalog.image_lists OWNER TO postgres;

--
-- Name: images; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.images (
    id uuid NOT NULL,
    product_id uuid NOT NULL,
    "position" bigint NOT NULL,
    state text NOT NULL,
    content_hash bytea NOT NULL,
    media_type text NOT NULL,
    bytes bigint NOT NULL,
    width bigint NOT NULL,
    height bigint NOT NULL,
    renditions jsonb NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    alt text,
    source text,
    is_listed boolean DEFAULT false NOT NULL,
    inbox text,
    CONSTRAINT images_bytes_check CHECK ((bytes > 0)),
    CONSTRAINT images_content_hash_check CHECK ((length(content_hash) = 32)),
    CONSTRAINT images_height_check CHECK ((height > 0)),
    CONSTRAINT images_position_check CHECK (("position" >= 0)),
    CONSTRAINT images_renditions_check CHECK ((jsonb_typeof(renditions) = 'array'::text)),
    CONSTRAINT images_state_check CHECK ((state = ANY (ARRAY['pending'::text, 'ready'::text, 'failed'::text, 'orphaned'::text]))),
    CONSTRAINT images_width_check CHECK ((width > 0))
);


ALTER TABLE stanchion_catalog.images OWNER TO postgres;

--
-- Name: locale_search_misses; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.locale_search_misses (
    locale text NOT NULL COLLATE pg_catalog."C",
    q text NOT NULL COLLATE pg_catalog."C",
    dropped_words text NOT NULL,
    count bigint NOT NULL,
    last_counted_at timestamp with time zone NOT NULL,
    CONSTRAINT locale_search_misses_count_check CHECK ((count > 0))
);


ALTER TABLE stanchion_catalog.locale_search_misses OWNER TO postgres;

--
-- Name: locale_synonyms; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.locale_synonyms (
    locale text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL,
    phrases text NOT NULL,
    CONSTRAINT locale_synonyms_version_check CHECK ((version > 0))
);


ALTER TABLE stanchion_catalog.locale_synonyms OWNER TO postgres;

--
-- Name: locales; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.locales (
    tag text NOT NULL COLLATE pg_catalog."C",
    status text NOT NULL,
    labels text NOT NULL,
    version bigint NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    CONSTRAINT locales_status_check CHECK ((status = ANY (ARRAY['draft'::text, 'public'::text]))),
    CONSTRAINT locales_tag_check CHECK (((length(tag) >= 2) AND (length(tag) <= 35))),
    CONSTRAINT locales_version_check CHECK ((version >= 1))
);


ALTER TABLE stanchion_catalog.locales OWNER TO postgres;

--
-- Name: markets; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.markets (
    key text NOT NULL COLLATE pg_catalog."C",
    currency text NOT NULL COLLATE pg_catalog."C",
    status text NOT NULL,
    rate text,
    rounding_step bigint,
    rounding_ending bigint,
    follows_sales boolean,
    version bigint NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    CONSTRAINT markets_check CHECK (((rounding_ending >= 0) AND (rounding_ending < rounding_step))),
    CONSTRAINT markets_currency_check CHECK ((length(currency) = 3)),
    CONSTRAINT markets_key_check CHECK (((length(key) >= 1) AND (length(key) <= 32))),
    CONSTRAINT markets_rounding_step_check CHECK (((rounding_step >= 1) AND (rounding_step <= 1000000000))),
    CONSTRAINT markets_status_check CHECK ((status = ANY (ARRAY['draft'::text, 'private'::text, 'public'::text]))),
    CONSTRAINT markets_version_check CHECK ((version >= 1))
);


ALTER TABLE stanchion_catalog.markets OWNER TO postgres;

--
-- Name: memberships; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.memberships (
    category text NOT NULL,
    listing text NOT NULL COLLATE pg_catalog."C",
    product_id uuid NOT NULL
);


ALTER TABLE stanchion_catalog.memberships OWNER TO postgres;

--
-- Name: migrations; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.migrations (
    version bigint NOT NULL,
    name text NOT NULL,
    checksum text NOT NULL,
    applied_by text NOT NULL,
    min_release text NOT NULL,
    applied_at timestamp with time zone DEFAULT now() NOT NULL
);


ALTER TABLE stanchion_catalog.migrations OWNER TO postgres;

--
-- Name: products; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.products (
    id uuid NOT NULL,
    slug text COLLATE pg_catalog."C",
    status text NOT NULL COLLATE pg_catalog."C",
    listing text NOT NULL COLLATE pg_catalog."C",
    popularity bigint DEFAULT 0 NOT NULL,
    version bigint NOT NULL,
    created_at timestamp with time zone NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    edited_version bigint DEFAULT 1 NOT NULL,
    edited_at timestamp with time zone NOT NULL,
    deleted_at timestamp with time zone,
    name text NOT NULL,
    name_key text NOT NULL COLLATE pg_catalog."C",
    categories jsonb,
    options json,
    attributes json,
    private_attributes json,
    origin json,
    seo_title text,
    seo_description text,
    description text DEFAULT ''::text NOT NULL,
    description_html text,
    translations json,
    CONSTRAINT products_attributes_check CHECK ((json_typeof(attributes) = 'object'::text)),
    CONSTRAINT products_categories_check CHECK ((jsonb_typeof(categories) = 'array'::text)),
    CONSTRAINT products_check CHECK ((updated_at >= created_at)),
    CONSTRAINT products_description_check CHECK ((length(description) <= 50000)),
    CONSTRAINT products_description_html_check CHECK ((length(description_html) <= 100000)),
    CONSTRAINT products_listing_check CHECK ((listing = ANY (ARRAY['draft'::text, 'active'::text, 'disabled'::text, 'archived'::text, 'deleted'::text]))),
    CONSTRAINT products_name_check CHECK (((length(name) >= 1) AND (length(name) <= 200))),
    CONSTRAINT products_options_check CHECK ((json_typeof(options) = 'array'::text)),
    CONSTRAINT products_origin_check CHECK ((json_typeof(origin) = 'object'::text)),
    CONSTRAINT products_popularity_check CHECK ((popularity >= 0)),
    CONSTRAINT products_private_attributes_check CHECK ((json_typeof(private_attributes) = 'object'::text)),
    CONSTRAINT products_slug_check CHECK (((length(slug) >= 1) AND (length(slug) <= 200))),
    CONSTRAINT products_status_check CHECK ((status = ANY (ARRAY['draft'::text, 'active'::text, 'archived'::text]))),
    CONSTRAINT products_version_check CHECK ((version >= 1))
);


ALTER TABLE stanchion_catalog.products OWNER TO postgres;

--
-- Name: publications; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.publications (
    id uuid NOT NULL,
    published_at timestamp with time zone,
    hidden_at timestamp with time zone,
    former_published_at timestamp with time zone,
    former_hidden_at timestamp with time zone
);


ALTER TABLE stanchion_catalog.publications OWNER TO postgres;

--
-- Name: run_items; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.run_items (
    action_id uuid NOT NULL,
    product_id uuid NOT NULL,
    is_refused boolean DEFAULT false NOT NULL,
    skips text
);


ALTER TABLE stanchion_catalog.run_items OWNER TO postgres;

--
-- Name: runs; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.runs (
    action_id uuid NOT NULL,
    task text NOT NULL,
    phase text NOT NULL,
    next_id uuid NOT NULL,
    total bigint NOT NULL,
    done bigint DEFAULT 0 NOT NULL,
    skipped bigint DEFAULT 0 NOT NULL,
    canceled_by text
);


ALTER TABLE stanchion_catalog.runs OWNER TO postgres;

--
-- Name: saved_quantities; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.saved_quantities (
    variant_id uuid NOT NULL,
    location text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL
);


ALTER TABLE stanchion_catalog.saved_quantities OWNER TO postgres;

--
-- Name: search_misses; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.search_misses (
    q text NOT NULL COLLATE pg_catalog."C",
    dropped_words text NOT NULL,
    count bigint NOT NULL,
    last_counted_at timestamp with time zone NOT NULL,
    CONSTRAINT search_misses_count_check CHECK ((count > 0))
);


ALTER TABLE stanchion_catalog.search_misses OWNER TO postgres;

--
-- Name: shop; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.shop (
    id bigint NOT NULL,
    currency text NOT NULL COLLATE pg_catalog."C",
    CONSTRAINT shop_currency_check CHECK ((length(currency) = 3)),
    CONSTRAINT shop_id_check CHECK ((id = 1))
);


ALTER TABLE stanchion_catalog.shop OWNER TO postgres;

--
-- Name: stock_changes; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.stock_changes (
    action_id uuid NOT NULL,
    product_id uuid NOT NULL,
    sku text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL,
    name text NOT NULL,
    diff text NOT NULL,
    undone_by uuid
);


ALTER TABLE stanchion_catalog.stock_changes OWNER TO postgres;

--
-- Name: synonyms; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.synonyms (
    id bigint NOT NULL,
    version bigint NOT NULL,
    phrases text NOT NULL,
    CONSTRAINT synonyms_id_check CHECK ((id = 1)),
    CONSTRAINT synonyms_version_check CHECK ((version > 0))
);


ALTER TABLE stanchion_catalog.synonyms OWNER TO postgres;

--
-- Name: variants; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.variants (
    id uuid NOT NULL,
    product_id uuid NOT NULL,
    sku text NOT NULL COLLATE pg_catalog."C",
    "position" bigint DEFAULT 1 NOT NULL,
    enabled boolean DEFAULT true NOT NULL,
    track_stock boolean DEFAULT true NOT NULL,
    barcode text COLLATE pg_catalog."C",
    weight_grams bigint,
    regular_price bigint NOT NULL,
    sale_price bigint,
    sale_starts_at timestamp with time zone,
    sale_ends_at timestamp with time zone,
    cost bigint,
    currency text NOT NULL COLLATE pg_catalog."C",
    repriced_at timestamp with time zone,
    price_amount bigint GENERATED ALWAYS AS (
CASE
    WHEN ((sale_starts_at > GREATEST(updated_at, repriced_at)) OR (sale_ends_at <= GREATEST(updated_at, repriced_at))) THEN regular_price
    WHEN (sale_price < regular_price) THEN sale_price
    ELSE regular_price
END) STORED NOT NULL,
    price_changes_at timestamp with time zone GENERATED ALWAYS AS (
CASE
    WHEN ((sale_price IS NULL) OR (sale_price >= regular_price)) THEN NULL::timestamp with time zone
    WHEN (sale_starts_at > GREATEST(updated_at, repriced_at)) THEN sale_starts_at
    WHEN (sale_ends_at > GREATEST(updated_at, repriced_at)) THEN sale_ends_at
    ELSE NULL::timestamp with time zone
END) STORED,
    version bigint NOT NULL,
    created_at timestamp with time zone NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    options json,
    components json,
    image_ids json,
    attributes json,
    private_attributes json,
    origin json,
    description text DEFAULT ''::text NOT NULL,
    markets json,
    markets_change_at timestamp with time zone,
    CONSTRAINT variants_attributes_check CHECK ((json_typeof(attributes) = 'object'::text)),
    CONSTRAINT variants_barcode_check CHECK ((barcode ~ '^([0-9]{8}|[0-9]{12,14})$'::text)),
    CONSTRAINT variants_check CHECK ((sale_ends_at > sale_starts_at)),
    CONSTRAINT variants_check1 CHECK ((updated_at >= created_at)),
    CONSTRAINT variants_components_check CHECK ((json_typeof(components) = 'array'::text)),
    CONSTRAINT variants_cost_check CHECK (((cost >= 0) AND (cost <= '1000000000000000'::bigint))),
    CONSTRAINT variants_currency_check CHECK ((length(currency) = 3)),
    CONSTRAINT variants_description_check CHECK ((length(description) <= 50000)),
    CONSTRAINT variants_image_ids_check CHECK ((json_typeof(image_ids) = 'array'::text)),
    CONSTRAINT variants_options_check CHECK ((json_typeof(options) = 'object'::text)),
    CONSTRAINT variants_origin_check CHECK ((json_typeof(origin) = 'object'::text)),
    CONSTRAINT variants_position_check CHECK ((("position" >= 0) AND ("position" <= 1000000000))),
    CONSTRAINT variants_private_attributes_check CHECK ((json_typeof(private_attributes) = 'object'::text)),
    CONSTRAINT variants_regular_price_check CHECK (((regular_price >= 0) AND (regular_price <= '1000000000000000'::bigint))),
    CONSTRAINT variants_sale_price_check CHECK (((sale_price >= 0) AND (sale_price <= '1000000000000000'::bigint))),
    CONSTRAINT variants_sku_check CHECK (((length(sku) >= 1) AND (length(sku) <= 64))),
    CONSTRAINT variants_version_check CHECK ((version >= 1)),
    CONSTRAINT variants_weight_grams_check CHECK (((weight_grams >= 1) AND (weight_grams <= 1000000000)))
);


ALTER TABLE stanchion_catalog.variants OWNER TO postgres;

--
-- Name: views; Type: TABLE; Schema: stanchion_catalog; Owner: postgres
--

CREATE TABLE stanchion_catalog.views (
    product_id uuid NOT NULL,
    day bigint NOT NULL,
    count bigint NOT NULL,
    CONSTRAINT views_count_check CHECK ((count > 0))
);


ALTER TABLE stanchion_catalog.views OWNER TO postgres;

--
-- Name: attempts; Type: TABLE; Schema: stanchion_events; Owner: postgres
--

CREATE TABLE stanchion_events.attempts (
    name text NOT NULL,
    id text NOT NULL,
    version bigint NOT NULL,
    entries text NOT NULL
);


ALTER TABLE stanchion_events.attempts OWNER TO postgres;

--
-- Name: failed_events; Type: TABLE; Schema: stanchion_events; Owner: postgres
--

CREATE TABLE stanchion_events.failed_events (
    name text NOT NULL,
    event_id text NOT NULL COLLATE pg_catalog."C",
    event_type text NOT NULL,
    subject text NOT NULL,
    body text NOT NULL,
    error text NOT NULL,
    retries bigint NOT NULL,
    failed_at timestamp with time zone NOT NULL,
    retry_at timestamp with time zone
);


ALTER TABLE stanchion_events.failed_events OWNER TO postgres;

--
-- Name: migrations; Type: TABLE; Schema: stanchion_events; Owner: postgres
--

CREATE TABLE stanchion_events.migrations (
    version bigint NOT NULL,
    name text NOT NULL,
    checksum text NOT NULL,
    applied_by text NOT NULL,
    min_release text NOT NULL,
    applied_at timestamp with time zone DEFAULT now() NOT NULL
);


ALTER TABLE stanchion_events.migrations OWNER TO postgres;

--
-- Name: webhooks; Type: TABLE; Schema: stanchion_events; Owner: postgres
--

CREATE TABLE stanchion_events.webhooks (
    name text NOT NULL,
    id text DEFAULT ''::text NOT NULL,
    definition text DEFAULT ''::text NOT NULL,
    revision text DEFAULT ''::text NOT NULL,
    retry_at timestamp with time zone,
    state text NOT NULL,
    holder text DEFAULT ''::text NOT NULL,
    fence bigint DEFAULT 0 NOT NULL,
    lease_ends_at timestamp with time zone DEFAULT '1970-01-01 00:00:00+00'::timestamp with time zone NOT NULL
);


ALTER TABLE stanchion_events.webhooks OWNER TO postgres;

--
-- Name: entries; Type: TABLE; Schema: stanchion_guard; Owner: postgres
--

CREATE TABLE stanchion_guard.entries (
    id uuid NOT NULL,
    subject text NOT NULL COLLATE pg_catalog."C",
    entry text NOT NULL,
    ends_at timestamp with time zone NOT NULL,
    is_audited boolean DEFAULT false NOT NULL,
    CONSTRAINT entries_subject_check CHECK (((length(subject) >= 1) AND (length(subject) <= 100)))
);


ALTER TABLE stanchion_guard.entries OWNER TO postgres;

--
-- Name: migrations; Type: TABLE; Schema: stanchion_guard; Owner: postgres
--

CREATE TABLE stanchion_guard.migrations (
    version bigint NOT NULL,
    name text NOT NULL,
    checksum text NOT NULL,
    applied_by text NOT NULL,
    min_release text NOT NULL,
    applied_at timestamp with time zone DEFAULT now() NOT NULL
);


ALTER TABLE stanchion_guard.migrations OWNER TO postgres;

--
-- Name: servers; Type: TABLE; Schema: stanchion_guard; Owner: postgres
--

CREATE TABLE stanchion_guard.servers (
    name text NOT NULL COLLATE pg_catalog."C",
    applied text NOT NULL,
    expires_at timestamp with time zone NOT NULL
);


ALTER TABLE stanchion_guard.servers OWNER TO postgres;

--
-- Name: incidents; Type: TABLE; Schema: stanchion_incident; Owner: postgres
--

CREATE TABLE stanchion_incident.incidents (
    id uuid NOT NULL,
    incident text NOT NULL,
    announced integer NOT NULL
);


ALTER TABLE stanchion_incident.incidents OWNER TO postgres;

--
-- Name: lease; Type: TABLE; Schema: stanchion_incident; Owner: postgres
--

CREATE TABLE stanchion_incident.lease (
    id integer NOT NULL,
    holder text NOT NULL,
    fence bigint NOT NULL,
    expires_at timestamp with time zone NOT NULL,
    CONSTRAINT lease_id_check CHECK ((id = 1))
);


ALTER TABLE stanchion_incident.lease OWNER TO postgres;

--
-- Name: migrations; Type: TABLE; Schema: stanchion_incident; Owner: postgres
--

CREATE TABLE stanchion_incident.migrations (
    version bigint NOT NULL,
    name text NOT NULL,
    checksum text NOT NULL,
    applied_by text NOT NULL,
    min_release text NOT NULL,
    applied_at timestamp with time zone DEFAULT now() NOT NULL
);


ALTER TABLE stanchion_incident.migrations OWNER TO postgres;

--
-- Name: admission_requests; Type: TABLE; Schema: stanchion_jobs; Owner: postgres
--

CREATE TABLE stanchion_jobs.admission_requests (
    queue stanchion_jobs.name NOT NULL,
    key text NOT NULL COLLATE pg_catalog."C",
    due_at timestamp with time zone DEFAULT '1970-01-01 00:00:00+00'::timestamp with time zone NOT NULL,
    id uuid DEFAULT gen_random_uuid() NOT NULL
)
WITH (vacuum_truncate='false');


ALTER TABLE stanchion_jobs.admission_requests OWNER TO postgres;

--
-- Name: history; Type: TABLE; Schema: stanchion_jobs; Owner: postgres
--

CREATE TABLE stanchion_jobs.history (
    id uuid NOT NULL,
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
    created_at timestamp with time zone NOT NULL,
    run_at timestamp with time zone NOT NULL,
    started_at timestamp with time zone,
    finished_at timestamp with time zone NOT NULL,
    reason stanchion_jobs.reason,
    message stanchion_jobs.message,
    attempts jsonb NOT NULL,
    producer text,
    result text,
    concurrency_key text COLLATE pg_catalog."C",
    concurrency_max integer,
    CONSTRAINT history_result_check CHECK ((octet_length(result) <= 4096))
)
WITH (vacuum_truncate='false', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_threshold='5000', autovacuum_vacuum_insert_scale_factor='1');


ALTER TABLE stanchion_jobs.history OWNER TO postgres;

--
-- Name: jobs; Type: TABLE; Schema: stanchion_jobs; Owner: postgres
--

CREATE TABLE stanchion_jobs.jobs (
    id uuid NOT NULL,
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
    attempt stanchion_jobs.count DEFAULT 0 NOT NULL,
    failures stanchion_jobs.count DEFAULT 0 NOT NULL,
    lost_leases stanchion_jobs.count DEFAULT 0 NOT NULL,
    alone boolean DEFAULT false NOT NULL,
    group_limit stanchion_jobs.count DEFAULT 1 NOT NULL,
    reserved_worker text,
    reserved_until timestamp with time zone,
    group_size integer DEFAULT 1 NOT NULL,
    lone_losses stanchion_jobs.count DEFAULT 0 NOT NULL,
    cancel_requested boolean DEFAULT false NOT NULL,
    percent stanchion_jobs.percent,
    progress stanchion_jobs.message,
    traceparent text,
    unique_key stanchion_jobs.hash,
    unique_scope stanchion_jobs.scope,
    worker text,
    lease uuid,
    created_at timestamp with time zone NOT NULL,
    run_at timestamp with time zone NOT NULL,
    started_at timestamp with time zone,
    leased_until timestamp with time zone,
    attempts jsonb DEFAULT '[]'::jsonb NOT NULL,
    returned boolean DEFAULT false NOT NULL,
    lease_us bigint,
    renewed_at timestamp with time zone,
    published_at timestamp with time zone,
    producer text,
    concurrency_key text COLLATE pg_catalog."C",
    concurrency_max integer,
    concurrency_since timestamp with time zone,
    CONSTRAINT jobs_check CHECK (((((state)::text = 'running'::text) = (lease IS NOT NULL)) AND ((lease IS NULL) = (leased_until IS NULL)))),
    CONSTRAINT jobs_traceparent_check CHECK ((length(traceparent) = 55))
)
WITH (vacuum_truncate='false', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_threshold='5000');


ALTER TABLE stanchion_jobs.jobs OWNER TO postgres;

--
-- Name: migrations; Type: TABLE; Schema: stanchion_jobs; Owner: postgres
--

CREATE TABLE stanchion_jobs.migrations (
    version bigint NOT NULL,
    name text NOT NULL,
    checksum text NOT NULL,
    applied_by text NOT NULL,
    min_release text NOT NULL,
    applied_at timestamp with time zone DEFAULT now() NOT NULL
);


ALTER TABLE stanchion_jobs.migrations OWNER TO postgres;

--
-- Name: rates; Type: TABLE; Schema: stanchion_jobs; Owner: postgres
--

CREATE TABLE stanchion_jobs.rates (
    queue stanchion_jobs.name NOT NULL,
    tokens integer NOT NULL,
    period_us bigint NOT NULL,
    burst integer NOT NULL,
    interval_us bigint NOT NULL,
    full_at_us bigint NOT NULL,
    CONSTRAINT rates_burst_check CHECK ((burst > 0)),
    CONSTRAINT rates_interval_us_check CHECK ((interval_us > 0)),
    CONSTRAINT rates_period_us_check CHECK ((period_us > 0)),
    CONSTRAINT rates_tokens_check CHECK ((tokens > 0))
);


ALTER TABLE stanchion_jobs.rates OWNER TO postgres;

--
-- Name: schedules; Type: TABLE; Schema: stanchion_jobs; Owner: postgres
--

CREATE TABLE stanchion_jobs.schedules (
    name text NOT NULL COLLATE pg_catalog."C",
    definition text NOT NULL,
    producer text,
    fired timestamp with time zone NOT NULL,
    CONSTRAINT schedules_name_check CHECK (((length(name) >= 1) AND (length(name) <= 128)))
);


ALTER TABLE stanchion_jobs.schedules OWNER TO postgres;

--
-- Name: suspects; Type: TABLE; Schema: stanchion_jobs; Owner: postgres
--

CREATE TABLE stanchion_jobs.suspects (
    input stanchion_jobs.hash NOT NULL,
    crashes stanchion_jobs.count NOT NULL,
    last_at timestamp with time zone NOT NULL
);


ALTER TABLE stanchion_jobs.suspects OWNER TO postgres;

--
-- Name: uniques; Type: TABLE; Schema: stanchion_jobs; Owner: postgres
--

CREATE TABLE stanchion_jobs.uniques (
    key stanchion_jobs.hash NOT NULL,
    job uuid NOT NULL
)
WITH (vacuum_truncate='false');


ALTER TABLE stanchion_jobs.uniques OWNER TO postgres;

--
-- Name: buckets; Type: TABLE; Schema: stanchion_limiter; Owner: postgres
--

CREATE TABLE stanchion_limiter.buckets (
    id bytea NOT NULL,
    state bytea NOT NULL,
    full_at timestamp with time zone NOT NULL,
    used_until timestamp with time zone NOT NULL,
    CONSTRAINT buckets_id_check CHECK (((length(id) >= 3) AND (length(id) <= 400))),
    CONSTRAINT buckets_state_check CHECK ((length(state) >= 40))
)
WITH (fillfactor='70');


ALTER TABLE stanchion_limiter.buckets OWNER TO postgres;

--
-- Name: histories; Type: TABLE; Schema: stanchion_limiter; Owner: postgres
--

CREATE TABLE stanchion_limiter.histories (
    name text NOT NULL COLLATE pg_catalog."C",
    history text NOT NULL,
    CONSTRAINT histories_name_check CHECK (((length(name) >= 1) AND (length(name) <= 64)))
);


ALTER TABLE stanchion_limiter.histories OWNER TO postgres;

--
-- Name: limits; Type: TABLE; Schema: stanchion_limiter; Owner: postgres
--

CREATE TABLE stanchion_limiter.limits (
    name text NOT NULL COLLATE pg_catalog."C",
    tokens bigint NOT NULL,
    period_us bigint NOT NULL,
    burst bigint NOT NULL,
    fallback text NOT NULL,
    servers integer,
    shadow boolean NOT NULL,
    parts integer NOT NULL,
    version bigint NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    initial text DEFAULT 'auto'::text NOT NULL,
    placement text,
    durable boolean DEFAULT false NOT NULL,
    quota_period text,
    quota_time_zone text,
    CONSTRAINT limits_burst_check CHECK ((burst >= 1)),
    CONSTRAINT limits_check CHECK ((((parts >= 1) AND (parts <= 64)) AND (parts <= burst))),
    CONSTRAINT limits_check1 CHECK (((fallback = 'share'::text) OR (servers IS NULL))),
    CONSTRAINT limits_check2 CHECK (((quota_time_zone IS NULL) = (quota_period IS NULL))),
    CONSTRAINT limits_fallback_check CHECK ((fallback = ANY (ARRAY['deny'::text, 'allow'::text, 'share'::text]))),
    CONSTRAINT limits_initial_check CHECK ((initial = ANY (ARRAY['auto'::text, 'full'::text, 'empty'::text]))),
    CONSTRAINT limits_name_check CHECK (((length(name) >= 1) AND (length(name) <= 64))),
    CONSTRAINT limits_period_us_check CHECK ((period_us >= 1)),
    CONSTRAINT limits_quota_period_check CHECK ((quota_period = ANY (ARRAY['day'::text, 'month'::text]))),
    CONSTRAINT limits_servers_check CHECK (((servers >= 1) AND (servers <= 65535))),
    CONSTRAINT limits_tokens_check CHECK ((tokens >= 1)),
    CONSTRAINT limits_version_check CHECK ((version >= 1))
);


ALTER TABLE stanchion_limiter.limits OWNER TO postgres;

--
-- Name: migrations; Type: TABLE; Schema: stanchion_limiter; Owner: postgres
--

CREATE TABLE stanchion_limiter.migrations (
    version bigint NOT NULL,
    name text NOT NULL,
    checksum text NOT NULL,
    applied_by text NOT NULL,
    min_release text NOT NULL,
    applied_at timestamp with time zone DEFAULT now() NOT NULL
);


ALTER TABLE stanchion_limiter.migrations OWNER TO postgres;

--
-- Name: overrides; Type: TABLE; Schema: stanchion_limiter; Owner: postgres
--

CREATE TABLE stanchion_limiter.overrides (
    name text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    tokens bigint NOT NULL,
    period_us bigint NOT NULL,
    burst bigint NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    CONSTRAINT overrides_burst_check CHECK ((burst >= 1)),
    CONSTRAINT overrides_key_check CHECK (((length(key) >= 1) AND (length(key) <= 256))),
    CONSTRAINT overrides_name_check CHECK (((length(name) >= 1) AND (length(name) <= 64))),
    CONSTRAINT overrides_period_us_check CHECK ((period_us >= 1)),
    CONSTRAINT overrides_tokens_check CHECK ((tokens >= 1))
);


ALTER TABLE stanchion_limiter.overrides OWNER TO postgres;

--
-- Name: revision; Type: TABLE; Schema: stanchion_limiter; Owner: postgres
--

CREATE TABLE stanchion_limiter.revision (
    id integer NOT NULL,
    version bigint NOT NULL,
    CONSTRAINT revision_id_check CHECK ((id = 1)),
    CONSTRAINT revision_version_check CHECK ((version >= 0))
);


ALTER TABLE stanchion_limiter.revision OWNER TO postgres;

--
-- Name: servers; Type: TABLE; Schema: stanchion_limiter; Owner: postgres
--

CREATE TABLE stanchion_limiter.servers (
    id uuid NOT NULL,
    seen_at timestamp with time zone NOT NULL
);


ALTER TABLE stanchion_limiter.servers OWNER TO postgres;

--
-- Name: last_backup; Type: TABLE; Schema: stanchion_server; Owner: postgres
--

CREATE TABLE stanchion_server.last_backup (
    id integer NOT NULL,
    created_at_us bigint NOT NULL,
    CONSTRAINT last_backup_id_check CHECK ((id = 1))
);


ALTER TABLE stanchion_server.last_backup OWNER TO postgres;

--
-- Name: migrations; Type: TABLE; Schema: stanchion_server; Owner: postgres
--

CREATE TABLE stanchion_server.migrations (
    version bigint NOT NULL,
    name text NOT NULL,
    checksum text NOT NULL,
    applied_by text NOT NULL,
    min_release text NOT NULL,
    applied_at timestamp with time zone DEFAULT now() NOT NULL
);


ALTER TABLE stanchion_server.migrations OWNER TO postgres;

--
-- Name: secret; Type: TABLE; Schema: stanchion_server; Owner: postgres
--

CREATE TABLE stanchion_server.secret (
    id integer NOT NULL,
    fingerprint bytea NOT NULL,
    CONSTRAINT secret_fingerprint_check CHECK ((length(fingerprint) = 32)),
    CONSTRAINT secret_id_check CHECK ((id = 1))
);


ALTER TABLE stanchion_server.secret OWNER TO postgres;

--
-- Name: daily_sales; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.daily_sales (
    sku text NOT NULL COLLATE pg_catalog."C",
    epoch bigint NOT NULL,
    day bigint NOT NULL,
    sold bigint NOT NULL,
    returned bigint NOT NULL,
    demand bigint NOT NULL
);


ALTER TABLE stanchion_stock.daily_sales OWNER TO postgres;

--
-- Name: deleted_skus; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.deleted_skus (
    variant_id uuid NOT NULL,
    sku text NOT NULL COLLATE pg_catalog."C",
    epoch bigint NOT NULL,
    last_version bigint NOT NULL
);


ALTER TABLE stanchion_stock.deleted_skus OWNER TO postgres;

--
-- Name: former_skus; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.former_skus (
    sku text NOT NULL COLLATE pg_catalog."C",
    epoch bigint NOT NULL,
    last_version bigint NOT NULL,
    present_sku text NOT NULL COLLATE pg_catalog."C",
    present_epoch bigint NOT NULL,
    "position" bigint NOT NULL
);


ALTER TABLE stanchion_stock.former_skus OWNER TO postgres;

--
-- Name: last_counts; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.last_counts (
    sku text NOT NULL COLLATE pg_catalog."C",
    epoch bigint NOT NULL,
    location text NOT NULL COLLATE pg_catalog."C",
    counted_at timestamp with time zone NOT NULL,
    stopped_at timestamp with time zone,
    shelf_counted_at timestamp with time zone
)
WITH (fillfactor='50');


ALTER TABLE stanchion_stock.last_counts OWNER TO postgres;

--
-- Name: locations; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.locations (
    code text NOT NULL COLLATE pg_catalog."C",
    name text NOT NULL,
    priority integer NOT NULL,
    imported_name text,
    sellable boolean DEFAULT true NOT NULL,
    public boolean DEFAULT false NOT NULL,
    CONSTRAINT locations_check CHECK ((sellable OR (code <> 'default'::text))),
    CONSTRAINT locations_code_check CHECK ((code ~ '^[a-z0-9][a-z0-9_-]{0,31}$'::text)),
    CONSTRAINT locations_name_check CHECK (((length(name) >= 1) AND (length(name) <= 200)))
);


ALTER TABLE stanchion_stock.locations OWNER TO postgres;

--
-- Name: migrations; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.migrations (
    version bigint NOT NULL,
    name text NOT NULL,
    checksum text NOT NULL,
    applied_by text NOT NULL,
    min_release text NOT NULL,
    applied_at timestamp with time zone DEFAULT now() NOT NULL
);


ALTER TABLE stanchion_stock.migrations OWNER TO postgres;

--
-- Name: opening_balances; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.opening_balances (
    sku stanchion_stock.sku NOT NULL,
    location text NOT NULL COLLATE pg_catalog."C",
    on_hand bigint NOT NULL,
    reserved bigint NOT NULL,
    version stanchion_stock.version NOT NULL,
    moved_at timestamp with time zone NOT NULL,
    confirmed bigint DEFAULT 0 NOT NULL,
    backorder_limit bigint DEFAULT 0 NOT NULL
);


ALTER TABLE stanchion_stock.opening_balances OWNER TO postgres;

--
-- Name: requests; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.requests (
    caller text NOT NULL COLLATE pg_catalog."C",
    route text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    fingerprint bytea NOT NULL,
    outcome text NOT NULL,
    expires_at timestamp with time zone NOT NULL,
    CONSTRAINT requests_fingerprint_check CHECK ((length(fingerprint) = 32)),
    CONSTRAINT requests_key_check CHECK (((length(key) >= 1) AND (length(key) <= 255)))
);


ALTER TABLE stanchion_stock.requests OWNER TO postgres;

--
-- Name: reservations; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.reservations (
    id uuid NOT NULL,
    state stanchion_stock.state NOT NULL,
    lines stanchion_stock.lines NOT NULL,
    created_at timestamp with time zone NOT NULL,
    expires_at timestamp with time zone NOT NULL,
    settled_at timestamp with time zone,
    version stanchion_stock.version DEFAULT 1 NOT NULL,
    reference stanchion_stock.reference,
    locations text,
    confirmed_at timestamp with time zone,
    held_version bigint,
    imported boolean DEFAULT false NOT NULL,
    confirmed_lines jsonb,
    tally text,
    tallied_version bigint DEFAULT 0 NOT NULL,
    ordered_lines jsonb,
    CONSTRAINT reservations_check CHECK ((expires_at > created_at)),
    CONSTRAINT reservations_check1 CHECK ((((state)::text = ANY (ARRAY['held'::text, 'confirmed'::text])) = (settled_at IS NULL)))
);


ALTER TABLE stanchion_stock.reservations OWNER TO postgres;

--
-- Name: sales_settings; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.sales_settings (
    id bigint NOT NULL,
    time_zone text NOT NULL,
    redate_after uuid,
    CONSTRAINT sales_settings_id_check CHECK ((id = 1))
);


ALTER TABLE stanchion_stock.sales_settings OWNER TO postgres;

--
-- Name: settings; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.settings (
    id bigint NOT NULL,
    low_stock stanchion_stock.units NOT NULL,
    version stanchion_stock.version NOT NULL,
    is_applied boolean NOT NULL,
    recheck_at timestamp with time zone,
    safety_stock bigint DEFAULT 0 NOT NULL,
    CONSTRAINT settings_id_check CHECK ((id = 1))
);


ALTER TABLE stanchion_stock.settings OWNER TO postgres;

--
-- Name: stock_movements; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.stock_movements (
    sku stanchion_stock.sku NOT NULL,
    version stanchion_stock.version NOT NULL,
    kind stanchion_stock.kind NOT NULL,
    on_hand_delta bigint NOT NULL,
    reserved_delta bigint NOT NULL,
    reservation_id uuid,
    reason stanchion_stock.reason,
    at timestamp with time zone NOT NULL,
    location text COLLATE pg_catalog."C",
    confirmed_delta bigint DEFAULT 0 NOT NULL,
    limit_delta bigint,
    author_id text,
    author_name text,
    occurred_at timestamp with time zone,
    unapplied_delta bigint,
    CONSTRAINT stock_movements_check CHECK (((reservation_id IS NULL) = ((kind)::text = ANY (ARRAY['received'::text, 'adjusted'::text, 'counted'::text, 'transferred'::text, 'configured'::text, 'renamed'::text]))))
);


ALTER TABLE stanchion_stock.stock_movements OWNER TO postgres;

--
-- Name: times_on_sale; Type: TABLE; Schema: stanchion_stock; Owner: postgres
--

CREATE TABLE stanchion_stock.times_on_sale (
    sku text NOT NULL COLLATE pg_catalog."C",
    epoch bigint NOT NULL,
    traced_sku text NOT NULL COLLATE pg_catalog."C",
    traced_version bigint NOT NULL,
    since bigint,
    days text NOT NULL,
    seconds bigint NOT NULL,
    first_second bigint
);


ALTER TABLE stanchion_stock.times_on_sale OWNER TO postgres;

--
-- Name: barrier; Type: SEQUENCE; Schema: stanchion_store; Owner: postgres
--

CREATE SEQUENCE stanchion_store.barrier
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


ALTER TABLE stanchion_store.barrier OWNER TO postgres;

--
-- Name: collection_pauses; Type: TABLE; Schema: stanchion_store; Owner: postgres
--

CREATE TABLE stanchion_store.collection_pauses (
    id uuid NOT NULL,
    ends_at timestamp with time zone NOT NULL
);


ALTER TABLE stanchion_store.collection_pauses OWNER TO postgres;

--
-- Name: feed_pending; Type: TABLE; Schema: stanchion_store; Owner: postgres
--

CREATE TABLE stanchion_store.feed_pending (
    id bigint NOT NULL,
    keys text NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL
)
WITH (vacuum_truncate='false');


ALTER TABLE stanchion_store.feed_pending OWNER TO postgres;

--
-- Name: feed_pending_id_seq; Type: SEQUENCE; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE stanchion_store.feed_pending ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME stanchion_store.feed_pending_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: feed_pruned; Type: TABLE; Schema: stanchion_store; Owner: postgres
--

CREATE TABLE stanchion_store.feed_pruned (
    one boolean DEFAULT true NOT NULL,
    xid xid8 NOT NULL,
    pruned_by xid8 NOT NULL,
    seq bigint DEFAULT 0 NOT NULL,
    CONSTRAINT feed_pruned_one_check CHECK (one)
);


ALTER TABLE stanchion_store.feed_pruned OWNER TO postgres;

--
-- Name: feed_seq_seq; Type: SEQUENCE; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE stanchion_store.feed ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME stanchion_store.feed_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: heartbeats; Type: TABLE; Schema: stanchion_store; Owner: postgres
--

CREATE TABLE stanchion_store.heartbeats (
    service text NOT NULL,
    expires_at timestamp with time zone NOT NULL
);


ALTER TABLE stanchion_store.heartbeats OWNER TO postgres;

--
-- Name: idempotency; Type: TABLE; Schema: stanchion_store; Owner: postgres
--

CREATE TABLE stanchion_store.idempotency (
    caller text NOT NULL,
    route text NOT NULL,
    key text NOT NULL,
    fingerprint bytea NOT NULL,
    status smallint,
    headers text,
    body bytea,
    expires_at timestamp with time zone NOT NULL,
    CONSTRAINT idempotency_fingerprint_check CHECK ((length(fingerprint) = 32)),
    CONSTRAINT idempotency_key_check CHECK (((length(key) >= 1) AND (length(key) <= 255))),
    CONSTRAINT idempotency_status_check CHECK (((status >= 100) AND (status <= 599)))
);


ALTER TABLE stanchion_store.idempotency OWNER TO postgres;

--
-- Name: instance; Type: TABLE; Schema: stanchion_store; Owner: postgres
--

CREATE TABLE stanchion_store.instance (
    one boolean DEFAULT true NOT NULL,
    id uuid NOT NULL,
    secret bytea NOT NULL,
    written_by xid8,
    cluster bigint,
    CONSTRAINT instance_one_check CHECK (one),
    CONSTRAINT instance_secret_check CHECK ((length(secret) >= 32))
);


ALTER TABLE stanchion_store.instance OWNER TO postgres;

--
-- Name: migrations; Type: TABLE; Schema: stanchion_store; Owner: postgres
--

CREATE TABLE stanchion_store.migrations (
    version bigint NOT NULL,
    name text NOT NULL,
    checksum text NOT NULL,
    applied_by text NOT NULL,
    min_release text NOT NULL,
    applied_at timestamp with time zone DEFAULT now() NOT NULL
);


ALTER TABLE stanchion_store.migrations OWNER TO postgres;

--
-- Name: object_references; Type: TABLE; Schema: stanchion_store; Owner: postgres
--

CREATE TABLE stanchion_store.object_references (
    owner uuid NOT NULL,
    key text NOT NULL COLLATE pg_catalog."C"
);


ALTER TABLE stanchion_store.object_references OWNER TO postgres;

--
-- Name: objects; Type: TABLE; Schema: stanchion_store; Owner: postgres
--

CREATE TABLE stanchion_store.objects (
    key text NOT NULL COLLATE pg_catalog."C",
    marked_at timestamp with time zone,
    doomed_at timestamp with time zone,
    CONSTRAINT objects_key_check CHECK (((length(key) >= 1) AND (length(key) <= 200)))
);


ALTER TABLE stanchion_store.objects OWNER TO postgres;

--
-- Name: timelines; Type: TABLE; Schema: stanchion_store; Owner: postgres
--

CREATE TABLE stanchion_store.timelines (
    timeline text NOT NULL,
    history text NOT NULL
);


ALTER TABLE stanchion_store.timelines OWNER TO postgres;

--
-- Name: audit_log; Type: TABLE; Schema: stanchion_web; Owner: postgres
--

CREATE TABLE stanchion_web.audit_log (
    id bigint NOT NULL,
    occurred_at timestamp with time zone NOT NULL,
    action text NOT NULL COLLATE pg_catalog."C",
    actor text NOT NULL COLLATE pg_catalog."C",
    actor_name text,
    address text,
    target text COLLATE pg_catalog."C",
    target_name text,
    details text NOT NULL
);


ALTER TABLE stanchion_web.audit_log OWNER TO postgres;

--
-- Name: keys; Type: TABLE; Schema: stanchion_web; Owner: postgres
--

CREATE TABLE stanchion_web.keys (
    id uuid NOT NULL,
    name text NOT NULL,
    hash bytea NOT NULL,
    scopes text[] NOT NULL,
    queues text,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    expires_at timestamp with time zone,
    revoked_at timestamp with time zone,
    creator_key uuid,
    creator_subject text,
    creator_person uuid,
    limits text,
    orphaned_at timestamp with time zone,
    CONSTRAINT keys_check CHECK (((creator_subject IS NULL) OR (creator_key IS NULL))),
    CONSTRAINT keys_hash_check CHECK ((length(hash) = 32)),
    CONSTRAINT keys_name_check CHECK (((length(name) >= 1) AND (length(name) <= 100)))
);


ALTER TABLE stanchion_web.keys OWNER TO postgres;

--
-- Name: migrations; Type: TABLE; Schema: stanchion_web; Owner: postgres
--

CREATE TABLE stanchion_web.migrations (
    version bigint NOT NULL,
    name text NOT NULL,
    checksum text NOT NULL,
    applied_by text NOT NULL,
    min_release text NOT NULL,
    applied_at timestamp with time zone DEFAULT now() NOT NULL
);


ALTER TABLE stanchion_web.migrations OWNER TO postgres;

--
-- Name: password_links; Type: TABLE; Schema: stanchion_web; Owner: postgres
--

CREATE TABLE stanchion_web.password_links (
    person_id uuid NOT NULL,
    hash bytea NOT NULL,
    creator_id uuid,
    expires_at timestamp with time zone NOT NULL,
    signs_in boolean DEFAULT false NOT NULL,
    CONSTRAINT password_links_hash_check CHECK ((length(hash) = 32))
);


ALTER TABLE stanchion_web.password_links OWNER TO postgres;

--
-- Name: people; Type: TABLE; Schema: stanchion_web; Owner: postgres
--

CREATE TABLE stanchion_web.people (
    id uuid NOT NULL,
    name text NOT NULL,
    email text NOT NULL,
    role text NOT NULL,
    process_tag bytea,
    password_hash text,
    created_at timestamp with time zone NOT NULL,
    created_by text,
    role_set_by text,
    reset_by text,
    removed_at timestamp with time zone,
    oidc_issuer text,
    oidc_subject text,
    former_oidc_subject text,
    role_group text,
    oidc_email text,
    CONSTRAINT people_name_check CHECK (((length(name) >= 1) AND (length(name) <= 100)))
);


ALTER TABLE stanchion_web.people OWNER TO postgres;

--
-- Name: sessions; Type: TABLE; Schema: stanchion_web; Owner: postgres
--

CREATE TABLE stanchion_web.sessions (
    id uuid NOT NULL,
    person_id uuid NOT NULL,
    hash bytea NOT NULL,
    created_at timestamp with time zone NOT NULL,
    expires_at timestamp with time zone NOT NULL,
    address text,
    user_agent text,
    authenticated_at timestamp with time zone,
    CONSTRAINT sessions_hash_check CHECK ((length(hash) = 32))
);


ALTER TABLE stanchion_web.sessions OWNER TO postgres;

--
-- Data for Name: action_keys; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.action_keys VALUES ('key:01a2f62d-25d9-7501-8523-340342109241', 'launch-1', '01a2f62d-27a8-76fe-8e0b-f436d2f155c5');


--
-- Data for Name: actions; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-2755-761c-9373-aa85e056413a', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.055739+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-277d-776e-90de-cc12bbab8417', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.098141+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-278a-73ad-914d-f3f1ad9a8e54', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.120918+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-27a8-76fe-8e0b-f436d2f155c5', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.158126+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-27c0-70e6-93df-f5e276702ddf', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.173746+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-27e0-75bd-9606-1b080b5b9836', 'import', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.202321+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-27ef-75df-845f-454b1f914b8a', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.216512+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-2825-7205-ab4d-ae816252d69e', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.267343+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-282d-73e4-bd06-a6b75747b880', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.274795+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-283a-7034-abd9-e9e3fdfbcb35', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.286691+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-2840-7265-ad3f-6f587a848c2b', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.292545+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-284d-7172-ade1-e66dfe820bc1', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.304206+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-2852-770a-b634-a25cf33e02e0', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.31145+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-2862-7479-972a-df4874a60503', 'bulk', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.322295+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-2883-71d1-861e-0fcada11396b', 'undo', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.355342+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-28b9-718d-a350-78423d713f34', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.421954+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-28fb-74c6-aa77-32fd84536c18', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:24.480721+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-2bf1-77fd-afee-590f0ad3231a', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:25.243912+00');
INSERT INTO stanchion_catalog.actions VALUES ('01a2f62d-2fbd-7221-a910-8a3a6b3c0d83', 'edit', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '2027-01-08 16:41:26.208485+00');


--
-- Data for Name: categories; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.categories VALUES ('sale-1', 'sale-1', 'sale-1', NULL, 0, '', NULL, NULL, true, NULL, NULL, '2027-01-08 16:41:24.053779+00', '{"all":["on_sale=true","category=camping-1"]}', NULL);
INSERT INTO stanchion_catalog.categories VALUES ('camping-1', 'Camping 1', 'camping-1', NULL, 0, 'Für draußen', 'Tents and more', NULL, true, NULL, NULL, '2027-01-08 16:41:24.095042+00', NULL, '{"fr-001":{"name":"Bivouac","originals":{"name":"0d8db43a7cf68ca1"}}}');


--
-- Data for Name: changes; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-2755-761c-9373-aa85e056413a', '00000000-0000-0000-0000-000000000000', 1799426484053779, '2027-01-08 16:41:24.055739+00', 'created', 'sale-1', 'sale-1', '{"fields":[{"field":"description","before":null,"after":""},{"field":"in_menu","before":null,"after":true},{"field":"name","before":null,"after":"sale-1"},{"field":"position","before":null,"after":0},{"field":"rule","before":null,"after":{"all":["on_sale=true","category=camping-1"]}},{"field":"slug","before":null,"after":"sale-1"}]}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-277d-776e-90de-cc12bbab8417', '00000000-0000-0000-0000-000000000000', 1799426484095042, '2027-01-08 16:41:24.098141+00', 'created', 'camping-1', 'Camping 1', '{"fields":[{"field":"description","before":null,"after":"Für draußen"},{"field":"in_menu","before":null,"after":true},{"field":"name","before":null,"after":"Camping 1"},{"field":"position","before":null,"after":0},{"field":"slug","before":null,"after":"camping-1"}]}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-278a-73ad-914d-f3f1ad9a8e54', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 1, '2027-01-08 16:41:24.120918+00', 'created', NULL, 'Tent für zwei', '{"fingerprint":"a723f888256a61f3"}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-27a8-76fe-8e0b-f436d2f155c5', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 2, '2027-01-08 16:41:24.158126+00', 'updated', NULL, 'Tent für zwei', '{"fields":[{"field":"slug","before":"old-tent-1","after":"tent-1"},{"field":"status","before":"draft","after":"active"},{"field":"regular_price","variant_id":"01a2f62d-278a-73ad-914d-f3f2addf5b8f","sku":"TENT-1","before":13900,"after":14900}]}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-27c0-70e6-93df-f5e276702ddf', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 3, '2027-01-08 16:41:24.173746+00', 'updated', NULL, 'Tent für zwei', '{"fields":[{"field":"sku","variant_id":"01a2f62d-278a-73ad-914d-f3f323d8ac83","sku":"LARGE-1","before":"OLD-1","after":"LARGE-1"}]}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-27e0-75bd-9606-1b080b5b9836', '01a2f62d-27e3-71fe-a293-cd7273111580', 1, '2027-01-08 16:41:24.202321+00', 'created', NULL, 'Lamp', '{"fingerprint":"b5b38812d1be7fa8"}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-27ef-75df-845f-454b1f914b8a', '01a2f62d-27ef-75df-845f-454b57bdaff4', 1, '2027-01-08 16:41:24.216512+00', 'created', NULL, 'Kit', '{"fingerprint":"a14112b0d546a962"}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-2825-7205-ab4d-ae816252d69e', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 4, '2027-01-08 16:41:24.267343+00', 'updated', NULL, 'Tent für zwei', '{"fields":[{"field":"markets.ch-1.regular_price","variant_id":"01a2f62d-278a-73ad-914d-f3f323d8ac83","sku":"LARGE-1","before":null,"after":20900}]}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-282d-73e4-bd06-a6b75747b880', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 5, '2027-01-08 16:41:24.274795+00', 'updated', NULL, 'Tent für zwei', '{"fields":[{"field":"markets.ch-1.regular_price","variant_id":"01a2f62d-278a-73ad-914d-f3f323d8ac83","sku":"LARGE-1","before":20900,"after":21900},{"field":"markets.ch-1.sale","variant_id":"01a2f62d-278a-73ad-914d-f3f323d8ac83","sku":"LARGE-1","before":null,"after":{"ends_at":"2100-01-01T00:00:00.000000Z","price":18900,"starts_at":null}}]}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-283a-7034-abd9-e9e3fdfbcb35', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 6, '2027-01-08 16:41:24.286691+00', 'updated', NULL, 'Tent für zwei', '{"fields":[{"field":"translations.fr-001.description","before":null,"after":{"original":"af1349b9f5f9a1a6","text":"Très légère"}},{"field":"translations.fr-001.name","before":null,"after":{"original":"e32c8789abc382bf","text":"Tente"}}]}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-2840-7265-ad3f-6f587a848c2b', '00000000-0000-0000-4c4f-5c4091ad68a5', 1799426484291719, '2027-01-08 16:41:24.292545+00', 'updated', 'camping-1', 'Camping 1', '{"fields":[{"field":"translations.fr-001.name","before":null,"after":{"original":"0d8db43a7cf68ca1","text":"Bivouac"}}]}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-284d-7172-ade1-e66dfe820bc1', '01a2f62d-284d-7172-ade1-e66e813cb30f', 1, '2027-01-08 16:41:24.304206+00', 'created', NULL, 'Gone', '{"fingerprint":"83bead4c03f417b0"}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-2852-770a-b634-a25cf33e02e0', '01a2f62d-284d-7172-ade1-e66e813cb30f', 2, '2027-01-08 16:41:24.31145+00', 'deleted', NULL, 'Gone', '{"fields":[{"field":"categories","before":[],"after":null},{"field":"description","before":"","after":null},{"field":"name","before":"Gone","after":null},{"field":"slug","before":"gone","after":null},{"field":"status","before":"draft","after":null},{"field":"variant","variant_id":"01a2f62d-284d-7172-ade1-e66f1029d030","sku":"GONE-1","before":{"enabled":true,"position":1,"regular_price":100,"sku":"GONE-1","track_stock":true},"after":null}],"currency":"EUR","origins":{"01a2f62d-284d-7172-ade1-e66e813cb30f":{},"01a2f62d-284d-7172-ade1-e66f1029d030":{}}}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-2862-7479-972a-df4874a60503', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 7, '2027-01-08 16:41:24.334317+00', 'updated', NULL, 'Tent für zwei', '{"fields":[{"field":"regular_price","variant_id":"01a2f62d-278a-73ad-914d-f3f2addf5b8f","sku":"TENT-1","before":14900,"after":15000},{"field":"regular_price","variant_id":"01a2f62d-278a-73ad-914d-f3f323d8ac83","sku":"LARGE-1","before":19900,"after":20000}]}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-2883-71d1-861e-0fcada11396b', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 8, '2027-01-08 16:41:24.366382+00', 'updated', NULL, 'Tent für zwei', '{"fields":[{"field":"regular_price","variant_id":"01a2f62d-278a-73ad-914d-f3f2addf5b8f","sku":"TENT-1","before":15000,"after":14900},{"field":"regular_price","variant_id":"01a2f62d-278a-73ad-914d-f3f323d8ac83","sku":"LARGE-1","before":20000,"after":19900}]}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-28b9-718d-a350-78423d713f34', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 9, '2027-01-08 16:41:24.421954+00', 'updated', NULL, 'Tent für zwei', '{"fields":[{"field":"images","before":[],"after":[{"alt":null,"id":"01a2f62d-28bf-72e5-9852-d17281cdd20e"}]}]}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-28fb-74c6-aa77-32fd84536c18', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 11, '2027-01-08 16:41:24.480721+00', 'updated', NULL, 'Tent für zwei', '{"fields":[{"field":"images","before":[{"alt":null,"id":"01a2f62d-28bf-72e5-9852-d17281cdd20e"}],"after":[{"alt":"Zelt","id":"01a2f62d-28bf-72e5-9852-d17281cdd20e"}]}]}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-2bf1-77fd-afee-590f0ad3231a', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 13, '2027-01-08 16:41:25.243912+00', 'updated', NULL, 'Tent für zwei', '{"fields":[{"field":"images","before":[{"alt":"Zelt","id":"01a2f62d-28bf-72e5-9852-d17281cdd20e"}],"after":[{"alt":"Zelt","id":"01a2f62d-28bf-72e5-9852-d17281cdd20e"},{"alt":null,"id":"01a2f62d-2bf8-70f1-b252-b58c2a660b5f"}]}]}');
INSERT INTO stanchion_catalog.changes VALUES ('01a2f62d-2fbd-7221-a910-8a3a6b3c0d83', '00000000-0000-0000-0000-000000000000', 1799426486206291, '2027-01-08 16:41:26.208485+00', 'updated', 'camping-1', 'Camping 1', '{"fields":[{"field":"seo_title","before":null,"after":"Tents and more"}]}');


--
-- Data for Name: deleted_images; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.deleted_images VALUES ('01a2f62d-27e3-71fe-a293-cd7273111580', '01a2f62d-27e3-71fe-a293-cd7273111580', '{}', false);


--
-- Data for Name: former_market_entries; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.former_market_entries VALUES ('01a2f62d-278a-73ad-914d-f3f323d8ac83', '2027-01-08 16:41:24.265529+00', 'ch-1', NULL);
INSERT INTO stanchion_catalog.former_market_entries VALUES ('01a2f62d-278a-73ad-914d-f3f323d8ac83', '2027-01-08 16:41:24.273282+00', 'ch-1', '{"regular_price":20900,"enabled":true}');


--
-- Data for Name: former_markets; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.former_markets VALUES ('ch-1', 'public', '0.9', 100, 90, true, 1, '2027-01-08 16:41:24.240507+00', '2027-01-08 16:41:24.255411+00');


--
-- Data for Name: former_prices; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.former_prices VALUES ('01a2f62d-278a-73ad-914d-f3f2addf5b8f', '2027-01-08 16:41:24.147263+00', 13900, 12900, '2020-01-01 00:00:00+00', '2100-01-01 00:00:00+00');
INSERT INTO stanchion_catalog.former_prices VALUES ('01a2f62d-278a-73ad-914d-f3f323d8ac83', '2027-01-08 16:41:24.332067+00', 19900, NULL, NULL, NULL);
INSERT INTO stanchion_catalog.former_prices VALUES ('01a2f62d-278a-73ad-914d-f3f2addf5b8f', '2027-01-08 16:41:24.332067+00', 14900, 12900, '2020-01-01 00:00:00+00', '2100-01-01 00:00:00+00');
INSERT INTO stanchion_catalog.former_prices VALUES ('01a2f62d-278a-73ad-914d-f3f323d8ac83', '2027-01-08 16:41:24.365271+00', 20000, NULL, NULL, NULL);
INSERT INTO stanchion_catalog.former_prices VALUES ('01a2f62d-278a-73ad-914d-f3f2addf5b8f', '2027-01-08 16:41:24.365271+00', 15000, 12900, '2020-01-01 00:00:00+00', '2100-01-01 00:00:00+00');


--
-- Data for Name: former_slugs; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.former_slugs VALUES ('old-tent-1', '01a2f62d-278a-73ad-914d-f3f262afbbcb');
INSERT INTO stanchion_catalog.former_slugs VALUES ('gone', '01a2f62d-284d-7172-ade1-e66e813cb30f');


--
-- Data for Name: image_lists; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.image_lists VALUES ('01a2f62d-27e3-71fe-a293-cd7273111580', '[]', '{}');


--
-- Data for Name: images; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.images VALUES ('01a2f62d-28bf-72e5-9852-d17281cdd20e', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 0, 'ready', '\xf8c0ecdfabf2688e37f0836addfde43fc975f23e1fddeee6190717112dbc51a7', 'image/png', 90, 32, 32, '[{"url": "/media/r-1c713f6c4e2615f07cd6c3805f71d956255b9e53c3b03bd2912b5459554b35b6.jpg", "bytes": 306, "width": 32, "format": "jpeg", "height": 32}, {"url": "/media/r-ea192c99190cd8a80fe119283c999dcee3b9a011cd78c486348c3a798d67629d.webp", "bytes": 58, "width": 32, "format": "webp", "height": 32}]', '2027-01-08 16:41:24.413588+00', 'Zelt', NULL, false, NULL);
INSERT INTO stanchion_catalog.images VALUES ('01a2f62d-2bf8-70f1-b252-b58c2a660b5f', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 1, 'pending', '\x87053a87474975cc8460d4fedda0d6ce6d6194132b4db9f871d39bbb0c8b8057', 'image/png', 90, 32, 32, '[]', '2027-01-08 16:41:25.238115+00', NULL, NULL, false, NULL);


--
-- Data for Name: locale_search_misses; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.locale_search_misses VALUES ('fr', 'yourte', '[]', 3, '2027-01-08 16:41:26.406834+00');


--
-- Data for Name: locale_synonyms; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.locale_synonyms VALUES ('fr-001', 1, '[["tente","abri"]]');


--
-- Data for Name: locales; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.locales VALUES ('fr-001', 'public', '{"Size":{"label":"Taille"}}', 1, '2027-01-08 16:41:24.277991+00');


--
-- Data for Name: markets; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.markets VALUES ('ch-1', 'CHF', 'public', '0.94', 100, 90, true, 2, '2027-01-08 16:41:24.255411+00');


--
-- Data for Name: memberships; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.memberships VALUES ('camping-1', 'active', '01a2f62d-278a-73ad-914d-f3f262afbbcb');


--
-- Data for Name: migrations; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.migrations VALUES (1, 'init', '8f81d1838df2699db62063c9ce4d8b7a6a8ea74e3ac58494b1aebd50b17083c5', '0.4.0', '0.3.0', '2027-01-08 16:41:23.249398+00');
INSERT INTO stanchion_catalog.migrations VALUES (2, 'history', 'adb35f659c89a728da5b936713601f9e21ec694222fc51432f2e44cd4ec6900e', '0.4.0', '0.3.0', '2027-01-08 16:41:23.274754+00');
INSERT INTO stanchion_catalog.migrations VALUES (3, 'publications', '4810c7afdf11cf0ddff2be22bdbe75ffa5229b471ca219cfb7eaf5d3a1af20f8', '0.4.0', '0.3.0', '2027-01-08 16:41:23.281342+00');
INSERT INTO stanchion_catalog.migrations VALUES (4, 'former_publications', '3def35ffed42c373e886b0069e42f43b14cf752e2e0fdde0aad3a49b4da51797', '0.4.0', '0.3.0', '2027-01-08 16:41:23.284241+00');
INSERT INTO stanchion_catalog.migrations VALUES (5, 'forget_publications', '3c4259dc61adceb19099cb666efc11512bff04d2327860b126a7c913c8e4eec9', '0.4.0', '0.3.0', '2027-01-08 16:41:23.286045+00');
INSERT INTO stanchion_catalog.migrations VALUES (6, 'orphaned_publications', 'dba1b4f379b4093a0b8f3e7024d447f24be10d4e98f4efb5445d4470a42a7eab', '0.4.0', '0.3.0', '2027-01-08 16:41:23.287801+00');
INSERT INTO stanchion_catalog.migrations VALUES (7, 'category_rules', 'e57af9ed562245a11afa93537bd4d3f29c0b5ec472252689adfc629d7419fa73', '0.4.0', '0.3.0', '2027-01-08 16:41:23.290356+00');
INSERT INTO stanchion_catalog.migrations VALUES (8, 'markets', '354c55b0359f4eabeb07bb63cf9584e47dc5414f58faf837f3602abbe1209e6f', '0.4.0', '0.3.0', '2027-01-08 16:41:23.291922+00');
INSERT INTO stanchion_catalog.migrations VALUES (9, 'market_sales', '336d694abecdbe636887d4cb5464e011cde9403955aa3a974e78f1833d4ca159', '0.4.0', '0.3.0', '2027-01-08 16:41:23.298427+00');
INSERT INTO stanchion_catalog.migrations VALUES (10, 'former_market_entries', '73fa25289c086c7662b4c23073975102a8620c3d969aecbf2f880674659bb97e', '0.4.0', '0.3.0', '2027-01-08 16:41:23.306653+00');
INSERT INTO stanchion_catalog.migrations VALUES (11, 'locales', 'a726b01210a716afbf029326bab7c21dcd64055f6677883b302a4f6c3e9e641c', '0.4.0', '0.3.0', '2027-01-08 16:41:23.313584+00');
INSERT INTO stanchion_catalog.migrations VALUES (12, 'locale_searches', '52abbd4b5d66e869691ab9a6e3284bbee6e2f2d58e6d4ebbfbbfe54bf6eeb8c5', '0.4.0', '0.3.0', '2027-01-08 16:41:23.31884+00');
INSERT INTO stanchion_catalog.migrations VALUES (13, 'stock_changes', '61a62d6247d825f651e2405965e69db6cbcdf6da374c10ea7b9957d579e4fa4d', '0.4.0', '0.3.0', '2027-01-08 16:41:23.32805+00');
INSERT INTO stanchion_catalog.migrations VALUES (14, 'deleted_images', 'b15d13cd584135db047df81b8926e35b8af7a18ee25ea142cba1a1a36f9e0554', '0.4.0', '0.3.0', '2027-01-08 16:41:23.330489+00');
INSERT INTO stanchion_catalog.migrations VALUES (15, 'saved_quantities', '23dd236413a6e46deda9b260e2cc8b0717864946d027a762444af0e9596957a1', '0.4.0', '0.3.0', '2027-01-08 16:41:23.333585+00');
INSERT INTO stanchion_catalog.migrations VALUES (16, 'action_keys', 'aba0bf961f6beaacaab360493ad0abdc09944408546833e5d38efb7b4fc68f9d', '0.4.0', '0.3.0', '2027-01-08 16:41:23.338527+00');


--
-- Data for Name: products; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.products VALUES ('01a2f62d-27e3-71fe-a293-cd7273111580', 'lamp-1', 'active', 'active', 0, 1, '2027-01-08 16:41:24.198263+00', '2027-01-08 16:41:24.198263+00', 1, '2027-01-08 16:41:24.198263+00', NULL, 'Lamp', 'lamp', NULL, NULL, NULL, NULL, NULL, NULL, NULL, '', NULL, NULL);
INSERT INTO stanchion_catalog.products VALUES ('01a2f62d-27ef-75df-845f-454b57bdaff4', 'kit-1', 'active', 'active', 0, 1, '2027-01-08 16:41:24.208845+00', '2027-01-08 16:41:24.208845+00', 1, '2027-01-08 16:41:24.208845+00', NULL, 'Kit', 'kit', NULL, NULL, NULL, NULL, NULL, NULL, NULL, '', NULL, NULL);
INSERT INTO stanchion_catalog.products VALUES ('01a2f62d-284d-7172-ade1-e66e813cb30f', NULL, 'draft', 'deleted', 0, 2, '2027-01-08 16:41:24.302691+00', '2027-01-08 16:41:24.309194+00', 1, '2027-01-08 16:41:24.302691+00', '2027-01-08 16:41:24.307195+00', 'Gone', 'gone', NULL, NULL, NULL, NULL, NULL, NULL, NULL, '', NULL, NULL);
INSERT INTO stanchion_catalog.products VALUES ('01a2f62d-278a-73ad-914d-f3f262afbbcb', 'tent-1', 'active', 'active', 0, 13, '2027-01-08 16:41:24.110463+00', '2027-01-08 16:41:25.242888+00', 6, '2027-01-08 16:41:24.285614+00', NULL, 'Tent für zwei', 'tent fur zwei', '["camping-1"]', '[{"name":"Size","values":["Small","Large"]}]', '{"color":"moss"}', '{"supplier":"Nord"}', NULL, NULL, NULL, '', NULL, '{"fr-001":{"name":"Tente","description":"Très légère","originals":{"name":"e32c8789abc382bf","description":"af1349b9f5f9a1a6"}}}');


--
-- Data for Name: publications; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.publications VALUES ('01a2f62d-278a-73ad-914d-f3f262afbbcb', '2027-01-08 16:41:24.147263+00', NULL, NULL, NULL);


--
-- Data for Name: run_items; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.run_items VALUES ('01a2f62d-2862-7479-972a-df4874a60503', '01a2f62d-278a-73ad-914d-f3f262afbbcb', false, NULL);


--
-- Data for Name: runs; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.runs VALUES ('01a2f62d-2862-7479-972a-df4874a60503', '{"can_write_off":true,"keeps_tracking":false,"operation":{"type":"add_to_price","amount":100},"unchanged_since":null,"products_of":null}', 'finished', '00000000-0000-0000-0000-000000000000', 1, 1, 0, NULL);
INSERT INTO stanchion_catalog.runs VALUES ('01a2f62d-2883-71d1-861e-0fcada11396b', '{"can_write_off":false,"keeps_tracking":false,"operation":{"type":"undo","action_id":"01a2f62d-2862-7479-972a-df4874a60503"},"unchanged_since":null,"products_of":"01a2f62d-2862-7479-972a-df4874a60503"}', 'finished', '00000000-0000-0000-0000-000000000000', 1, 1, 0, NULL);


--
-- Data for Name: saved_quantities; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.saved_quantities VALUES ('01a2f62d-278a-73ad-914d-f3f323d8ac83', 'default', 3);


--
-- Data for Name: search_misses; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.search_misses VALUES ('yurt', '[]', 3, '2027-01-08 16:41:26.39776+00');


--
-- Data for Name: shop; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.shop VALUES (1, 'EUR');


--
-- Data for Name: stock_changes; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.stock_changes VALUES ('01a2f62d-278a-73ad-914d-f3f1ad9a8e54', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 'TENT-1', 1, 'Tent für zwei', '{"fields":[{"field":"on_hand.default","sku":"TENT-1","before":0,"after":10}],"position":{"epoch":0,"version":1,"counted_at":"2027-01-08T16:41:24.122519Z"},"earlier_counts":{"default":"1970-01-01T00:00:00.000000Z"}}', NULL);
INSERT INTO stanchion_catalog.stock_changes VALUES ('01a2f62d-278a-73ad-914d-f3f1ad9a8e54', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 'OLD-1', 1, 'Tent für zwei', '{"fields":[{"field":"on_hand.default","sku":"OLD-1","before":0,"after":2}],"position":{"epoch":0,"version":1,"counted_at":"2027-01-08T16:41:24.122519Z"},"earlier_counts":{"default":"1970-01-01T00:00:00.000000Z"}}', NULL);
INSERT INTO stanchion_catalog.stock_changes VALUES ('01a2f62d-27c0-70e6-93df-f5e276702ddf', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 'LARGE-1', 2, 'Tent für zwei', '{"fields":[{"field":"on_hand.default","sku":"LARGE-1","before":2,"after":3}],"position":{"epoch":0,"version":2,"counted_at":"2027-01-08T16:41:24.178988Z"},"earlier_counts":{"default":"2027-01-08T16:41:24.122519Z"}}', NULL);


--
-- Data for Name: synonyms; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.synonyms VALUES (1, 1, '[["tent","shelter"]]');


--
-- Data for Name: variants; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.variants VALUES ('01a2f62d-27e5-703a-a4d5-d3bce50635f7', '01a2f62d-27e3-71fe-a293-cd7273111580', 'LAMP-1', 1, true, true, NULL, NULL, 2900, NULL, NULL, NULL, NULL, 'EUR', NULL, DEFAULT, DEFAULT, 1, '2027-01-08 16:41:24.198263+00', '2027-01-08 16:41:24.198263+00', NULL, NULL, NULL, NULL, NULL, NULL, '', NULL, NULL);
INSERT INTO stanchion_catalog.variants VALUES ('01a2f62d-27ef-75df-845f-454bef9f1a78', '01a2f62d-27ef-75df-845f-454b57bdaff4', 'KIT-1', 1, true, true, NULL, NULL, 4900, NULL, NULL, NULL, NULL, 'EUR', NULL, DEFAULT, DEFAULT, 1, '2027-01-08 16:41:24.208845+00', '2027-01-08 16:41:24.208845+00', NULL, '[{"sku":"LAMP-1","quantity":2}]', NULL, NULL, NULL, NULL, '', NULL, NULL);
INSERT INTO stanchion_catalog.variants VALUES ('01a2f62d-278a-73ad-914d-f3f323d8ac83', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 'LARGE-1', 2, true, true, NULL, NULL, 19900, NULL, NULL, NULL, NULL, 'EUR', NULL, DEFAULT, DEFAULT, 8, '2027-01-08 16:41:24.110463+00', '2027-01-08 16:41:24.365271+00', '{"Size":"Large"}', NULL, NULL, NULL, NULL, NULL, '', '{"ch-1":{"regular_price":21900,"sale":{"price":18900,"starts_at":null,"ends_at":"2100-01-01T00:00:00.000000Z"},"enabled":true}}', '2100-01-01 00:00:00+00');
INSERT INTO stanchion_catalog.variants VALUES ('01a2f62d-278a-73ad-914d-f3f2addf5b8f', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 'TENT-1', 1, true, true, NULL, NULL, 14900, 12900, '2020-01-01 00:00:00+00', '2100-01-01 00:00:00+00', 7100, 'EUR', NULL, DEFAULT, DEFAULT, 8, '2027-01-08 16:41:24.110463+00', '2027-01-08 16:41:24.365271+00', '{"Size":"Small"}', NULL, NULL, NULL, NULL, NULL, '', NULL, NULL);


--
-- Data for Name: views; Type: TABLE DATA; Schema: stanchion_catalog; Owner: postgres
--

INSERT INTO stanchion_catalog.views VALUES ('01a2f62d-278a-73ad-914d-f3f262afbbcb', 20826, 1);


--
-- Data for Name: attempts; Type: TABLE DATA; Schema: stanchion_events; Owner: postgres
--

INSERT INTO stanchion_events.attempts VALUES ('erp-1', '01a2f62d-2761-71d9-8648-af2c48230e33', 4, '[{"time":"2027-01-08T16:41:26.080732Z","event_id":"12882f28d344abf1-4","event_type":"category.created","subject":"camping-1","status":400,"duration_ms":1,"error":null,"response":""},{"time":"2027-01-08T16:41:26.020348Z","event_id":"12882f28d344abf1-23","event_type":"category.updated","subject":"camping-1","status":200,"duration_ms":0,"error":null,"response":""},{"time":"2027-01-08T16:41:26.016943Z","event_id":"12882f28d344abf1-4","event_type":"category.created","subject":"camping-1","status":400,"duration_ms":1,"error":null,"response":""},{"time":"2027-01-08T16:41:24.904565Z","event_id":"12882f28d344abf1-4","event_type":"category.created","subject":"camping-1","status":400,"duration_ms":0,"error":null,"response":""},{"time":"2027-01-08T16:41:24.539086Z","event_id":"12882f28d344abf1-36","event_type":"image.ready","subject":"01a2f62d-28bf-72e5-9852-d17281cdd20e","status":200,"duration_ms":1,"error":null,"response":""},{"time":"2027-01-08T16:41:24.463996Z","event_id":"12882f28d344abf1-31","event_type":"image.ready","subject":"01a2f62d-28bf-72e5-9852-d17281cdd20e","status":200,"duration_ms":0,"error":null,"response":""},{"time":"2027-01-08T16:41:24.358027Z","event_id":"12882f28d344abf1-4","event_type":"category.created","subject":"camping-1","status":400,"duration_ms":0,"error":null,"response":""},{"time":"2027-01-08T16:41:24.103356Z","event_id":"12882f28d344abf1-4","event_type":"category.created","subject":"camping-1","status":400,"duration_ms":1,"error":null,"response":""},{"time":"2027-01-08T16:41:24.078111Z","event_id":"test-01a2f62d-276d-7440-a469-29430ca1fa86","event_type":"webhook.test","subject":"erp-1","status":200,"duration_ms":1,"error":null,"response":""}]');


--
-- Data for Name: failed_events; Type: TABLE DATA; Schema: stanchion_events; Owner: postgres
--

INSERT INTO stanchion_events.failed_events VALUES ('erp-1', '12882f28d344abf1-4', 'category.created', 'camping-1', '{"data":{"key":"camping-1","version":1799426484095042},"datacontenttype":"application/json","id":"12882f28d344abf1-4","source":"/stanchion","specversion":"1.0","subject":"camping-1","time":"2027-01-08T16:41:24.100540Z","type":"category.created"}', 'the endpoint responded with 400', 0, '2027-01-08 16:41:26.018838+00', '2027-01-08 16:41:26.194703+00');


--
-- Data for Name: migrations; Type: TABLE DATA; Schema: stanchion_events; Owner: postgres
--

INSERT INTO stanchion_events.migrations VALUES (1, 'init', '382c9508189ac1dc3920473caeac41dbf8bbec1458a6267f31fec5628a0b770f', '0.4.0', '0.3.0', '2027-01-08 16:41:23.568153+00');


--
-- Data for Name: webhooks; Type: TABLE DATA; Schema: stanchion_events; Owner: postgres
--

INSERT INTO stanchion_events.webhooks VALUES ('erp-1', '01a2f62d-2761-71d9-8648-af2c48230e33', '{"types":["category.created","category.updated","category.deleted","image.ready","image.failed","image.deleted","feed.gap"],"window":8,"created_by":"key:01a2f62d-25d9-7501-8523-340342109241","updated_by":"key:01a2f62d-25d9-7501-8523-340342109241","url_set_by":"key:01a2f62d-25d9-7501-8523-340342109241","secret_set_by":"key:01a2f62d-25d9-7501-8523-340342109241","reveals_drafts":true,"origin":"http://127.0.0.1:40263","has_headers":false,"sealed":"Jfm222Pk9yaPQL9uSV4ajaf4l6y5ex2rI6c5Nz7GcQpQ6ajtoc00eeqVN7jR7a/lgarEvPcaJgaC1T90UhR00HEXl7zJbxqTiIeIyIh/bAlFnOXLHIGwXo0qhS6+G0KvlTYa7SF2tnn88M36nLc8a5z3c9dkgJcKZwy3bRvA+EAR+KCJq03kvAiNiJsWpiFfN+iYZ1vKNsOj46aYp2HWemJJmr1Q6eygwg=="}', '01a2f62d-2faf-723a-8f08-8037ba2a711d', NULL, '{"cursor":{"position":{"incarnation":1335369141905042417,"seen":{"snapshot":"818:818:","newest":{"seq":3,"at_us":1799426484058336}},"reading":null},"gap":null},"connection":"failing","last_error":{"time":"2027-01-08T16:41:26.018324Z","message":"the endpoint responded with 400"}}', 'serve-20851-10feeace', 1, '2027-01-08 16:41:32.019623+00');


--
-- Data for Name: entries; Type: TABLE DATA; Schema: stanchion_guard; Owner: postgres
--

INSERT INTO stanchion_guard.entries VALUES ('01a2f62d-2908-71de-9c10-d3f290159964', 'switch:queue.renditions', '{"action":{"set":["queue.renditions",false]},"at":"2027-01-08T16:41:24.488697Z","id":"01a2f62d-2908-71de-9c10-d3f290159964","origin":{"author":null,"credential":"key:01a2f62d-25d9-7501-8523-340342109241","reason":null},"server":"vm/127.0.0.1:42771"}', '2126-12-15 16:41:24.489411+00', true);
INSERT INTO stanchion_guard.entries VALUES ('01a2f62d-2f92-712b-bfee-56e56e797972', 'switch:webhook.erp-1', '{"id":"01a2f62d-2f92-712b-bfee-56e56e797972","at":"2027-01-08T16:41:26.162657Z","server":"vm/127.0.0.1:42771","action":{"set":["webhook.erp-1",false]},"origin":{"credential":"key:01a2f62d-25d9-7501-8523-340342109241","credential_name":"t","address":"127.0.0.1","author":null,"reason":null}}', '2126-12-15 16:41:26.163187+00', false);


--
-- Data for Name: migrations; Type: TABLE DATA; Schema: stanchion_guard; Owner: postgres
--

INSERT INTO stanchion_guard.migrations VALUES (1, 'init', '0290c71d45174eaceb82ca097093112d2e891113c526460f41831683fd3d19b3', '0.4.0', '0.3.0', '2027-01-08 16:41:23.541828+00');
INSERT INTO stanchion_guard.migrations VALUES (2, 'audited', '48f0a49fa8cde5cb0fd989391a773f792a1211c4c829290fa03488c810760a56', '0.4.0', '0.3.0', '2027-01-08 16:41:23.547175+00');
INSERT INTO stanchion_guard.migrations VALUES (3, 'unaudited_entries', 'c0f4ad0db12c485ae2aaeee5a16cc56c1fc0c8504cb751dc3dd4e271a8e1ca8a', '0.4.0', '0.3.0', '2027-01-08 16:41:23.552122+00');


--
-- Data for Name: servers; Type: TABLE DATA; Schema: stanchion_guard; Owner: postgres
--

INSERT INTO stanchion_guard.servers VALUES ('killed', '{}', '1970-01-01 00:00:00+00');


--
-- Data for Name: incidents; Type: TABLE DATA; Schema: stanchion_incident; Owner: postgres
--

INSERT INTO stanchion_incident.incidents VALUES ('01a2f62d-25ce-72f0-95b7-42c431d7cc86', '{}', 0);


--
-- Data for Name: lease; Type: TABLE DATA; Schema: stanchion_incident; Owner: postgres
--

INSERT INTO stanchion_incident.lease VALUES (1, 'killed', 1, '1970-01-01 00:00:00+00');


--
-- Data for Name: migrations; Type: TABLE DATA; Schema: stanchion_incident; Owner: postgres
--

INSERT INTO stanchion_incident.migrations VALUES (1, 'init', '1aca646f8b4a27dbb62c5055178d2cb48bd92133f1c51d728a785d89cb3cbabf', '0.4.0', '0.3.0', '2027-01-08 16:41:23.559788+00');


--
-- Data for Name: admission_requests; Type: TABLE DATA; Schema: stanchion_jobs; Owner: postgres
--

INSERT INTO stanchion_jobs.admission_requests VALUES ('erp-1', 'order-2', '2037-01-15 16:41:25.075796+00', 'ee3e611d-d52a-414d-a2cb-9e32f5eba2df');


--
-- Data for Name: history; Type: TABLE DATA; Schema: stanchion_jobs; Owner: postgres
--

INSERT INTO stanchion_jobs.history VALUES ('01a2f62d-28ee-7732-b361-9635437e6cea', 'renditions', 'image.render', 7, 'completed', '{"image":"01a2f62d-28bf-72e5-9852-d17281cdd20e","task":{"original":"f8c0ecdfabf2688e37f0836addfde43fc975f23e1fddeee6190717112dbc51a7","encoding":"webp","recipe":{"widths":[1200,600,200],"jpeg_codec":"rust","jpeg_quality":80,"webp_quality":75,"background":[255,255,255],"headroom_percent":175}}}', '\xf8c0ecdfabf2688e37f0836addfde43fc975f23e1fddeee6190717112dbc51a7', 5, 5, 690000000, 1000000, 3600000000, 'full', 1, 0, 0, false, NULL, NULL, '00-9de66287a5a62c1e2ca4f19db3e43dd9-b5fb54635940c2fb-00', NULL, NULL, 'serve-20851-f0a2ec85', '2027-01-08 16:41:24.462523+00', '2027-01-08 16:41:24.462523+00', '2027-01-08 16:41:24.473754+00', '2027-01-08 16:41:24.517698+00', NULL, NULL, '[]', NULL, NULL, NULL, NULL);
INSERT INTO stanchion_jobs.history VALUES ('01a2f62d-2b2d-7475-bad9-06633e8ed14c', 'mail-1', 'mail.send', 4, 'dead', 'null', '\xaf64435b00a68453eabc12104c6be9a9316a11697b2d0d304e87f9e3d98728e6', 10, 5, 300000000, 1000000, 3600000000, 'full', 1, 1, 0, false, NULL, NULL, '00-55348c89a5228e7982152d624666488e-69c6fe5618edd88a-00', NULL, NULL, 'mailer	6df76ef8a3d472ebe12863c200674706', '2027-01-08 16:41:25.038284+00', '2027-01-08 16:41:25.038284+00', '2027-01-08 16:41:25.042827+00', '2027-01-08 16:41:25.046407+00', 'permanent', '', '[{"number": 1, "reason": "permanent", "worker": "mailer\t6df76ef8a3d472ebe12863c200674706", "message": "", "ended_at": "2027-01-08T16:41:25.046413Z", "started_at": "2027-01-08T16:41:25.042827Z"}]', 'key:01a2f62d-25d9-7501-8523-340342109241', NULL, NULL, NULL);
INSERT INTO stanchion_jobs.history VALUES ('01a2f62d-28bf-72e5-9852-d17281cdd20e', 'renditions', 'image.render', 4, 'completed', '{"image":"01a2f62d-28bf-72e5-9852-d17281cdd20e","task":{"original":"f8c0ecdfabf2688e37f0836addfde43fc975f23e1fddeee6190717112dbc51a7","encoding":"jpeg","recipe":{"widths":[1200,600,200],"jpeg_codec":"rust","jpeg_quality":80,"webp_quality":75,"background":[255,255,255],"headroom_percent":175}}}', '\xf8c0ecdfabf2688e37f0836addfde43fc975f23e1fddeee6190717112dbc51a7', 5, 5, 690000000, 1000000, 3600000000, 'full', 1, 0, 0, false, NULL, NULL, '00-9de66287a5a62c1e2ca4f19db3e43dd9-b5fb54635940c2fb-00', NULL, NULL, 'serve-20851-f0a2ec85', '2027-01-08 16:41:24.419407+00', '2027-01-08 16:41:24.419407+00', '2027-01-08 16:41:24.427842+00', '2027-01-08 16:41:24.454056+00', NULL, NULL, '[]', NULL, NULL, NULL, NULL);


--
-- Data for Name: jobs; Type: TABLE DATA; Schema: stanchion_jobs; Owner: postgres
--

INSERT INTO stanchion_jobs.jobs VALUES ('01a2f62d-2b10-7358-ad8e-e988d9355e61', 'invoices-1', 'invoice.send', 4, 'waiting', '{"order":"Nº 1"}', '\x5398bdd96a4606689faac9d55dea265fa000bac378d98fb7b7f55aa855eb4543', 10, 5, 300000000, 1000000, 3600000000, 'full', 1, 1, 0, false, 1, NULL, NULL, 1, 0, false, NULL, NULL, '00-c3d4eff3d9b8cd12a4011a1bcf26f131-8345611ebcba9279-00', NULL, NULL, 'mailer	6df76ef8a3d472ebe12863c200674706', NULL, '2027-01-08 16:41:25.008553+00', '2027-01-08 16:41:25.032016+00', NULL, NULL, '[{"number": 1, "reason": "error", "worker": "mailer\t6df76ef8a3d472ebe12863c200674706", "message": "no response", "ended_at": "2027-01-08T16:41:25.032078Z", "started_at": "2027-01-08T16:41:25.016535Z"}]', false, 300000000, '2027-01-08 16:41:25.017436+00', NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', NULL, NULL, NULL);
INSERT INTO stanchion_jobs.jobs VALUES ('01a2f62d-2b3a-744c-8828-769b6d94a6bd', 'mail-1', 'mail.send', 4, 'waiting', 'null', '\xef63724d9ca7d049d08466010eba8491161bd55197598a93485d919caae2cc6d', 10, 5, 300000000, 1000000, 3600000000, 'full', 0, 0, 0, false, 1, NULL, NULL, 1, 0, false, NULL, NULL, '00-77313e5c5e041d8b7a669f18668fdb11-c55530458440b346-00', '\xa72d8eb9a71d62418006d09c075ea79ebdd76ba52d09fe132b31ce786e61775b', 1, NULL, NULL, '2027-01-08 16:41:25.054757+00', '2027-01-08 16:41:25.054757+00', NULL, NULL, '[]', false, NULL, NULL, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', NULL, NULL, NULL);
INSERT INTO stanchion_jobs.jobs VALUES ('01a2f62d-2b47-73e9-a8d2-a3d19b4be8ac', 'erp-1', 'order.copy', 4, 'waiting', 'null', '\x1eede9c16e75c191e3ef149f2b712c5ad516c83356f6fbc483567a946812f76b', 10, 5, 300000000, 1000000, 3600000000, 'full', 0, 0, 0, false, 1, NULL, NULL, 1, 0, false, NULL, NULL, '00-214f90d24df3653c9f8ffa67b406a928-db0d1b7fb212b485-00', NULL, NULL, NULL, NULL, '2027-01-08 16:41:25.065028+00', '2027-01-08 16:41:25.06551+00', NULL, NULL, '[]', false, NULL, NULL, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 'order-1', 1, '2027-01-08 16:41:25.06551+00');
INSERT INTO stanchion_jobs.jobs VALUES ('01a2f62d-2b4c-7204-8cb6-97d758f72c25', 'erp-1', 'order.copy', 4, 'waiting', 'null', '\x3aea138aab6254ed2bc02afd8d9f1c1df8c5a18314aa6b6f8e7b154dabda97e9', 10, 5, 300000000, 1000000, 3600000000, 'full', 0, 0, 0, false, 1, NULL, NULL, 1, 0, false, NULL, NULL, '00-0178142a45c7b67a829573bafab3be70-c372653369977f90-00', NULL, NULL, NULL, NULL, '2027-01-08 16:41:25.069331+00', '3000-01-01 00:00:00+00', NULL, NULL, '[]', false, NULL, NULL, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 'order-1', 1, '2027-01-08 16:41:25.069331+00');
INSERT INTO stanchion_jobs.jobs VALUES ('01a2f62d-2b53-7399-acc9-9ce64327bba5', 'erp-1', 'order.copy', 4, 'waiting', 'null', '\x48e81ac23cf450110fcb5d179a59fd5825b193a83a885af4cb0df6b306aa1ec3', 10, 5, 300000000, 1000000, 3600000000, 'full', 0, 0, 0, false, 1, NULL, NULL, 1, 0, false, NULL, NULL, '00-83120aeccee431da2ebb35173f774d4d-ada1ddd88ec1a9c2-00', NULL, NULL, NULL, NULL, '2027-01-08 16:41:25.075796+00', '3000-01-01 00:00:00+00', NULL, NULL, '[]', false, NULL, NULL, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 'order-2', 1, '2037-01-15 16:41:25.075796+00');
INSERT INTO stanchion_jobs.jobs VALUES ('01a2f62d-2bf8-70f1-b252-b58c2a660b5f', 'renditions', 'image.render', 4, 'waiting', '{"image":"01a2f62d-2bf8-70f1-b252-b58c2a660b5f","task":{"original":"87053a87474975cc8460d4fedda0d6ce6d6194132b4db9f871d39bbb0c8b8057","encoding":"jpeg","recipe":{"widths":[1200,600,200],"jpeg_codec":"rust","jpeg_quality":80,"webp_quality":75,"background":[255,255,255],"headroom_percent":175}}}', '\x87053a87474975cc8460d4fedda0d6ce6d6194132b4db9f871d39bbb0c8b8057', 5, 5, 690000000, 1000000, 3600000000, 'full', 0, 0, 0, false, 1, NULL, NULL, 1, 0, false, NULL, NULL, '00-af3546c080d778a49c97f79701f974af-67c859059350a128-00', NULL, NULL, NULL, NULL, '2027-01-08 16:41:25.241668+00', '2027-01-08 16:41:25.241668+00', NULL, NULL, '[]', false, NULL, NULL, NULL, NULL, NULL, NULL, NULL);


--
-- Data for Name: migrations; Type: TABLE DATA; Schema: stanchion_jobs; Owner: postgres
--

INSERT INTO stanchion_jobs.migrations VALUES (1, 'init', 'e413d4707065e2cca3f8b992e096c6a22e906ff3843edac7d0c4ae430d8aa0c0', '0.4.0', '0.3.0', '2027-01-08 16:41:23.40282+00');
INSERT INTO stanchion_jobs.migrations VALUES (2, 'concurrency', '733f177278fdd439680a508f9521b9f423ea1919d2d2ad71e11c1ba28efb411c', '0.4.0', '0.3.0', '2027-01-08 16:41:23.47149+00');
INSERT INTO stanchion_jobs.migrations VALUES (3, 'lines', 'b38a5b1e552fb964991ffd809c8ac55315fce71671070ffba99059d09d4ccc70', '0.4.0', '0.3.0', '2027-01-08 16:41:23.482513+00');
INSERT INTO stanchion_jobs.migrations VALUES (4, 'places', '6c1371d3988bc3a31120d895d54c433045f2911325478c33ebf9db87906ed318', '0.4.0', '0.3.0', '2027-01-08 16:41:23.492098+00');
INSERT INTO stanchion_jobs.migrations VALUES (5, 'blocked', '3cce3f2aa966df3a21c50d0e959dca7bad3ee37520823b852612319cc2541b40', '0.4.0', '0.3.0', '2027-01-08 16:41:23.50871+00');
INSERT INTO stanchion_jobs.migrations VALUES (6, 'rates', 'af738336573af9e2916a5870f646307681f8dac55862102ca82dde2795e6b9de', '0.4.0', '0.3.0', '2027-01-08 16:41:23.515924+00');
INSERT INTO stanchion_jobs.migrations VALUES (7, 'lost_keys', 'e562ef5eeae4eb93c3f48eb8eb5f8daffb656a627ebd4ec31915a62172a36d64', '0.4.0', '0.3.0', '2027-01-08 16:41:23.52233+00');
INSERT INTO stanchion_jobs.migrations VALUES (8, 'free_slots', 'd0767330a59cc8e81324b5e2ad5a29a3b9f732034c3f52e067bffa2d15c5a760', '0.4.0', '0.3.0', '2027-01-08 16:41:23.525442+00');


--
-- Data for Name: rates; Type: TABLE DATA; Schema: stanchion_jobs; Owner: postgres
--

INSERT INTO stanchion_jobs.rates VALUES ('erp-1', 50, 1000000, 5, 20000, 1799426485061746);


--
-- Data for Name: schedules; Type: TABLE DATA; Schema: stanchion_jobs; Owner: postgres
--

INSERT INTO stanchion_jobs.schedules VALUES ('report-1', '{"cron":"0 3 1 1 *","time_zone":"Europe/Berlin","job":{"kind":"report","queue":"reports"}}', 'key:01a2f62d-25d9-7501-8523-340342109241', '2027-01-08 16:41:25.057354+00');


--
-- Data for Name: suspects; Type: TABLE DATA; Schema: stanchion_jobs; Owner: postgres
--

INSERT INTO stanchion_jobs.suspects VALUES ('\xc96c6d5be8d08a12e7b5cdc1b207fa6b2430974c86803d8891675e76fd992c20', 1, '2027-01-08 16:41:26.368083+00');


--
-- Data for Name: uniques; Type: TABLE DATA; Schema: stanchion_jobs; Owner: postgres
--

INSERT INTO stanchion_jobs.uniques VALUES ('\xa72d8eb9a71d62418006d09c075ea79ebdd76ba52d09fe132b31ce786e61775b', '01a2f62d-2b3a-744c-8828-769b6d94a6bd');


--
-- Data for Name: buckets; Type: TABLE DATA; Schema: stanchion_limiter; Owner: postgres
--

INSERT INTO stanchion_limiter.buckets VALUES ('\x6d61696c732d3123313739393432363438353038303134333a616461', '\x00a493d6000000000100000000000000070000000000000000d8750705000000e68e71a091640600', '2027-01-08 17:50:00+00', '2027-01-08 17:41:25.096166+00');
INSERT INTO stanchion_limiter.buckets VALUES ('\x7374616e6368696f6e2e7369676e2d696e2e6e6574776f726b3a6c696e6b3a3132372e302e302e31', '\x00a3e1110000000001000000000000000a00000000000000005ed0b200000000055a72a091640600', '2027-01-08 16:50:00+00', '2027-01-08 16:41:25.148165+00');


--
-- Data for Name: histories; Type: TABLE DATA; Schema: stanchion_limiter; Owner: postgres
--

INSERT INTO stanchion_limiter.histories VALUES ('anonymous', '1799426483768864 0 1799426483768864 10000 1 200');
INSERT INTO stanchion_limiter.histories VALUES ('mails-1', '1799426485080143 0 1799426485080143 3600000000 1 7');
INSERT INTO stanchion_limiter.histories VALUES ('plan-1', '1799426485098866 0 1799426485098866 2592000000 1 1000');


--
-- Data for Name: limits; Type: TABLE DATA; Schema: stanchion_limiter; Owner: postgres
--

INSERT INTO stanchion_limiter.limits VALUES ('mails-1', 1, 3600000000, 7, 'deny', NULL, false, 1, 1, '2027-01-08 16:41:25.080143+00', 'full', NULL, true, NULL, NULL);
INSERT INTO stanchion_limiter.limits VALUES ('plan-1', 1000, 2592000000000, 1000, 'deny', NULL, false, 1, 3, '2027-01-08 16:41:25.098866+00', 'auto', NULL, true, 'month', 'Europe/Berlin');


--
-- Data for Name: migrations; Type: TABLE DATA; Schema: stanchion_limiter; Owner: postgres
--

INSERT INTO stanchion_limiter.migrations VALUES (1, 'init', '4016eb38062f3df12b31bb0856c067c293f37cc21571339267fa64eedf289610', '0.4.0', '0.3.0', '2027-01-08 16:41:23.52835+00');
INSERT INTO stanchion_limiter.migrations VALUES (2, 'quotas', '957b2fc6a7bcad8347b54f8d767b744585b1431ba361824be85002d8ce31cee0', '0.4.0', '0.3.0', '2027-01-08 16:41:23.539543+00');


--
-- Data for Name: overrides; Type: TABLE DATA; Schema: stanchion_limiter; Owner: postgres
--

INSERT INTO stanchion_limiter.overrides VALUES ('mails-1', 'vip', 2, 3600000000, 9, '2027-01-08 16:41:25.090982+00');


--
-- Data for Name: revision; Type: TABLE DATA; Schema: stanchion_limiter; Owner: postgres
--

INSERT INTO stanchion_limiter.revision VALUES (1, 3);


--
-- Data for Name: servers; Type: TABLE DATA; Schema: stanchion_limiter; Owner: postgres
--

INSERT INTO stanchion_limiter.servers VALUES ('3a27ab19-afb1-4b70-bd55-ac1de3fe0076', '1970-01-01 00:00:00+00');


--
-- Data for Name: last_backup; Type: TABLE DATA; Schema: stanchion_server; Owner: postgres
--

INSERT INTO stanchion_server.last_backup VALUES (1, 1799426486520557);


--
-- Data for Name: migrations; Type: TABLE DATA; Schema: stanchion_server; Owner: postgres
--

INSERT INTO stanchion_server.migrations VALUES (1, 'init', '186b4c0b738be4c8b1231a29b0791d2d0273e76d73387919a7c2cb01820d9f88', '0.4.0', '0.3.0', '2027-01-08 16:41:23.575702+00');


--
-- Data for Name: secret; Type: TABLE DATA; Schema: stanchion_server; Owner: postgres
--

INSERT INTO stanchion_server.secret VALUES (1, '\x7b863bc737ae8dcf4fcaf6ae1569b617b15e5ae23d2ab1ce5161afdfff3472a3');


--
-- Data for Name: daily_sales; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.daily_sales VALUES ('', 0, 20826, 5, 0, 9);
INSERT INTO stanchion_stock.daily_sales VALUES ('KIT-1', 0, 20826, 2, 0, 2);
INSERT INTO stanchion_stock.daily_sales VALUES ('LAMP-1', 0, 20826, 0, 0, 4);
INSERT INTO stanchion_stock.daily_sales VALUES ('TENT-1', 0, 20826, 3, 0, 3);


--
-- Data for Name: deleted_skus; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.deleted_skus VALUES ('01a2f62d-284d-7172-ade1-e66f1029d030', 'GONE-1', 0, 0);


--
-- Data for Name: former_skus; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.former_skus VALUES ('OLD-1', 0, 2, 'LARGE-1', 0, 0);


--
-- Data for Name: last_counts; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.last_counts VALUES ('OLD-1', 0, 'default', '2027-01-08 16:41:24.122519+00', NULL, '2027-01-08 16:41:24.122519+00');
INSERT INTO stanchion_stock.last_counts VALUES ('TENT-1', 0, 'default', '2027-01-08 16:41:24.122519+00', NULL, '2027-01-08 16:41:24.122519+00');
INSERT INTO stanchion_stock.last_counts VALUES ('LARGE-1', 0, 'default', '2027-01-08 16:41:24.178988+00', NULL, '2027-01-08 16:41:24.178988+00');
INSERT INTO stanchion_stock.last_counts VALUES ('LAMP-1', 0, 'default', '2027-01-08 16:41:24.575105+00', NULL, '2027-01-08 16:41:24.575105+00');


--
-- Data for Name: locations; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.locations VALUES ('berlin-1', 'Berlin 1', 0, NULL, true, true);


--
-- Data for Name: migrations; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.migrations VALUES (1, 'init', '81cfe2fa485621f21dccc488e9df7628004db0304377c9fbde0f2a8fc7b4e2fe', '0.4.0', '0.3.0', '2027-01-08 16:41:23.344091+00');
INSERT INTO stanchion_stock.migrations VALUES (2, 'authors', '4cada4b3f402d7c3381dc6a66cd40ec7a15598a895a7c0aa4e641e3f6c70ddb2', '0.4.0', '0.3.0', '2027-01-08 16:41:23.36221+00');
INSERT INTO stanchion_stock.migrations VALUES (3, 'safety_stock', '9c94976846686a897b44e69d724aff035364428b2bf49f57a3974e102564ecd8', '0.4.0', '0.3.0', '2027-01-08 16:41:23.364432+00');
INSERT INTO stanchion_stock.migrations VALUES (4, 'late_reports', '6179fcb62f52f67b1b3ba6535c9910b88f2d0bd11cd51ed9ae0424c8ca3644c0', '0.4.0', '0.3.0', '2027-01-08 16:41:23.367075+00');
INSERT INTO stanchion_stock.migrations VALUES (5, 'sales', '7d0f9f445582a91240dc58711f5d03a542180614ab6d119dd912d429cbcd6bba', '0.4.0', '0.3.0', '2027-01-08 16:41:23.368938+00');
INSERT INTO stanchion_stock.migrations VALUES (6, 'untallied_orders', '8fcdeab33d99f035b209855ab25d618f8fa359d0b1cd1ea8bc8b39ab4f7c0d71', '0.4.0', '0.3.0', '2027-01-08 16:41:23.376536+00');
INSERT INTO stanchion_stock.migrations VALUES (7, 'deleted_skus', '256d033afe484a26bffa7a6dbc3c8acf6b347103ae936a6530654a7ad333ed4d', '0.4.0', '0.3.0', '2027-01-08 16:41:23.383724+00');
INSERT INTO stanchion_stock.migrations VALUES (8, 'returns', '9ca454f8d2e2a694877a3a97ddcc5b8de0330fbbcfc1e62b755464113a4531ea', '0.4.0', '0.3.0', '2027-01-08 16:41:23.392144+00');
INSERT INTO stanchion_stock.migrations VALUES (9, 'ordered_lines', '5d437e067ae8e18ffffc4956691e78ec746fef35ebee52ec9ead008476818740', '0.4.0', '0.3.0', '2027-01-08 16:41:23.39914+00');


--
-- Data for Name: opening_balances; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.opening_balances VALUES ('TENT-1', 'default', 10, 0, 1, '2027-01-08 16:41:24.122519+00', 0, 0);


--
-- Data for Name: requests; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.requests VALUES ('', 'internal', '01a2f62d-294b-7343-a6cd-635ab20a989e', '\x0000000000000000000000000000000000000000000000000000000000000000', '{"changed":{"sku":"TENT-1","on_hand":10,"reserved":0,"confirmed":0,"version":4,"low_stock":2,"has_own_low_stock":false,"backorder_limit":0,"has_backorder_limit":false,"preorder":false,"counted_arrivals":0,"counted_departures":0,"restock_expected_at":null,"safety_stock":1,"has_own_safety_stock":false,"shortage_version":0,"backorders":{"on_hand":0,"reserved":0,"confirmed":0},"unsellable":{},"epoch":0,"imported_reservation":null,"elsewhere":{"berlin-1":{"on_hand":2,"reserved":0,"confirmed":0}},"default_stocked":true,"components":[],"bundle_count":0,"updated_at":"2027-01-08T16:41:24.557083Z"}}', '2027-01-09 16:41:24.557083+00');
INSERT INTO stanchion_stock.requests VALUES ('', 'internal', '01a2f62d-2970-7627-96db-ad8ac7eb5936', '\x0000000000000000000000000000000000000000000000000000000000000000', '{"changed":{"sku":"LAMP-1","on_hand":3,"reserved":0,"confirmed":0,"version":4,"low_stock":2,"has_own_low_stock":false,"backorder_limit":5,"has_backorder_limit":true,"preorder":true,"counted_arrivals":0,"counted_departures":0,"restock_expected_at":"2100-03-01T00:00:00.000000Z","safety_stock":2,"has_own_safety_stock":true,"shortage_version":0,"backorders":{"on_hand":0,"reserved":0,"confirmed":0},"unsellable":{},"epoch":0,"imported_reservation":null,"elsewhere":{},"default_stocked":true,"components":[],"bundle_count":1,"updated_at":"2027-01-08T16:41:24.593362Z"}}', '2027-01-09 16:41:24.593362+00');
INSERT INTO stanchion_stock.requests VALUES ('key:01a2f62d-25d9-7501-8523-340342109241', 'POST /v1/reservations', 'order-1', '\xdd816a8e742dd34666ac5cf1064f10f923ceb96931507abf229736433fea8752', '{"reserved":{"id":"01a2f62d-2979-739e-a56a-88a7b1070cf1","lines":[{"sku":"TENT-1","quantity":2}],"ttl_us":900000000}}', '2027-01-09 16:41:24.603077+00');
INSERT INTO stanchion_stock.requests VALUES ('', 'internal', '01a2f62d-2987-729b-bf2e-789c8a4d1bec', '\x0000000000000000000000000000000000000000000000000000000000000000', '{"updated":{"id":"01a2f62d-2979-739e-a56a-88a7b1070cf1","state":"held","version":2,"imported":false,"reference":"order-1","locations":["default"],"lines":[{"sku":"TENT-1","quantity":3,"counted":true,"backordered":0,"fulfilled":0,"returned":0,"allocations":[{"location":"default","quantity":3,"fulfilled":0}]}],"created_at":"2027-01-08T16:41:24.603077Z","expires_at":"2027-01-08T16:56:24.603077Z"}}', '2027-01-09 16:41:24.616895+00');
INSERT INTO stanchion_stock.requests VALUES ('key:01a2f62d-25d9-7501-8523-340342109241', 'POST /v1/reservations/{id}/fulfill', 'first-parcel-1', '\x15d9fe3f30bceb9639f20154092e82c98cb9d3fd671e5dce3777b548d86fbfa1', '{"updated":{"id":"01a2f62d-2979-739e-a56a-88a7b1070cf1","state":"confirmed","version":4,"held_version":2,"imported":false,"reference":"order-1","locations":["default"],"lines":[{"sku":"TENT-1","quantity":3,"counted":true,"backordered":0,"fulfilled":1,"returned":0,"allocations":[{"location":"default","quantity":3,"fulfilled":1}]}],"totals":[{"sku":"TENT-1","ordered":3,"canceled":0,"fulfilled":1,"returned":0}],"created_at":"2027-01-08T16:41:24.603077Z","expires_at":"2027-01-08T16:56:24.603077Z","confirmed_at":"2027-01-08T16:41:24.623222Z"}}', '2027-01-09 16:41:24.631556+00');


--
-- Data for Name: reservations; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.reservations VALUES ('01a2f62d-29aa-7166-9e62-a2665f372239', 'held', '[{"sku": "LARGE-1", "quantity": 1}]', '2027-01-08 16:41:24.65046+00', '2027-01-08 17:41:24.65046+00', NULL, 1, NULL, NULL, NULL, NULL, false, NULL, NULL, 0, NULL);
INSERT INTO stanchion_stock.reservations VALUES ('01a2f62d-2979-739e-a56a-88a7b1070cf1', 'confirmed', '[{"sku": "TENT-1", "quantity": 3, "fulfilled": 1}]', '2027-01-08 16:41:24.603077+00', '2027-01-08 16:56:24.603077+00', NULL, 4, 'order-1', 'default', '2027-01-08 16:41:24.623222+00', 2, false, NULL, '[{"at":1799426484,"day":20826,"demand":3,"name":["TENT-1",0],"sold":3}]', 4, '[{"sku": "TENT-1", "quantity": 3}]');
INSERT INTO stanchion_stock.reservations VALUES ('01a2f62d-299e-7759-a2bc-8cbc2e7cfb6b', 'confirmed', '[{"sku": "KIT-1", "quantity": 2, "components": [{"sku": "LAMP-1", "quantity": 4, "allocations": [{"location": "default", "quantity": 3, "fulfilled": 0}], "backordered": 1}], "allocations": [], "backordered": 1}]', '2027-01-08 16:41:24.639736+00', '2027-01-08 16:56:24.639736+00', NULL, 2, NULL, NULL, '2027-01-08 16:41:24.646127+00', 1, false, NULL, '[{"at":1799426484,"day":20826,"demand":2,"name":["KIT-1",0],"sold":2},{"at":1799426484,"day":20826,"demand":4,"name":["LAMP-1",0]}]', 2, '[{"sku": "KIT-1", "quantity": 2}]');


--
-- Data for Name: sales_settings; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.sales_settings VALUES (1, 'Europe/Berlin', NULL);


--
-- Data for Name: settings; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.settings VALUES (1, 2, 1, true, '2027-01-08 16:42:24.519552+00', 1);


--
-- Data for Name: stock; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.stock VALUES ('LARGE-1', 3, 1, 4, 2, '2027-01-08 16:41:24.65046+00', 0, 0, 0, true, NULL, NULL, false, 0, false, NULL, 0, NULL, 1, false, false, 0, 0, NULL);
INSERT INTO stanchion_stock.stock VALUES ('TENT-1', 9, 2, 8, 2, '2027-01-08 16:41:24.631556+00', 0, 0, 0, true, '{"berlin-1": {"on_hand": 2, "reserved": 0, "confirmed": 0}}', NULL, false, 2, false, NULL, 0, NULL, 1, false, false, 0, 0, NULL);
INSERT INTO stanchion_stock.stock VALUES ('KIT-1', 0, 0, 1, 0, '2027-01-08 16:41:24.220192+00', 0, 0, 0, false, NULL, '[{"sku": "LAMP-1", "quantity": 2}]', false, 0, false, NULL, 0, NULL, 0, false, false, 0, 0, NULL);
INSERT INTO stanchion_stock.stock VALUES ('GONE-1', 0, 0, 2, 2, '2027-01-08 16:41:24.526823+00', 0, 0, 0, false, NULL, NULL, false, 0, false, NULL, 1, NULL, 1, false, false, 0, 0, NULL);
INSERT INTO stanchion_stock.stock VALUES ('LAMP-1', 3, 4, 8, 2, '2027-01-08 16:41:24.646127+00', 5, 0, 1, true, '{"": {"on_hand": 0, "reserved": 1, "confirmed": 1}}', NULL, false, 4, true, NULL, 0, NULL, 2, true, true, 0, 0, '2100-03-01 00:00:00+00');
INSERT INTO stanchion_stock.stock VALUES ('OLD-1', 0, 0, 3, 2, '2027-01-08 16:41:24.526823+00', 0, 0, 0, false, NULL, NULL, false, 0, false, NULL, 2, NULL, 1, false, false, 0, 0, NULL);


--
-- Data for Name: stock_movements; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.stock_movements VALUES ('OLD-1', 1, 'counted', 2, 0, NULL, 'count', '2027-01-08 16:41:24.122519+00', NULL, 0, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 't', NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('OLD-1', 2, 'renamed', -2, 0, NULL, 'the SKU is now LARGE-1', '2027-01-08 16:41:24.175369+00', NULL, 0, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 't', NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('LARGE-1', 1, 'renamed', 2, 0, NULL, 'the SKU was OLD-1', '2027-01-08 16:41:24.175369+00', NULL, 0, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 't', NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('LARGE-1', 2, 'counted', 1, 0, NULL, 'count', '2027-01-08 16:41:24.178988+00', NULL, 0, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 't', NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('LAMP-1', 1, 'configured', 0, 0, NULL, 'added to the bundle KIT-1', '2027-01-08 16:41:24.220192+00', NULL, 0, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 't', NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('KIT-1', 1, 'configured', 0, 0, NULL, 'the components were set', '2027-01-08 16:41:24.220192+00', NULL, 0, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 't', NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('GONE-1', 1, 'adjusted', 0, 0, NULL, 'the product was deleted', '2027-01-08 16:41:24.312338+00', NULL, 0, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 't', NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('GONE-1', 2, 'configured', 0, 0, NULL, 'low-stock threshold 2, backorder limit 0, safety stock 1', '2027-01-08 16:41:24.526823+00', NULL, 0, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('LAMP-1', 2, 'configured', 0, 0, NULL, 'low-stock threshold 2, backorder limit 0, safety stock 1', '2027-01-08 16:41:24.526823+00', NULL, 0, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('LARGE-1', 3, 'configured', 0, 0, NULL, 'low-stock threshold 2, backorder limit 0, safety stock 1', '2027-01-08 16:41:24.526823+00', NULL, 0, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('OLD-1', 3, 'configured', 0, 0, NULL, 'low-stock threshold 2, backorder limit 0, safety stock 1', '2027-01-08 16:41:24.526823+00', NULL, 0, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('TENT-1', 2, 'configured', 0, 0, NULL, 'low-stock threshold 2, backorder limit 0, safety stock 1', '2027-01-08 16:41:24.526823+00', NULL, 0, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('TENT-1', 3, 'transferred', -2, 0, NULL, NULL, '2027-01-08 16:41:24.557083+00', NULL, 0, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 't', NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('TENT-1', 4, 'transferred', 2, 0, NULL, NULL, '2027-01-08 16:41:24.557083+00', 'berlin-1', 0, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 't', NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('LAMP-1', 3, 'counted', 3, 0, NULL, 'count', '2027-01-08 16:41:24.575105+00', NULL, 0, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 't', NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('LAMP-1', 4, 'configured', 0, 0, NULL, 'low-stock threshold 2, backorder limit 5, safety stock 2, preorder on, restock expected at 2100-03-01T00:00:00.000000Z', '2027-01-08 16:41:24.593362+00', NULL, 0, 5, 'key:01a2f62d-25d9-7501-8523-340342109241', 't', NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('TENT-1', 5, 'reserved', 0, 2, '01a2f62d-2979-739e-a56a-88a7b1070cf1', NULL, '2027-01-08 16:41:24.603077+00', NULL, 0, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('TENT-1', 6, 'amended', 0, 1, '01a2f62d-2979-739e-a56a-88a7b1070cf1', NULL, '2027-01-08 16:41:24.616895+00', NULL, 0, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('TENT-1', 7, 'confirmed', 0, 0, '01a2f62d-2979-739e-a56a-88a7b1070cf1', NULL, '2027-01-08 16:41:24.623222+00', NULL, 3, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('TENT-1', 8, 'fulfilled', -1, -1, '01a2f62d-2979-739e-a56a-88a7b1070cf1', NULL, '2027-01-08 16:41:24.631556+00', NULL, -1, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 't', NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('LAMP-1', 5, 'reserved', 0, 1, '01a2f62d-299e-7759-a2bc-8cbc2e7cfb6b', NULL, '2027-01-08 16:41:24.639736+00', '', 0, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('LAMP-1', 6, 'reserved', 0, 3, '01a2f62d-299e-7759-a2bc-8cbc2e7cfb6b', NULL, '2027-01-08 16:41:24.639736+00', NULL, 0, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('LAMP-1', 7, 'confirmed', 0, 0, '01a2f62d-299e-7759-a2bc-8cbc2e7cfb6b', NULL, '2027-01-08 16:41:24.646127+00', NULL, 3, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('LAMP-1', 8, 'confirmed', 0, 0, '01a2f62d-299e-7759-a2bc-8cbc2e7cfb6b', NULL, '2027-01-08 16:41:24.646127+00', '', 1, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_stock.stock_movements VALUES ('LARGE-1', 4, 'reserved', 0, 1, '01a2f62d-29aa-7166-9e62-a2665f372239', NULL, '2027-01-08 16:41:24.65046+00', NULL, 0, NULL, NULL, NULL, NULL, NULL);


--
-- Data for Name: times_on_sale; Type: TABLE DATA; Schema: stanchion_stock; Owner: postgres
--

INSERT INTO stanchion_stock.times_on_sale VALUES ('TENT-1', 0, 'TENT-1', 1, NULL, '{}', 0, NULL);


--
-- Data for Name: collection_pauses; Type: TABLE DATA; Schema: stanchion_store; Owner: postgres
--

INSERT INTO stanchion_store.collection_pauses VALUES ('09747391-172c-4903-9009-a08470d9bb73', '2027-01-08 16:51:26.444758+00');


--
-- Data for Name: feed; Type: TABLE DATA; Schema: stanchion_store; Owner: postgres
--

INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (1, '806', 'key', '01a2f62d-25d9-7501-8523-340342109241', 1, 'created', '2027-01-08 16:41:23.678254+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (2, '815', 'cache', '00000000-0000-0000-0000-000000000000', 0, 'updated', '2027-01-08 16:41:24.040503+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (3, '817', 'category', 'sale-1', 1799426484053779, 'created', '2027-01-08 16:41:24.058336+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (4, '825', 'category', 'camping-1', 1799426484095042, 'created', '2027-01-08 16:41:24.10054+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (5, '827', 'product', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 1, 'created', '2027-01-08 16:41:24.121443+00', '{"slug":"old-tent-1"}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (6, '827', 'stock', 'OLD-1', 1, 'created', '2027-01-08 16:41:24.129281+00', 'available');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (7, '827', 'stock', 'TENT-1', 1, 'created', '2027-01-08 16:41:24.129291+00', 'available');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (8, '831', 'product', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 2, 'updated', '2027-01-08 16:41:24.158802+00', '{"slug":"tent-1","former_slug":"old-tent-1","is_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (9, '834', 'product', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 3, 'updated', '2027-01-08 16:41:24.173857+00', '{"slug":"tent-1","is_public":true,"was_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (10, '834', 'stock', 'LARGE-1', 1, 'created', '2027-01-08 16:41:24.1782+00', 'available');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (11, '834', 'stock', 'OLD-1', 2, 'updated', '2027-01-08 16:41:24.178211+00', 'out');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (12, '834', 'stock', 'LARGE-1', 2, 'updated', '2027-01-08 16:41:24.181517+00', 'available');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (13, '838', 'product', '01a2f62d-27e3-71fe-a293-cd7273111580', 1, 'created', '2027-01-08 16:41:24.20255+00', '{"slug":"lamp-1","is_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (14, '840', 'product', '01a2f62d-27ef-75df-845f-454b57bdaff4', 1, 'created', '2027-01-08 16:41:24.217173+00', '{"slug":"kit-1","is_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (15, '840', 'stock', 'KIT-1', 1, 'created', '2027-01-08 16:41:24.224502+00', 'bundle');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (16, '844', 'synonyms', 'all', 1, 'updated', '2027-01-08 16:41:24.237646+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (17, '846', 'market', 'ch-1', 1, 'updated', '2027-01-08 16:41:24.244655+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (18, '848', 'market', 'ch-1', 2, 'updated', '2027-01-08 16:41:24.256576+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (19, '850', 'product', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 4, 'updated', '2027-01-08 16:41:24.267459+00', '{"slug":"tent-1","is_public":true,"was_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (20, '852', 'product', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 5, 'updated', '2027-01-08 16:41:24.274902+00', '{"slug":"tent-1","is_public":true,"was_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (21, '854', 'locale', 'fr-001', 1, 'updated', '2027-01-08 16:41:24.279579+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (22, '856', 'product', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 6, 'updated', '2027-01-08 16:41:24.286804+00', '{"slug":"tent-1","is_public":true,"was_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (23, '858', 'category', 'camping-1', 1799426484291719, 'updated', '2027-01-08 16:41:24.295578+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (24, '860', 'synonyms', 'fr-001', 1, 'updated', '2027-01-08 16:41:24.300053+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (25, '862', 'product', '01a2f62d-284d-7172-ade1-e66e813cb30f', 1, 'created', '2027-01-08 16:41:24.304354+00', '{"slug":"gone"}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (26, '864', 'product', '01a2f62d-284d-7172-ade1-e66e813cb30f', 2, 'deleted', '2027-01-08 16:41:24.311799+00', '{"slug":"gone"}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (27, '870', 'product', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 7, 'updated', '2027-01-08 16:41:24.33441+00', '{"slug":"tent-1","is_public":true,"was_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (28, '878', 'product', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 8, 'updated', '2027-01-08 16:41:24.366468+00', '{"slug":"tent-1","is_public":true,"was_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (29, '886', 'product', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 9, 'updated', '2027-01-08 16:41:24.421619+00', '{"slug":"tent-1","is_public":true,"was_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (30, '891', 'product', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 10, 'updated', '2027-01-08 16:41:24.461774+00', '{"slug":"tent-1","is_public":true,"was_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (31, '891', 'image', '01a2f62d-28bf-72e5-9852-d17281cdd20e', 10, 'updated', '2027-01-08 16:41:24.46202+00', 'ready');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (32, '894', 'product', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 11, 'updated', '2027-01-08 16:41:24.480336+00', '{"slug":"tent-1","is_public":true,"was_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (33, '894', 'image', '01a2f62d-28bf-72e5-9852-d17281cdd20e', 11, 'updated', '2027-01-08 16:41:24.481043+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (34, '902', 'stock', 'LARGE-1', 3, 'updated', '2027-01-08 16:41:24.53028+00', 'low');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (35, '900', 'product', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 12, 'updated', '2027-01-08 16:41:24.532492+00', '{"slug":"tent-1","is_public":true,"was_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (36, '900', 'image', '01a2f62d-28bf-72e5-9852-d17281cdd20e', 12, 'updated', '2027-01-08 16:41:24.533306+00', 'ready');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (37, '909', 'stock', 'TENT-1', 4, 'updated', '2027-01-08 16:41:24.562719+00', 'available');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (38, '911', 'stock', 'LAMP-1', 3, 'updated', '2027-01-08 16:41:24.582288+00', 'low');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (39, '915', 'stock', 'LAMP-1', 4, 'updated', '2027-01-08 16:41:24.59644+00', 'available');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (40, '919', 'order', '01a2f62d-2979-739e-a56a-88a7b1070cf1', 3, 'created', '2027-01-08 16:41:24.62507+00', 'confirmed');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (41, '920', 'order', '01a2f62d-2979-739e-a56a-88a7b1070cf1', 4, 'updated', '2027-01-08 16:41:24.634836+00', 'fulfilled');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (42, '922', 'stock', 'LAMP-1', 6, 'updated', '2027-01-08 16:41:24.64137+00', 'backorder');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (43, '924', 'order', '01a2f62d-299e-7759-a2bc-8cbc2e7cfb6b', 2, 'created', '2027-01-08 16:41:24.647757+00', 'confirmed');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (44, '928', 'quantity', 'GONE-1', 1799426484957151, 'updated', '2027-01-08 16:41:24.961624+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (45, '928', 'quantity', 'KIT-1', 1799426484957151, 'updated', '2027-01-08 16:41:24.961641+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (46, '928', 'quantity', 'LAMP-1', 1799426484957151, 'updated', '2027-01-08 16:41:24.961644+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (47, '928', 'quantity', 'LARGE-1', 1799426484957151, 'updated', '2027-01-08 16:41:24.961647+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (48, '928', 'quantity', 'OLD-1', 1799426484957151, 'updated', '2027-01-08 16:41:24.961649+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (49, '928', 'quantity', 'TENT-1', 1799426484957151, 'updated', '2027-01-08 16:41:24.961652+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (50, '944', 'job', '01a2f62d-2b2d-7475-bad9-06633e8ed14c', 1, 'updated', '2027-01-08 16:41:25.046393+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (51, '957', 'limit', 'mails-1', 1, 'created', '2027-01-08 16:41:25.08457+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (52, '960', 'limit', 'mails-1', 2, 'updated', '2027-01-08 16:41:25.091474+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (53, '963', 'limit', 'plan-1', 3, 'created', '2027-01-08 16:41:25.101998+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (54, '966', 'key', '01a2f62d-2b75-747d-be99-50b001cc252b', 1, 'created', '2027-01-08 16:41:25.111303+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (55, '968', 'key', '01a2f62d-2b7a-75d2-8667-e4394f256a4e', 1, 'created', '2027-01-08 16:41:25.116302+00', NULL);
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (56, '984', 'product', '01a2f62d-278a-73ad-914d-f3f262afbbcb', 13, 'updated', '2027-01-08 16:41:25.243364+00', '{"slug":"tent-1","is_public":true,"was_public":true}');
INSERT INTO stanchion_store.feed OVERRIDING SYSTEM VALUE VALUES (57, '996', 'category', 'camping-1', 1799426486206291, 'updated', '2027-01-08 16:41:26.21022+00', 'same_breadcrumbs');


--
-- Data for Name: feed_pending; Type: TABLE DATA; Schema: stanchion_store; Owner: postgres
--

INSERT INTO stanchion_store.feed_pending OVERRIDING SYSTEM VALUE VALUES (22, '["TENT-1"]', '2027-01-08 16:41:26.454804+00');


--
-- Data for Name: feed_pruned; Type: TABLE DATA; Schema: stanchion_store; Owner: postgres
--

INSERT INTO stanchion_store.feed_pruned VALUES (true, '3', '3', 0);


--
-- Data for Name: heartbeats; Type: TABLE DATA; Schema: stanchion_store; Owner: postgres
--

INSERT INTO stanchion_store.heartbeats VALUES ('search', '2027-01-08 16:41:34.150887+00');


--
-- Data for Name: idempotency; Type: TABLE DATA; Schema: stanchion_store; Owner: postgres
--

INSERT INTO stanchion_store.idempotency VALUES ('stanchion', 'periodic task', 'popularity', '\x0000000000000000000000000000000000000000000000000000000000000000', 202, '{}', '\x', '2027-01-08 16:51:24.00046+00');
INSERT INTO stanchion_store.idempotency VALUES ('key:01a2f62d-25d9-7501-8523-340342109241', 'POST /v1/products', 'tent-1', '\x1afe7057bb7da2dbc99783ddcde0c9ea7a721df8f8d6c0d1127c982cced4e442', 201, '{"cache-control":"private, no-cache","content-type":"application/json","etag":"\"12882f28d344abf1.1.66491a062847f.6fdacfc49fafeb0\"","location":"/v1/products/01a2f62d-278a-73ad-914d-f3f262afbbcb"}', '\x7b226964223a2230316132663632642d323738612d373361642d393134642d663366323632616662626362222c22736c7567223a226f6c642d74656e742d31222c226e616d65223a2254656e742066c3bc72207a776569222c22737461747573223a226472616674222c2263617465676f72696573223a5b2263616d70696e672d31225d2c226f7074696f6e73223a5b7b226e616d65223a2253697a65222c2276616c756573223a5b22536d616c6c222c224c61726765225d7d5d2c2261747472696275746573223a7b22636f6c6f72223a226d6f7373227d2c22707269766174655f61747472696275746573223a7b22737570706c696572223a224e6f7264227d2c2276657273696f6e223a312c22637265617465645f6174223a22323032372d30312d30385431363a34313a32342e3131303436335a222c22757064617465645f6174223a22323032372d30312d30385431363a34313a32342e3131303436335a222c226465736372697074696f6e223a22222c22696d61676573223a5b5d2c2276617269616e7473223a5b7b226964223a2230316132663632642d323738612d373361642d393134642d663366326164646635623866222c2270726f647563745f6964223a2230316132663632642d323738612d373361642d393134642d663366323632616662626362222c22736b75223a2254454e542d31222c226f7074696f6e73223a7b2253697a65223a22536d616c6c227d2c22706f736974696f6e223a312c22656e61626c6564223a747275652c22726567756c61725f7072696365223a31333930302c2273616c65223a7b227072696365223a31323930302c227374617274735f6174223a22323032302d30312d30315430303a30303a30302e3030303030305a222c22656e64735f6174223a22323130302d30312d30315430303a30303a30302e3030303030305a227d2c227072696365223a7b22616d6f756e74223a31323930302c22646563696d616c223a223132392e3030222c2263757272656e6379223a22455552222c22636f6d706172655f6174223a7b22616d6f756e74223a31333930302c22646563696d616c223a223133392e3030227d7d2c22636f7374223a373130302c22747261636b5f73746f636b223a747275652c22696d6167655f696473223a5b5d2c2261747472696275746573223a7b7d2c2276657273696f6e223a317d2c7b226964223a2230316132663632642d323738612d373361642d393134642d663366333233643861633833222c2270726f647563745f6964223a2230316132663632642d323738612d373361642d393134642d663366323632616662626362222c22736b75223a224f4c442d31222c226f7074696f6e73223a7b2253697a65223a224c61726765227d2c22706f736974696f6e223a322c22656e61626c6564223a747275652c22726567756c61725f7072696365223a31393930302c227072696365223a7b22616d6f756e74223a31393930302c22646563696d616c223a223139392e3030222c2263757272656e6379223a22455552227d2c22747261636b5f73746f636b223a747275652c22696d6167655f696473223a5b5d2c2261747472696275746573223a7b7d2c2276657273696f6e223a317d5d7d', '2027-01-09 16:41:24.106875+00');


--
-- Data for Name: instance; Type: TABLE DATA; Schema: stanchion_store; Owner: postgres
--

INSERT INTO stanchion_store.instance VALUES (true, '01a2f62d-25ce-72f0-95b7-42c431d7cc86', '\xe924b775654a17703423edf5ee3d96824f8352deb79f1d08753f19cc93339ac2', '804', 7728477893542068479);


--
-- Data for Name: migrations; Type: TABLE DATA; Schema: stanchion_store; Owner: postgres
--

INSERT INTO stanchion_store.migrations VALUES (1, 'init', '45dd01902f9b5605619d8b452aa168f21e21cd7f8662a9b01701a8dbca26df99', '0.4.0', '0.3.0', '2027-01-08 16:41:23.174912+00');
INSERT INTO stanchion_store.migrations VALUES (2, 'pending', '24ae8ccb090b95af491331cd33e3b1e7d09f747fa8ad7c417a1e9579684d204b', '0.4.0', '0.3.0', '2027-01-08 16:41:23.194608+00');


--
-- Data for Name: object_references; Type: TABLE DATA; Schema: stanchion_store; Owner: postgres
--

INSERT INTO stanchion_store.object_references VALUES ('01a2f62d-28bf-72e5-9852-d17281cdd20e', 'o-f8c0ecdfabf2688e37f0836addfde43fc975f23e1fddeee6190717112dbc51a7');
INSERT INTO stanchion_store.object_references VALUES ('01a2f62d-28bf-72e5-9852-d17281cdd20e', 'r-1c713f6c4e2615f07cd6c3805f71d956255b9e53c3b03bd2912b5459554b35b6.jpg');
INSERT INTO stanchion_store.object_references VALUES ('01a2f62d-28bf-72e5-9852-d17281cdd20e', 'r-ea192c99190cd8a80fe119283c999dcee3b9a011cd78c486348c3a798d67629d.webp');
INSERT INTO stanchion_store.object_references VALUES ('01a2f62d-2bf8-70f1-b252-b58c2a660b5f', 'o-87053a87474975cc8460d4fedda0d6ce6d6194132b4db9f871d39bbb0c8b8057');


--
-- Data for Name: objects; Type: TABLE DATA; Schema: stanchion_store; Owner: postgres
--

INSERT INTO stanchion_store.objects VALUES ('o-f8c0ecdfabf2688e37f0836addfde43fc975f23e1fddeee6190717112dbc51a7', NULL, NULL);
INSERT INTO stanchion_store.objects VALUES ('r-1c713f6c4e2615f07cd6c3805f71d956255b9e53c3b03bd2912b5459554b35b6.jpg', NULL, NULL);
INSERT INTO stanchion_store.objects VALUES ('r-ea192c99190cd8a80fe119283c999dcee3b9a011cd78c486348c3a798d67629d.webp', NULL, NULL);
INSERT INTO stanchion_store.objects VALUES ('o-87053a87474975cc8460d4fedda0d6ce6d6194132b4db9f871d39bbb0c8b8057', NULL, NULL);


--
-- Data for Name: timelines; Type: TABLE DATA; Schema: stanchion_store; Owner: postgres
--

INSERT INTO stanchion_store.timelines VALUES ('00000002', '00000001');


--
-- Data for Name: audit_log; Type: TABLE DATA; Schema: stanchion_web; Owner: postgres
--

INSERT INTO stanchion_web.audit_log VALUES (1799426483677495, '2027-01-08 16:41:23.677498+00', 'key.created', 'command-line', NULL, NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '{"scopes":["catalog:read","catalog:write","stock:read","stock:write","jobs:read","jobs:enqueue","jobs:work","jobs:admin","limits:check","limits:admin","changes:read","webhooks:admin","metrics:read","telemetry:write","telemetry:peer","ops"]}');
INSERT INTO stanchion_web.audit_log VALUES (1799426484067859, '2027-01-08 16:41:24.067863+00', 'webhook.created', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '127.0.0.1', 'webhook:erp-1', 'erp-1', '{"header_names":[],"origin":"http://127.0.0.1:40263","types":["category.created","category.updated","category.deleted","image.ready","image.failed","image.deleted","feed.gap"],"window":8}');
INSERT INTO stanchion_web.audit_log VALUES (1799426484246550, '2027-01-08 16:41:24.246553+00', 'market.created', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '127.0.0.1', 'market:ch-1', 'ch-1', '{"currency":"CHF","follows_sales":true,"rate":"0.9","rounding":{"ending":90,"step":100},"status":"public"}');
INSERT INTO stanchion_web.audit_log VALUES (1799426484257636, '2027-01-08 16:41:24.257639+00', 'market.updated', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '127.0.0.1', 'market:ch-1', 'ch-1', '{"rate":"0.94"}');
INSERT INTO stanchion_web.audit_log VALUES (1799426484965771, '2027-01-08 16:41:24.488697+00', 'switch.set', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '127.0.0.1', 'switch:queue.renditions', 'queue.renditions', '{"enabled":false}');
INSERT INTO stanchion_web.audit_log VALUES (1799426485085160, '2027-01-08 16:41:25.085164+00', 'limit.created', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '127.0.0.1', 'limit:mails-1', 'mails-1', '{"burst":7,"durable":true,"initial":"full","rate":{"period_seconds":3600,"tokens":1}}');
INSERT INTO stanchion_web.audit_log VALUES (1799426485092074, '2027-01-08 16:41:25.092077+00', 'limit.override_set', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '127.0.0.1', 'limit:mails-1', 'mails-1', '{"burst":9,"key_sha256":"f9505a739a8fb8e851942c3f973d4bbb2d4c4743a6b633090abf2f2be035d572","rate":{"period_seconds":3600,"tokens":2}}');
INSERT INTO stanchion_web.audit_log VALUES (1799426485102481, '2027-01-08 16:41:25.102484+00', 'limit.created', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '127.0.0.1', 'limit:plan-1', 'plan-1', '{"burst":1000,"quota":{"period":"month","time_zone":"Europe/Berlin"}}');
INSERT INTO stanchion_web.audit_log VALUES (1799426485111033, '2027-01-08 16:41:25.111036+00', 'key.created', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '127.0.0.1', 'key:01a2f62d-2b75-747d-be99-50b001cc252b', 'mailer-1', '{"limits":["mails-1"],"scopes":["limits:check"]}');
INSERT INTO stanchion_web.audit_log VALUES (1799426485116013, '2027-01-08 16:41:25.116016+00', 'key.created', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '127.0.0.1', 'key:01a2f62d-2b7a-75d2-8667-e4394f256a4e', 'till-1', '{"scopes":["stock:read"]}');
INSERT INTO stanchion_web.audit_log VALUES (1799426485125557, '2027-01-08 16:41:25.12556+00', 'person.invited', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '127.0.0.1', 'person:01a2f62d-2b81-72ca-8c21-88516493d27d', 'Wes', '{"email":"wes-1@shop.example","role":"warehouse"}');
INSERT INTO stanchion_web.audit_log VALUES (1799426485132684, '2027-01-08 16:41:25.132686+00', 'person.link_created', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '127.0.0.1', 'person:01a2f62d-2b81-72ca-8c21-88516493d27d', 'Wes', '{"email":"wes-1@shop.example","role":"warehouse"}');
INSERT INTO stanchion_web.audit_log VALUES (1799426485138228, '2027-01-08 16:41:25.13823+00', 'person.invited', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '127.0.0.1', 'person:01a2f62d-2b8f-75c7-b768-b6cd8e487df3', 'Ed', '{"email":"ed-1@shop.example","role":"editor"}');
INSERT INTO stanchion_web.audit_log VALUES (1799426485211158, '2027-01-08 16:41:25.211164+00', 'person.password_changed', 'person:01a2f62d-2b8f-75c7-b768-b6cd8e487df3', 'Ed', '127.0.0.1', 'person:01a2f62d-2b8f-75c7-b768-b6cd8e487df3', 'Ed', '{"email":"ed-1@shop.example"}');
INSERT INTO stanchion_web.audit_log VALUES (1799426485211601, '2027-01-08 16:41:25.211603+00', 'session.started', 'person:01a2f62d-2b8f-75c7-b768-b6cd8e487df3', 'Ed', '127.0.0.1', 'person:01a2f62d-2b8f-75c7-b768-b6cd8e487df3', 'Ed', '{"email":"ed-1@shop.example","method":"link"}');
INSERT INTO stanchion_web.audit_log VALUES (1799426486192793, '2027-01-08 16:41:26.192798+00', 'webhook.resumed', 'key:01a2f62d-25d9-7501-8523-340342109241', 't', '127.0.0.1', 'webhook:erp-1', 'erp-1', '{}');


--
-- Data for Name: keys; Type: TABLE DATA; Schema: stanchion_web; Owner: postgres
--

INSERT INTO stanchion_web.keys VALUES ('01a2f62d-25d9-7501-8523-340342109241', 't', '\x2253939a49a4605d5b9e030af534e01397e83a8c0fae8d4604a6884c9fb8e9df', '{catalog:read,catalog:write,stock:read,stock:write,jobs:read,jobs:enqueue,jobs:work,jobs:admin,limits:check,limits:admin,changes:read,webhooks:admin,metrics:read,telemetry:write,telemetry:peer,ops}', NULL, '2027-01-08 16:41:23.673855+00', NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_web.keys VALUES ('01a2f62d-2b75-747d-be99-50b001cc252b', 'mailer-1', '\x36ce6f8234f57606b2041857b1d524ac3271c056900c4df01f9142d3b6aafb72', '{limits:check}', NULL, '2027-01-08 16:41:25.106243+00', NULL, NULL, '01a2f62d-25d9-7501-8523-340342109241', NULL, NULL, 'mails-1', NULL);
INSERT INTO stanchion_web.keys VALUES ('01a2f62d-2b7a-75d2-8667-e4394f256a4e', 'till-1', '\x4e3877cd1e579b27d63a38831c2f67e62a9673200ceaf0b5743e4766269c3df5', '{stock:read}', NULL, '2027-01-08 16:41:25.113834+00', NULL, NULL, '01a2f62d-25d9-7501-8523-340342109241', NULL, NULL, NULL, NULL);


--
-- Data for Name: migrations; Type: TABLE DATA; Schema: stanchion_web; Owner: postgres
--

INSERT INTO stanchion_web.migrations VALUES (1, 'init', 'e66bf3d2db9c4422ed00c3a0342236957f66e8bed41219da7e66352adec957dd', '0.4.0', '0.3.0', '2027-01-08 16:41:23.197693+00');
INSERT INTO stanchion_web.migrations VALUES (2, 'people', '2d721c4055d04e7c40dc219ecbbe2a2eb3d4d326c3b601dbca0d68154cd4ee6a', '0.4.0', '0.3.0', '2027-01-08 16:41:23.202466+00');
INSERT INTO stanchion_web.migrations VALUES (3, 'keys_by_person', '4f77a1337702e890c652a4f7942a4ebcf41a5bdc46fd5e27af7954cddecac6d6', '0.4.0', '0.3.0', '2027-01-08 16:41:23.21418+00');
INSERT INTO stanchion_web.migrations VALUES (4, 'key_restrictions', 'f9041c676a3607ca327f919cf20e4754099972502220b8b52aa6427b5fd95319', '0.4.0', '0.3.0', '2027-01-08 16:41:23.22299+00');
INSERT INTO stanchion_web.migrations VALUES (5, 'session_origins', '0edde84d95ed2c5d1c56c723c427688c06d2614d4a45a1eac7889e1623123137', '0.4.0', '0.3.0', '2027-01-08 16:41:23.227072+00');
INSERT INTO stanchion_web.migrations VALUES (6, 'audit_log', 'cb3e0236f7b567d43d481031a80fe1ad1a172181ae803ca68b1757aeee66bb31', '0.4.0', '0.3.0', '2027-01-08 16:41:23.228895+00');
INSERT INTO stanchion_web.migrations VALUES (7, 'provider_accounts', '4ee68e89a2060b334a9869cd543be379e99a86efe39caa0029374efa5a8f7f78', '0.4.0', '0.3.0', '2027-01-08 16:41:23.232824+00');
INSERT INTO stanchion_web.migrations VALUES (8, 'people_by_account', '30b78f42e30ee697d8bf0d1c8cb36ad2092001c656ad2937d96c7c795ccb6cd0', '0.4.0', '0.3.0', '2027-01-08 16:41:23.237894+00');
INSERT INTO stanchion_web.migrations VALUES (9, 'account_emails', '11988dea13824f42c2f7e1b3f735197534bc4771cd75a78521d48cddf9ec64fc', '0.4.0', '0.3.0', '2027-01-08 16:41:23.244645+00');


--
-- Data for Name: password_links; Type: TABLE DATA; Schema: stanchion_web; Owner: postgres
--

INSERT INTO stanchion_web.password_links VALUES ('01a2f62d-2b81-72ca-8c21-88516493d27d', '\x487d8a1e37d911b7ac8926b69c6228d8a14ff97a1f0cec809ae0d6880a3f2f83', '01a2f62d-25d9-7501-8523-340342109241', '2027-01-09 16:41:25.12799+00', false);


--
-- Data for Name: people; Type: TABLE DATA; Schema: stanchion_web; Owner: postgres
--

INSERT INTO stanchion_web.people VALUES ('01a2f62d-2b81-72ca-8c21-88516493d27d', 'Wes', 'wes-1@shop.example', 'warehouse', NULL, NULL, '2027-01-08 16:41:25.118219+00', 'key:01a2f62d-25d9-7501-8523-340342109241', NULL, 'key:01a2f62d-25d9-7501-8523-340342109241', NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO stanchion_web.people VALUES ('01a2f62d-2b8f-75c7-b768-b6cd8e487df3', 'Ed', 'ed-1@shop.example', 'editor', NULL, '$argon2id$v=19$m=19456,t=2,p=1$70FELz5Joq2bNkEUZatANw$S+002Df2PHVHB93B2kSM/oLlpt5cA3PT7OYHnPBqQVg', '2027-01-08 16:41:25.134602+00', 'key:01a2f62d-25d9-7501-8523-340342109241', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);


--
-- Data for Name: sessions; Type: TABLE DATA; Schema: stanchion_web; Owner: postgres
--

INSERT INTO stanchion_web.sessions VALUES ('9f3e157f-187e-d8b9-aaa1-711de3a13df9', '01a2f62d-2b8f-75c7-b768-b6cd8e487df3', '\x00bd95e0fcf1cb3dd82f80e652c9067f3f20d96a3e735cebe55b2c4d080eb3d0', '2027-01-08 16:41:25.206916+00', '2027-01-08 18:41:25.206916+00', '127.0.0.1', NULL, NULL);


--
-- Name: barrier; Type: SEQUENCE SET; Schema: stanchion_store; Owner: postgres
--

SELECT pg_catalog.setval('stanchion_store.barrier', 1, false);


--
-- Name: feed_pending_id_seq; Type: SEQUENCE SET; Schema: stanchion_store; Owner: postgres
--

SELECT pg_catalog.setval('stanchion_store.feed_pending_id_seq', 22, true);


--
-- Name: feed_seq_seq; Type: SEQUENCE SET; Schema: stanchion_store; Owner: postgres
--

SELECT pg_catalog.setval('stanchion_store.feed_seq_seq', 57, true);


--
-- Name: action_keys action_keys_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.action_keys
    ADD CONSTRAINT action_keys_pkey PRIMARY KEY (author_id, action_key);


--
-- Name: actions actions_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.actions
    ADD CONSTRAINT actions_pkey PRIMARY KEY (id);


--
-- Name: categories categories_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.categories
    ADD CONSTRAINT categories_pkey PRIMARY KEY (key);


--
-- Name: changes changes_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.changes
    ADD CONSTRAINT changes_pkey PRIMARY KEY (action_id, product_id, version);


--
-- Name: deleted_images deleted_images_image_id_key; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.deleted_images
    ADD CONSTRAINT deleted_images_image_id_key UNIQUE (image_id);


--
-- Name: deleted_images deleted_images_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.deleted_images
    ADD CONSTRAINT deleted_images_pkey PRIMARY KEY (id);


--
-- Name: former_market_entries former_market_entries_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.former_market_entries
    ADD CONSTRAINT former_market_entries_pkey PRIMARY KEY (variant_id, replaced_at, market);


--
-- Name: former_markets former_markets_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.former_markets
    ADD CONSTRAINT former_markets_pkey PRIMARY KEY (key, version);


--
-- Name: former_prices former_prices_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.former_prices
    ADD CONSTRAINT former_prices_pkey PRIMARY KEY (variant_id, replaced_at);


--
-- Name: former_slugs former_slugs_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.former_slugs
    ADD CONSTRAINT former_slugs_pkey PRIMARY KEY (slug);


--
-- Name: image_lists image_lists_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.image_lists
    ADD CONSTRAINT image_lists_pkey PRIMARY KEY (product_id);


--
-- Name: images images_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.images
    ADD CONSTRAINT images_pkey PRIMARY KEY (id);


--
-- Name: images images_product_id_content_hash_key; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.images
    ADD CONSTRAINT images_product_id_content_hash_key UNIQUE (product_id, content_hash);


--
-- Name: locale_search_misses locale_search_misses_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.locale_search_misses
    ADD CONSTRAINT locale_search_misses_pkey PRIMARY KEY (locale, q);


--
-- Name: locale_synonyms locale_synonyms_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.locale_synonyms
    ADD CONSTRAINT locale_synonyms_pkey PRIMARY KEY (locale);


--
-- Name: locales locales_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.locales
    ADD CONSTRAINT locales_pkey PRIMARY KEY (tag);


--
-- Name: markets markets_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.markets
    ADD CONSTRAINT markets_pkey PRIMARY KEY (key);


--
-- Name: memberships memberships_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.memberships
    ADD CONSTRAINT memberships_pkey PRIMARY KEY (category, listing, product_id);


--
-- Name: migrations migrations_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.migrations
    ADD CONSTRAINT migrations_pkey PRIMARY KEY (version);


--
-- Name: products products_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.products
    ADD CONSTRAINT products_pkey PRIMARY KEY (id);


--
-- Name: publications publications_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.publications
    ADD CONSTRAINT publications_pkey PRIMARY KEY (id);


--
-- Name: run_items run_items_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.run_items
    ADD CONSTRAINT run_items_pkey PRIMARY KEY (action_id, product_id);


--
-- Name: runs runs_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.runs
    ADD CONSTRAINT runs_pkey PRIMARY KEY (action_id);


--
-- Name: saved_quantities saved_quantities_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.saved_quantities
    ADD CONSTRAINT saved_quantities_pkey PRIMARY KEY (variant_id, location);


--
-- Name: search_misses search_misses_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.search_misses
    ADD CONSTRAINT search_misses_pkey PRIMARY KEY (q);


--
-- Name: shop shop_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.shop
    ADD CONSTRAINT shop_pkey PRIMARY KEY (id);


--
-- Name: stock_changes stock_changes_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.stock_changes
    ADD CONSTRAINT stock_changes_pkey PRIMARY KEY (action_id, product_id, sku, version);


--
-- Name: synonyms synonyms_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.synonyms
    ADD CONSTRAINT synonyms_pkey PRIMARY KEY (id);


--
-- Name: variants variants_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.variants
    ADD CONSTRAINT variants_pkey PRIMARY KEY (id);


--
-- Name: views views_pkey; Type: CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.views
    ADD CONSTRAINT views_pkey PRIMARY KEY (product_id, day);


--
-- Name: attempts attempts_pkey; Type: CONSTRAINT; Schema: stanchion_events; Owner: postgres
--

ALTER TABLE ONLY stanchion_events.attempts
    ADD CONSTRAINT attempts_pkey PRIMARY KEY (name);


--
-- Name: failed_events failed_events_pkey; Type: CONSTRAINT; Schema: stanchion_events; Owner: postgres
--

ALTER TABLE ONLY stanchion_events.failed_events
    ADD CONSTRAINT failed_events_pkey PRIMARY KEY (name, event_id);


--
-- Name: migrations migrations_pkey; Type: CONSTRAINT; Schema: stanchion_events; Owner: postgres
--

ALTER TABLE ONLY stanchion_events.migrations
    ADD CONSTRAINT migrations_pkey PRIMARY KEY (version);


--
-- Name: webhooks webhooks_pkey; Type: CONSTRAINT; Schema: stanchion_events; Owner: postgres
--

ALTER TABLE ONLY stanchion_events.webhooks
    ADD CONSTRAINT webhooks_pkey PRIMARY KEY (name);


--
-- Name: entries entries_pkey; Type: CONSTRAINT; Schema: stanchion_guard; Owner: postgres
--

ALTER TABLE ONLY stanchion_guard.entries
    ADD CONSTRAINT entries_pkey PRIMARY KEY (id);


--
-- Name: migrations migrations_pkey; Type: CONSTRAINT; Schema: stanchion_guard; Owner: postgres
--

ALTER TABLE ONLY stanchion_guard.migrations
    ADD CONSTRAINT migrations_pkey PRIMARY KEY (version);


--
-- Name: servers servers_pkey; Type: CONSTRAINT; Schema: stanchion_guard; Owner: postgres
--

ALTER TABLE ONLY stanchion_guard.servers
    ADD CONSTRAINT servers_pkey PRIMARY KEY (name);


--
-- Name: incidents incidents_pkey; Type: CONSTRAINT; Schema: stanchion_incident; Owner: postgres
--

ALTER TABLE ONLY stanchion_incident.incidents
    ADD CONSTRAINT incidents_pkey PRIMARY KEY (id);


--
-- Name: lease lease_pkey; Type: CONSTRAINT; Schema: stanchion_incident; Owner: postgres
--

ALTER TABLE ONLY stanchion_incident.lease
    ADD CONSTRAINT lease_pkey PRIMARY KEY (id);


--
-- Name: migrations migrations_pkey; Type: CONSTRAINT; Schema: stanchion_incident; Owner: postgres
--

ALTER TABLE ONLY stanchion_incident.migrations
    ADD CONSTRAINT migrations_pkey PRIMARY KEY (version);


--
-- Name: admission_requests admission_requests_pkey; Type: CONSTRAINT; Schema: stanchion_jobs; Owner: postgres
--

ALTER TABLE ONLY stanchion_jobs.admission_requests
    ADD CONSTRAINT admission_requests_pkey PRIMARY KEY (queue, key, due_at, id);


--
-- Name: history history_pkey; Type: CONSTRAINT; Schema: stanchion_jobs; Owner: postgres
--

ALTER TABLE ONLY stanchion_jobs.history
    ADD CONSTRAINT history_pkey PRIMARY KEY (id);


--
-- Name: jobs jobs_pkey; Type: CONSTRAINT; Schema: stanchion_jobs; Owner: postgres
--

ALTER TABLE ONLY stanchion_jobs.jobs
    ADD CONSTRAINT jobs_pkey PRIMARY KEY (id);


--
-- Name: migrations migrations_pkey; Type: CONSTRAINT; Schema: stanchion_jobs; Owner: postgres
--

ALTER TABLE ONLY stanchion_jobs.migrations
    ADD CONSTRAINT migrations_pkey PRIMARY KEY (version);


--
-- Name: rates rates_pkey; Type: CONSTRAINT; Schema: stanchion_jobs; Owner: postgres
--

ALTER TABLE ONLY stanchion_jobs.rates
    ADD CONSTRAINT rates_pkey PRIMARY KEY (queue);


--
-- Name: schedules schedules_pkey; Type: CONSTRAINT; Schema: stanchion_jobs; Owner: postgres
--

ALTER TABLE ONLY stanchion_jobs.schedules
    ADD CONSTRAINT schedules_pkey PRIMARY KEY (name);


--
-- Name: suspects suspects_pkey; Type: CONSTRAINT; Schema: stanchion_jobs; Owner: postgres
--

ALTER TABLE ONLY stanchion_jobs.suspects
    ADD CONSTRAINT suspects_pkey PRIMARY KEY (input);


--
-- Name: uniques uniques_pkey; Type: CONSTRAINT; Schema: stanchion_jobs; Owner: postgres
--

ALTER TABLE ONLY stanchion_jobs.uniques
    ADD CONSTRAINT uniques_pkey PRIMARY KEY (key);


--
-- Name: buckets buckets_pkey; Type: CONSTRAINT; Schema: stanchion_limiter; Owner: postgres
--

ALTER TABLE ONLY stanchion_limiter.buckets
    ADD CONSTRAINT buckets_pkey PRIMARY KEY (id);


--
-- Name: histories histories_pkey; Type: CONSTRAINT; Schema: stanchion_limiter; Owner: postgres
--

ALTER TABLE ONLY stanchion_limiter.histories
    ADD CONSTRAINT histories_pkey PRIMARY KEY (name);


--
-- Name: limits limits_pkey; Type: CONSTRAINT; Schema: stanchion_limiter; Owner: postgres
--

ALTER TABLE ONLY stanchion_limiter.limits
    ADD CONSTRAINT limits_pkey PRIMARY KEY (name);


--
-- Name: migrations migrations_pkey; Type: CONSTRAINT; Schema: stanchion_limiter; Owner: postgres
--

ALTER TABLE ONLY stanchion_limiter.migrations
    ADD CONSTRAINT migrations_pkey PRIMARY KEY (version);


--
-- Name: overrides overrides_pkey; Type: CONSTRAINT; Schema: stanchion_limiter; Owner: postgres
--

ALTER TABLE ONLY stanchion_limiter.overrides
    ADD CONSTRAINT overrides_pkey PRIMARY KEY (name, key);


--
-- Name: revision revision_pkey; Type: CONSTRAINT; Schema: stanchion_limiter; Owner: postgres
--

ALTER TABLE ONLY stanchion_limiter.revision
    ADD CONSTRAINT revision_pkey PRIMARY KEY (id);


--
-- Name: servers servers_pkey; Type: CONSTRAINT; Schema: stanchion_limiter; Owner: postgres
--

ALTER TABLE ONLY stanchion_limiter.servers
    ADD CONSTRAINT servers_pkey PRIMARY KEY (id);


--
-- Name: last_backup last_backup_pkey; Type: CONSTRAINT; Schema: stanchion_server; Owner: postgres
--

ALTER TABLE ONLY stanchion_server.last_backup
    ADD CONSTRAINT last_backup_pkey PRIMARY KEY (id);


--
-- Name: migrations migrations_pkey; Type: CONSTRAINT; Schema: stanchion_server; Owner: postgres
--

ALTER TABLE ONLY stanchion_server.migrations
    ADD CONSTRAINT migrations_pkey PRIMARY KEY (version);


--
-- Name: secret secret_pkey; Type: CONSTRAINT; Schema: stanchion_server; Owner: postgres
--

ALTER TABLE ONLY stanchion_server.secret
    ADD CONSTRAINT secret_pkey PRIMARY KEY (id);


--
-- Name: daily_sales daily_sales_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.daily_sales
    ADD CONSTRAINT daily_sales_pkey PRIMARY KEY (sku, epoch, day) INCLUDE (sold, returned, demand);


--
-- Name: deleted_skus deleted_skus_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.deleted_skus
    ADD CONSTRAINT deleted_skus_pkey PRIMARY KEY (variant_id);


--
-- Name: former_skus former_skus_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.former_skus
    ADD CONSTRAINT former_skus_pkey PRIMARY KEY (sku, epoch);


--
-- Name: last_counts last_counts_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.last_counts
    ADD CONSTRAINT last_counts_pkey PRIMARY KEY (sku, epoch, location);


--
-- Name: locations locations_code_sellable_key; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.locations
    ADD CONSTRAINT locations_code_sellable_key UNIQUE (code, sellable);


--
-- Name: locations locations_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.locations
    ADD CONSTRAINT locations_pkey PRIMARY KEY (code);


--
-- Name: migrations migrations_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.migrations
    ADD CONSTRAINT migrations_pkey PRIMARY KEY (version);


--
-- Name: opening_balances opening_balances_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.opening_balances
    ADD CONSTRAINT opening_balances_pkey PRIMARY KEY (sku, location);


--
-- Name: requests requests_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.requests
    ADD CONSTRAINT requests_pkey PRIMARY KEY (caller, route, key);


--
-- Name: reservations reservations_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.reservations
    ADD CONSTRAINT reservations_pkey PRIMARY KEY (id);


--
-- Name: sales_settings sales_settings_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.sales_settings
    ADD CONSTRAINT sales_settings_pkey PRIMARY KEY (id);


--
-- Name: settings settings_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.settings
    ADD CONSTRAINT settings_pkey PRIMARY KEY (id);


--
-- Name: stock_movements stock_movements_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.stock_movements
    ADD CONSTRAINT stock_movements_pkey PRIMARY KEY (sku, version);


--
-- Name: stock stock_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.stock
    ADD CONSTRAINT stock_pkey PRIMARY KEY (sku);


--
-- Name: times_on_sale times_on_sale_pkey; Type: CONSTRAINT; Schema: stanchion_stock; Owner: postgres
--

ALTER TABLE ONLY stanchion_stock.times_on_sale
    ADD CONSTRAINT times_on_sale_pkey PRIMARY KEY (sku, epoch);


--
-- Name: collection_pauses collection_pauses_pkey; Type: CONSTRAINT; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE ONLY stanchion_store.collection_pauses
    ADD CONSTRAINT collection_pauses_pkey PRIMARY KEY (id);


--
-- Name: feed_pending feed_pending_pkey; Type: CONSTRAINT; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE ONLY stanchion_store.feed_pending
    ADD CONSTRAINT feed_pending_pkey PRIMARY KEY (id);


--
-- Name: feed feed_pkey; Type: CONSTRAINT; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE ONLY stanchion_store.feed
    ADD CONSTRAINT feed_pkey PRIMARY KEY (seq);


--
-- Name: feed_pruned feed_pruned_pkey; Type: CONSTRAINT; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE ONLY stanchion_store.feed_pruned
    ADD CONSTRAINT feed_pruned_pkey PRIMARY KEY (one);


--
-- Name: heartbeats heartbeats_pkey; Type: CONSTRAINT; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE ONLY stanchion_store.heartbeats
    ADD CONSTRAINT heartbeats_pkey PRIMARY KEY (service);


--
-- Name: idempotency idempotency_pkey; Type: CONSTRAINT; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE ONLY stanchion_store.idempotency
    ADD CONSTRAINT idempotency_pkey PRIMARY KEY (caller, route, key);


--
-- Name: instance instance_pkey; Type: CONSTRAINT; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE ONLY stanchion_store.instance
    ADD CONSTRAINT instance_pkey PRIMARY KEY (one);


--
-- Name: migrations migrations_pkey; Type: CONSTRAINT; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE ONLY stanchion_store.migrations
    ADD CONSTRAINT migrations_pkey PRIMARY KEY (version);


--
-- Name: object_references object_references_pkey; Type: CONSTRAINT; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE ONLY stanchion_store.object_references
    ADD CONSTRAINT object_references_pkey PRIMARY KEY (owner, key);


--
-- Name: objects objects_pkey; Type: CONSTRAINT; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE ONLY stanchion_store.objects
    ADD CONSTRAINT objects_pkey PRIMARY KEY (key);


--
-- Name: timelines timelines_pkey; Type: CONSTRAINT; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE ONLY stanchion_store.timelines
    ADD CONSTRAINT timelines_pkey PRIMARY KEY (timeline);


--
-- Name: audit_log audit_log_pkey; Type: CONSTRAINT; Schema: stanchion_web; Owner: postgres
--

ALTER TABLE ONLY stanchion_web.audit_log
    ADD CONSTRAINT audit_log_pkey PRIMARY KEY (id);


--
-- Name: keys keys_pkey; Type: CONSTRAINT; Schema: stanchion_web; Owner: postgres
--

ALTER TABLE ONLY stanchion_web.keys
    ADD CONSTRAINT keys_pkey PRIMARY KEY (id);


--
-- Name: migrations migrations_pkey; Type: CONSTRAINT; Schema: stanchion_web; Owner: postgres
--

ALTER TABLE ONLY stanchion_web.migrations
    ADD CONSTRAINT migrations_pkey PRIMARY KEY (version);


--
-- Name: password_links password_links_hash_key; Type: CONSTRAINT; Schema: stanchion_web; Owner: postgres
--

ALTER TABLE ONLY stanchion_web.password_links
    ADD CONSTRAINT password_links_hash_key UNIQUE (hash);


--
-- Name: password_links password_links_pkey; Type: CONSTRAINT; Schema: stanchion_web; Owner: postgres
--

ALTER TABLE ONLY stanchion_web.password_links
    ADD CONSTRAINT password_links_pkey PRIMARY KEY (person_id);


--
-- Name: people people_pkey; Type: CONSTRAINT; Schema: stanchion_web; Owner: postgres
--

ALTER TABLE ONLY stanchion_web.people
    ADD CONSTRAINT people_pkey PRIMARY KEY (id);


--
-- Name: sessions sessions_pkey; Type: CONSTRAINT; Schema: stanchion_web; Owner: postgres
--

ALTER TABLE ONLY stanchion_web.sessions
    ADD CONSTRAINT sessions_pkey PRIMARY KEY (id);


--
-- Name: action_keys_by_action; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX action_keys_by_action ON stanchion_catalog.action_keys USING btree (action_id);


--
-- Name: actions_by_author; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX actions_by_author ON stanchion_catalog.actions USING btree (author_id, id) WHERE (author_id <> ''::text);


--
-- Name: actions_without_edits; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX actions_without_edits ON stanchion_catalog.actions USING btree (id) WHERE (kind <> 'edit'::text);


--
-- Name: categories_by_parent; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX categories_by_parent ON stanchion_catalog.categories USING btree (parent);


--
-- Name: changes_by_product; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX changes_by_product ON stanchion_catalog.changes USING btree (product_id, version) WHERE (category IS NULL);


--
-- Name: former_slugs_by_product; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX former_slugs_by_product ON stanchion_catalog.former_slugs USING btree (product_id);


--
-- Name: images_by_source; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX images_by_source ON stanchion_catalog.images USING btree (source) WHERE ((source IS NOT NULL) AND (state = 'ready'::text));


--
-- Name: images_unsettled; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX images_unsettled ON stanchion_catalog.images USING btree (state, id) WHERE (state = ANY (ARRAY['pending'::text, 'orphaned'::text]));


--
-- Name: memberships_by_product; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX memberships_by_product ON stanchion_catalog.memberships USING btree (product_id);


--
-- Name: products_by_id_for_stock; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX products_by_id_for_stock ON stanchion_catalog.products USING btree (id) INCLUDE (status, name_key);


--
-- Name: products_by_name; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX products_by_name ON stanchion_catalog.products USING btree (listing, name_key, id) WHERE (deleted_at IS NULL);


--
-- Name: products_by_popularity; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX products_by_popularity ON stanchion_catalog.products USING btree (listing, popularity, id) WHERE (deleted_at IS NULL);


--
-- Name: products_by_slug; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE UNIQUE INDEX products_by_slug ON stanchion_catalog.products USING btree (slug);


--
-- Name: products_deleted; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX products_deleted ON stanchion_catalog.products USING btree (deleted_at) WHERE (deleted_at IS NOT NULL);


--
-- Name: products_newest; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX products_newest ON stanchion_catalog.products USING btree (listing, id) WHERE (deleted_at IS NULL);


--
-- Name: runs_unfinished; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX runs_unfinished ON stanchion_catalog.runs USING btree (action_id) WHERE (phase <> 'finished'::text);


--
-- Name: variants_by_barcode; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX variants_by_barcode ON stanchion_catalog.variants USING btree (barcode) WHERE (barcode IS NOT NULL);


--
-- Name: variants_by_market_change; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX variants_by_market_change ON stanchion_catalog.variants USING btree (markets_change_at) WHERE (markets_change_at IS NOT NULL);


--
-- Name: variants_by_price_change; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX variants_by_price_change ON stanchion_catalog.variants USING btree (price_changes_at) WHERE (price_changes_at IS NOT NULL);


--
-- Name: variants_by_product; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX variants_by_product ON stanchion_catalog.variants USING btree (product_id, enabled);


--
-- Name: variants_by_sku; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE UNIQUE INDEX variants_by_sku ON stanchion_catalog.variants USING btree (sku);


--
-- Name: variants_by_sku_for_stock; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX variants_by_sku_for_stock ON stanchion_catalog.variants USING btree (sku) INCLUDE (product_id, barcode, track_stock, enabled);


--
-- Name: variants_untracked; Type: INDEX; Schema: stanchion_catalog; Owner: postgres
--

CREATE INDEX variants_untracked ON stanchion_catalog.variants USING btree (sku) WHERE (NOT track_stock);


--
-- Name: failed_events_due; Type: INDEX; Schema: stanchion_events; Owner: postgres
--

CREATE INDEX failed_events_due ON stanchion_events.failed_events USING btree (name, retry_at) WHERE (retry_at IS NOT NULL);


--
-- Name: entries_by_end; Type: INDEX; Schema: stanchion_guard; Owner: postgres
--

CREATE INDEX entries_by_end ON stanchion_guard.entries USING btree (ends_at);


--
-- Name: entries_by_subject; Type: INDEX; Schema: stanchion_guard; Owner: postgres
--

CREATE INDEX entries_by_subject ON stanchion_guard.entries USING btree (subject, id);


--
-- Name: unaudited_entries; Type: INDEX; Schema: stanchion_guard; Owner: postgres
--

CREATE INDEX unaudited_entries ON stanchion_guard.entries USING btree (id) WHERE (NOT is_audited);


--
-- Name: admission_requests_due; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX admission_requests_due ON stanchion_jobs.admission_requests USING btree (due_at);


--
-- Name: history_by_state; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX history_by_state ON stanchion_jobs.history USING btree (state, id) WHERE ((state)::text <> 'completed'::text);


--
-- Name: history_completed; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX history_completed ON stanchion_jobs.history USING btree (finished_at) WHERE ((state)::text = 'completed'::text);


--
-- Name: history_dead; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX history_dead ON stanchion_jobs.history USING btree (queue, priority) WHERE (((state)::text = 'dead'::text) AND ((priority)::smallint >= 0));


--
-- Name: history_ended; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX history_ended ON stanchion_jobs.history USING btree (state, finished_at) WHERE ((state)::text <> 'completed'::text);


--
-- Name: jobs_alone; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX jobs_alone ON stanchion_jobs.jobs USING btree (queue, priority, run_at, id) WHERE (((state)::text = 'waiting'::text) AND alone);


--
-- Name: jobs_blocked; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX jobs_blocked ON stanchion_jobs.jobs USING btree (queue, priority, concurrency_since) WHERE ((run_at = '3000-01-01 00:00:00+00'::timestamp with time zone) AND ((priority)::smallint >= 0));


--
-- Name: jobs_held_suspects; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX jobs_held_suspects ON stanchion_jobs.jobs USING btree (worker) WHERE (alone AND (lease IS NOT NULL));


--
-- Name: jobs_leased; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX jobs_leased ON stanchion_jobs.jobs USING btree (leased_until) WHERE ((state)::text = 'running'::text);


--
-- Name: jobs_lines; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX jobs_lines ON stanchion_jobs.jobs USING btree (concurrency_key, queue, concurrency_since, id) WHERE ((concurrency_key IS NOT NULL) AND (run_at = '3000-01-01 00:00:00+00'::timestamp with time zone));


--
-- Name: jobs_parked; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX jobs_parked ON stanchion_jobs.jobs USING btree (kind, id) WHERE ((state)::text = 'parked'::text);


--
-- Name: jobs_places; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX jobs_places ON stanchion_jobs.jobs USING btree (queue, concurrency_key, concurrency_since, id) WHERE ((concurrency_key IS NOT NULL) AND (run_at <> '3000-01-01 00:00:00+00'::timestamp with time zone));


--
-- Name: jobs_ready; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX jobs_ready ON stanchion_jobs.jobs USING btree (queue, priority, run_at, id) WHERE (((state)::text = 'waiting'::text) AND (NOT alone));


--
-- Name: jobs_reserving; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX jobs_reserving ON stanchion_jobs.jobs USING btree (reserved_worker) WHERE (reserved_worker IS NOT NULL);


--
-- Name: jobs_retrying; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX jobs_retrying ON stanchion_jobs.jobs USING btree (queue, priority, run_at) WHERE (((state)::text = 'waiting'::text) AND (NOT alone) AND ((failures)::integer > 0));


--
-- Name: jobs_returned; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX jobs_returned ON stanchion_jobs.jobs USING btree (queue, priority, run_at, id) WHERE returned;


--
-- Name: schedules_stored; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX schedules_stored ON stanchion_jobs.schedules USING btree (name) WHERE (producer IS NOT NULL);


--
-- Name: suspects_by_age; Type: INDEX; Schema: stanchion_jobs; Owner: postgres
--

CREATE INDEX suspects_by_age ON stanchion_jobs.suspects USING btree (last_at);


--
-- Name: buckets_full_at; Type: INDEX; Schema: stanchion_limiter; Owner: postgres
--

CREATE INDEX buckets_full_at ON stanchion_limiter.buckets USING btree (full_at);


--
-- Name: daily_sales_by_day; Type: INDEX; Schema: stanchion_stock; Owner: postgres
--

CREATE INDEX daily_sales_by_day ON stanchion_stock.daily_sales USING btree (day);


--
-- Name: former_skus_by_present; Type: INDEX; Schema: stanchion_stock; Owner: postgres
--

CREATE INDEX former_skus_by_present ON stanchion_stock.former_skus USING btree (present_sku, present_epoch, "position");


--
-- Name: requests_by_expiry; Type: INDEX; Schema: stanchion_stock; Owner: postgres
--

CREATE INDEX requests_by_expiry ON stanchion_stock.requests USING btree (expires_at);


--
-- Name: reservations_by_reference; Type: INDEX; Schema: stanchion_stock; Owner: postgres
--

CREATE INDEX reservations_by_reference ON stanchion_stock.reservations USING btree (reference, id) WHERE (reference IS NOT NULL);


--
-- Name: reservations_due; Type: INDEX; Schema: stanchion_stock; Owner: postgres
--

CREATE INDEX reservations_due ON stanchion_stock.reservations USING btree (expires_at) WHERE ((state)::text = 'held'::text);


--
-- Name: reservations_unshipped; Type: INDEX; Schema: stanchion_stock; Owner: postgres
--

CREATE INDEX reservations_unshipped ON stanchion_stock.reservations USING btree (confirmed_at, id) WHERE ((state)::text = 'confirmed'::text);


--
-- Name: reservations_untallied; Type: INDEX; Schema: stanchion_stock; Owner: postgres
--

CREATE INDEX reservations_untallied ON stanchion_stock.reservations USING btree (confirmed_at) WHERE ((confirmed_at IS NOT NULL) AND (NOT imported) AND (tallied_version < (version)::bigint));


--
-- Name: stock_bundles; Type: INDEX; Schema: stanchion_stock; Owner: postgres
--

CREATE INDEX stock_bundles ON stanchion_stock.stock USING btree (sku) WHERE (components IS NOT NULL);


--
-- Name: stock_movements_returned; Type: INDEX; Schema: stanchion_stock; Owner: postgres
--

CREATE INDEX stock_movements_returned ON stanchion_stock.stock_movements USING btree (sku, at) WHERE ((kind)::text = 'returned'::text);


--
-- Name: feed_by_transaction; Type: INDEX; Schema: stanchion_store; Owner: postgres
--

CREATE INDEX feed_by_transaction ON stanchion_store.feed USING btree (xid, seq);


--
-- Name: idempotency_by_expiry; Type: INDEX; Schema: stanchion_store; Owner: postgres
--

CREATE INDEX idempotency_by_expiry ON stanchion_store.idempotency USING btree (expires_at);


--
-- Name: object_references_by_key; Type: INDEX; Schema: stanchion_store; Owner: postgres
--

CREATE INDEX object_references_by_key ON stanchion_store.object_references USING btree (key);


--
-- Name: objects_by_mark; Type: INDEX; Schema: stanchion_store; Owner: postgres
--

CREATE INDEX objects_by_mark ON stanchion_store.objects USING btree (marked_at) WHERE (marked_at IS NOT NULL);


--
-- Name: audit_log_by_action; Type: INDEX; Schema: stanchion_web; Owner: postgres
--

CREATE INDEX audit_log_by_action ON stanchion_web.audit_log USING btree (action, id);


--
-- Name: audit_log_by_actor; Type: INDEX; Schema: stanchion_web; Owner: postgres
--

CREATE INDEX audit_log_by_actor ON stanchion_web.audit_log USING btree (actor, id);


--
-- Name: audit_log_by_target; Type: INDEX; Schema: stanchion_web; Owner: postgres
--

CREATE INDEX audit_log_by_target ON stanchion_web.audit_log USING btree (target, id);


--
-- Name: audit_log_by_time; Type: INDEX; Schema: stanchion_web; Owner: postgres
--

CREATE INDEX audit_log_by_time ON stanchion_web.audit_log USING btree (occurred_at);


--
-- Name: keys_by_creator; Type: INDEX; Schema: stanchion_web; Owner: postgres
--

CREATE INDEX keys_by_creator ON stanchion_web.keys USING btree (creator_key) WHERE (creator_key IS NOT NULL);


--
-- Name: keys_by_person; Type: INDEX; Schema: stanchion_web; Owner: postgres
--

CREATE INDEX keys_by_person ON stanchion_web.keys USING btree (creator_person) WHERE (creator_person IS NOT NULL);


--
-- Name: password_links_by_creator; Type: INDEX; Schema: stanchion_web; Owner: postgres
--

CREATE INDEX password_links_by_creator ON stanchion_web.password_links USING btree (creator_id);


--
-- Name: people_by_account; Type: INDEX; Schema: stanchion_web; Owner: postgres
--

CREATE UNIQUE INDEX people_by_account ON stanchion_web.people USING btree (oidc_issuer, oidc_subject) WHERE (removed_at IS NULL);


--
-- Name: people_by_email; Type: INDEX; Schema: stanchion_web; Owner: postgres
--

CREATE UNIQUE INDEX people_by_email ON stanchion_web.people USING btree (email) WHERE (removed_at IS NULL);


--
-- Name: sessions_by_person; Type: INDEX; Schema: stanchion_web; Owner: postgres
--

CREATE INDEX sessions_by_person ON stanchion_web.sessions USING btree (person_id);


--
-- Name: products activated; Type: TRIGGER; Schema: stanchion_catalog; Owner: postgres
--

CREATE TRIGGER activated AFTER UPDATE OF status ON stanchion_catalog.products FOR EACH ROW WHEN (((new.status = 'active'::text) AND (old.status <> 'active'::text))) EXECUTE FUNCTION stanchion_catalog.remember_publication();


--
-- Name: products deactivated; Type: TRIGGER; Schema: stanchion_catalog; Owner: postgres
--

CREATE TRIGGER deactivated AFTER UPDATE OF status ON stanchion_catalog.products FOR EACH ROW WHEN (((old.status = 'active'::text) AND (new.status <> 'active'::text))) EXECUTE FUNCTION stanchion_catalog.remember_hiding();


--
-- Name: variants disabled; Type: TRIGGER; Schema: stanchion_catalog; Owner: postgres
--

CREATE TRIGGER disabled AFTER UPDATE OF enabled ON stanchion_catalog.variants FOR EACH ROW WHEN ((old.enabled AND (NOT new.enabled))) EXECUTE FUNCTION stanchion_catalog.remember_hiding();


--
-- Name: variants enabled; Type: TRIGGER; Schema: stanchion_catalog; Owner: postgres
--

CREATE TRIGGER enabled AFTER UPDATE OF enabled ON stanchion_catalog.variants FOR EACH ROW WHEN ((new.enabled AND (NOT old.enabled))) EXECUTE FUNCTION stanchion_catalog.remember_publication();


--
-- Name: variants markets_changed; Type: TRIGGER; Schema: stanchion_catalog; Owner: postgres
--

CREATE TRIGGER markets_changed AFTER UPDATE OF markets ON stanchion_catalog.variants FOR EACH ROW WHEN (((old.markets)::text IS DISTINCT FROM (new.markets)::text)) EXECUTE FUNCTION stanchion_catalog.remember_market_entries();


--
-- Name: variants prices_changed; Type: TRIGGER; Schema: stanchion_catalog; Owner: postgres
--

CREATE TRIGGER prices_changed AFTER UPDATE OF regular_price, sale_price, sale_starts_at, sale_ends_at ON stanchion_catalog.variants FOR EACH ROW WHEN (((((old.regular_price IS DISTINCT FROM new.regular_price) OR (old.sale_price IS DISTINCT FROM new.sale_price)) OR (old.sale_starts_at IS DISTINCT FROM new.sale_starts_at)) OR (old.sale_ends_at IS DISTINCT FROM new.sale_ends_at))) EXECUTE FUNCTION stanchion_catalog.remember_prices();


--
-- Name: products purged; Type: TRIGGER; Schema: stanchion_catalog; Owner: postgres
--

CREATE TRIGGER purged AFTER DELETE ON stanchion_catalog.products FOR EACH ROW EXECUTE FUNCTION stanchion_catalog.forget_publication();


--
-- Name: variants removed; Type: TRIGGER; Schema: stanchion_catalog; Owner: postgres
--

CREATE TRIGGER removed AFTER DELETE ON stanchion_catalog.variants FOR EACH ROW EXECUTE FUNCTION stanchion_catalog.forget_publication();


--
-- Name: products slug_changed; Type: TRIGGER; Schema: stanchion_catalog; Owner: postgres
--

CREATE TRIGGER slug_changed AFTER UPDATE OF slug ON stanchion_catalog.products FOR EACH ROW WHEN (((old.slug IS NOT NULL) AND (old.slug IS DISTINCT FROM new.slug))) EXECUTE FUNCTION stanchion_catalog.remember_slug();


--
-- Name: jobs drop_spare; Type: TRIGGER; Schema: stanchion_jobs; Owner: postgres
--

CREATE CONSTRAINT TRIGGER drop_spare AFTER INSERT ON stanchion_jobs.jobs DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN ((((new.unique_scope)::smallint = 0) AND (new.created_at >= statement_timestamp()))) EXECUTE FUNCTION stanchion_jobs.drop_spare();


--
-- Name: jobs due_at_commit; Type: TRIGGER; Schema: stanchion_jobs; Owner: postgres
--

CREATE CONSTRAINT TRIGGER due_at_commit AFTER INSERT ON stanchion_jobs.jobs DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN (((new.created_at > statement_timestamp()) AND starts_with(new.producer, 'role:'::text))) EXECUTE FUNCTION stanchion_jobs.due_at_commit();


--
-- Name: jobs pass_on_places; Type: TRIGGER; Schema: stanchion_jobs; Owner: postgres
--

CREATE TRIGGER pass_on_places AFTER DELETE ON stanchion_jobs.jobs REFERENCING OLD TABLE AS ended FOR EACH STATEMENT EXECUTE FUNCTION stanchion_jobs.pass_on_places();


--
-- Name: stock_movements append_only; Type: TRIGGER; Schema: stanchion_stock; Owner: postgres
--

CREATE TRIGGER append_only BEFORE DELETE OR UPDATE ON stanchion_stock.stock_movements FOR EACH ROW EXECUTE FUNCTION stanchion_stock.refuse_change();


--
-- Name: stock stock_bounds; Type: TRIGGER; Schema: stanchion_stock; Owner: postgres
--

CREATE TRIGGER stock_bounds AFTER INSERT OR UPDATE ON stanchion_stock.stock FOR EACH ROW WHEN ((((new.confirmed)::bigint > new.reserved) OR (new.reserved > (new.on_hand)::bigint) OR (new.elsewhere IS NOT NULL) OR (new.components IS NOT NULL))) EXECUTE FUNCTION stanchion_stock.check_bounds();


--
-- Name: images images_product_id_fkey; Type: FK CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.images
    ADD CONSTRAINT images_product_id_fkey FOREIGN KEY (product_id) REFERENCES stanchion_catalog.products(id);


--
-- Name: saved_quantities saved_quantities_variant_id_fkey; Type: FK CONSTRAINT; Schema: stanchion_catalog; Owner: postgres
--

ALTER TABLE ONLY stanchion_catalog.saved_quantities
    ADD CONSTRAINT saved_quantities_variant_id_fkey FOREIGN KEY (variant_id) REFERENCES stanchion_catalog.variants(id) ON DELETE CASCADE;


--
-- Name: object_references object_references_key_fkey; Type: FK CONSTRAINT; Schema: stanchion_store; Owner: postgres
--

ALTER TABLE ONLY stanchion_store.object_references
    ADD CONSTRAINT object_references_key_fkey FOREIGN KEY (key) REFERENCES stanchion_store.objects(key);


--
-- Name: keys keys_creator_key_fkey; Type: FK CONSTRAINT; Schema: stanchion_web; Owner: postgres
--

ALTER TABLE ONLY stanchion_web.keys
    ADD CONSTRAINT keys_creator_key_fkey FOREIGN KEY (creator_key) REFERENCES stanchion_web.keys(id);


--
-- Name: password_links password_links_person_id_fkey; Type: FK CONSTRAINT; Schema: stanchion_web; Owner: postgres
--

ALTER TABLE ONLY stanchion_web.password_links
    ADD CONSTRAINT password_links_person_id_fkey FOREIGN KEY (person_id) REFERENCES stanchion_web.people(id);


--
-- Name: sessions sessions_person_id_fkey; Type: FK CONSTRAINT; Schema: stanchion_web; Owner: postgres
--

ALTER TABLE ONLY stanchion_web.sessions
    ADD CONSTRAINT sessions_person_id_fkey FOREIGN KEY (person_id) REFERENCES stanchion_web.people(id);


--
-- Name: FUNCTION drop_spare(); Type: ACL; Schema: stanchion_jobs; Owner: postgres
--

REVOKE ALL ON FUNCTION stanchion_jobs.drop_spare() FROM PUBLIC;


--
-- Name: FUNCTION due_at_commit(); Type: ACL; Schema: stanchion_jobs; Owner: postgres
--

REVOKE ALL ON FUNCTION stanchion_jobs.due_at_commit() FROM PUBLIC;


--
-- Name: FUNCTION enqueue(kind text, queue text, args jsonb, priority bigint, run_at timestamp with time zone, delay_seconds bigint, unique_key text, unique_scope text, max_attempts bigint, max_lost_leases bigint, timeout_seconds bigint, backoff_base_ms bigint, backoff_cap_ms bigint, jitter text, traceparent text, concurrency_key text, concurrency_max bigint, OUT id uuid, OUT duplicate boolean); Type: ACL; Schema: stanchion_jobs; Owner: postgres
--

REVOKE ALL ON FUNCTION stanchion_jobs.enqueue(kind text, queue text, args jsonb, priority bigint, run_at timestamp with time zone, delay_seconds bigint, unique_key text, unique_scope text, max_attempts bigint, max_lost_leases bigint, timeout_seconds bigint, backoff_base_ms bigint, backoff_cap_ms bigint, jitter text, traceparent text, concurrency_key text, concurrency_max bigint, OUT id uuid, OUT duplicate boolean) FROM PUBLIC;


--
-- Name: FUNCTION enqueue_0_2(kind text, queue text, args jsonb, priority bigint, run_at timestamp with time zone, delay_seconds bigint, unique_key text, unique_scope text, max_attempts bigint, max_lost_leases bigint, timeout_seconds bigint, backoff_base_ms bigint, backoff_cap_ms bigint, jitter text, traceparent text, OUT id uuid, OUT duplicate boolean); Type: ACL; Schema: stanchion_jobs; Owner: postgres
--

REVOKE ALL ON FUNCTION stanchion_jobs.enqueue_0_2(kind text, queue text, args jsonb, priority bigint, run_at timestamp with time zone, delay_seconds bigint, unique_key text, unique_scope text, max_attempts bigint, max_lost_leases bigint, timeout_seconds bigint, backoff_base_ms bigint, backoff_cap_ms bigint, jitter text, traceparent text, OUT id uuid, OUT duplicate boolean) FROM PUBLIC;


--
-- PostgreSQL database dump complete
--


