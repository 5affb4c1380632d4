SELECT json_group_array(json_object(
    'product', lower(hex(p.id)), 'sku', p.sku,
    'listed', json(coalesce((SELECT iif(json_valid(list), list, 'null') FROM stanchion_catalog_image_lists WHERE product_id = p.id), '[]')),
    'downloaded', json(coalesce((
        SELECT iif(json_valid(downloaded), downloaded, 'null') FROM stanchion_catalog_image_lists WHERE product_id = p.id), '{}')),
    'images', (
        SELECT json_group_object(lower(hex(id)), json(iif(is_listed, 'true', 'false')))
        FROM stanchion_catalog_images WHERE product = p.number)))
FROM json_each(?1) AS given CROSS JOIN stanchion_catalog_products AS p
WHERE p.sku = given.value AND p.deleted_at_us IS NULL
