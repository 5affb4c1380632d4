-- The server checks parents and slugs. A foreign key for the parent would make a restore depend on the order of rows.
CREATE TABLE stanchion_catalog_categories (
    name TEXT PRIMARY KEY CHECK (length(name) BETWEEN 1 AND 200),
    label TEXT NOT NULL,
    slug TEXT NOT NULL,
    parent TEXT,
    position INTEGER NOT NULL,
    description TEXT NOT NULL,
    -- JSON array of slugs; NULL if it is empty.
    featured TEXT,
    created_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_catalog_categories_by_parent ON stanchion_catalog_categories (parent);

-- It has no row until the currency is set.
CREATE TABLE stanchion_catalog_shop (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    currency TEXT NOT NULL CHECK (currency GLOB '[A-Z][A-Z][A-Z]')
) STRICT;

CREATE TABLE stanchion_catalog_products (
    -- The order in which products were committed: SQLite writes one transaction after another.
    number INTEGER PRIMARY KEY,
    id BLOB NOT NULL UNIQUE CHECK (length(id) = 16),
    sku TEXT NOT NULL CHECK (length(sku) BETWEEN 1 AND 64),
    name TEXT NOT NULL CHECK (length(name) BETWEEN 1 AND 200),
    name_key TEXT NOT NULL,
    description TEXT NOT NULL CHECK (length(description) <= 50000),
    description_html TEXT CHECK (length(description_html) <= 100000),
    seo_title TEXT,
    seo_description TEXT,
    -- No foreign key, because the row of a deleted product must not keep its category.
    category TEXT NOT NULL,
    regular_price INTEGER NOT NULL CHECK (regular_price BETWEEN 0 AND 1000000000000000),
    sale_price INTEGER CHECK (sale_price BETWEEN 0 AND 1000000000000000),
    sale_starts_at_us INTEGER,
    sale_ends_at_us INTEGER CHECK (sale_ends_at_us > sale_starts_at_us),
    cost INTEGER CHECK (cost BETWEEN 0 AND 1000000000000000),
    -- A copy of the shop's currency, so that a read needs only this table.
    currency TEXT NOT NULL CHECK (currency GLOB '[A-Z][A-Z][A-Z]'),
    -- The last time at which a server found that the sale had started or ended.
    repriced_at_us INTEGER,
    -- The price that is paid as of the last write, and the time at which a sale will change it.
    price_amount INTEGER NOT NULL GENERATED ALWAYS AS (CASE
        WHEN sale_starts_at_us > max(updated_at_us, ifnull(repriced_at_us, 0)) THEN regular_price
        WHEN sale_ends_at_us <= max(updated_at_us, ifnull(repriced_at_us, 0)) THEN regular_price
        WHEN sale_price < regular_price THEN sale_price
        ELSE regular_price
    END) STORED,
    price_changes_at_us INTEGER GENERATED ALWAYS AS (CASE
        WHEN sale_price IS NULL OR sale_price >= regular_price THEN NULL
        WHEN sale_starts_at_us > max(updated_at_us, ifnull(repriced_at_us, 0)) THEN sale_starts_at_us
        WHEN sale_ends_at_us > max(updated_at_us, ifnull(repriced_at_us, 0)) THEN sale_ends_at_us
    END) STORED,
    attributes TEXT NOT NULL CHECK (json_type(attributes) = 'object'),
    status TEXT NOT NULL CHECK (status IN ('draft', 'active', 'archived')),
    track_stock INTEGER NOT NULL DEFAULT 1 CHECK (track_stock IN (0, 1)),
    version INTEGER NOT NULL CHECK (version >= 1),
    -- The version that the last edit of the fields has made. Editors may overwrite any version from this one on.
    edited_version INTEGER NOT NULL DEFAULT 1,
    created_at_us INTEGER NOT NULL,
    updated_at_us INTEGER NOT NULL CHECK (updated_at_us >= created_at_us),
    deleted_at_us INTEGER,
    barcode TEXT CHECK (length(barcode) IN (8, 12, 13, 14) AND barcode NOT GLOB '*[^0-9]*'),
    weight_grams INTEGER CHECK (weight_grams BETWEEN 1 AND 1000000000),
    popularity INTEGER NOT NULL DEFAULT 0 CHECK (popularity >= 0),
    slug TEXT CHECK (length(slug) BETWEEN 1 AND 200),
    -- Lists and private attributes are NULL if they are empty.
    options TEXT CHECK (json_type(options) = 'array'),
    -- Hash of the names and values of the options.
    options_key TEXT,
    position INTEGER CHECK (position BETWEEN 0 AND 1000000000),
    collections TEXT CHECK (json_type(collections) = 'array'),
    private_attributes TEXT CHECK (json_type(private_attributes) = 'object'),
    components TEXT CHECK (json_type(components) = 'array')
) STRICT;

CREATE UNIQUE INDEX stanchion_catalog_products_by_sku
    ON stanchion_catalog_products (sku) WHERE deleted_at_us IS NULL;
-- The list of stock searches and sorts all products, which must not read their descriptions. With `status` as the second column,
-- SQLite would no longer consider the unique index for a lookup by SKU and status.
CREATE INDEX stanchion_catalog_products_by_sku_for_stock
    ON stanchion_catalog_products (sku, name_key, barcode, track_stock, status, deleted_at_us) WHERE deleted_at_us IS NULL;
CREATE INDEX stanchion_catalog_products_by_barcode
    ON stanchion_catalog_products (barcode) WHERE deleted_at_us IS NULL AND barcode IS NOT NULL;
CREATE INDEX stanchion_catalog_products_newest
    ON stanchion_catalog_products (status) WHERE deleted_at_us IS NULL;
CREATE INDEX stanchion_catalog_products_by_name
    ON stanchion_catalog_products (status, name_key) WHERE deleted_at_us IS NULL;
CREATE INDEX stanchion_catalog_products_by_price
    ON stanchion_catalog_products (status, price_amount) WHERE deleted_at_us IS NULL;
CREATE INDEX stanchion_catalog_products_newest_in_category
    ON stanchion_catalog_products (category, status) WHERE deleted_at_us IS NULL;
CREATE INDEX stanchion_catalog_products_by_name_in_category
    ON stanchion_catalog_products (category, status, name_key) WHERE deleted_at_us IS NULL;
CREATE INDEX stanchion_catalog_products_by_price_in_category
    ON stanchion_catalog_products (category, status, price_amount) WHERE deleted_at_us IS NULL;
CREATE INDEX stanchion_catalog_products_by_popularity
    ON stanchion_catalog_products (status, popularity) WHERE deleted_at_us IS NULL;
CREATE INDEX stanchion_catalog_products_by_popularity_in_category
    ON stanchion_catalog_products (category, status, popularity) WHERE deleted_at_us IS NULL;
CREATE UNIQUE INDEX stanchion_catalog_products_by_options
    ON stanchion_catalog_products (slug, options_key) WHERE deleted_at_us IS NULL AND slug IS NOT NULL;
CREATE INDEX stanchion_catalog_products_ungrouped
    ON stanchion_catalog_products (id) WHERE deleted_at_us IS NULL AND slug IS NULL;
CREATE INDEX stanchion_catalog_products_by_price_change
    ON stanchion_catalog_products (price_changes_at_us) WHERE deleted_at_us IS NULL AND price_changes_at_us IS NOT NULL;

-- The prices that edits have replaced.
CREATE TABLE stanchion_catalog_former_prices (
    product_id BLOB NOT NULL CHECK (length(product_id) = 16),
    replaced_at_us INTEGER NOT NULL,
    regular_price INTEGER NOT NULL,
    sale_price INTEGER,
    sale_starts_at_us INTEGER,
    sale_ends_at_us INTEGER,
    PRIMARY KEY (product_id, replaced_at_us)
) STRICT, WITHOUT ROWID;

-- Only a manual update can repeat a time.
CREATE TRIGGER stanchion_catalog_prices_changed
AFTER UPDATE OF regular_price, sale_price, sale_starts_at_us, sale_ends_at_us ON stanchion_catalog_products
WHEN (old.regular_price, old.sale_price, old.sale_starts_at_us, old.sale_ends_at_us)
    IS NOT (new.regular_price, new.sale_price, new.sale_starts_at_us, new.sale_ends_at_us)
BEGIN
    INSERT INTO stanchion_catalog_former_prices
    VALUES (old.id, new.updated_at_us, old.regular_price, old.sale_price, old.sale_starts_at_us, old.sale_ends_at_us) ON CONFLICT DO NOTHING;
END;

-- The product that has last left a slug. It counts only while no product has that slug.
CREATE TABLE stanchion_catalog_former_slugs (
    slug TEXT PRIMARY KEY,
    product_id BLOB NOT NULL CHECK (length(product_id) = 16)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER stanchion_catalog_slug_changed AFTER UPDATE OF slug ON stanchion_catalog_products
WHEN old.slug IS NOT NULL AND old.slug IS NOT new.slug
BEGIN
    INSERT INTO stanchion_catalog_former_slugs VALUES (old.slug, old.id) ON CONFLICT (slug) DO UPDATE SET product_id = old.id;
END;

-- Index of the column `collections` of undeleted products. The server writes it, because a trigger slows down every insert.
CREATE TABLE stanchion_catalog_collections (
    category TEXT NOT NULL,
    status TEXT NOT NULL,
    product_id BLOB NOT NULL CHECK (length(product_id) = 16),
    PRIMARY KEY (category, status, product_id)
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_catalog_collections_by_product ON stanchion_catalog_collections (product_id);

CREATE TABLE stanchion_catalog_images (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    product INTEGER NOT NULL REFERENCES stanchion_catalog_products (number),
    position INTEGER NOT NULL CHECK (position >= 0),
    state TEXT NOT NULL CHECK (state IN ('pending', 'ready', 'failed', 'orphaned')),
    content_hash BLOB NOT NULL CHECK (length(content_hash) = 32),
    media_type TEXT NOT NULL,
    bytes INTEGER NOT NULL CHECK (bytes > 0),
    width INTEGER NOT NULL CHECK (width > 0),
    height INTEGER NOT NULL CHECK (height > 0),
    renditions TEXT NOT NULL CHECK (json_type(renditions) = 'array'),
    created_at_us INTEGER NOT NULL,
    alt TEXT,
    -- Hash of the URL from which a job has downloaded the image, or of its file in the inbox; NULL for an upload.
    source TEXT,
    -- Whether the image belongs to the list of its product, so that a later import can remove it.
    is_listed INTEGER NOT NULL DEFAULT 0 CHECK (is_listed IN (0, 1)),
    -- JSON object with the files in the inbox that have these bytes; NULL for an image from anywhere else.
    inbox TEXT,
    UNIQUE (product, content_hash)
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_catalog_images_by_source ON stanchion_catalog_images (source) WHERE source IS NOT NULL AND state = 'ready';
-- Few images wait, and few are left over.
CREATE INDEX stanchion_catalog_images_unsettled
    ON stanchion_catalog_images (state, id) WHERE state IN ('pending', 'orphaned');

-- The images that the last import has listed for a product, also those that are not downloaded.
CREATE TABLE stanchion_catalog_image_lists (
    product_id BLOB PRIMARY KEY CHECK (length(product_id) = 16),
    list TEXT NOT NULL,
    -- Id of the image for the hash of each downloaded URL. Jobs write it, whereas imports write the list.
    downloaded TEXT NOT NULL DEFAULT '{}'
) STRICT, WITHOUT ROWID;

-- Views of each product by day, counted from 1970.
CREATE TABLE stanchion_catalog_views (
    product_id BLOB NOT NULL CHECK (length(product_id) = 16),
    day INTEGER NOT NULL,
    count INTEGER NOT NULL CHECK (count > 0),
    PRIMARY KEY (product_id, day)
) STRICT, WITHOUT ROWID;
