WHERE p.deleted_at IS NULL AND p.status = :status
  AND p.sku = :sku --? sku
  AND p.id < :row --? newest after
  AND (p.name_key, p.id) > (:name_key, :row) --? name after
  AND (p.name_key, p.id) < (:name_key, :row) --? -name after
  AND (p.price_amount, p.id) > (:amount, :row) --? price after
  AND (p.price_amount, p.id) < (:amount, :row) --? -price after
  AND (p.popularity, p.id) < (:popularity, :row) --? popular after
