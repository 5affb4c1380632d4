-- The variants with units on hand. A product of two integers could overflow, while a
-- `double precision` is exact up to 2^53.
, valued AS (
    SELECT sku, on_hand, cost, CAST(on_hand AS double precision) * cost AS value FROM skus WHERE has_units AND on_hand > 0
)
