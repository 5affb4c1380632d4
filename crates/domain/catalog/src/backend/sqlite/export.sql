-- The caller stops at its limit. The index gives the order, so that no further row is read.
SELECT
    {product}
FROM stanchion_catalog_products AS p INDEXED BY stanchion_catalog_products_by_sku
WHERE p.deleted_at_us IS NULL AND p.status IN (:draft, :active, :archived)
  AND p.sku > :after --? after
ORDER BY p.sku
