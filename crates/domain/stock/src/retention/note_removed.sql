-- Notes that $2 movements of the SKU $1 up to the version $3 are removed, and that no more up to
-- the version $4 will be.
INSERT INTO stanchion_stock.removed_carts AS c (sku, movements, last_version, examined_version) VALUES (CAST($1 AS text), $2, $3, $4)
ON CONFLICT (sku) DO UPDATE
SET movements = c.movements + excluded.movements, last_version = greatest(c.last_version, excluded.last_version),
    examined_version = excluded.examined_version
