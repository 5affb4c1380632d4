INSERT INTO stanchion_limiter.limits
    (name, tokens, period_us, burst, fallback, servers, shadow, parts, initial, durable, placement, version, updated_at,
        quota_period, quota_time_zone, quota_plans)
VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, now(), $13, $14, $15)
ON CONFLICT (name) DO UPDATE SET
    tokens = excluded.tokens, period_us = excluded.period_us, burst = excluded.burst, fallback = excluded.fallback,
    servers = excluded.servers, shadow = excluded.shadow, parts = excluded.parts, version = excluded.version,
    initial = excluded.initial, durable = excluded.durable, placement = excluded.placement, updated_at = excluded.updated_at,
    quota_period = excluded.quota_period, quota_time_zone = excluded.quota_time_zone, quota_plans = excluded.quota_plans
RETURNING name, tokens, period_us, burst, fallback, servers, shadow, parts, initial, durable, placement, version, updated_at,
    quota_period, quota_time_zone, quota_plans
