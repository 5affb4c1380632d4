-- The image of the variant `v`, by the rules of `pick_images` and `images` in `view/shown.rs`. To
-- apply them in Rust, each line of a cart would have to bring all images of its product.
SELECT CAST({image} AS text) FROM stanchion_catalog.images AS i WHERE i.id = coalesce(
    (SELECT i.id FROM stanchion_catalog.images AS i
     WHERE i.product_id = v.product_id AND i.state = 'ready' AND {shows v}
     ORDER BY i.position, i.id LIMIT 1),
    (SELECT i.id FROM stanchion_catalog.images AS i
     WHERE i.product_id = v.product_id AND i.state = 'ready' AND (
         NOT EXISTS (SELECT 1 FROM stanchion_catalog.variants AS o WHERE o.product_id = v.product_id AND o.enabled = false AND {shows o})
         OR EXISTS (SELECT 1 FROM stanchion_catalog.variants AS o WHERE o.product_id = v.product_id AND o.enabled = true AND {shows o}))
     ORDER BY i.position, i.id LIMIT 1))
