-- Reads the changes that the action $1 has made to the stock of the products $2, which range from
-- $4 to $5. The result ends once it has $3 bytes, but never within a product.
SELECT c.product_id, c.sku, c.name, c.diff, c.found, c.undone_by IS NOT NULL AS is_undone,
    (
        SELECT 1 FROM stanchion_catalog.stock_changes
        WHERE action_id = c.undone_by AND product_id = c.product_id AND sku = c.sku AND undone_by IS NOT NULL LIMIT 1
    ) IS NOT NULL AS is_redone
FROM (
    SELECT *, count(*) OVER () AS found,
        sum(octet_length(diff)) OVER (ORDER BY product_id) - sum(octet_length(diff)) OVER (PARTITION BY product_id) AS earlier_bytes
    FROM stanchion_catalog.stock_changes
    WHERE action_id = $1 AND product_id {in ids $2} AND product_id BETWEEN $4 AND $5
) AS c
WHERE c.earlier_bytes < $3
ORDER BY c.product_id, c.sku, c.version
