-- Reads a page of each listing from the index of the sort order. The caller merges them.
-- `ANY` and the order by listing force that index. With `=`, PostgreSQL can walk the primary key,
-- to its end if no product has the listing. SQLite leaves the index range of a listing as soon as
-- its next product no longer fits on the page.
SELECT p.* FROM json_array_elements_text($1::text::json) AS wanted (listing), LATERAL ( --? postgres
    SELECT p.id, {keys} FROM stanchion_catalog.products AS p
    INDEXED BY {index} --? !postgres
    WHERE p.deleted_at IS NULL
        AND p.listing = ANY (ARRAY[wanted.listing]) --? postgres
        AND p.listing {in texts $1} --? !postgres
        AND {after} --? after
    ORDER BY
        p.listing {direction}, --? postgres
        {order}
    LIMIT $2
) AS p --? postgres
