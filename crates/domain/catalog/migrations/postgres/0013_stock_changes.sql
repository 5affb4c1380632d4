-- One row each time that an action changes the stock of a SKU. They are not in `changes`, because a quantity does not raise its product's
-- version, and release 0.2 would try to undo them.
CREATE TABLE stanchion_catalog.stock_changes (
    action_id uuid NOT NULL,
    product_id uuid NOT NULL,
    sku text COLLATE "C" NOT NULL,
    -- The version of the SKU's stock afterwards.
    version bigint NOT NULL,
    -- The product's name at that time.
    name text NOT NULL,
    -- JSON object with the values before and after.
    diff text NOT NULL,
    -- The undo that has reverted it. It is set in the transaction that moves the stock back.
    undone_by uuid,
    PRIMARY KEY (action_id, product_id, sku, version)
);
