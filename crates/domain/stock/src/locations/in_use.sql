-- Searches the $3 SKUs after $2 for units that are on hand or promised at the location $1.
SELECT max(sku) AS last,
    min(sku) FILTER (WHERE unsellable -> CAST($1 AS text) IS NOT NULL
        OR CAST(elsewhere -> $1 ->> 'on_hand' AS bigint) + CAST(elsewhere -> $1 ->> 'reserved' AS bigint) > 0) AS found
FROM (SELECT sku, elsewhere, unsellable FROM stanchion_stock.stock WHERE sku > $2 ORDER BY sku LIMIT $3) AS page
