-- What an order has added to `daily_sales`, as JSON, and as of which of its versions. Release 0.2 changes neither, but raises `version`.
ALTER TABLE stanchion_stock_reservations ADD COLUMN tally TEXT;
ALTER TABLE stanchion_stock_reservations ADD COLUMN tallied_version INTEGER NOT NULL DEFAULT 0;

-- The time zone is UTC without a row.
CREATE TABLE stanchion_stock_sales_settings (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    time_zone TEXT NOT NULL,
    -- The orders after this id may still be counted by the days of an earlier time zone; NULL once none is.
    redate_after BLOB CHECK (length(redate_after) = 16)
) STRICT, WITHOUT ROWID;

-- `sku` and `epoch` are the first that the product had, so that a rename moves no rows. The empty SKU has the totals of the shop.
CREATE TABLE stanchion_stock_daily_sales (
    sku TEXT NOT NULL,
    epoch INTEGER NOT NULL,
    -- Days since 1970-01-01.
    day INTEGER NOT NULL,
    sold INTEGER NOT NULL,
    returned INTEGER NOT NULL,
    -- The units that were sold while the SKU was tracked, including those in bundles.
    demand INTEGER NOT NULL,
    PRIMARY KEY (sku, epoch, day)
) STRICT, WITHOUT ROWID;

-- The recent time in which a SKU was not sold out. Its key is that of `daily_sales`.
CREATE TABLE stanchion_stock_times_on_sale (
    sku TEXT NOT NULL,
    epoch INTEGER NOT NULL,
    -- The last movement that was read.
    traced_sku TEXT NOT NULL,
    traced_version INTEGER NOT NULL,
    -- The start of the present period, in seconds since 1970; NULL while the SKU is sold out.
    since INTEGER,
    -- {"1767312000": 86400}: the seconds of earlier periods for each day, by its first second on sale. `seconds` is their sum.
    days TEXT NOT NULL,
    seconds INTEGER NOT NULL,
    -- The start of all these periods; NULL without any.
    first_second INTEGER,
    PRIMARY KEY (sku, epoch)
) STRICT, WITHOUT ROWID;
