-- Locks the products of variants whose price must change. Like every writer, the caller locks a
-- product before its variants. It skips locked ones, because a wait could cause a deadlock with an
-- import, and would delay the prices of all other products.
SELECT v.product_id AS id FROM stanchion_catalog.variants AS v
CROSS JOIN LATERAL (SELECT FROM stanchion_catalog.products WHERE id = v.product_id FOR NO KEY UPDATE SKIP LOCKED) AS p --? postgres
WHERE v.price_changes_at <= now() ORDER BY v.price_changes_at --? !markets
WHERE v.markets_change_at <= now() ORDER BY v.markets_change_at --? markets
LIMIT 500
