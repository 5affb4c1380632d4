-- Reads the latest undos after the action $1, as far as they concern the product $2.
SELECT r.action_id, r.task, r.total,
    (SELECT skips FROM stanchion_catalog.run_items WHERE action_id = r.action_id AND product_id = $2) IS NULL AS is_clean,
    (SELECT 1 FROM stanchion_catalog.changes WHERE action_id = r.action_id AND product_id = $2 LIMIT 1) IS NOT NULL AS changes_catalog,
    false AS changes_stock
FROM stanchion_catalog.runs AS r
WHERE r.action_id > $1 AND r.task LIKE '%"type":"undo"%'
ORDER BY r.action_id DESC LIMIT 1000
