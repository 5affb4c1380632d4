-- Lists the slugs that have more than $2 variants after one is added for each occurrence in $1.
SELECT given.slug FROM unnest($1::text[]) AS given (slug)
GROUP BY given.slug
HAVING count(*) + (SELECT count(*) FROM stanchion_catalog.products AS p WHERE p.slug = given.slug AND p.deleted_at IS NULL) > $2
ORDER BY given.slug
