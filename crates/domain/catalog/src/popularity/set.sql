-- Skips locked products, because a wait could cause a deadlock with an import.
WITH outdated AS MATERIALIZED (
    SELECT given.id, given.number FROM {numbers $1} AS given
    WHERE (
        SELECT true FROM stanchion_catalog.products WHERE id = given.id AND popularity <> given.number AND listing <> 'deleted'
        FOR NO KEY UPDATE SKIP LOCKED
    )
)
UPDATE stanchion_catalog.products AS p SET popularity = (SELECT number FROM outdated WHERE outdated.id = p.id)
WHERE p.id {in SELECT id FROM outdated}
RETURNING popularity
