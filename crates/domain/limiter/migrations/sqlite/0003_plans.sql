-- A JSON object with a quota's allowance for each plan. NULL if it has no plans.
ALTER TABLE stanchion_limiter_limits ADD COLUMN quota_plans TEXT;

-- The time since which a quota keeps the usage of its previous period; NULL if it always has.
ALTER TABLE stanchion_limiter_limits ADD COLUMN usage_kept_at_us INTEGER;
UPDATE stanchion_limiter_limits SET usage_kept_at_us = unixepoch() * 1000000 WHERE quota_period IS NOT NULL;

-- The usage of a month is listed during the whole next month, so its rows need 32 days instead of 7.
UPDATE stanchion_limiter_buckets SET full_at_us = full_at_us + 600 * 3600 * 1000000
WHERE instr(id, CAST('#quota' AS BLOB)) > 0
    AND substr(id, 1, instr(id, CAST('#' AS BLOB)) - 1) IN (
        SELECT CAST(name AS BLOB) FROM stanchion_limiter_limits WHERE quota_period = 'month'
    );
