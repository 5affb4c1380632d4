-- Inserts the rows that are still missing, unless another server has created one of the buckets in
-- $5. Subqueries hide the lengths of the arrays, so that one plan serves all calls.
INSERT INTO stanchion_limiter.buckets (id, state, full_at, used_until)
SELECT * FROM unnest((SELECT $1::bytea[]), (SELECT $2::bytea[]), (SELECT $3::timestamptz[]), (SELECT $4::timestamptz[]))
WHERE (SELECT count(*) FROM stanchion_limiter.buckets WHERE id = ANY ((SELECT $5::bytea[])::bytea[])) = 0
ORDER BY 1
ON CONFLICT (id) DO NOTHING
