-- Searches the $3 SKUs after $2 for units that are on hand or promised at the location $1.
SELECT max(sku) AS last,
    min(sku) FILTER (WHERE unsellable -> $1::text IS NOT NULL --? postgres
        OR (elsewhere -> $1::text ->> 'on_hand')::bigint + (elsewhere -> $1::text ->> 'reserved')::bigint > 0) AS found --? postgres
    min(sku) FILTER (WHERE unsellable -> ('$."' || $1 || '"') IS NOT NULL --? !postgres
        OR (elsewhere ->> ('$."' || $1 || '".on_hand')) + (elsewhere ->> ('$."' || $1 || '".reserved')) > 0) AS found --? !postgres
FROM (SELECT sku, elsewhere, unsellable FROM stanchion_stock.stock WHERE sku > $2 ORDER BY sku LIMIT $3) AS page
