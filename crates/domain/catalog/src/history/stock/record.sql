-- Stores stock changes of the action $1. $2 is a JSON array with the product id, the SKU, the
-- version and the diff of each.
INSERT INTO stanchion_catalog.stock_changes (action_id, product_id, sku, version, diff, name)
SELECT $1, new.*, coalesce((SELECT name FROM stanchion_catalog.products WHERE id = new.product_id), '')
FROM (
    SELECT (value ->> 0)::uuid AS product_id, --? postgres
    SELECT unhex(value ->> 0, '-') AS product_id, --? !postgres
        value ->> 1 AS sku, CAST(value ->> 2 AS bigint) AS version, value ->> 3 AS diff
    FROM json_array_elements($2::text::json)
) AS new
