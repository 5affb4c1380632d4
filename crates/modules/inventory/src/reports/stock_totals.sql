SELECT coalesce(sum(value), 0.0) AS value, CAST(coalesce(sum(on_hand), 0) AS bigint) AS units,
    CAST(coalesce(sum(on_hand) FILTER (WHERE cost IS NULL), 0) AS bigint) AS units_without_cost,
    count(*) FILTER (WHERE cost IS NULL) AS skus_without_cost
FROM valued
