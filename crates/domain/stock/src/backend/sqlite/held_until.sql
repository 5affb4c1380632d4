-- Reads the index of held reservations backwards. The search is bounded, because other requests
-- wait for its transaction. After 10,000 reservations it returns the time of the next one: no
-- reservation with the SKU ends later.
SELECT coalesce(
    (
        SELECT held.expires_at_us
        FROM (
            SELECT expires_at_us, lines FROM stanchion_stock_reservations
            WHERE state = 'held'
            ORDER BY expires_at_us DESC
            LIMIT 10000
        ) AS held
        WHERE EXISTS (
            SELECT 1 FROM json_each(held.lines) AS line, json_each(coalesce(line.value -> '$.components', json_array(line.value))) AS part
            WHERE part.value ->> '$.sku' = ?1 AND part.value ->> '$.counted' IS NOT 0
        )
        ORDER BY held.expires_at_us DESC
        LIMIT 1
    ),
    (
        SELECT expires_at_us FROM stanchion_stock_reservations
        WHERE state = 'held'
        ORDER BY expires_at_us DESC
        LIMIT 1 OFFSET 10000
    )
)
