-- What an order has added to `daily_sales`, as JSON, and as of which of its versions. Release 0.2 changes neither, but raises `version`.
ALTER TABLE stanchion_stock.reservations ADD COLUMN tally text, ADD COLUMN tallied_version bigint NOT NULL DEFAULT 0;

-- The time zone is UTC without a row.
CREATE TABLE stanchion_stock.sales_settings (
    id bigint PRIMARY KEY CHECK (id = 1),
    time_zone text NOT NULL,
    -- The orders after this id may still be counted by the days of an earlier time zone; NULL once none is.
    redate_after uuid
);

-- `sku` and `epoch` are the first that the product had, so that a rename moves no rows. The empty SKU has the totals of the shop.
CREATE TABLE stanchion_stock.daily_sales (
    sku text COLLATE "C" NOT NULL,
    epoch bigint NOT NULL,
    -- Days since 1970-01-01.
    day bigint NOT NULL,
    sold bigint NOT NULL,
    returned bigint NOT NULL,
    -- The units that were sold while the SKU was tracked, including those in bundles.
    demand bigint NOT NULL,
    PRIMARY KEY (sku, epoch, day) INCLUDE (sold, returned, demand)
);
CREATE INDEX daily_sales_by_day ON stanchion_stock.daily_sales (day);

-- The recent time in which a SKU was not sold out. Its key is that of `daily_sales`.
CREATE TABLE stanchion_stock.times_on_sale (
    sku text COLLATE "C" NOT NULL,
    epoch bigint NOT NULL,
    -- The last movement that was read.
    traced_sku text COLLATE "C" NOT NULL,
    traced_version bigint NOT NULL,
    -- The start of the present period, in seconds since 1970; NULL while the SKU is sold out.
    since bigint,
    -- {"1767312000": 86400}: the seconds of earlier periods for each day, by its first second on sale. `seconds` is their sum.
    days text NOT NULL,
    seconds bigint NOT NULL,
    -- The start of all these periods; NULL without any.
    first_second bigint,
    PRIMARY KEY (sku, epoch)
);
