-- Finds the entries after the number $1 that were written at $2 or later. Returns their oldest
-- transaction, and the number before their first one.
SELECT min(xid::text::bigint), greatest(min(seq) - 1, (SELECT seq FROM stanchion_store.feed_pruned))
FROM stanchion_store.feed
WHERE seq > $1 AND at >= $2
HAVING count(*) > 0
