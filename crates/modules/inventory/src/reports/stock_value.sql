-- Those without a cost come last, by their units. If $5 is true, they are the only ones.
, listed AS (
    SELECT sku, on_hand, cost,
        CASE WHEN cost IS NULL THEN 2000000000000 - on_hand WHEN value < 9e18 THEN -CAST(value AS bigint) ELSE -9000000000000000000 END AS place
    FROM valued WHERE NOT $5 OR cost IS NULL
)
