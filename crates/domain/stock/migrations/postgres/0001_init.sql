-- What a single value must be is said by its type: PostgreSQL keeps the condition of a domain at hand, and reads that of
-- a table's CHECK anew for every statement.
CREATE DOMAIN stanchion_stock.sku AS text COLLATE "C" CHECK (length(VALUE) BETWEEN 1 AND 64);
CREATE DOMAIN stanchion_stock.units AS bigint CHECK (VALUE BETWEEN 0 AND 1000000000000);
CREATE DOMAIN stanchion_stock.balance AS bigint CHECK (VALUE BETWEEN -1000000000000 AND 1000000000000);
CREATE DOMAIN stanchion_stock.version AS bigint CHECK (VALUE >= 1);
CREATE DOMAIN stanchion_stock.reason AS text CHECK (length(VALUE) BETWEEN 1 AND 200);
CREATE DOMAIN stanchion_stock.reference AS text COLLATE "C" CHECK (length(VALUE) BETWEEN 1 AND 200);
CREATE DOMAIN stanchion_stock.state AS text CHECK (VALUE IN ('held', 'committed', 'released', 'expired'));
CREATE DOMAIN stanchion_stock.kind AS text CHECK (
    VALUE IN ('received', 'adjusted', 'transferred', 'configured', 'reserved', 'amended', 'committed', 'released', 'expired')
);
-- [{"sku", "quantity", "counted", "backordered", "allocations", "components", "committed"}], by SKU; `committed` once it is. A line is
-- counted unless `counted` is false, and is at the default location unless it has `allocations` or `components`, which are lines too.
CREATE DOMAIN stanchion_stock.lines AS jsonb CHECK (
    jsonb_typeof(VALUE) = 'array' AND jsonb_array_length(VALUE) >= 1
    AND NOT jsonb_path_exists(VALUE, '$[*] ? (@.quantity < 1 || @.committed < 0 || @.committed > @.quantity)')
);

-- The default location exists without a row.
CREATE TABLE stanchion_stock.locations (
    code text COLLATE "C" PRIMARY KEY CHECK (code ~ '^[a-z0-9][a-z0-9_-]{0,31}$'),
    name text NOT NULL CHECK (length(name) BETWEEN 1 AND 200),
    priority integer NOT NULL,
    -- Its name in the first imported file, by which later imports recognize it after a rename.
    imported_name text
);

-- The default low-stock threshold. It is 0 without a row.
CREATE TABLE stanchion_stock.settings (
    id bigint PRIMARY KEY CHECK (id = 1),
    low_stock stanchion_stock.units NOT NULL,
    version stanchion_stock.version NOT NULL,
    -- Whether it has been copied to the stock rows.
    is_applied boolean NOT NULL,
    -- When to look for rows that were being added during the change; NULL afterwards.
    recheck_at timestamptz
);

-- Counters are in no index and pages keep room, so that an update stays on its page (HOT).
CREATE TABLE stanchion_stock.stock (
    sku stanchion_stock.sku PRIMARY KEY,
    -- The totals of all locations. Sold backorders make `on_hand` negative.
    on_hand stanchion_stock.balance NOT NULL,
    reserved bigint NOT NULL,
    -- Rises by one with each movement, and is the number of the last one.
    version stanchion_stock.version NOT NULL,
    -- What is available at or below this is announced as low; nothing at all always is.
    low_stock stanchion_stock.units NOT NULL DEFAULT 0,
    updated_at timestamptz NOT NULL,
    backorder_limit stanchion_stock.units NOT NULL DEFAULT 0,
    -- The shortfall at the time when the limit was lowered below it.
    accepted_shortfall stanchion_stock.units NOT NULL DEFAULT 0,
    -- Number of bundles that contain this SKU.
    bundle_count stanchion_stock.units NOT NULL DEFAULT 0,
    -- Whether the default location has ever received units.
    default_stocked boolean NOT NULL DEFAULT true,
    -- {"berlin": {"on_hand", "reserved"}} for the other locations. The default location has the rest of the totals.
    elsewhere jsonb,
    -- [{"sku", "quantity"}] of a bundle, by SKU.
    components jsonb,
    -- Otherwise `low_stock` is a copy of the default in `settings`.
    has_own_low_stock boolean NOT NULL DEFAULT false
) WITH (fillfactor = 20);
CREATE INDEX stock_bundles ON stanchion_stock.stock (sku) WHERE components IS NOT NULL;

-- The bound of each location. It cannot be a CHECK, because a shortfall above the limit may stay or shrink, but not grow. The trigger
-- skips the function for the usual row: one location, and no more reserved than is on hand.
CREATE FUNCTION stanchion_stock.check_bounds() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    -- The units at the default location.
    on_hand bigint := new.on_hand;
    reserved bigint := new.reserved;
    allowed bigint := new.backorder_limit;
    is_broken boolean := new.components IS NOT NULL AND ((new.on_hand, new.reserved, new.bundle_count) <> (0, 0, 0) OR new.elsewhere IS NOT NULL);
    rest jsonb := jsonb_path_query_array(new.elsewhere, 'strict $.*');
    units jsonb;
BEGIN
    -- Simple expressions cost a fraction of a query.
    FOR position IN 0 .. coalesce(jsonb_array_length(rest), 0) - 1 LOOP
        units := rest -> position;
        is_broken := is_broken OR ((units -> 'reserved')::bigint BETWEEN 0 AND (units -> 'on_hand')::bigint) IS NOT true;
        on_hand := on_hand - (units -> 'on_hand')::bigint;
        reserved := reserved - (units -> 'reserved')::bigint;
    END LOOP;
    IF reserved - on_hand > allowed THEN
        allowed := greatest(
            old.backorder_limit,
            nullif(new.accepted_shortfall, old.accepted_shortfall),
            old.reserved - old.on_hand
                + (SELECT coalesce(sum((value -> 'on_hand')::bigint - (value -> 'reserved')::bigint), 0) FROM jsonb_each(old.elsewhere)),
            allowed);
    END IF;
    IF is_broken OR reserved < 0 OR reserved - on_hand > allowed THEN
        RAISE check_violation USING MESSAGE = format('the stock of %s violates the check constraint "stock_bounds"', new.sku),
            CONSTRAINT = 'stock_bounds';
    END IF;
    RETURN NULL;
END
$$;
CREATE TRIGGER stock_bounds AFTER INSERT OR UPDATE ON stanchion_stock.stock FOR EACH ROW
    WHEN (new.reserved < 0 OR new.reserved > new.on_hand OR new.elsewhere IS NOT NULL OR new.components IS NOT NULL)
    EXECUTE FUNCTION stanchion_stock.check_bounds();

-- The available units at the default location, for lists. As a subquery, its estimated cost would make PostgreSQL compile the statement.
CREATE FUNCTION stanchion_stock.available_at_default(s stanchion_stock.stock) RETURNS bigint LANGUAGE sql IMMUTABLE COST 10 AS $$
    SELECT s.on_hand - s.reserved - coalesce(sum((value -> 'on_hand')::bigint - (value -> 'reserved')::bigint), 0)::bigint
    FROM jsonb_each(s.elsewhere)
$$;

CREATE TABLE stanchion_stock.reservations (
    id uuid PRIMARY KEY,
    state stanchion_stock.state NOT NULL,
    lines stanchion_stock.lines NOT NULL,
    created_at timestamptz NOT NULL,
    expires_at timestamptz NOT NULL CHECK (expires_at > created_at),
    settled_at timestamptz,
    -- Rises by one with each amendment and with the end.
    version stanchion_stock.version NOT NULL DEFAULT 1,
    reference stanchion_stock.reference,
    -- Codes with spaces between them; NULL for all locations.
    locations text,
    CHECK ((state = 'held') = (settled_at IS NULL))
);
CREATE INDEX reservations_due ON stanchion_stock.reservations (expires_at) WHERE state = 'held';
CREATE INDEX reservations_by_reference ON stanchion_stock.reservations (reference, id) WHERE reference IS NOT NULL;

-- The ledger. A movement's key is its SKU and the version that it led to: no two writers can both have had the last word.
-- Its row and its reservation are written by the same statement; a foreign key would look both up again for every movement.
CREATE TABLE stanchion_stock.stock_movements (
    sku stanchion_stock.sku NOT NULL,
    version stanchion_stock.version NOT NULL,
    kind stanchion_stock.kind NOT NULL,
    on_hand_delta bigint NOT NULL,
    reserved_delta bigint NOT NULL,
    reservation_id uuid,
    reason stanchion_stock.reason,
    at timestamptz NOT NULL,
    -- NULL for the default location.
    location text COLLATE "C",
    PRIMARY KEY (sku, version),
    CHECK ((reservation_id IS NULL) = (kind IN ('received', 'adjusted', 'transferred', 'configured')))
);

-- The sums of the movements that the retention has removed, with the version and the time of the last one.
CREATE TABLE stanchion_stock.opening_balances (
    sku stanchion_stock.sku NOT NULL,
    location text COLLATE "C" NOT NULL,
    on_hand bigint NOT NULL,
    reserved bigint NOT NULL,
    version stanchion_stock.version NOT NULL,
    moved_at timestamptz NOT NULL,
    PRIMARY KEY (sku, location)
);

CREATE FUNCTION stanchion_stock.refuse_change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'DELETE' AND EXISTS (SELECT FROM stanchion_stock.opening_balances WHERE sku = old.sku AND version >= old.version) THEN
        RETURN old;
    END IF;
    RAISE EXCEPTION 'stock_movements is append-only';
END
$$;
CREATE TRIGGER append_only BEFORE UPDATE OR DELETE ON stanchion_stock.stock_movements
    FOR EACH ROW EXECUTE FUNCTION stanchion_stock.refuse_change();

-- The first outcome of each keyed request, written together with its effect.
CREATE TABLE stanchion_stock.requests (
    caller text COLLATE "C" NOT NULL,
    route text COLLATE "C" NOT NULL,
    key text COLLATE "C" NOT NULL CHECK (length(key) BETWEEN 1 AND 255),
    fingerprint bytea NOT NULL CHECK (length(fingerprint) = 32),
    outcome text NOT NULL,
    expires_at timestamptz NOT NULL,
    PRIMARY KEY (caller, route, key)
);
CREATE INDEX requests_by_expiry ON stanchion_stock.requests (expires_at);
