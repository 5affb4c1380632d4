-- Waiting transactions get a row in their order. A shared lock would let a busy SKU delay changes
-- of its variant without limit.
SELECT sku FROM stanchion_catalog.variants WHERE sku {in texts $1} ORDER BY sku
FOR NO KEY UPDATE
SKIP LOCKED --? skip
