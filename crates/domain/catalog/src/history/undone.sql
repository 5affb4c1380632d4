-- Reads the latest undos after the action $1.
SELECT r.action_id, r.task, r.total,
    r.phase = 'finished' AND r.canceled_by IS NULL AND r.skipped = 0 AS is_clean,
    (SELECT 1 FROM stanchion_catalog.changes WHERE action_id = r.action_id ORDER BY product_id LIMIT 1) IS NOT NULL AS changes_catalog,
    (SELECT 1 FROM stanchion_catalog.stock_changes WHERE action_id = r.action_id ORDER BY product_id LIMIT 1) IS NOT NULL AS changes_stock
FROM stanchion_catalog.runs AS r
WHERE r.action_id > $1 AND r.task LIKE '%"type":"undo"%'
ORDER BY r.action_id DESC LIMIT 1000
