-- Like prune.sql, for the locale $1. Searches in one language thus cannot displace those in
-- another.
DELETE FROM stanchion_catalog.locale_search_misses WHERE locale = $1 AND q {in SELECT q FROM stanchion_catalog.locale_search_misses
    WHERE locale = $1 AND (last_counted_at < now() - $3 OR (
        q NOT IN (SELECT q FROM stanchion_catalog.locale_search_misses WHERE locale = $1 ORDER BY count DESC, last_counted_at DESC, q LIMIT $2)
        AND q NOT IN (SELECT q FROM stanchion_catalog.locale_search_misses WHERE locale = $1 ORDER BY last_counted_at DESC, q LIMIT $2)
    ))
    FOR UPDATE SKIP LOCKED
}
