-- The variants that shoppers look at and buy: a sample of the whole catalog, with enough units.
SELECT json_agg(json_build_object('id', v.id, 'sku', v.sku, 'product', json_build_object('slug', p.slug)))
FROM (SELECT sku FROM stanchion_stock.stock WHERE on_hand >= 1000 ORDER BY md5(sku) LIMIT 100000) AS sample
JOIN stanchion_catalog.variants AS v ON v.sku = sample.sku
JOIN stanchion_catalog.products AS p ON p.id = v.product_id
