-- Finds the first entry after the number ?1 that was written at ?2 or later. Returns number and
-- time of the entry before it, or no time if that one was pruned.
SELECT coalesce(previous.seq, first.seq - 1), coalesce(previous.at_us, 0)
FROM (SELECT seq FROM stanchion_store_feed WHERE seq > ?1 AND at_us >= ?2 ORDER BY seq LIMIT 1) AS first
LEFT JOIN stanchion_store_feed AS previous
    ON previous.seq = (SELECT max(seq) FROM stanchion_store_feed WHERE seq < first.seq)
