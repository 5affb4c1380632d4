-- Returns the last transaction up to which the snapshot $4 of another incarnation is valid here.
-- Later ids may have been used again. $1 and $2 are the newest entry of that snapshot's poll, and
-- $3 is a current snapshot. All entries up to the number $5 are much older than $2.
SELECT least(
    pg_snapshot_xmax($4::text::pg_snapshot)::text::bigint - 1,
    pg_snapshot_xmin($3::text::pg_snapshot)::text::bigint - 1,
    coalesce(
        -- If the entry has survived, the new primary began with a higher id.
        (SELECT xid::text::bigint FROM stanchion_store.feed WHERE seq = $1 AND at = $2),
        -- Otherwise the new primary's entries are later than the lost one, except that its clock
        -- may be a little behind.
        (SELECT min(xid::text::bigint) - 1 FROM stanchion_store.feed WHERE seq > $5 AND at >= $2 - interval '10 seconds')
    )
)
