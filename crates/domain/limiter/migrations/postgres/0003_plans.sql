-- A JSON object with a quota's allowance for each plan. NULL if it has no plans.
ALTER TABLE stanchion_limiter.limits ADD COLUMN quota_plans text;

-- The time since which a quota keeps the usage of its previous period; NULL if it always has.
ALTER TABLE stanchion_limiter.limits ADD COLUMN usage_kept_at timestamptz;
UPDATE stanchion_limiter.limits SET usage_kept_at = now() WHERE quota_period IS NOT NULL;

-- The usage of a month is listed during the whole next month, so its rows need 32 days instead of 7.
UPDATE stanchion_limiter.buckets SET full_at = full_at + interval '600 hours'
WHERE position('#quota'::bytea IN id) > 0
    AND substring(id FOR greatest(position('#'::bytea IN id) - 1, 0)) IN (
        SELECT convert_to(name, 'UTF8') FROM stanchion_limiter.limits WHERE quota_period = 'month'
    );
