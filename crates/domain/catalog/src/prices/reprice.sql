-- The generated columns follow `repriced_at`. Locked products are skipped, because a wait could cause a deadlock with an import.
UPDATE stanchion_catalog.products SET repriced_at = now(), version = version + 1
WHERE id = ANY (ARRAY( --? postgres
WHERE id IN ( --? !postgres
    SELECT id FROM stanchion_catalog.products
    WHERE price_changes_at <= now() AND deleted_at IS NULL
    ORDER BY price_changes_at LIMIT 500
    FOR NO KEY UPDATE SKIP LOCKED) --? postgres
)
RETURNING id::text, version --? postgres
RETURNING hex(id) AS id, version --? !postgres
