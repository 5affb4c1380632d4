-- Returns the next entries between the snapshots $1 and $2, by number.
SELECT seq, xid::text::bigint AS xid, topic, key, version, kind, state, at
FROM stanchion_store.feed
WHERE seq > $3
  AND NOT pg_visible_in_snapshot(xid, $1::text::pg_snapshot)
  AND pg_visible_in_snapshot(xid, $2::text::pg_snapshot)
ORDER BY seq
LIMIT $4
