-- Reads the action $1, or up to $2 actions before it. Each comes with its run and one of its
-- changes.
SELECT a.id, a.kind AS action_kind, a.author_id, a.author_name, a.created_at, r.task, r.phase, r.total, r.done, r.skipped, r.canceled_by,
    r.cancel_reason, c.kind, c.product_id, c.category, c.name,
    CASE WHEN a.kind = 'edit' AND c.kind = 'updated' AND octet_length(c.diff) <= 65536 THEN c.diff ELSE '' END AS diff,
    (SELECT count(*) FROM (
        SELECT DISTINCT product_id FROM stanchion_catalog.changes WHERE action_id = a.id ORDER BY product_id LIMIT 10000
    ) AS counted) AS change_count,
    -- The products of which it has changed only the stock.
    (SELECT count(*) FROM (
        SELECT DISTINCT product_id FROM stanchion_catalog.stock_changes WHERE action_id = a.id ORDER BY product_id LIMIT 10000
    ) AS stocked WHERE (
        SELECT 1 FROM stanchion_catalog.changes WHERE action_id = a.id AND product_id = stocked.product_id LIMIT 1
    ) IS NULL) AS stock_count,
    (SELECT product_id FROM stanchion_catalog.stock_changes WHERE action_id = a.id ORDER BY product_id LIMIT 1) AS stock_product_id,
    (SELECT name FROM stanchion_catalog.stock_changes WHERE action_id = a.id ORDER BY product_id LIMIT 1) AS stock_name
FROM stanchion_catalog.actions AS a
LEFT JOIN LATERAL (SELECT * FROM stanchion_catalog.runs WHERE action_id = a.id OFFSET 0) AS r ON true --? postgres
LEFT JOIN stanchion_catalog.runs AS r ON r.action_id = a.id --? !postgres
LEFT JOIN LATERAL (SELECT kind, product_id, category, name, diff --? postgres
LEFT JOIN stanchion_catalog.changes AS c ON c.rowid = (SELECT rowid --? !postgres
    FROM stanchion_catalog.changes WHERE action_id = a.id ORDER BY product_id, version LIMIT 1)
    AS c ON true --? postgres
WHERE a.id = $1 --? one
WHERE a.id < $1 --? !one
    AND a.author_id = $3 AND a.author_id <> '' --? author
    AND a.kind <> 'edit' --? without_edits
ORDER BY a.id DESC LIMIT $2 --? !one
