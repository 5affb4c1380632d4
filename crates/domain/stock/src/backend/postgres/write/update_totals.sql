-- The usual sale changes only these columns, and writing all of them would cost it about 6 %.
-- `ANY` allows only a lookup for each row. With `=`, a plan from the time when the table was small
-- could read all of it.
UPDATE stanchion_stock.stock AS s
SET on_hand = c.on_hand, reserved = c.reserved, confirmed = c.confirmed, version = c.version, low_stock = c.low_stock, updated_at = $1
FROM unnest((SELECT $2::text[]), $3::bigint[], $4::bigint[], $5::bigint[], $6::bigint[], $7::bigint[], $8::bigint[])
    AS c (sku, on_hand, reserved, confirmed, version, low_stock, expected_version)
WHERE s.sku = ANY (ARRAY[c.sku]) AND s.version = c.expected_version
