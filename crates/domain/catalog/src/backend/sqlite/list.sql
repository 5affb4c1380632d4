-- Reads the index of the sort order.
SELECT
    {product}
FROM stanchion_catalog_products AS p
{filter}
ORDER BY
{order}
