-- Sorts all matches of the full-text index by a narrow index, then reads the products of the page.
SELECT
    {product}
FROM stanchion_catalog_products AS p
WHERE p.number IN (
    SELECT m.number
    FROM stanchion_catalog_terms
    CROSS JOIN stanchion_catalog_products AS m INDEXED BY stanchion_catalog_products_sort_keys --? !popular
    CROSS JOIN stanchion_catalog_products AS m INDEXED BY stanchion_catalog_products_popularity_keys --? popular
        ON m.number = stanchion_catalog_terms.rowid
    WHERE stanchion_catalog_terms MATCH :match
      AND stanchion_catalog_terms.rowid = (SELECT number FROM stanchion_catalog_products WHERE sku = :sku AND deleted_at_us IS NULL) --? sku
      AND (m.name_key, m.number) > (:name_key, :row) --? name after
      AND (m.name_key, m.number) < (:name_key, :row) --? -name after
      AND (m.price_currency, m.price_amount, m.number) > (:currency, :amount, :row) --? price after
      AND (m.price_currency, m.price_amount, m.number) < (:currency, :amount, :row) --? -price after
      AND (m.popularity, m.number) < (:popularity, :row) --? popular after
    ORDER BY m.name_key, m.number --? name
    ORDER BY m.name_key DESC, m.number DESC --? -name
    ORDER BY m.price_currency, m.price_amount, m.number --? price
    ORDER BY m.price_currency DESC, m.price_amount DESC, m.number DESC --? -price
    ORDER BY m.popularity DESC, m.number DESC --? popular
    LIMIT :limit
)
ORDER BY p.name_key, p.number --? name
ORDER BY p.name_key DESC, p.number DESC --? -name
ORDER BY p.price_currency, p.price_amount, p.number --? price
ORDER BY p.price_currency DESC, p.price_amount DESC, p.number DESC --? -price
ORDER BY p.popularity DESC, p.number DESC --? popular
