-- The server checks parents and slugs. A foreign key for the parent would make a restore depend on the order of rows.
CREATE TABLE stanchion_catalog_categories (
    key TEXT PRIMARY KEY CHECK (length(key) BETWEEN 1 AND 200),
    name TEXT NOT NULL,
    slug TEXT NOT NULL,
    parent TEXT,
    position INTEGER NOT NULL,
    description TEXT NOT NULL,
    seo_title TEXT,
    seo_description TEXT,
    in_menu INTEGER NOT NULL CHECK (in_menu IN (0, 1)),
    -- JSON array of product ids; NULL if it is empty.
    featured TEXT,
    -- JSON array of the earlier slugs that still lead here, oldest first; NULL if it is empty.
    old_slugs TEXT,
    created_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_catalog_categories_by_parent ON stanchion_catalog_categories (parent);

-- It has no row until the currency is set.
CREATE TABLE stanchion_catalog_shop (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    currency TEXT NOT NULL CHECK (currency GLOB '[A-Z][A-Z][A-Z]')
) STRICT;

-- A deleted product keeps its row for 30 days. Long columns come last, here and in the variants, because
-- SQLite reads a row from its start.
CREATE TABLE stanchion_catalog_products (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    -- NULL once the product is deleted.
    slug TEXT CHECK (length(slug) BETWEEN 1 AND 200),
    status TEXT NOT NULL CHECK (status IN ('draft', 'active', 'archived')),
    -- The status for lists. An active product without an enabled variant is `disabled`, so shoppers see exactly what is `active`.
    listing TEXT NOT NULL CHECK (listing IN ('draft', 'active', 'disabled', 'archived', 'deleted')),
    popularity INTEGER NOT NULL DEFAULT 0 CHECK (popularity >= 0),
    -- The last change of anything, including variants, images and the prices that follow a sale.
    version INTEGER NOT NULL CHECK (version >= 1),
    created_at_us INTEGER NOT NULL,
    updated_at_us INTEGER NOT NULL CHECK (updated_at_us >= created_at_us),
    -- The last edit of the product's own fields.
    edited_version INTEGER NOT NULL DEFAULT 1,
    edited_at_us INTEGER NOT NULL,
    deleted_at_us INTEGER,
    name TEXT NOT NULL CHECK (length(name) BETWEEN 1 AND 200),
    name_key TEXT NOT NULL,
    -- Empty lists and maps are NULL, here and in the variants.
    categories TEXT CHECK (json_type(categories) = 'array'),
    options TEXT CHECK (json_type(options) = 'array'),
    attributes TEXT CHECK (json_type(attributes) = 'object'),
    private_attributes TEXT CHECK (json_type(private_attributes) = 'object'),
    origin TEXT CHECK (json_type(origin) = 'object'),
    seo_title TEXT,
    seo_description TEXT,
    description TEXT NOT NULL DEFAULT '' CHECK (length(description) <= 50000),
    description_html TEXT CHECK (length(description_html) <= 100000)
) STRICT;

CREATE UNIQUE INDEX stanchion_catalog_products_by_slug ON stanchion_catalog_products (slug);
CREATE INDEX stanchion_catalog_products_newest ON stanchion_catalog_products (listing, id) WHERE deleted_at_us IS NULL;
CREATE INDEX stanchion_catalog_products_by_name ON stanchion_catalog_products (listing, name_key, id) WHERE deleted_at_us IS NULL;
CREATE INDEX stanchion_catalog_products_by_popularity
    ON stanchion_catalog_products (listing, popularity, id) WHERE deleted_at_us IS NULL;
CREATE INDEX stanchion_catalog_products_deleted ON stanchion_catalog_products (deleted_at_us) WHERE deleted_at_us IS NOT NULL;

CREATE TABLE stanchion_catalog_variants (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    product_id BLOB NOT NULL REFERENCES stanchion_catalog_products (id),
    sku TEXT NOT NULL CHECK (length(sku) BETWEEN 1 AND 64),
    position INTEGER NOT NULL DEFAULT 1 CHECK (position BETWEEN 0 AND 1000000000),
    enabled INTEGER NOT NULL DEFAULT 1 CHECK (enabled IN (0, 1)),
    track_stock INTEGER NOT NULL DEFAULT 1 CHECK (track_stock IN (0, 1)),
    barcode TEXT CHECK (length(barcode) IN (8, 12, 13, 14) AND barcode NOT GLOB '*[^0-9]*'),
    weight_grams INTEGER CHECK (weight_grams BETWEEN 1 AND 1000000000),
    regular_price INTEGER NOT NULL CHECK (regular_price BETWEEN 0 AND 1000000000000000),
    sale_price INTEGER CHECK (sale_price BETWEEN 0 AND 1000000000000000),
    sale_starts_at_us INTEGER,
    sale_ends_at_us INTEGER CHECK (sale_ends_at_us > sale_starts_at_us),
    cost INTEGER CHECK (cost BETWEEN 0 AND 1000000000000000),
    -- A copy of the shop's currency, so that a read does not need that table.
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
    -- `version` and `updated_at_us` are those that the product got with the last edit of this variant.
    version INTEGER NOT NULL CHECK (version >= 1),
    created_at_us INTEGER NOT NULL,
    updated_at_us INTEGER NOT NULL CHECK (updated_at_us >= created_at_us),
    options TEXT CHECK (json_type(options) = 'object'),
    components TEXT CHECK (json_type(components) = 'array'),
    -- It can contain the ids of deleted images, which reads drop.
    image_ids TEXT CHECK (json_type(image_ids) = 'array'),
    attributes TEXT CHECK (json_type(attributes) = 'object'),
    private_attributes TEXT CHECK (json_type(private_attributes) = 'object'),
    origin TEXT CHECK (json_type(origin) = 'object'),
    description TEXT NOT NULL DEFAULT '' CHECK (length(description) <= 50000)
) STRICT;

CREATE UNIQUE INDEX stanchion_catalog_variants_by_sku ON stanchion_catalog_variants (sku);
-- The stock list searches and sorts all variants, which must read neither their descriptions nor those of their products.
CREATE INDEX stanchion_catalog_variants_by_sku_for_stock ON stanchion_catalog_variants (sku, product_id, barcode, track_stock, enabled);
CREATE INDEX stanchion_catalog_products_by_id_for_stock ON stanchion_catalog_products (id, status, name_key);
CREATE INDEX stanchion_catalog_variants_by_product ON stanchion_catalog_variants (product_id, enabled);
CREATE INDEX stanchion_catalog_variants_by_barcode ON stanchion_catalog_variants (barcode) WHERE barcode IS NOT NULL;
CREATE INDEX stanchion_catalog_variants_by_price_change
    ON stanchion_catalog_variants (price_changes_at_us) WHERE price_changes_at_us IS NOT NULL;

-- The prices that edits have replaced. They outlive their variant, because a shop may have to prove what it has charged.
CREATE TABLE stanchion_catalog_former_prices (
    variant_id BLOB NOT NULL CHECK (length(variant_id) = 16),
    replaced_at_us INTEGER NOT NULL,
    regular_price INTEGER NOT NULL,
    sale_price INTEGER,
    sale_starts_at_us INTEGER,
    sale_ends_at_us INTEGER,
    PRIMARY KEY (variant_id, replaced_at_us)
) STRICT, WITHOUT ROWID;

-- Only a manual update can repeat a time.
CREATE TRIGGER stanchion_catalog_prices_changed
AFTER UPDATE OF regular_price, sale_price, sale_starts_at_us, sale_ends_at_us ON stanchion_catalog_variants
WHEN (old.regular_price, old.sale_price, old.sale_starts_at_us, old.sale_ends_at_us)
    IS NOT (new.regular_price, new.sale_price, new.sale_starts_at_us, new.sale_ends_at_us)
BEGIN
    INSERT INTO stanchion_catalog_former_prices (variant_id, replaced_at_us, regular_price, sale_price, sale_starts_at_us, sale_ends_at_us)
    VALUES (old.id, new.updated_at_us, old.regular_price, old.sale_price, old.sale_starts_at_us, old.sale_ends_at_us) ON CONFLICT DO NOTHING;
END;

-- The product that has last left a slug. It counts only while no product has that slug, and while that product is not deleted.
CREATE TABLE stanchion_catalog_former_slugs (
    slug TEXT PRIMARY KEY,
    product_id BLOB NOT NULL CHECK (length(product_id) = 16)
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_catalog_former_slugs_by_product ON stanchion_catalog_former_slugs (product_id);

CREATE TRIGGER stanchion_catalog_slug_changed AFTER UPDATE OF slug ON stanchion_catalog_products
WHEN old.slug IS NOT NULL AND old.slug IS NOT new.slug
BEGIN
    INSERT INTO stanchion_catalog_former_slugs (slug, product_id)
    VALUES (old.slug, old.id) ON CONFLICT (slug) DO UPDATE SET product_id = old.id;
END;

-- Index of the `categories` of undeleted products. The server writes it, because a trigger slows down every insert.
CREATE TABLE stanchion_catalog_memberships (
    category TEXT NOT NULL,
    listing TEXT NOT NULL,
    product_id BLOB NOT NULL CHECK (length(product_id) = 16),
    PRIMARY KEY (category, listing, product_id)
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_catalog_memberships_by_product ON stanchion_catalog_memberships (product_id);

CREATE TABLE stanchion_catalog_images (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    product_id BLOB NOT NULL REFERENCES stanchion_catalog_products (id),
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
    UNIQUE (product_id, content_hash)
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

-- All synonyms of the search, as a JSON array of arrays of phrases. It has no row until they are first saved.
CREATE TABLE stanchion_catalog_synonyms (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    version INTEGER NOT NULL CHECK (version > 0),
    phrases TEXT NOT NULL
) STRICT;

-- Searches that found nothing or lost a word. It is pruned to 2,000 rows, so sorting it needs no index.
CREATE TABLE stanchion_catalog_search_misses (
    q TEXT PRIMARY KEY,
    -- A JSON array, which is empty if the search found nothing.
    dropped_words TEXT NOT NULL,
    count INTEGER NOT NULL CHECK (count > 0),
    last_counted_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
