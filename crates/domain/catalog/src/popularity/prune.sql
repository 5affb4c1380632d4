-- Deletes old counts. Those of a skipped product stay, so that the next recalculation finds it.
DELETE FROM stanchion_catalog.views
WHERE day < $2 AND product_id {in SELECT given.id FROM {numbers $1} AS given WHERE (
    SELECT p.popularity = given.number OR p.listing = 'deleted' FROM stanchion_catalog.products AS p WHERE p.id = given.id)}
