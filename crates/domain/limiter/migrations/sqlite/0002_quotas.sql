-- A quota allows `burst` tokens in each calendar period of a time zone. Both columns are NULL for a token bucket.
-- Release 0.2 does not know them, so no constraint may tie them to the columns that it updates.
ALTER TABLE stanchion_limiter_limits ADD COLUMN quota_period TEXT CHECK (quota_period IN ('day', 'month'));
ALTER TABLE stanchion_limiter_limits ADD COLUMN quota_time_zone TEXT CHECK ((quota_time_zone IS NULL) = (quota_period IS NULL));
