-- Keeps the $2 most frequent texts of the locale $1, which a flood of new ones cannot displace, and
-- the $2 latest, which get time to become frequent. With `IN`, outdated statistics can make
-- PostgreSQL run the subquery again for each row, while other servers wait for its locks.
DELETE FROM stanchion_catalog.search_misses WHERE locale = $1 AND q {in SELECT q FROM stanchion_catalog.search_misses
    WHERE locale = $1 AND (last_counted_at < now() - $3 OR (
        q NOT IN (SELECT q FROM stanchion_catalog.search_misses WHERE locale = $1 ORDER BY count DESC, last_counted_at DESC, q LIMIT $2)
        AND q NOT IN (SELECT q FROM stanchion_catalog.search_misses WHERE locale = $1 ORDER BY last_counted_at DESC, q LIMIT $2)
    ))
    FOR UPDATE SKIP LOCKED
}
