-- Locks the switches that say whether SKUs are counted: exclusively if `$2`, and otherwise shared.
-- An uncounted SKU need not have a row, so these are advisory locks. All SKUs share 64 of them,
-- because a product with thousands of variants would fill PostgreSQL's lock table.
SELECT CASE WHEN $2 THEN pg_advisory_xact_lock(hashtext('stanchion counting'), slot)
    ELSE pg_advisory_xact_lock_shared(hashtext('stanchion counting'), slot) END
FROM (SELECT DISTINCT hashtext(sku) & 63 AS slot FROM unnest($1::text[]) AS sku ORDER BY slot) AS slots
