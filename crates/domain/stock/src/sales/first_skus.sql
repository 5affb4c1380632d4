-- The first name of each renamed product that has had one of the SKUs $1, or has it now.
SELECT f.sku, f.epoch, o.sku AS first_sku, o.epoch AS first_epoch
FROM stanchion_stock.former_skus AS f
JOIN stanchion_stock.former_skus AS o ON o.present_sku = f.present_sku AND o.present_epoch = f.present_epoch AND o.position = 0
WHERE f.sku {in texts $1}
UNION ALL
SELECT present_sku, present_epoch, sku, epoch FROM stanchion_stock.former_skus WHERE present_sku {in texts $1} AND position = 0
