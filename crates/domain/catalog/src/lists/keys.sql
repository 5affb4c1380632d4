-- Finds which of the ids $1, the slugs $2 and the SKUs $3 exist. With $4, the SKU of a disabled
-- variant does not.
SELECT 'id' AS kind, id, '' AS name, listing FROM stanchion_catalog.products WHERE id {in ids $1}
UNION ALL
SELECT 'slug', id, slug, listing FROM stanchion_catalog.products WHERE slug {in texts $2}
UNION ALL
SELECT 'sku', v.product_id, v.sku, (SELECT p.listing FROM stanchion_catalog.products AS p WHERE p.id = v.product_id)
FROM stanchion_catalog.variants AS v WHERE v.sku {in texts $3} AND (v.enabled OR NOT $4)
