-- Skips locked products, because a wait could cause a deadlock with an import.
WITH outdated AS MATERIALIZED (
    SELECT p.id, given.popularity
    FROM unnest($1::uuid[], $2::bigint[]) AS given (id, popularity)
    JOIN stanchion_catalog.products AS p ON p.id = given.id
    WHERE p.popularity <> given.popularity AND p.deleted_at IS NULL
    FOR NO KEY UPDATE OF p SKIP LOCKED
)
UPDATE stanchion_catalog.products AS p SET popularity = outdated.popularity
FROM outdated WHERE p.id = outdated.id
