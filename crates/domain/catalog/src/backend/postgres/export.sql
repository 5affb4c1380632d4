SELECT
    {product}
FROM stanchion_catalog.products AS p
WHERE p.deleted_at IS NULL AND p.status = ANY (:statuses)
  AND p.sku > :after --? after
ORDER BY p.sku
LIMIT :limit
