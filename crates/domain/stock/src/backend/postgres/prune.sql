-- `clock_timestamp()` in the condition would prevent the use of the index, because it is volatile.
DELETE FROM stanchion_stock.requests
WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM stanchion_stock.requests WHERE expires_at <= statement_timestamp() LIMIT 5000 FOR UPDATE SKIP LOCKED
))
