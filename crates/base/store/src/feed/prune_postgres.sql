-- Deletes the oldest entries by the primary key, and stores the newest pruned transaction and
-- number. The newest entry stays, because it identifies the history of the database.
WITH oldest AS (
    SELECT seq FROM stanchion_store.feed ORDER BY seq LIMIT $2
), pruned AS (
    DELETE FROM stanchion_store.feed AS f
    USING oldest
    WHERE f.seq = oldest.seq
        AND f.at < now() - $1 * interval '1 microsecond'
        AND f.seq < (SELECT max(seq) FROM stanchion_store.feed)
    RETURNING f.xid, f.seq
), remembered AS (
    INSERT INTO stanchion_store.feed_pruned AS p (xid, seq, pruned_by)
    SELECT xid, (SELECT max(seq) FROM pruned), pg_current_xact_id() FROM pruned ORDER BY xid DESC LIMIT 1
    ON CONFLICT (one) DO UPDATE
    SET xid = greatest(p.xid, excluded.xid), seq = greatest(p.seq, excluded.seq), pruned_by = excluded.pruned_by
)
SELECT count(*) FROM pruned
