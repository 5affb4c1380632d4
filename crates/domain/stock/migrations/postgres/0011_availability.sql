-- The last time that a product shipped without leaving the ledger, because it was not counted.
CREATE TABLE stanchion_stock.uncounted_shipments (
    sku text COLLATE "C" NOT NULL,
    epoch bigint NOT NULL,
    shipped_at timestamptz NOT NULL,
    -- The product's locations when counting started again, separated by spaces; NULL until then.
    locations text,
    PRIMARY KEY (sku, epoch)
) WITH (fillfactor = 50);

-- An order does not record when such units left, so we take the latest possible time.
INSERT INTO stanchion_stock.uncounted_shipments (sku, epoch, shipped_at)
SELECT part ->> 'sku', CASE WHEN part ->> 'epoch' ~ '^[0-9]{1,18}$' THEN (part ->> 'epoch')::bigint ELSE 0 END,
    max(coalesce(settled_at, now()))
FROM stanchion_stock.reservations,
    jsonb_path_query(lines, 'strict $.** ? (@.counted == false && @.fulfilled > 0)', silent => true) AS part
WHERE confirmed_at IS NOT NULL AND part ->> 'sku' IS NOT NULL AND part -> 'components' IS NULL
GROUP BY 1, 2;

-- The most units of this SKU that one of its bundles has needed; 0 without bundles.
ALTER TABLE stanchion_stock.stock ADD COLUMN max_per_bundle bigint NOT NULL DEFAULT 0;
UPDATE stanchion_stock.stock AS s SET max_per_bundle = needed.quantity
FROM (
    SELECT part ->> 'sku' AS sku, max((part ->> 'quantity')::bigint) AS quantity
    FROM stanchion_stock.stock, jsonb_path_query(components, '$[*]') AS part
    WHERE components IS NOT NULL AND part ->> 'quantity' ~ '^[0-9]{1,18}$'
    GROUP BY 1
) AS needed
WHERE s.sku = needed.sku;
