-- The gaps that the retention of carts has left in the ledger of a SKU.
CREATE TABLE stanchion_stock_removed_carts (
    sku TEXT PRIMARY KEY CHECK (length(sku) BETWEEN 1 AND 64),
    -- Number of removed movements after the opening balances.
    movements INTEGER NOT NULL,
    -- No later movement was removed.
    last_version INTEGER NOT NULL,
    -- Up to this one, no further movement can be removed.
    examined_version INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

DROP TRIGGER stanchion_stock_no_delete;
CREATE TRIGGER stanchion_stock_no_delete BEFORE DELETE ON stanchion_stock_stock_movements
WHEN NOT (
    EXISTS (SELECT 1 FROM stanchion_stock_opening_balances WHERE sku = old.sku AND version >= old.version)
    OR (old.reservation_id IS NOT NULL AND old.on_hand_delta = 0 AND old.confirmed_delta = 0
        AND EXISTS (SELECT 1 FROM stanchion_stock_removed_carts WHERE sku = old.sku AND last_version >= old.version))
)
BEGIN SELECT RAISE(ABORT, 'stock_movements is append-only'); END;
