-- The gaps that the retention of carts has left in the ledger of a SKU.
CREATE TABLE stanchion_stock.removed_carts (
    sku stanchion_stock.sku PRIMARY KEY,
    -- Number of removed movements after the opening balances.
    movements bigint NOT NULL,
    -- No later movement was removed.
    last_version bigint NOT NULL,
    -- Up to this one, no further movement can be removed.
    examined_version bigint NOT NULL
);

CREATE OR REPLACE FUNCTION stanchion_stock.refuse_change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'DELETE' AND (
        EXISTS (SELECT FROM stanchion_stock.opening_balances WHERE sku = old.sku AND version >= old.version)
        OR (old.reservation_id IS NOT NULL AND old.on_hand_delta = 0 AND old.confirmed_delta = 0
            AND EXISTS (SELECT FROM stanchion_stock.removed_carts WHERE sku = old.sku AND last_version >= old.version))
    ) THEN
        RETURN old;
    END IF;
    RAISE EXCEPTION 'stock_movements is append-only';
END
$$;
