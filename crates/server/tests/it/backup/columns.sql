-- Tables with their columns, without those that are new after a restore: numbers of products, and the id of the database.
SELECT t.name, group_concat(c.name)
FROM pragma_table_list AS t
JOIN pragma_table_info(t.name) AS c
WHERE t.type = 'table' AND t.name LIKE 'stanchion_%' AND t.name NOT LIKE '%_migrations'
    AND (t.name, c.name) NOT IN (
        VALUES
            ('stanchion_catalog_products', 'number'),
            ('stanchion_catalog_images', 'product'),
            ('stanchion_store_instance', 'id')
    )
GROUP BY t.name
