-- The generated columns follow `repriced_at`. A change of the stock can hold a variant without its
-- product, so locked ones are skipped. `coalesce` hides the indexes of all due prices, because
-- these products have far fewer variants when a sale of the whole shop starts.
UPDATE stanchion_catalog.variants SET repriced_at = now()
WHERE id {in SELECT id FROM stanchion_catalog.variants
    WHERE product_id {in ids $1} AND coalesce(price_changes_at <= now() OR markets_change_at <= now(), false)
    FOR NO KEY UPDATE SKIP LOCKED
}
RETURNING id, product_id, repriced_at, markets_change_at, coalesce(CAST(markets AS text), '{}') AS markets
