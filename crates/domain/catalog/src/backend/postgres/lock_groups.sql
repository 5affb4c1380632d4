SELECT pg_advisory_xact_lock(hashtextextended('stanchion_catalog.group ' || slug, 0)) FROM unnest($1::text[]) AS given (slug)
