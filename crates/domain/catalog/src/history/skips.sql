-- Reads the skips of up to $4 products of the action $1, from the product $2 on. The result ends
-- once it has $3 bytes.
SELECT product_id, skips, found
FROM (
    SELECT *, count(*) OVER () AS found, sum(octet_length(skips)) OVER (ORDER BY product_id) - octet_length(skips) AS earlier_bytes
    FROM (
        SELECT product_id, skips FROM stanchion_catalog.run_items
        WHERE action_id = $1 AND product_id >= $2 AND skips IS NOT NULL ORDER BY product_id LIMIT $4
    ) AS page
) AS sized
WHERE earlier_bytes < $3
ORDER BY product_id
