-- `counted_at` becomes the time of the last count, or NULL if a report has stopped at 0 before any
-- count. Until now, it also advanced with `stopped_at`, and `shelf_counted_at` then had the time of
-- the count.
ALTER TABLE stanchion_stock.last_counts ALTER COLUMN counted_at DROP NOT NULL;
UPDATE stanchion_stock.last_counts SET counted_at = shelf_counted_at WHERE counted_at = stopped_at;
ALTER TABLE stanchion_stock.last_counts DROP COLUMN shelf_counted_at;

-- When release 0.3 changed an order, it stored the new SKU of a renamed product in `lines`, but not
-- in `ordered_lines`. Each such entry gets the SKU and epoch of its line, which may itself have
-- been renamed since. Epochs are compared as JSON, so that a damaged one cannot fail a cast.
WITH renamed AS MATERIALIZED (
    SELECT r.id, r.lines, entry.position, entry.value AS entry, f.present_sku, f.present_epoch
    FROM stanchion_stock.reservations AS r
    CROSS JOIN jsonb_array_elements(r.ordered_lines) WITH ORDINALITY AS entry (value, position)
    JOIN stanchion_stock.former_skus AS f ON f.sku = entry.value ->> 'sku' AND to_jsonb(f.epoch) = coalesce(entry.value -> 'epoch', '0')
    WHERE jsonb_typeof(r.ordered_lines) = 'array' AND NOT EXISTS (
        SELECT FROM jsonb_array_elements(r.lines) AS line
        WHERE line ->> 'sku' = f.sku AND coalesce(line -> 'epoch', '0') = to_jsonb(f.epoch)
    )
), repaired AS (
    SELECT id, jsonb_object_agg(renamed.position, jsonb_build_object('ordered_as', entry -> 'sku') || entry || name) AS entries
    FROM renamed
    CROSS JOIN jsonb_array_elements(lines) AS line
    CROSS JOIN jsonb_build_object('sku', line -> 'sku', 'epoch', coalesce(line -> 'epoch', '0')) AS name
    LEFT JOIN stanchion_stock.former_skus AS f ON f.sku = name ->> 'sku' AND to_jsonb(f.epoch) = name -> 'epoch'
    WHERE coalesce(f.present_sku, name ->> 'sku') = renamed.present_sku
        AND coalesce(to_jsonb(f.present_epoch), name -> 'epoch') = to_jsonb(renamed.present_epoch)
    GROUP BY id
)
UPDATE stanchion_stock.reservations AS r
SET ordered_lines = (
    SELECT jsonb_agg(coalesce(repaired.entries -> position::text, value) ORDER BY position)
    FROM jsonb_array_elements(r.ordered_lines) WITH ORDINALITY AS entry (value, position)
)
FROM repaired
WHERE r.id = repaired.id;
