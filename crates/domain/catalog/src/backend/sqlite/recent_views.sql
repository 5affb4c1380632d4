SELECT product_id, coalesce(sum(count) FILTER (WHERE day >= ?1), 0)
FROM stanchion_catalog_views
WHERE product_id > ?2
GROUP BY product_id ORDER BY product_id LIMIT ?3
