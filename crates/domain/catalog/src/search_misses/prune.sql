-- Keeps the $1 most frequent texts, which a flood of new ones cannot displace, and the $1 latest, which get time to become frequent.
DELETE FROM stanchion_catalog.search_misses WHERE q IN (
    SELECT q FROM stanchion_catalog.search_misses
    WHERE last_counted_at < now() - $2 OR (
        q NOT IN (SELECT q FROM stanchion_catalog.search_misses ORDER BY count DESC, last_counted_at DESC, q LIMIT $1)
        AND q NOT IN (SELECT q FROM stanchion_catalog.search_misses ORDER BY last_counted_at DESC, q LIMIT $1)
    )
    FOR UPDATE SKIP LOCKED --? postgres
)
