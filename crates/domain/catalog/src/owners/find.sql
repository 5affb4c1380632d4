-- Finds the products that have or had the slugs $1, and those that have the SKUs $2.
SELECT 'slug' AS kind, slug AS name, id FROM stanchion_catalog.products WHERE slug {in texts $1}
UNION ALL
SELECT 'previous slug', f.slug, f.product_id FROM stanchion_catalog.former_slugs AS f
WHERE f.slug {in texts $1} AND (SELECT p.slug FROM stanchion_catalog.products AS p WHERE p.id = f.product_id) IS NOT NULL
UNION ALL
SELECT 'sku', sku, product_id FROM stanchion_catalog.variants WHERE sku {in texts $2}
