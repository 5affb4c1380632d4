-- Creates or changes a rate, unless ?6 other queues have one. A changed rate keeps the number of
-- used tokens, up to its burst.
INSERT INTO stanchion_jobs_rates AS old (queue, tokens, period_us, burst, interval_us, full_at_us)
SELECT ?1, ?2, ?3, ?4, ?5, ?7
WHERE EXISTS (SELECT 1 FROM stanchion_jobs_rates WHERE queue = ?1) OR (SELECT count(*) FROM stanchion_jobs_rates) < ?6
ON CONFLICT (queue) DO UPDATE
SET tokens = ?2, period_us = ?3, burst = ?4, interval_us = ?5,
    full_at_us = ?7 + min(CAST(round(max(old.full_at_us - ?7, 0) * 1.0 * ?5 / old.interval_us) AS INTEGER), ?4 * ?5)
