p.id, {selected}, p.price_amount, p.currency, p.popularity, p.version, p.created_at, p.updated_at,
    (SELECT json_agg(json_build_object(
        'id', i.id, 'state', i.state, 'position', i.position, 'alt', i.alt, 'media_type', i.media_type,
        'width', i.width, 'height', i.height, 'renditions', i.renditions) ORDER BY i.position)::text
     FROM stanchion_catalog.images AS i WHERE i.product_id = p.id) AS images
