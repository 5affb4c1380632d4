-- Creates or changes a rate, unless $6 other queues have one. A changed rate keeps the number of
-- used tokens, up to its burst.
WITH locked AS MATERIALIZED (
    SELECT at_us FROM stanchion_jobs.lock_rate($1)
)
INSERT INTO stanchion_jobs.rates AS old (queue, tokens, period_us, burst, interval_us, full_at_us)
SELECT $1, $2::bigint, $3::bigint, $4::bigint, $5::bigint, at_us FROM locked
WHERE EXISTS (SELECT FROM stanchion_jobs.rates WHERE queue = $1) OR (SELECT count(*) FROM stanchion_jobs.rates) < $6
ON CONFLICT (queue) DO UPDATE
SET tokens = excluded.tokens, period_us = excluded.period_us, burst = excluded.burst, interval_us = excluded.interval_us,
    full_at_us = excluded.full_at_us + least(
        ceil(greatest(old.full_at_us - excluded.full_at_us, 0)::numeric * excluded.interval_us / old.interval_us),
        excluded.burst * excluded.interval_us
    )
