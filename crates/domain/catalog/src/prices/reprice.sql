-- The generated columns follow `repriced_at`. A change of the stock can hold a variant without its product, so locked ones are skipped.
-- `coalesce` hides the index of all due prices, because these products have far fewer variants when a sale of the whole shop starts.
UPDATE stanchion_catalog.variants SET repriced_at = now()
WHERE id {in SELECT id FROM stanchion_catalog.variants
    WHERE product_id {in ids $1} AND coalesce(price_changes_at <= now(), false)
    FOR NO KEY UPDATE SKIP LOCKED --? postgres
}
RETURNING product_id
