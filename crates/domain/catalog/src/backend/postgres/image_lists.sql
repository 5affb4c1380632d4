SELECT coalesce(json_agg(json_build_object(
    'product', p.id, 'sku', p.sku,
    'listed', coalesce((SELECT list FROM stanchion_catalog.image_lists WHERE product_id = p.id), '[]'),
    'downloaded', coalesce((SELECT downloaded FROM stanchion_catalog.image_lists WHERE product_id = p.id), '{}'),
    'images', (SELECT coalesce(json_object_agg(id, is_listed), '{}') FROM stanchion_catalog.images WHERE product_id = p.id)
)), '[]')::text
FROM unnest($1::text[]) AS given (sku)
-- The limit keeps one lookup for each SKU, also with the statistics of an empty table.
CROSS JOIN LATERAL (SELECT id, sku FROM stanchion_catalog.products WHERE sku = given.sku AND deleted_at IS NULL LIMIT 1) AS p
