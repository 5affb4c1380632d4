-- What to order for $5 days. Few SKUs need an order, so the catalog comes last.
, totals AS (
    SELECT r.*, coalesce(missed.units, 0.0) AS missed_in_bundles, sold - restocked + coalesce(missed.units, 0.0) AS net_demand
    FROM candidates AS r LEFT JOIN missed ON missed.sku = r.sku
), rates AS (
    -- If everything has come back, the stock never runs out, but backorders still need their units.
    SELECT *, CASE WHEN net_demand > 0 THEN net_demand / days_on_sale ELSE 0.0 END AS daily_rate
    FROM totals WHERE net_demand > 0 OR (sold > 0 AND available <= 0)
), needs AS (
    -- SQLite has no `ceil`.
    SELECT *, CAST(round(daily_rate * $5 + 0.499999) AS bigint) - supply AS quantity,
        CASE WHEN available > 0 THEN available / daily_rate ELSE 0.0 END AS days_left
    FROM rates
), listed AS (
    -- The place is the thousandths of days that are left, and then the fastest seller among those
    -- with none. $1 is as in `skus.sql`.
    SELECT *, CAST(1000 * CASE WHEN days_left > 1e15 THEN 1e15 WHEN available > 0 THEN days_left ELSE -daily_rate END AS bigint) AS place,
        (SELECT coalesce(sum(value::bigint), 0)::bigint FROM jsonb_each(unsellable_by_location)) AS unsellable --? postgres
        (SELECT coalesce(sum(value), 0) FROM json_each(unsellable_by_location)) AS unsellable --? !postgres
    FROM needs AS n WHERE quantity > 0 AND (
        SELECT v.track_stock AND p.status <> 'archived' AND ($1 OR (p.status = 'active' AND v.enabled))
        FROM stanchion_catalog.variants AS v JOIN stanchion_catalog.products AS p ON p.id = v.product_id WHERE v.sku = n.sku
    )
)
