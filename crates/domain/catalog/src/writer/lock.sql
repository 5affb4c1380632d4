-- Takes the locks of a batch. It returns a row for each locked product, or a single one without a
-- product.
SELECT clock_timestamp() AS read_at, shop.currency, shop.known_categories, p.id, p.version, p.updated_at
FROM (
    SELECT
        -- The currency cannot change while products are being created.
        CASE WHEN $2 THEN (SELECT currency FROM stanchion_catalog.shop WHERE id = 1 FOR SHARE)
        ELSE (SELECT currency FROM stanchion_catalog.shop WHERE id = 1) END AS currency,
        -- A category cannot be deleted while products enter it.
        (SELECT count(*) FROM (
            SELECT FROM stanchion_catalog.categories WHERE key = ANY ((SELECT $3::text[])::text[]) FOR KEY SHARE
        ) AS known) AS known_categories,
        -- Single products with the same name choose their slugs in turn. Otherwise each round of
        -- retries would let only one through.
        pg_advisory_xact_lock(hashtextextended('stanchion slug ' || $4::text, 0))
    OFFSET 0
) AS shop
LEFT JOIN (
    SELECT id, version, updated_at FROM stanchion_catalog.products WHERE id = ANY ((SELECT $1::uuid[])::uuid[])
        -- A change of the stock can hold a variant without its product. Since neither lock waits,
        -- their order does not matter.
        AND id <> ALL (ARRAY( --? skip
            SELECT product_id FROM unnest((SELECT $5::uuid[]), (SELECT $6::uuid[])) AS changed (id, product_id) --? skip
            WHERE NOT EXISTS (SELECT FROM stanchion_catalog.variants WHERE id = changed.id FOR NO KEY UPDATE SKIP LOCKED))) --? skip
    -- The order prevents deadlocks between two batches.
    ORDER BY id FOR NO KEY UPDATE
    SKIP LOCKED --? skip
) AS p ON true
