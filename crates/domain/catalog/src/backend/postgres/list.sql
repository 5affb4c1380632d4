-- Reads the index of the sort order.
SELECT
    {product}
FROM stanchion_catalog.products AS p
WHERE p.deleted_at IS NULL AND p.status = :status
  AND p.sku = :sku --? sku
  AND p.category = :category --? category
  AND p.id < :row --? newest after
  AND (p.name_key, p.id) > (:name_key, :row) --? name after
  AND (p.name_key, p.id) < (:name_key, :row) --? -name after
  AND (p.price_currency, p.price_amount, p.id) > (:currency, :amount, :row) --? price after
  AND (p.price_currency, p.price_amount, p.id) < (:currency, :amount, :row) --? -price after
  AND (p.popularity, p.id) < (:popularity, :row) --? popular after
ORDER BY p.id DESC --? newest
ORDER BY p.name_key, p.id --? name
ORDER BY p.name_key DESC, p.id DESC --? -name
ORDER BY p.price_currency, p.price_amount, p.id --? price
ORDER BY p.price_currency DESC, p.price_amount DESC, p.id DESC --? -price
ORDER BY p.popularity DESC, p.id DESC --? popular
LIMIT :limit
