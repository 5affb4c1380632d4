UPDATE stanchion_catalog.image_lists SET downloaded = $2::text::json WHERE product_id = $1
