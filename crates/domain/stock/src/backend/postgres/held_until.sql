-- Reads the index of held reservations backwards. The search is bounded, because other requests
-- wait for its transaction. After 10,000 reservations it returns the time of the next one: no
-- reservation with the SKU ends later.
SELECT coalesce(
    (
        SELECT held.expires_at
        FROM (
            SELECT expires_at, lines FROM stanchion_stock.reservations
            WHERE state = 'held'
            ORDER BY expires_at DESC
            LIMIT 10000
        ) AS held
        WHERE EXISTS (
            SELECT FROM jsonb_array_elements(held.lines) AS line, jsonb_array_elements(coalesce(line -> 'components', jsonb_build_array(line))) AS part
            WHERE part ->> 'sku' = $1 AND part -> 'counted' IS DISTINCT FROM 'false'
        )
        ORDER BY held.expires_at DESC
        LIMIT 1
    ),
    (
        SELECT expires_at FROM stanchion_stock.reservations
        WHERE state = 'held'
        ORDER BY expires_at DESC
        OFFSET 10000
        LIMIT 1
    )
)
