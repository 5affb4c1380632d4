-- Stores stock changes of the action $1. $2 is a JSON array with the product id, the SKU, the version and the diff of each.
INSERT INTO stanchion_catalog.stock_changes (action_id, product_id, sku, version, diff, name)
SELECT $1, new.*, coalesce((SELECT name FROM stanchion_catalog.products WHERE id = new.product_id), '')
FROM (
    SELECT (value ->> 0)::uuid AS product_id, value ->> 1 AS sku, (value ->> 2)::bigint AS version, value ->> 3 AS diff --? postgres
    FROM json_array_elements($2::text::json) --? postgres
    SELECT unhex(value ->> 0, '-') AS product_id, value ->> 1 AS sku, value ->> 2 AS version, value ->> 3 AS diff --? !postgres
    FROM json_each($2) --? !postgres
) AS new
