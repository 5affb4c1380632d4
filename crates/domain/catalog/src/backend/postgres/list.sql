-- Reads the index of the sort order.
SELECT
    {product}
FROM stanchion_catalog.products AS p
{filter}
ORDER BY
{order}
