-- The SKU and epoch that a variant had when it was deleted. If it is restored, its row becomes one of `former_skus`.
CREATE TABLE stanchion_stock_deleted_skus (
    variant_id BLOB PRIMARY KEY CHECK (length(variant_id) = 16),
    sku TEXT NOT NULL,
    epoch INTEGER NOT NULL,
    last_version INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
