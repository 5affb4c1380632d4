SELECT name, tokens, period_us, burst, fallback, servers, shadow, parts, initial, version, updated_at_us FROM stanchion_limiter_limits WHERE name = ?1
