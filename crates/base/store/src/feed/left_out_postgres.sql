-- Returns the newest transaction with an entry that is not among the newest $1, or that was pruned.
SELECT coalesce(
    greatest(
        (SELECT xid FROM stanchion_store.feed ORDER BY xid DESC, seq DESC OFFSET $1 LIMIT 1),
        (SELECT xid FROM stanchion_store.feed_pruned)
    )::text::bigint,
    0
)
