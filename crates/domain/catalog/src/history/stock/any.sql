-- Returns a row if the action $1 has changed any stock, or that of the products $2.
SELECT product_id FROM stanchion_catalog.stock_changes
WHERE action_id = $1
    AND product_id {in ids $2} --? selected
ORDER BY product_id LIMIT 1
