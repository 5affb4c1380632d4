-- What a single value must be is said by its type: PostgreSQL keeps the condition of a domain at hand, and reads that of
-- a table's CHECK anew for every statement.
CREATE DOMAIN stanchion_stock.sku AS text COLLATE "C" CHECK (length(VALUE) BETWEEN 1 AND 64);
CREATE DOMAIN stanchion_stock.units AS bigint CHECK (VALUE BETWEEN 0 AND 1000000000000);
CREATE DOMAIN stanchion_stock.version AS bigint CHECK (VALUE >= 1);
CREATE DOMAIN stanchion_stock.reason AS text CHECK (length(VALUE) BETWEEN 1 AND 200);
CREATE DOMAIN stanchion_stock.reference AS text COLLATE "C" CHECK (length(VALUE) BETWEEN 1 AND 200);
CREATE DOMAIN stanchion_stock.state AS text CHECK (VALUE IN ('held', 'confirmed', 'fulfilled', 'released', 'expired'));
CREATE DOMAIN stanchion_stock.kind AS text CHECK (
    VALUE IN ('received', 'adjusted', 'counted', 'transferred', 'configured', 'renamed',
        'reserved', 'amended', 'reallocated', 'confirmed', 'imported', 'fulfilled', 'returned', 'released', 'expired')
);
-- [{"sku", "quantity", "counted", "epoch", "backordered", "fulfilled", "returned", "allocations", "components"}], by SKU. A line is
-- counted unless `counted` is false, and is at the default location unless it has `allocations` or `components`, which are lines too.
CREATE DOMAIN stanchion_stock.lines AS jsonb CHECK (
    jsonb_typeof(VALUE) = 'array' AND jsonb_array_length(VALUE) >= 1
    AND NOT jsonb_path_exists(VALUE, '$[*] ? (@.quantity < 1 || @.fulfilled < 0 || @.fulfilled > @.quantity)')
);

-- The default location exists without a row.
CREATE TABLE stanchion_stock.locations (
    code text COLLATE "C" PRIMARY KEY CHECK (code ~ '^[a-z0-9][a-z0-9_-]{0,31}$'),
    name text NOT NULL CHECK (length(name) BETWEEN 1 AND 200),
    priority integer NOT NULL,
    -- Its name in the first imported file, by which later imports recognize it after a rename.
    imported_name text,
    sellable boolean NOT NULL DEFAULT true CHECK (sellable OR code <> 'default'),
    -- As part of a key, `sellable` cannot change while a delivery has locked the row `FOR KEY SHARE`.
    UNIQUE (code, sellable)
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
    -- The totals of all sellable locations. `reserved` includes `confirmed`, and both include backorders.
    on_hand stanchion_stock.units NOT NULL,
    reserved bigint NOT NULL,
    -- Rises by one with each movement, and is the number of the last one.
    version stanchion_stock.version NOT NULL,
    -- What is available at or below this is announced as low; nothing at all always is.
    low_stock stanchion_stock.units NOT NULL DEFAULT 0,
    updated_at timestamptz NOT NULL,
    backorder_limit stanchion_stock.units NOT NULL DEFAULT 0,
    -- The version of the last reported fact that left the SKU or one of its locations short; 0 if none is short.
    shortage_version stanchion_stock.units NOT NULL DEFAULT 0,
    -- Number of bundles that contain this SKU.
    bundle_count stanchion_stock.units NOT NULL DEFAULT 0,
    -- Whether the default location has ever received units.
    default_stocked boolean NOT NULL DEFAULT true,
    -- {"berlin": {"on_hand", "reserved", "confirmed"}} for the other sellable locations, and "" for backorders. The default location has
    -- the rest of the totals.
    elsewhere jsonb,
    -- [{"sku", "quantity"}] of a bundle, by SKU.
    components jsonb,
    -- Otherwise `low_stock` is a copy of the default in `settings`.
    has_own_low_stock boolean NOT NULL DEFAULT false,
    confirmed stanchion_stock.units NOT NULL DEFAULT 0,
    -- Whether `backorder_limit` was set, even if to 0.
    has_backorder_limit boolean NOT NULL DEFAULT false,
    -- {"damaged": 3}: the units at locations that are not sellable.
    unsellable jsonb,
    -- The version at which a product last gave up this SKU.
    epoch bigint NOT NULL DEFAULT 0,
    imported_reservation uuid
) WITH (fillfactor = 20);
CREATE INDEX stock_bundles ON stanchion_stock.stock (sku) WHERE components IS NOT NULL;

-- The units of a row at each place with a bound: its locations, and the whole SKU as ''. `capacity` is the most that may be promised.
CREATE FUNCTION stanchion_stock.bounds(s stanchion_stock.stock)
RETURNS TABLE (place text, capacity bigint, reserved bigint, confirmed bigint) LANGUAGE sql IMMUTABLE AS $$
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

-- Only a reported fact, such as a count, may leave a place short, and its write says so by raising `shortage_version`. No other write may
-- raise `reserved` or `confirmed` above the capacity. A CHECK cannot express that. The trigger skips the function for the usual row: one
-- location, and no more reserved than is on hand.
CREATE FUNCTION stanchion_stock.check_bounds() RETURNS trigger LANGUAGE plpgsql AS $$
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
$$;
CREATE TRIGGER stock_bounds AFTER INSERT OR UPDATE ON stanchion_stock.stock FOR EACH ROW
    WHEN (new.confirmed > new.reserved OR new.reserved > new.on_hand OR new.elsewhere IS NOT NULL OR new.components IS NOT NULL)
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
    -- Rises by one with each change.
    version stanchion_stock.version NOT NULL DEFAULT 1,
    reference stanchion_stock.reference,
    -- Codes with spaces between them; NULL for all locations.
    locations text,
    confirmed_at timestamptz,
    -- The last version in the state `held`, once that is over.
    held_version bigint,
    imported boolean NOT NULL DEFAULT false,
    -- [{"sku", "quantity"}], if the confirmation has named its lines.
    confirmed_lines jsonb,
    CHECK ((state IN ('held', 'confirmed')) = (settled_at IS NULL))
);
CREATE INDEX reservations_due ON stanchion_stock.reservations (expires_at) WHERE state = 'held';
CREATE INDEX reservations_unshipped ON stanchion_stock.reservations (confirmed_at, id) WHERE state = 'confirmed';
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
    -- NULL for the default location, and empty for backorders.
    location text COLLATE "C",
    confirmed_delta bigint NOT NULL DEFAULT 0,
    -- The change of the backorder limit; NULL for none.
    limit_delta bigint,
    PRIMARY KEY (sku, version),
    CHECK ((reservation_id IS NULL) = (kind IN ('received', 'adjusted', 'counted', 'transferred', 'configured', 'renamed')))
);

-- The sums of the movements that the retention has removed, with the version and the time of the last one.
CREATE TABLE stanchion_stock.opening_balances (
    sku stanchion_stock.sku NOT NULL,
    location text COLLATE "C" NOT NULL,
    on_hand bigint NOT NULL,
    reserved bigint NOT NULL,
    version stanchion_stock.version NOT NULL,
    moved_at timestamptz NOT NULL,
    confirmed bigint NOT NULL DEFAULT 0,
    backorder_limit bigint NOT NULL DEFAULT 0,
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

-- The SKUs that products had before they were renamed. A product's movements under one of them have the versions after `epoch`, up to
-- `last_version`. `position` counts its earlier renames.
CREATE TABLE stanchion_stock.former_skus (
    sku text COLLATE "C" NOT NULL,
    epoch bigint NOT NULL,
    last_version bigint NOT NULL,
    present_sku text COLLATE "C" NOT NULL,
    present_epoch bigint NOT NULL,
    position bigint NOT NULL,
    PRIMARY KEY (sku, epoch)
);
CREATE INDEX former_skus_by_present ON stanchion_stock.former_skus (present_sku, present_epoch, position);

-- The time of the latest count. It is not in the stock row, because a count that changes nothing keeps the version of that row.
CREATE TABLE stanchion_stock.last_counts (
    sku text COLLATE "C" NOT NULL,
    epoch bigint NOT NULL,
    location text COLLATE "C" NOT NULL,
    counted_at timestamptz NOT NULL,
    PRIMARY KEY (sku, epoch, location)
) WITH (fillfactor = 50);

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
