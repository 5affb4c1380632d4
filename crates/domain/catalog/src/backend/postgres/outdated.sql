-- Skips locked products, so that servers share the work and cause no deadlock with an import.
SELECT
    {product}
FROM stanchion_catalog.products AS p
WHERE deleted_at IS NULL AND terms_version BETWEEN $1 AND $2
ORDER BY terms_version
LIMIT $3
FOR NO KEY UPDATE OF p SKIP LOCKED
