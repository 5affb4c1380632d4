-- Updates locked rows and inserts new ones. Another server may have inserted one of the new rows: then fewer rows are inserted.
WITH saved AS (
    SELECT * FROM unnest($1::bytea[], $2::bytea[], $3::timestamptz[], $4::boolean[]) AS saved (id, state, full_at, is_new)
), updated AS (
    UPDATE stanchion_limiter.buckets AS bucket SET state = saved.state, full_at = saved.full_at
    FROM saved WHERE bucket.id = saved.id AND NOT saved.is_new
)
INSERT INTO stanchion_limiter.buckets (id, state, full_at)
SELECT id, state, full_at FROM saved WHERE is_new ORDER BY id
ON CONFLICT (id) DO NOTHING
