SELECT count(*) FROM stanchion_limiter.servers WHERE id <> $1 AND seen_at >= now() - $2 * interval '1 microsecond'
