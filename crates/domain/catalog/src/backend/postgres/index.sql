UPDATE stanchion_catalog.products AS p
SET terms = new.terms::tsvector, terms_version = new.terms_version
FROM unnest($1::uuid[], $2::text[], $3::bigint[]) AS new (id, terms, terms_version)
WHERE p.id = new.id
