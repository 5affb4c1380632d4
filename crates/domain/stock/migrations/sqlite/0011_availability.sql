-- The last time that a product shipped without leaving the ledger, because it was not counted.
CREATE TABLE stanchion_stock_uncounted_shipments (
    sku TEXT NOT NULL,
    epoch INTEGER NOT NULL,
    shipped_at_us INTEGER NOT NULL,
    -- The product's locations when counting started again, separated by spaces; NULL until then.
    locations TEXT,
    PRIMARY KEY (sku, epoch)
) STRICT, WITHOUT ROWID;

-- An order does not record when such units left, so we take the latest possible time.
INSERT INTO stanchion_stock_uncounted_shipments (sku, epoch, shipped_at_us)
SELECT CAST(part ->> 'sku' AS TEXT), CAST(coalesce(part ->> 'epoch', 0) AS INTEGER),
    max(coalesce(settled_at_us, (unixepoch() + 1) * 1000000))
FROM (
    SELECT r.settled_at_us, iif(node.type = 'object', node.value, '{}') AS part
    FROM stanchion_stock_reservations AS r, json_tree(iif(json_valid(r.lines), r.lines, '[]')) AS node
    WHERE r.confirmed_at_us IS NOT NULL AND instr(r.lines, '"counted"') > 0
)
WHERE part ->> 'counted' = 0 AND part ->> 'fulfilled' > 0 AND part ->> 'sku' IS NOT NULL AND part -> 'components' IS NULL
GROUP BY 1, 2;

-- The most units of this SKU that one of its bundles has needed; 0 without bundles.
ALTER TABLE stanchion_stock_stock ADD COLUMN max_per_bundle INTEGER NOT NULL DEFAULT 0;
UPDATE stanchion_stock_stock AS s SET max_per_bundle = needed.quantity
FROM (
    SELECT part.value ->> 'sku' AS sku, max(CAST(coalesce(part.value ->> 'quantity', 0) AS INTEGER)) AS quantity
    FROM stanchion_stock_stock, json_each(iif(json_valid(components), components, '[]')) AS part
    WHERE components IS NOT NULL AND part.type = 'object'
    GROUP BY 1
) AS needed
WHERE s.sku = needed.sku;
