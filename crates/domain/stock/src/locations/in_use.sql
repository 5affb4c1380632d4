-- Searches the $3 SKUs after $2 for units at the location $1. Reserved units are on hand too.
SELECT max(sku) AS last,
    min(sku) FILTER (WHERE (elsewhere -> $1::text ->> 'on_hand')::bigint > 0) AS found --? postgres
    min(sku) FILTER (WHERE elsewhere ->> ('$."' || $1 || '".on_hand') > 0) AS found --? !postgres
FROM (SELECT sku, elsewhere FROM stanchion_stock.stock WHERE sku > $2 ORDER BY sku LIMIT $3) AS page
