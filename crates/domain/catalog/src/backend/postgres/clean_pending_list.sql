-- Moves the pending list of the inverted index into its tree, because each search reads the whole list.
-- Only the owner may do this. Other roles leave it to autovacuum.
SELECT gin_clean_pending_list(oid)
FROM pg_class
WHERE oid = 'stanchion_catalog.products_by_terms'::regclass AND pg_has_role(relowner, 'USAGE')
