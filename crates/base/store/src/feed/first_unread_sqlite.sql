-- Returns the first entry after a position, whose last entry has the number ?1 and the time ?2.
SELECT CASE
    WHEN EXISTS (SELECT 1 FROM source.stanchion_store_feed WHERE seq = ?1 AND at_us = ?2)
        THEN (SELECT min(seq) FROM source.stanchion_store_feed WHERE seq > ?1)
    -- The last entry was pruned, or the position is from another feed. All entries are unread then,
    -- but they are of no use if the first ones are gone.
    WHEN oldest - 1 <= ?1 THEN oldest
END
FROM (SELECT min(seq) AS oldest FROM source.stanchion_store_feed)
