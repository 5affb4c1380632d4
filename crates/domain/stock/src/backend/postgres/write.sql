-- Writes a plan with one statement. Each part returns the number of written rows, and the caller commits only if they
-- match the plan. If a stock row does not have the expected version, the other parts write nothing. The caller then gets
-- a conflict instead of a duplicate movement. An expired key may be used again. `ANY` allows only a
-- lookup for each row: with `=`, a plan from the time when the table was small could read all of it. The columns for
-- locations, backorders and bundles are left out unless the plan is `detailed`, so that a shop without them does not pay for their arrays.
-- For the same reason, those for confirmed units are left out unless the plan `confirms`, ships or cancels some.
WITH updated AS (
    SELECT 0 AS rows WHERE false --? !rows
    UPDATE stanchion_stock.stock AS s --? rows
    SET on_hand = c.on_hand, reserved = c.reserved, version = c.version, low_stock = c.low_stock, --? rows
        backorder_limit = c.backorder_limit, shortage_version = c.shortage_version, default_stocked = c.default_stocked, --? rows detailed
        bundle_count = c.bundle_count, elsewhere = c.elsewhere::jsonb, components = c.components::jsonb, --? rows detailed
        has_own_low_stock = c.has_own_low_stock, has_backorder_limit = c.has_backorder_limit, unsellable = c.unsellable::jsonb, --? rows detailed
        epoch = c.epoch, imported_reservation = c.imported_reservation, --? rows detailed
        confirmed = c.confirmed, --? rows confirms
        updated_at = :now --? rows
    FROM unnest( --? rows
        (SELECT :row_sku::text[]), :row_expected::bigint[], :row_on_hand::bigint[], :row_reserved::bigint[], --? rows
        :row_backorder_limit::bigint[], :row_shortage_version::bigint[], :row_default_stocked::boolean[], --? rows detailed
        :row_bundle_count::bigint[], :row_elsewhere::text[], :row_components::text[], :row_has_own_low_stock::boolean[], --? rows detailed
        :row_has_backorder_limit::boolean[], :row_unsellable::text[], :row_epoch::bigint[], :row_imported_reservation::uuid[], --? rows detailed
        :row_confirmed::bigint[], --? rows confirms
        :row_version::bigint[], :row_low_stock::bigint[] --? rows
    ) AS c ( --? rows
        sku, expected, on_hand, reserved, --? rows
        backorder_limit, shortage_version, default_stocked, bundle_count, elsewhere, components, has_own_low_stock, --? rows detailed
        has_backorder_limit, unsellable, epoch, imported_reservation, --? rows detailed
        confirmed, --? rows confirms
        version, low_stock) --? rows
    WHERE s.sku = ANY (ARRAY[c.sku]) AND s.version = c.expected --? rows
    RETURNING 1 --? rows
), added AS (
    SELECT 0 WHERE false --? !new
    INSERT INTO stanchion_stock.stock ( --? new
        sku, on_hand, reserved, version, low_stock, backorder_limit, shortage_version, default_stocked, bundle_count, --? new
        elsewhere, components, has_own_low_stock, confirmed, has_backorder_limit, unsellable, epoch, imported_reservation, updated_at) --? new
    SELECT c.sku, c.on_hand, c.reserved, c.version, c.low_stock, c.backorder_limit, c.shortage_version, c.default_stocked, c.bundle_count, --? new
        c.elsewhere::jsonb, c.components::jsonb, c.has_own_low_stock, c.confirmed, c.has_backorder_limit, c.unsellable::jsonb, c.epoch, --? new
        c.imported_reservation, :now --? new
    FROM unnest( --? new
        :new_sku::text[], :new_on_hand::bigint[], :new_reserved::bigint[], --? new
        :new_version::bigint[], :new_low_stock::bigint[], :new_backorder_limit::bigint[], :new_shortage_version::bigint[], --? new
        :new_default_stocked::boolean[], :new_bundle_count::bigint[], :new_elsewhere::text[], :new_components::text[], --? new
        :new_has_own_low_stock::boolean[], :new_confirmed::bigint[], :new_has_backorder_limit::boolean[], :new_unsellable::text[], --? new
        :new_epoch::bigint[], :new_imported_reservation::uuid[] --? new
    ) AS c ( --? new
        sku, on_hand, reserved, version, low_stock, backorder_limit, shortage_version, default_stocked, bundle_count, elsewhere, components, --? new
        has_own_low_stock, confirmed, has_backorder_limit, unsellable, epoch, imported_reservation) --? new
    ON CONFLICT (sku) DO NOTHING --? new
    RETURNING 1 --? new
), expected AS (
    SELECT (SELECT count(*) FROM updated) + (SELECT count(*) FROM added) = :rows AS met
), made AS (
    SELECT 0 WHERE false --? !made
    INSERT INTO stanchion_stock.reservations ( --? made
        locations, confirmed_at, held_version, imported, --? made detailed
        id, state, lines, created_at, expires_at, settled_at, version, reference) --? made
    SELECT --? made
        c.locations, c.confirmed_at, c.held_version, c.imported, --? made detailed
        c.id, c.state, c.lines::jsonb, c.created_at, c.expires_at, c.settled_at, c.version, c.reference --? made
    FROM unnest( --? made
        :made_locations::text[], :made_confirmed_at::timestamptz[], :made_held_version::bigint[], :made_imported::boolean[], --? made detailed
        :made_id::uuid[], :made_state::text[], :made_lines::text[], :made_created_at::timestamptz[], --? made
        :made_expires_at::timestamptz[], :made_settled_at::timestamptz[], :made_version::bigint[], :made_reference::text[] --? made
    ) AS c ( --? made
        locations, confirmed_at, held_version, imported, --? made detailed
        id, state, lines, created_at, expires_at, settled_at, version, reference) --? made
    WHERE (SELECT met FROM expected) --? made
    RETURNING 1 --? made
), changed AS (
    SELECT 0 WHERE false --? !changed
    UPDATE stanchion_stock.reservations AS r --? changed
    SET state = c.state, lines = c.lines::jsonb, expires_at = c.expires_at, settled_at = c.settled_at, version = c.version, --? changed
        locations = c.locations, confirmed_at = c.confirmed_at, held_version = c.held_version, confirmed_lines = c.confirmed_lines::jsonb --? changed
    FROM unnest( --? changed
        (SELECT :changed_id::uuid[]), :changed_expected::bigint[], :changed_state::text[], :changed_lines::text[], --? changed
        :changed_expires_at::timestamptz[], :changed_settled_at::timestamptz[], :changed_version::bigint[], --? changed
        :changed_locations::text[], :changed_confirmed_at::timestamptz[], :changed_held_version::bigint[], --? changed
        :changed_confirmed_lines::text[] --? changed
    ) AS c (id, expected, state, lines, expires_at, settled_at, version, locations, confirmed_at, held_version, confirmed_lines) --? changed
    WHERE r.id = ANY (ARRAY[c.id]) AND r.version = c.expected AND (SELECT met FROM expected) --? changed
    RETURNING 1 --? changed
), moved AS (
    SELECT 0 WHERE false --? !moved
    INSERT INTO stanchion_stock.stock_movements ( --? moved
        location, limit_delta, --? moved detailed
        confirmed_delta, --? moved confirms
        author_id, author_name, --? moved authored
        sku, version, kind, on_hand_delta, reserved_delta, reservation_id, reason, at) --? moved
    SELECT c.*, :now --? moved
    FROM unnest( --? moved
        :moved_location::text[], :moved_limit::bigint[], --? moved detailed
        :moved_confirmed::bigint[], --? moved confirms
        :moved_author_id::text[], :moved_author_name::text[], --? moved authored
        :moved_sku::text[], :moved_version::bigint[], :moved_kind::text[], :moved_on_hand::bigint[], --? moved
        :moved_reserved::bigint[], :moved_reservation::uuid[], :moved_reason::text[] --? moved
    ) AS c --? moved
    WHERE (SELECT met FROM expected) --? moved
    RETURNING 1 --? moved
), kept AS (
    SELECT 0 WHERE false --? !kept
    INSERT INTO stanchion_stock.requests AS r (caller, route, key, fingerprint, outcome, expires_at) --? kept
    SELECT c.caller, c.route, c.key, c.fingerprint, c.outcome, :keep_until --? kept
    FROM unnest( --? kept
        :kept_caller::text[], :kept_route::text[], :kept_key::text[], :kept_fingerprint::bytea[], --? kept
        :kept_outcome::text[] --? kept
    ) AS c (caller, route, key, fingerprint, outcome) --? kept
    WHERE (SELECT met FROM expected) --? kept
    ORDER BY c.caller, c.route, c.key --? kept
    ON CONFLICT (caller, route, key) DO UPDATE --? kept
    SET fingerprint = excluded.fingerprint, outcome = excluded.outcome, expires_at = excluded.expires_at --? kept
    WHERE r.expires_at <= :now --? kept
    RETURNING 1 --? kept
)
SELECT
    (SELECT met FROM expected) AS met,
    (SELECT count(*) FROM changed) AS changed,
    (SELECT count(*) FROM kept) AS kept
