CREATE TABLE stanchion_store.instance (
    one boolean PRIMARY KEY DEFAULT true CHECK (one),
    id uuid NOT NULL,
    secret bytea NOT NULL CHECK (length(secret) >= 32),
    -- Transaction and cluster that wrote the row. After a restore from a dump they are different. If the id of the cluster is
    -- unknown, the OID of this table takes its place.
    written_by xid8,
    cluster bigint
);

-- A managed service can reject administrative functions, so they are called only in these three, which return NULL instead. They run as
-- their owner, because all roles must see the same incarnation.
CREATE FUNCTION stanchion_store.cluster_id() RETURNS bigint
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    RETURN (SELECT system_identifier FROM pg_control_system());
EXCEPTION WHEN OTHERS THEN
    RETURN NULL;
END
$$;

CREATE FUNCTION stanchion_store.timeline() RETURNS text
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    RETURN left(pg_walfile_name(pg_current_wal_lsn()), 8);
EXCEPTION WHEN OTHERS THEN
    RETURN NULL;
END
$$;

-- Positions in the write-ahead log, in bytes. `written` is its end on a primary. `replayed` is its end on a standby, and after
-- the promotion remains the end of the former timeline. A restart forgets it.
CREATE FUNCTION stanchion_store.log_positions(OUT written bigint, OUT replayed bigint)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    written := CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_lsn() - '0/0'::pg_lsn END;
    -- Crash recovery replays too, but receives nothing.
    replayed := CASE WHEN pg_is_in_recovery() OR pg_last_wal_receive_lsn() IS NOT NULL THEN pg_last_wal_replay_lsn() - '0/0'::pg_lsn END;
EXCEPTION WHEN OTHERS THEN
    RETURN;
END
$$;

-- A row for each promotion. A timeline that lost nothing has the `history` of its parent. One without a row is a history of its own.
CREATE TABLE stanchion_store.timelines (
    timeline text PRIMARY KEY,
    history text NOT NULL
);

-- Makes the commit of this transaction wait for the synchronous standby, which then also has everything that the transaction has read.
-- Only a transaction that writes to the log waits. Setting a sequence does that without a row lock, and leaves no dead row.
CREATE SEQUENCE stanchion_store.barrier;
CREATE FUNCTION stanchion_store.replicate_at_commit() RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    IF current_setting('synchronous_standby_names') <> '' THEN
        PERFORM setval('stanchion_store.barrier', 1);
    END IF;
END
$$;

-- The change feed. A row carries its transaction's id, so that a consumer knows which rows it cannot have seen yet.
CREATE TABLE stanchion_store.feed (
    seq bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    xid xid8 NOT NULL DEFAULT pg_current_xact_id(),
    topic text NOT NULL,
    key text NOT NULL,
    version bigint NOT NULL,
    kind text NOT NULL,
    at timestamptz NOT NULL DEFAULT clock_timestamp(),
    state text
);
CREATE INDEX feed_by_transaction ON stanchion_store.feed (xid, seq);

-- The first entries of the transactions that are not finished in `seen`: later ones, and those that were running then. As a stable
-- function it reads with the snapshot of its caller.
--
-- It is a function so that it keeps its plan. The estimated cost grows with the feed, and PostgreSQL plans a prepared statement for each
-- call while its cost is above that of its earlier plans.
CREATE FUNCTION stanchion_store.feed_since(seen pg_snapshot, max_entries bigint) RETURNS SETOF stanchion_store.feed
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET jit = off AS $$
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

-- The newest transaction with pruned rows (`xid`), and the last transaction that pruned (`pruned_by`). A consumer has missed changes if
-- it sees `pruned_by` before it has read `xid`.
CREATE TABLE stanchion_store.feed_pruned (
    one boolean PRIMARY KEY DEFAULT true CHECK (one),
    xid xid8 NOT NULL,
    pruned_by xid8 NOT NULL,
    -- Highest pruned number. An entry with a higher number that is missing was never written in this history.
    seq bigint NOT NULL DEFAULT 0
);

CREATE TABLE stanchion_store.idempotency (
    caller text NOT NULL,
    route text NOT NULL,
    key text NOT NULL CHECK (length(key) BETWEEN 1 AND 255),
    fingerprint bytea NOT NULL CHECK (length(fingerprint) = 32),
    status smallint CHECK (status BETWEEN 100 AND 599),
    headers text,
    body bytea,
    expires_at timestamptz NOT NULL,
    PRIMARY KEY (caller, route, key)
);
CREATE INDEX idempotency_by_expiry ON stanchion_store.idempotency (expires_at);

-- Objects in the object store. A row is inserted before its object is written, and deleted after the object.
CREATE TABLE stanchion_store.objects (
    key text COLLATE "C" PRIMARY KEY CHECK (length(key) BETWEEN 1 AND 200),
    -- Time since which the object may have no references.
    marked_at timestamptz,
    -- Start of the deletion. No new reference is allowed until the object is known to be deleted.
    doomed_at timestamptz
);
CREATE INDEX objects_by_mark ON stanchion_store.objects (marked_at) WHERE marked_at IS NOT NULL;

CREATE TABLE stanchion_store.object_references (
    owner uuid NOT NULL,
    key text COLLATE "C" NOT NULL REFERENCES stanchion_store.objects,
    PRIMARY KEY (owner, key)
);
CREATE INDEX object_references_by_key ON stanchion_store.object_references (key);

-- No object is deleted while a backup runs. A backup extends its pause, so that a killed one does not stop the deletion forever.
CREATE TABLE stanchion_store.collection_pauses (
    id uuid PRIMARY KEY,
    ends_at timestamptz NOT NULL
);

-- The time until which some server has promised a service, such as a search index.
CREATE TABLE stanchion_store.heartbeats (
    service text PRIMARY KEY,
    expires_at timestamptz NOT NULL
);
