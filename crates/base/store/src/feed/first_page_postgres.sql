-- Returns the state of the feed, and up to $4 entries of transactions that are not finished in the
-- snapshot $1. The whole statement uses one snapshot, which pg_current_snapshot() returns.
SELECT now.*, f.seq, f.xid::text::bigint AS xid, f.topic, f.key, f.version, f.kind, f.state, f.at
FROM (
    SELECT
        pg_is_in_recovery() AS is_standby,
        i.id AS instance,
        log.timeline,
        log.written,
        log.replayed,
        -- Behind a pooler, this can read `off`, which is raised to `on` for each commit.
        current_setting('synchronous_standby_names') <> ''
            AND current_setting('synchronous_commit') <> 'local' AS is_synchronous,
        -- The timeline changes after a failover and after a restore to an earlier point. So does
        -- the start time, which replaces an unknown timeline, but it also changes with each
        -- restart.
        concat_ws(
            '/', i.id, cluster.id,
            coalesce(
                (SELECT t.history FROM stanchion_store.timelines AS t WHERE t.timeline = log.timeline),
                log.timeline,
                extract(epoch FROM pg_postmaster_start_time())::text
            ),
            (SELECT oid FROM pg_database WHERE datname = current_database())
        ) AS history,
        -- A row from a dump was written by another transaction than the one in the row. After
        -- `pg_upgrade`, only the cluster differs.
        coalesce(i.written_by::xid = i.xmin AND i.cluster = coalesce(cluster.id, i.tableoid::bigint), false) AS is_original,
        pg_current_snapshot()::text AS snapshot,
        coalesce(greatest(newest.xid, p.pruned_by)::text::bigint, 0) AS newest_xid,
        coalesce(newest.seq, 0) AS newest_seq,
        coalesce(newest.at, 'epoch') AS newest_at,
        coalesce(p.seq, 0) AS pruned_seq,
        -- All pruned transactions are before this one. Running transactions are not before it.
        CASE
            WHEN p.xid IS NULL THEN 1
            ELSE least(p.xid::text::bigint + 1, pg_snapshot_xmin(pg_current_snapshot())::text::bigint)
        END AS oldest_xid,
        -- The newest entry of the last poll ($2, $3) is missing if the database was replaced by an
        -- older copy. The range and the order select the primary key. With `seq = $2`, a plan that
        -- was made when pruning had left one entry would read the whole index by transaction.
        $2 <= coalesce(p.seq, 0) OR coalesce(
            (SELECT at = $3 FROM stanchion_store.feed WHERE seq BETWEEN $2 AND $2 ORDER BY seq),
            false
        ) AS is_continued,
        -- Entries that are not in $1 may have been pruned.
        coalesce(
            NOT pg_visible_in_snapshot(p.pruned_by, $1::text::pg_snapshot)
            AND (
                p.xid >= pg_snapshot_xmax($1::text::pg_snapshot)
                OR EXISTS (
                    SELECT FROM pg_snapshot_xip($1::text::pg_snapshot) AS was_running
                    WHERE was_running <= p.xid AND pg_visible_in_snapshot(was_running, pg_current_snapshot())
                )
            ),
            false
        ) AS missed
    -- Tables with one row are never analyzed. Without the limits, the planner would expect
    -- thousands, and plan each call anew.
    FROM (SELECT *, xmin, tableoid FROM stanchion_store.instance LIMIT 1) AS i
    CROSS JOIN stanchion_store.cluster_id() AS cluster (id)
    CROSS JOIN ROWS FROM (stanchion_store.timeline(), stanchion_store.log_positions()) AS log (timeline, written, replayed)
    LEFT JOIN (SELECT * FROM stanchion_store.feed_pruned LIMIT 1) AS p ON true
    LEFT JOIN LATERAL (SELECT xid, seq, at FROM stanchion_store.feed ORDER BY xid DESC, seq DESC LIMIT 1) AS newest ON true
) AS now
-- The state gets the first row to itself. It is larger than an entry, and would otherwise be sorted
-- and sent with each of them.
FULL JOIN stanchion_store.feed_since($1::text::pg_snapshot, $4) AS f ON false
ORDER BY f.seq NULLS FIRST
