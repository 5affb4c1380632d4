-- Reads the buckets that exist, and the clock, without locking anything.
SELECT bucket.id, bucket.state, clock_timestamp() AS now
FROM (VALUES (1)) AS one LEFT JOIN stanchion_limiter.buckets AS bucket ON bucket.id = ANY ((SELECT $1::bytea[])::bytea[])
