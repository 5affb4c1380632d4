-- Reads the former prices of the variants $1, from $2 before the edit that set their present sale price. A variant without any has one row.
SELECT v.id, v.version, v.created_at, f.replaced_at, f.regular_price, f.sale_price, f.sale_starts_at, f.sale_ends_at,
    (SELECT max(p.published_at) FROM stanchion_catalog.publications AS p WHERE p.id IN (v.id, v.product_id)) AS published_at
FROM stanchion_catalog.variants AS v
LEFT JOIN LATERAL (SELECT * FROM stanchion_catalog.former_prices AS f WHERE --? postgres
LEFT JOIN stanchion_catalog.former_prices AS f ON --? !postgres
    f.variant_id = v.id AND f.replaced_at >= coalesce((
        SELECT o.replaced_at FROM stanchion_catalog.former_prices AS o
        WHERE o.variant_id = v.id AND o.sale_price IS DISTINCT FROM v.sale_price ORDER BY o.replaced_at DESC LIMIT 1
    ), v.created_at) - $2::interval OFFSET 0) AS f ON true --? postgres
    ), v.created_at) - $2 --? !postgres
WHERE v.id {in ids $1}
LIMIT $3
