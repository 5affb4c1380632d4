-- The SKU and epoch that a variant had when it was deleted. If it is restored, its row becomes one of `former_skus`.
CREATE TABLE stanchion_stock.deleted_skus (
    variant_id uuid PRIMARY KEY,
    sku text COLLATE "C" NOT NULL,
    epoch bigint NOT NULL,
    last_version bigint NOT NULL
);
