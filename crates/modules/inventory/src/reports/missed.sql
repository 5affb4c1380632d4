-- A kit cannot sell while its wheel is sold out, so its frame seems to have less demand than it
-- has. Each component gives us a rate for the kit: the kit's sales divided by the component's time
-- on sale. The scarcest one gives the highest rate, and the others have missed the difference,
-- apart from the share that would have come back.
, bundle_rates AS MATERIALIZED (
    SELECT p.bundle, p.sku, p.per_bundle, r.days_on_sale,
        CASE WHEN r.sold > r.restocked THEN CAST(r.sold - r.restocked AS double precision) / r.sold ELSE 0 END AS kept_share,
        (
            -- The component's own demand leaves out the days on which it was not tracked, or not
            -- yet in the bundle.
            SELECT CAST(coalesce(sum(CASE WHEN b.sold * p.per_bundle < d.demand THEN b.sold ELSE d.demand / p.per_bundle END), 0) AS bigint)
            FROM stanchion_stock.daily_sales AS b CROSS JOIN stanchion_stock.daily_sales AS d
            WHERE b.sku = p.bundle_first_sku AND b.epoch = p.bundle_first_epoch AND b.day >= r.first_day
                AND d.sku = r.first_sku AND d.epoch = r.first_epoch AND d.day >= r.first_day AND d.day = b.day
        ) / r.days_on_sale AS rate
    FROM parts AS p JOIN candidates AS r ON r.sku = p.sku
), missed_by_bundle AS (
    SELECT sku, (first_value(rate) OVER scarcest - rate) * days_on_sale * per_bundle * first_value(kept_share) OVER scarcest AS units
    FROM bundle_rates WINDOW scarcest AS (PARTITION BY bundle ORDER BY rate DESC, sku)
), missed AS (
    SELECT sku, sum(units) AS units FROM missed_by_bundle GROUP BY sku
)
