-- Finds the SKUs whose rows are not free, each with the id of the transaction that holds the lock.
-- A missing row has no id: another transaction may be about to add it.
WITH free AS (
    SELECT sku FROM stanchion_stock.stock WHERE sku = ANY ($1::text[]) FOR NO KEY UPDATE SKIP LOCKED
)
SELECT wanted.sku, s.xmax::text::bigint
FROM unnest($1::text[]) AS wanted (sku)
LEFT JOIN stanchion_stock.stock AS s ON s.sku = wanted.sku
WHERE wanted.sku NOT IN (SELECT sku FROM free)
