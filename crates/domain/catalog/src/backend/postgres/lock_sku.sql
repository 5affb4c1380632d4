-- Waiting transactions get the row in their order. A shared lock would let a busy SKU delay changes of its product without limit.
SELECT id FROM stanchion_catalog.products WHERE sku = $1 AND deleted_at IS NULL FOR NO KEY UPDATE
