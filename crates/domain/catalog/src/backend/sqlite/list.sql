-- Reads the index of the sort order.
SELECT
    {product}
FROM stanchion_catalog_products AS p
WHERE p.deleted_at_us IS NULL AND p.status = :status
  AND p.sku = :sku --? sku
  AND p.category = :category --? category
  AND p.number < :row --? newest after
  AND (p.name_key, p.number) > (:name_key, :row) --? name after
  AND (p.name_key, p.number) < (:name_key, :row) --? -name after
  AND (p.price_currency, p.price_amount, p.number) > (:currency, :amount, :row) --? price after
  AND (p.price_currency, p.price_amount, p.number) < (:currency, :amount, :row) --? -price after
  AND (p.popularity, p.number) < (:popularity, :row) --? popular after
ORDER BY p.number DESC --? newest
ORDER BY p.name_key, p.number --? name
ORDER BY p.name_key DESC, p.number DESC --? -name
ORDER BY p.price_currency, p.price_amount, p.number --? price
ORDER BY p.price_currency DESC, p.price_amount DESC, p.number DESC --? -price
ORDER BY p.popularity DESC, p.number DESC --? popular
LIMIT :limit
