-- Columns with the types of their values: a domain has the type of its base. Generated columns
-- are left out, as SQLite does in `table_info`.
SELECT n.nspname::text, c.relname::text, a.attname::text, coalesce(nullif(t.typbasetype, 0), t.oid)::regtype::text
FROM pg_attribute AS a
JOIN pg_class AS c ON c.oid = a.attrelid
JOIN pg_namespace AS n ON n.oid = c.relnamespace
JOIN pg_type AS t ON t.oid = a.atttypid
WHERE starts_with(n.nspname, 'stanchion_') AND n.oid IN (SELECT relnamespace FROM pg_class WHERE relname = 'migrations')
    AND c.relkind IN ('r', 'p') AND NOT c.relispartition AND c.relname <> 'migrations' AND a.attnum > 0 AND NOT a.attisdropped
    AND a.attgenerated = ''
