SELECT product_id AS id, CAST(coalesce(sum(count) FILTER (WHERE day >= $1), 0) AS bigint) AS number
FROM stanchion_catalog.views
WHERE product_id > $2
GROUP BY product_id ORDER BY product_id LIMIT $3
