-- The movements of the SKU $1 after the version $2 and up to $3, the latest first.
SELECT m.version, coalesce(m.limit_delta, 0) AS limit_delta,
    m.at AS moved_at,
    CASE WHEN NOT l.sellable THEN 0 ELSE m.on_hand_delta - m.confirmed_delta END AS unsold_delta
FROM stanchion_stock.stock_movements AS m LEFT JOIN stanchion_stock.locations AS l ON l.code = m.location
WHERE m.sku = $1 AND m.version > $2 AND m.version <= $3 ORDER BY m.version DESC LIMIT $4
