-- Tables with their columns, without the id of the database, which is new after a restore.
SELECT t.name, group_concat(c.name)
FROM pragma_table_list AS t
JOIN pragma_table_info(t.name) AS c
WHERE t.type = 'table' AND t.name LIKE 'stanchion_%' AND t.name NOT LIKE '%_migrations'
    AND (t.name, c.name) <> ('stanchion_store_instance', 'id')
GROUP BY t.name
