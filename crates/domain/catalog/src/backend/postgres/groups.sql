SELECT slug, count(*), max(updated_at) FROM stanchion_catalog.products
WHERE slug > $1 AND deleted_at IS NULL AND (status = 'active' OR $2)
GROUP BY slug ORDER BY slug LIMIT $3
