SELECT r.caller, r.route, r.key, r.fingerprint, r.outcome
FROM unnest((SELECT $1::text[]), $2::text[], $3::text[]) AS wanted (caller, route, key)
-- The limit prevents a join that reads the whole table, which the planner may choose while it is
-- small.
CROSS JOIN LATERAL (
    SELECT * FROM stanchion_stock.requests AS k WHERE (k.caller, k.route, k.key) = (wanted.caller, wanted.route, wanted.key) LIMIT 1
) AS r
WHERE r.expires_at > clock_timestamp()
