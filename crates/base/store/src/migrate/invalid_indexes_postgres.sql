-- An interrupted CREATE INDEX CONCURRENTLY leaves an invalid index, which IF NOT EXISTS would
-- accept as finished. Only indexes that the step $2 names are dropped, because an index that an
-- operator is building right now is invalid too.
SELECT format('DROP INDEX %I.%I', n.nspname, c.relname)
FROM pg_index AS i
JOIN pg_class AS c ON c.oid = i.indexrelid
JOIN pg_namespace AS n ON n.oid = c.relnamespace
WHERE NOT i.indisvalid AND n.nspname = 'stanchion_' || $1 AND c.relname::text = ANY (regexp_split_to_array($2, '[^[:alnum:]_]+'))
