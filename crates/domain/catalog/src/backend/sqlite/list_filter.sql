WHERE p.deleted_at_us IS NULL AND p.status = :status
  AND p.sku = :sku --? sku
  AND p.number < :row --? newest after
  AND (p.name_key, p.number) > (:name_key, :row) --? name after
  AND (p.name_key, p.number) < (:name_key, :row) --? -name after
  AND (p.price_amount, p.number) > (:amount, :row) --? price after
  AND (p.price_amount, p.number) < (:amount, :row) --? -price after
  AND (p.popularity, p.number) < (:popularity, :row) --? popular after
