-- Reads the previous prices of the variants $1, from $2 before the edit that set their current sale
-- price. A variant without any has one row, and one that is not public has none. With `products` or
-- `skus`, $1 has those, and stands for their variants that may be on sale.
SELECT v.id, v.version, v.created_at, f.replaced_at, f.regular_price, f.sale_price, f.sale_starts_at, f.sale_ends_at,
    own.published_at, own.former_published_at, own.former_hidden_at, product.published_at AS product_published_at,
    product.former_published_at AS product_former_published_at, product.former_hidden_at AS product_former_hidden_at,
    (SELECT min(key) FROM stanchion_catalog.markets) IS NOT NULL AS shop_has_markets
FROM stanchion_catalog.variants AS v
LEFT JOIN LATERAL (SELECT * FROM stanchion_catalog.publications WHERE id = v.id OFFSET 0) AS own ON true --? postgres
LEFT JOIN LATERAL (SELECT * FROM stanchion_catalog.publications WHERE id = v.product_id OFFSET 0) AS product ON true --? postgres
LEFT JOIN stanchion_catalog.publications AS own ON own.id = v.id --? !postgres
LEFT JOIN stanchion_catalog.publications AS product ON product.id = v.product_id --? !postgres
LEFT JOIN LATERAL (SELECT * FROM stanchion_catalog.former_prices AS f WHERE --? postgres
LEFT JOIN stanchion_catalog.former_prices AS f ON --? !postgres
    v.sale_price IS NOT NULL AND f.variant_id = v.id AND f.replaced_at >= coalesce((
        SELECT o.replaced_at FROM stanchion_catalog.former_prices AS o
        WHERE o.variant_id = v.id AND o.sale_price IS DISTINCT FROM v.sale_price ORDER BY o.replaced_at DESC LIMIT 1
    ), v.created_at) - $2::interval
OFFSET 0) AS f ON true --? postgres
WHERE v.id {in ids $1} --? !products !skus
WHERE v.product_id {in ids $1} AND v.price_amount < v.regular_price --? products
WHERE v.sku {in texts $1} AND (v.price_amount < v.regular_price OR v.price_changes_at IS NOT NULL) --? skus
    AND (SELECT v.enabled AND p.status = 'active' FROM stanchion_catalog.products AS p WHERE p.id = v.product_id)
LIMIT $3
