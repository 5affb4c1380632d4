-- Reads products in the order of their ids, with a row for each variant. It is one statement, so
-- that it sees one state of the database. `OFFSET 0` forces a lookup for each id. During an import
-- the statistics are old, and a hash join would read the whole table.
SELECT wanted.place, v.nth, {product}, {variant}
FROM unnest(
    (SELECT $1::uuid[]) --? !slugs !variants
    ARRAY(SELECT id FROM stanchion_catalog.products WHERE slug {in texts $1}) --? slugs
    ARRAY(SELECT DISTINCT * FROM (SELECT product_id FROM stanchion_catalog.variants WHERE id {in ids $1} OFFSET 0) AS owners) --? variants
) WITH ORDINALITY AS wanted (id, place),
    LATERAL (SELECT * FROM stanchion_catalog.products WHERE id = wanted.id AND num_nulls(deleted_at) = 1 OFFSET 0) AS p,
    LATERAL (SELECT *, row_number() OVER () AS nth FROM stanchion_catalog.variants WHERE product_id = p.id) AS v
ORDER BY wanted.place
