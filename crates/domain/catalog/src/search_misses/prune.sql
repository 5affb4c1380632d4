-- Keeps the $1 most frequent texts, which a flood of new ones cannot displace, and the $1 latest,
-- which get time to become frequent. With `IN`, outdated statistics can make PostgreSQL run the
-- subquery again for each row, while other servers wait for its locks.
DELETE FROM stanchion_catalog.search_misses WHERE q {in SELECT q FROM stanchion_catalog.search_misses
    WHERE last_counted_at < now() - $2 OR (
        q NOT IN (SELECT q FROM stanchion_catalog.search_misses ORDER BY count DESC, last_counted_at DESC, q LIMIT $1)
        AND q NOT IN (SELECT q FROM stanchion_catalog.search_misses ORDER BY last_counted_at DESC, q LIMIT $1)
    )
    FOR UPDATE SKIP LOCKED
}
