-- Reads the matches of the full-text index, newest first, until the page is full.
SELECT
    {product}
FROM stanchion_catalog_terms
CROSS JOIN stanchion_catalog_products AS p ON p.number = stanchion_catalog_terms.rowid
WHERE stanchion_catalog_terms MATCH :match
  AND stanchion_catalog_terms.rowid = (SELECT number FROM stanchion_catalog_products WHERE sku = :sku AND deleted_at_us IS NULL) --? sku
  AND stanchion_catalog_terms.rowid < :row --? after
ORDER BY stanchion_catalog_terms.rowid DESC
LIMIT :limit
