-- Views of each product, in the order of the clients.
SELECT coalesce(sum(v.count), 0)
FROM stanchion_catalog.products AS p
LEFT JOIN stanchion_catalog.views AS v ON v.product_id = p.id
GROUP BY p.slug
ORDER BY p.slug
