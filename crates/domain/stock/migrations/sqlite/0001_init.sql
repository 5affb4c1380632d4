-- The default location exists without a row.
CREATE TABLE stanchion_stock_locations (
    code TEXT PRIMARY KEY CHECK (length(code) <= 32 AND code GLOB '[a-z0-9]*' AND code NOT GLOB '*[^a-z0-9_-]*'),
    name TEXT NOT NULL CHECK (length(name) BETWEEN 1 AND 200),
    priority INTEGER NOT NULL CHECK (priority BETWEEN -2147483648 AND 2147483647),
    -- Its name in the first imported file, by which later imports recognize it after a rename.
    imported_name TEXT,
    sellable INTEGER NOT NULL DEFAULT 1 CHECK (sellable = 1 OR (sellable = 0 AND code <> 'default'))
) STRICT, WITHOUT ROWID;

-- The default low-stock threshold. It is 0 without a row.
CREATE TABLE stanchion_stock_settings (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    low_stock INTEGER NOT NULL CHECK (low_stock BETWEEN 0 AND 1000000000000),
    version INTEGER NOT NULL CHECK (version >= 1),
    -- Whether it has been copied to the stock rows.
    is_applied INTEGER NOT NULL CHECK (is_applied IN (0, 1)),
    -- When to look for rows that were being added during the change; NULL afterwards.
    recheck_at_us INTEGER
) STRICT, WITHOUT ROWID;

CREATE TABLE stanchion_stock_stock (
    sku TEXT PRIMARY KEY CHECK (length(sku) BETWEEN 1 AND 64),
    -- The totals of all sellable locations. `reserved` includes `confirmed`, and both include backorders.
    on_hand INTEGER NOT NULL CHECK (on_hand BETWEEN 0 AND 1000000000000),
    reserved INTEGER NOT NULL CHECK (reserved >= 0),
    -- Rises by one with each movement, and is the number of the last one.
    version INTEGER NOT NULL CHECK (version >= 1),
    -- What is available at or below this is announced as low; nothing at all always is.
    low_stock INTEGER NOT NULL DEFAULT 0 CHECK (low_stock >= 0),
    updated_at_us INTEGER NOT NULL,
    backorder_limit INTEGER NOT NULL DEFAULT 0 CHECK (backorder_limit BETWEEN 0 AND 1000000000000),
    -- The version of the last reported fact that left the SKU or one of its locations short; 0 if none is short.
    shortage_version INTEGER NOT NULL DEFAULT 0 CHECK (shortage_version >= 0),
    -- Number of bundles that contain this SKU.
    bundle_count INTEGER NOT NULL DEFAULT 0 CHECK (bundle_count >= 0),
    -- Whether the default location has ever received units.
    default_stocked INTEGER NOT NULL DEFAULT 1 CHECK (default_stocked IN (0, 1)),
    -- {"berlin": {"on_hand", "reserved", "confirmed"}} for the other sellable locations, and "" for backorders. The default location has
    -- the rest of the totals.
    elsewhere TEXT,
    -- [{"sku", "quantity"}] of a bundle, by SKU.
    components TEXT,
    -- Otherwise `low_stock` is a copy of the default in `settings`.
    has_own_low_stock INTEGER NOT NULL DEFAULT 0 CHECK (has_own_low_stock IN (0, 1)),
    confirmed INTEGER NOT NULL DEFAULT 0 CHECK (confirmed BETWEEN 0 AND reserved),
    -- Whether `backorder_limit` was set, even if to 0.
    has_backorder_limit INTEGER NOT NULL DEFAULT 0 CHECK (has_backorder_limit IN (0, 1)),
    -- {"damaged": 3}: the units at locations that are not sellable.
    unsellable TEXT,
    -- The version at which a product last gave up this SKU.
    epoch INTEGER NOT NULL DEFAULT 0,
    imported_reservation BLOB CHECK (length(imported_reservation) = 16),
    CHECK (components IS NULL OR (on_hand = 0 AND reserved = 0 AND bundle_count = 0 AND coalesce(elsewhere, unsellable) IS NULL))
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_stock_bundles ON stanchion_stock_stock (sku) WHERE components IS NOT NULL;

-- Only a reported fact, such as a count, may leave a place short, and its write says so by raising `shortage_version`. No other write may
-- raise `reserved` or `confirmed` above what a location has, or the SKU with its backorder limit. A CHECK cannot express that.
CREATE TRIGGER stanchion_stock_bounds_insert AFTER INSERT ON stanchion_stock_stock
WHEN new.reserved > new.on_hand OR new.elsewhere IS NOT NULL
BEGIN
    -- An update that changes nothing runs the checks of the next trigger.
    UPDATE stanchion_stock_stock SET version = version WHERE sku = new.sku;
END;
CREATE TRIGGER stanchion_stock_bounds_update AFTER UPDATE ON stanchion_stock_stock
WHEN new.reserved > new.on_hand OR new.elsewhere IS NOT NULL
BEGIN
    SELECT RAISE(ABORT, 'CHECK constraint failed: stock_bounds')
    FROM (
        SELECT total(value ->> '$.on_hand') AS on_hand, total(value ->> '$.reserved') AS reserved, total(value ->> '$.confirmed') AS confirmed,
            total((value ->> '$.on_hand' >= 0 AND value ->> '$.confirmed' BETWEEN 0 AND value ->> '$.reserved') IS NOT 1) AS broken,
            total(key <> '' AND value ->> '$.reserved' > value ->> '$.on_hand') AS short
        FROM json_each(new.elsewhere)
    ) AS other
    WHERE CASE
        WHEN other.broken > 0 OR other.on_hand > new.on_hand
            OR new.confirmed - other.confirmed NOT BETWEEN 0 AND new.reserved - other.reserved THEN 1
        WHEN other.short = 0 AND new.reserved - other.reserved <= new.on_hand - other.on_hand
            AND new.reserved <= new.on_hand + new.backorder_limit THEN 0
        WHEN new.shortage_version > old.shortage_version THEN 0
        ELSE new.shortage_version = 0
            -- The whole SKU, the default location, and the others.
            OR new.reserved > max(new.on_hand + new.backorder_limit, old.reserved)
            OR new.confirmed > max(new.on_hand + new.backorder_limit, old.confirmed)
            OR (
                SELECT new.reserved - other.reserved > max(new.on_hand - other.on_hand, old.reserved - total(value ->> '$.reserved'))
                    OR new.confirmed - other.confirmed > max(new.on_hand - other.on_hand, old.confirmed - total(value ->> '$.confirmed'))
                FROM json_each(old.elsewhere)
            )
            OR EXISTS (
                SELECT 1 FROM json_each(new.elsewhere) AS n LEFT JOIN json_each(old.elsewhere) AS o ON o.key = n.key
                WHERE n.key <> '' AND (n.value ->> '$.reserved' > max(n.value ->> '$.on_hand', coalesce(o.value ->> '$.reserved', 0))
                    OR n.value ->> '$.confirmed' > max(n.value ->> '$.on_hand', coalesce(o.value ->> '$.confirmed', 0)))
            )
    END;
END;

CREATE TABLE stanchion_stock_reservations (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    state TEXT NOT NULL CHECK (state IN ('held', 'confirmed', 'fulfilled', 'released', 'expired')),
    -- [{"sku", "quantity", "counted", "epoch", "backordered", "fulfilled", "returned", "allocations", "components"}], by SKU. A line is
    -- counted unless `counted` is false, and is at the default location unless it has `allocations` or `components`, which are lines too.
    lines TEXT NOT NULL CHECK (json_type(lines) = 'array' AND json_array_length(lines) >= 1),
    created_at_us INTEGER NOT NULL,
    expires_at_us INTEGER NOT NULL CHECK (expires_at_us > created_at_us),
    settled_at_us INTEGER,
    -- Rises by one with each change.
    version INTEGER NOT NULL DEFAULT 1 CHECK (version >= 1),
    reference TEXT CHECK (length(reference) BETWEEN 1 AND 200),
    -- Codes with spaces between them; NULL for all locations.
    locations TEXT,
    confirmed_at_us INTEGER,
    -- The last version in the state `held`, once that is over.
    held_version INTEGER,
    imported INTEGER NOT NULL DEFAULT 0 CHECK (imported IN (0, 1)),
    -- [{"sku", "quantity"}], if the confirmation has named its lines.
    confirmed_lines TEXT,
    CHECK ((state IN ('held', 'confirmed')) = (settled_at_us IS NULL))
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_stock_reservations_due ON stanchion_stock_reservations (expires_at_us) WHERE state = 'held';
CREATE INDEX stanchion_stock_reservations_unshipped ON stanchion_stock_reservations (confirmed_at_us, id) WHERE state = 'confirmed';
CREATE INDEX stanchion_stock_reservations_by_reference ON stanchion_stock_reservations (reference, id) WHERE reference IS NOT NULL;

-- The ledger. A movement's key is its SKU and the version that it led to: no two writers can both have had the last word.
CREATE TABLE stanchion_stock_stock_movements (
    sku TEXT NOT NULL REFERENCES stanchion_stock_stock (sku),
    version INTEGER NOT NULL CHECK (version >= 1),
    kind TEXT NOT NULL CHECK (
        kind IN ('received', 'adjusted', 'counted', 'transferred', 'configured', 'renamed',
        'reserved', 'amended', 'reallocated', 'confirmed', 'imported', 'fulfilled', 'returned', 'released', 'expired')
    ),
    on_hand_delta INTEGER NOT NULL,
    reserved_delta INTEGER NOT NULL,
    -- With a foreign key, the deletion of each old reservation would read the whole ledger.
    reservation_id BLOB,
    reason TEXT CHECK (length(reason) BETWEEN 1 AND 200),
    at_us INTEGER NOT NULL,
    -- NULL for the default location, and empty for backorders.
    location TEXT,
    confirmed_delta INTEGER NOT NULL DEFAULT 0,
    -- The change of the backorder limit; NULL for none.
    limit_delta INTEGER,
    PRIMARY KEY (sku, version),
    CHECK ((reservation_id IS NULL) = (kind IN ('received', 'adjusted', 'counted', 'transferred', 'configured', 'renamed')))
) STRICT, WITHOUT ROWID;

-- The sums of the movements that the retention has removed, with the version and the time of the last one.
CREATE TABLE stanchion_stock_opening_balances (
    sku TEXT NOT NULL CHECK (length(sku) BETWEEN 1 AND 64),
    location TEXT NOT NULL,
    on_hand INTEGER NOT NULL,
    reserved INTEGER NOT NULL,
    version INTEGER NOT NULL CHECK (version >= 1),
    moved_at_us INTEGER NOT NULL,
    confirmed INTEGER NOT NULL DEFAULT 0,
    backorder_limit INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (sku, location)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER stanchion_stock_no_update BEFORE UPDATE ON stanchion_stock_stock_movements
BEGIN SELECT RAISE(ABORT, 'stock_movements is append-only'); END;
CREATE TRIGGER stanchion_stock_no_delete BEFORE DELETE ON stanchion_stock_stock_movements
WHEN NOT EXISTS (SELECT 1 FROM stanchion_stock_opening_balances WHERE sku = old.sku AND version >= old.version)
BEGIN SELECT RAISE(ABORT, 'stock_movements is append-only'); END;

-- The SKUs that products had before they were renamed. A product's movements under one of them have the versions after `epoch`, up to
-- `last_version`. `position` counts its earlier renames.
CREATE TABLE stanchion_stock_former_skus (
    sku TEXT NOT NULL,
    epoch INTEGER NOT NULL,
    last_version INTEGER NOT NULL,
    present_sku TEXT NOT NULL,
    present_epoch INTEGER NOT NULL,
    position INTEGER NOT NULL,
    PRIMARY KEY (sku, epoch)
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_stock_former_skus_by_present ON stanchion_stock_former_skus (present_sku, present_epoch, position);

-- The time of the latest count. It is not in the stock row, because a count that changes nothing keeps the version of that row.
CREATE TABLE stanchion_stock_last_counts (
    sku TEXT NOT NULL,
    epoch INTEGER NOT NULL,
    location TEXT NOT NULL,
    counted_at_us INTEGER NOT NULL,
    PRIMARY KEY (sku, epoch, location)
) STRICT, WITHOUT ROWID;

-- The first outcome of each keyed request, written together with its effect.
CREATE TABLE stanchion_stock_requests (
    caller TEXT NOT NULL,
    route TEXT NOT NULL,
    key TEXT NOT NULL CHECK (length(key) BETWEEN 1 AND 255),
    fingerprint BLOB NOT NULL CHECK (length(fingerprint) = 32),
    outcome TEXT NOT NULL,
    expires_at_us INTEGER NOT NULL,
    PRIMARY KEY (caller, route, key)
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_stock_requests_expiry ON stanchion_stock_requests (expires_at_us);
