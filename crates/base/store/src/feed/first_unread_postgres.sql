-- Returns the first entry after a position. The client has read the transactions that are finished
-- in the snapshot $1, and those in $2 up to the entry $3. $4 and $5 are the newest entry of $2.
SELECT CASE
    -- Unread entries were pruned.
    WHEN EXISTS (SELECT FROM stanchion_store.feed_pruned WHERE NOT pg_visible_in_snapshot(xid, $2::text::pg_snapshot))
        THEN NULL
    WHEN EXISTS (SELECT FROM stanchion_store.feed WHERE seq = $4 AND at = $5) THEN (
        SELECT min(seq)
        FROM (
            SELECT seq, xid FROM stanchion_store.feed WHERE xid >= pg_snapshot_xmin($1::text::pg_snapshot)
            -- Hides the minimum, for which the planner would walk the whole feed by number.
            OFFSET 0
        ) AS recent
        WHERE NOT pg_visible_in_snapshot(xid, $1::text::pg_snapshot)
            AND (seq > $3 OR NOT pg_visible_in_snapshot(xid, $2::text::pg_snapshot))
    )
    -- The newest entry was pruned, or the position is from another feed.
    ELSE (SELECT min(seq) FROM stanchion_store.feed)
END
