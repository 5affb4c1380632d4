-- Writes products in one of three ways:
-- `create` skips duplicates, `replace` replaces products by id, and `upsert` creates products or replaces those that
-- still have the previous version. The order by SKU prevents deadlocks between two imports.
INSERT INTO stanchion_catalog.products AS p (id, version, created_at, updated_at, currency, {columns})
SELECT new.id, new.version, moment.now, moment.now, (SELECT currency FROM stanchion_catalog.shop WHERE id = 1), {new.columns}
FROM unnest($1::uuid[], $2::bigint[], {parameters}) AS new (id, version, {columns}),
    (SELECT clock_timestamp() AS now) AS moment
ORDER BY new.sku
ON CONFLICT DO NOTHING --? create
ON CONFLICT (sku) WHERE deleted_at IS NULL DO UPDATE --? upsert
ON CONFLICT (id) DO UPDATE --? replace
SET ({columns}) = ROW ({excluded.columns}), version = p.version + 1, --? !create
    updated_at = greatest(excluded.updated_at, p.updated_at + interval '1 microsecond') --? !create
WHERE p.id = excluded.id AND p.version = excluded.version - 1 --? upsert
RETURNING p.id, p.version, p.sku --? upsert
RETURNING {product} --? !upsert
