-- The $4 rows of `listed` after the place $2 and the SKU $3. Only these get their names.
SELECT page.*, v.product_id, p.name, CAST(v.options AS text) AS options
FROM (
    SELECT * FROM (SELECT *, count(*) OVER () AS total FROM listed) AS counted
    WHERE (place, sku) > ($2, $3) ORDER BY place, sku LIMIT $4
) AS page
CROSS JOIN stanchion_catalog.variants AS v CROSS JOIN stanchion_catalog.products AS p
WHERE v.sku = page.sku AND p.id = v.product_id
ORDER BY page.place, page.sku
