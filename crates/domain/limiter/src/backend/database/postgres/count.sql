-- Reads the whole table once a minute, because an index of `used_until` would cost a write with
-- every check.
SELECT substring(id FOR position(':'::bytea IN id) - 1), count(*) FROM stanchion_limiter.buckets WHERE used_until > now() GROUP BY 1
