-- Reads the changes that the action $1 has made to the products $2, or up to $4 changes of the
-- product $1 before its version $2, and optionally after $5.
-- The result ends once it has $3 bytes, but never within an action's changes of one product.
SELECT c.action_id, a.kind AS action_kind, a.author_id, a.author_name,
    (SELECT task FROM stanchion_catalog.runs WHERE action_id = c.action_id) AS task, --? later
    c.product_id, c.version, c.changed_at, c.kind, c.category, c.name, c.diff, c.found
FROM (
    SELECT *, count(*) OVER () AS found,
        sum(octet_length(diff)) OVER (ORDER BY product_id) - sum(octet_length(diff)) OVER (PARTITION BY product_id) AS earlier_bytes --? action
        sum(octet_length(diff)) OVER (ORDER BY version DESC) - octet_length(diff) AS earlier_bytes --? !action
    FROM (
        SELECT * FROM stanchion_catalog.changes
        -- Without the range, PostgreSQL could read all of the action's changes for each page.
        WHERE action_id = $1 AND product_id {in ids $2} AND product_id BETWEEN $4 AND $5 --? action
        WHERE product_id = $1 AND category IS NULL AND version < $2 --? !action
            AND version > $5 --? later
        ORDER BY version DESC LIMIT $4 --? !action
    ) AS page
) AS c
-- The changes outlive their action by a day.
LEFT JOIN LATERAL (SELECT * FROM stanchion_catalog.actions WHERE id = c.action_id OFFSET 0) AS a ON true --? postgres
LEFT JOIN stanchion_catalog.actions AS a ON a.id = c.action_id --? !postgres
WHERE c.earlier_bytes < $3
ORDER BY c.product_id, c.version DESC
