-- Reads a page of each listing from the index of the sort order. The caller merges them.
-- `ANY` and the order by listing force that index. With `=`, PostgreSQL can walk the primary key, to its end if no product has the listing.
-- SQLite leaves the index range of a listing as soon as its next product no longer fits on the page.
SELECT p.* FROM json_array_elements_text($1::text::json) AS wanted (listing), LATERAL ( --? postgres
    SELECT p.id,
        p.name_key, CAST(0 AS bigint) AS popularity --? by_name
        '' AS name_key, p.popularity --? popular
        '' AS name_key, CAST(0 AS bigint) AS popularity --? newest
    FROM stanchion_catalog.products AS p
    INDEXED BY stanchion_catalog_products_newest --? !postgres newest
    INDEXED BY stanchion_catalog_products_by_name --? !postgres by_name
    INDEXED BY stanchion_catalog_products_by_popularity --? !postgres popular
    WHERE p.deleted_at IS NULL
        AND p.listing = ANY (ARRAY[wanted.listing]) --? postgres
        AND p.listing {in texts $1} --? !postgres
        AND p.id < $3 --? after newest
        AND (p.name_key, p.id) > ($4, $3) --? after name
        AND (p.name_key, p.id) < ($4, $3) --? after -name
        AND (p.popularity, p.id) < ($5, $3) --? after popular
    ORDER BY
        p.listing, --? postgres name
        p.listing DESC, --? postgres !name
        p.id DESC --? newest
        p.name_key, p.id --? name
        p.name_key DESC, p.id DESC --? -name
        p.popularity DESC, p.id DESC --? popular
    LIMIT $2
) AS p --? postgres
