-- Updates locked rows, unless another server has created one of the buckets in $5.
-- Subqueries hide the lengths of the arrays, so that one plan serves all calls. With an equation
-- instead of `= ANY (ARRAY[…])`, that plan could read the whole table.
UPDATE stanchion_limiter.buckets AS bucket SET state = saved.state, full_at = saved.full_at, used_until = saved.used_until
FROM unnest((SELECT $1::bytea[]), (SELECT $2::bytea[]), (SELECT $3::timestamptz[]), (SELECT $4::timestamptz[]))
    AS saved (id, state, full_at, used_until)
WHERE bucket.id = ANY (ARRAY[saved.id])
    AND (SELECT count(*) FROM stanchion_limiter.buckets WHERE id = ANY ((SELECT $5::bytea[])::bytea[])) = 0
