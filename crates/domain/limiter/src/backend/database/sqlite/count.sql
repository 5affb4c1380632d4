-- Reads the whole table once a minute, because an index of `used_until_us` would cost a write with
-- every check.
SELECT substr(id, 1, instr(id, X'3a') - 1), count(*) FROM stanchion_limiter_buckets WHERE used_until_us > ?1 GROUP BY 1
