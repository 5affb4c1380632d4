p.number, p.id, {selected}, p.price_amount, p.currency, p.popularity, p.version, p.created_at_us AS created_at, p.updated_at_us AS updated_at,
    (SELECT json_group_array(json_object(
        'id', lower(hex(i.id)), 'state', i.state, 'position', i.position, 'alt', i.alt, 'media_type', i.media_type,
        'width', i.width, 'height', i.height, 'renditions', json(i.renditions)) ORDER BY i.position)
     FROM stanchion_catalog_images AS i WHERE i.product = p.number) AS images
