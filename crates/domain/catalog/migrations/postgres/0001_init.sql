-- One transaction at a time changes the tree, and checks parents and slugs. A foreign key for the parent would make a restore depend on the
-- order of rows, and a unique index for the slug would make each change wait for the writers of products.
CREATE TABLE stanchion_catalog.categories (
    name text PRIMARY KEY CHECK (length(name) BETWEEN 1 AND 200),
    label text NOT NULL,
    slug text NOT NULL,
    parent text,
    position bigint NOT NULL,
    description text NOT NULL,
    -- JSON array of strings, each with a slug and the ids of some of its variants; NULL if it is empty.
    featured text,
    created_at timestamptz NOT NULL
);
CREATE INDEX categories_by_parent ON stanchion_catalog.categories (parent);

-- It has no row until the currency is set. A transaction that creates products shares a lock on the row.
CREATE TABLE stanchion_catalog.shop (
    id bigint PRIMARY KEY CHECK (id = 1),
    currency text COLLATE "C" NOT NULL CHECK (length(currency) = 3)
);

CREATE TABLE stanchion_catalog.products (
    id uuid PRIMARY KEY,
    sku text COLLATE "C" NOT NULL CHECK (length(sku) BETWEEN 1 AND 64),
    name text NOT NULL CHECK (length(name) BETWEEN 1 AND 200),
    name_key text COLLATE "C" NOT NULL,
    description text NOT NULL CHECK (length(description) <= 50000),
    description_html text CHECK (length(description_html) <= 100000),
    seo_title text,
    seo_description text,
    -- No foreign key, because the row of a deleted product must not keep its category.
    category text NOT NULL,
    regular_price bigint NOT NULL CHECK (regular_price BETWEEN 0 AND 1000000000000000),
    sale_price bigint CHECK (sale_price BETWEEN 0 AND 1000000000000000),
    sale_starts_at timestamptz,
    sale_ends_at timestamptz CHECK (sale_ends_at > sale_starts_at),
    cost bigint CHECK (cost BETWEEN 0 AND 1000000000000000),
    -- A copy of the shop's currency, so that a read needs only this table. A foreign key would slow down imports.
    currency text COLLATE "C" NOT NULL CHECK (length(currency) = 3),
    -- The last time at which a server found that the sale had started or ended.
    repriced_at timestamptz,
    -- The price that is paid as of the last write, and the time at which a sale will change it.
    price_amount bigint NOT NULL GENERATED ALWAYS AS (CASE
        WHEN sale_starts_at > greatest(updated_at, repriced_at) OR sale_ends_at <= greatest(updated_at, repriced_at) THEN regular_price
        WHEN sale_price < regular_price THEN sale_price
        ELSE regular_price
    END) STORED,
    price_changes_at timestamptz GENERATED ALWAYS AS (CASE
        WHEN sale_price IS NULL OR sale_price >= regular_price THEN NULL
        WHEN sale_starts_at > greatest(updated_at, repriced_at) THEN sale_starts_at
        WHEN sale_ends_at > greatest(updated_at, repriced_at) THEN sale_ends_at
    END) STORED,
    -- Not `jsonb`, because responses contain this text as it is, and no statement looks into it.
    attributes json NOT NULL CHECK (json_typeof(attributes) = 'object'),
    status text COLLATE "C" NOT NULL CHECK (status IN ('draft', 'active', 'archived')),
    track_stock boolean NOT NULL DEFAULT true,
    version bigint NOT NULL CHECK (version >= 1),
    -- The version that the last edit of the fields has made. Editors may overwrite any version from this one on.
    edited_version bigint NOT NULL DEFAULT 1,
    created_at timestamptz NOT NULL,
    updated_at timestamptz NOT NULL CHECK (updated_at >= created_at),
    deleted_at timestamptz,
    barcode text COLLATE "C" CHECK (barcode ~ '^([0-9]{8}|[0-9]{12,14})$'),
    weight_grams bigint CHECK (weight_grams BETWEEN 1 AND 1000000000),
    popularity bigint NOT NULL DEFAULT 0 CHECK (popularity >= 0),
    slug text COLLATE "C" CHECK (length(slug) BETWEEN 1 AND 200),
    -- Lists and private attributes are NULL if they are empty.
    options json CHECK (json_typeof(options) = 'array'),
    -- Hash of the names and values of the options.
    options_key text COLLATE "C",
    position bigint CHECK (position BETWEEN 0 AND 1000000000),
    collections jsonb CHECK (jsonb_typeof(collections) = 'array'),
    private_attributes json CHECK (json_typeof(private_attributes) = 'object'),
    components json CHECK (json_typeof(components) = 'array')
);

CREATE UNIQUE INDEX products_by_sku ON stanchion_catalog.products (sku) WHERE deleted_at IS NULL;
-- The list of stock searches and sorts all products, which must not read their descriptions.
CREATE INDEX products_by_sku_for_stock
    ON stanchion_catalog.products (sku) INCLUDE (status, track_stock, name_key, barcode) WHERE deleted_at IS NULL;
CREATE INDEX products_by_barcode ON stanchion_catalog.products (barcode) WHERE deleted_at IS NULL AND barcode IS NOT NULL;
CREATE INDEX products_newest ON stanchion_catalog.products (status, id) WHERE deleted_at IS NULL;
CREATE INDEX products_by_name ON stanchion_catalog.products (status, name_key, id) WHERE deleted_at IS NULL;
CREATE INDEX products_by_price
    ON stanchion_catalog.products (status, price_amount, id) WHERE deleted_at IS NULL;
CREATE INDEX products_newest_in_category
    ON stanchion_catalog.products (category, status, id) WHERE deleted_at IS NULL;
CREATE INDEX products_by_name_in_category
    ON stanchion_catalog.products (category, status, name_key, id) WHERE deleted_at IS NULL;
CREATE INDEX products_by_price_in_category
    ON stanchion_catalog.products (category, status, price_amount, id) WHERE deleted_at IS NULL;
CREATE INDEX products_by_popularity
    ON stanchion_catalog.products (status, popularity, id) WHERE deleted_at IS NULL;
CREATE INDEX products_by_popularity_in_category
    ON stanchion_catalog.products (category, status, popularity, id) WHERE deleted_at IS NULL;
CREATE UNIQUE INDEX products_by_options
    ON stanchion_catalog.products (slug, options_key) WHERE deleted_at IS NULL AND slug IS NOT NULL;
CREATE INDEX products_ungrouped ON stanchion_catalog.products (id) WHERE deleted_at IS NULL AND slug IS NULL;
CREATE INDEX products_by_price_change
    ON stanchion_catalog.products (price_changes_at) WHERE deleted_at IS NULL AND price_changes_at IS NOT NULL;

-- The prices that edits have replaced.
CREATE TABLE stanchion_catalog.former_prices (
    product_id uuid NOT NULL,
    replaced_at timestamptz NOT NULL,
    regular_price bigint NOT NULL,
    sale_price bigint,
    sale_starts_at timestamptz,
    sale_ends_at timestamptz,
    PRIMARY KEY (product_id, replaced_at)
);

-- Only a manual update can repeat a time.
CREATE FUNCTION stanchion_catalog.remember_prices() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO stanchion_catalog.former_prices
    VALUES (old.id, new.updated_at, old.regular_price, old.sale_price, old.sale_starts_at, old.sale_ends_at) ON CONFLICT DO NOTHING;
    RETURN NULL;
END
$$;

CREATE TRIGGER prices_changed AFTER UPDATE OF regular_price, sale_price, sale_starts_at, sale_ends_at ON stanchion_catalog.products
    FOR EACH ROW WHEN (
        (old.regular_price, old.sale_price, old.sale_starts_at, old.sale_ends_at)
        IS DISTINCT FROM (new.regular_price, new.sale_price, new.sale_starts_at, new.sale_ends_at))
    EXECUTE FUNCTION stanchion_catalog.remember_prices();

-- The product that has last left a slug. It counts only while no product has that slug.
CREATE TABLE stanchion_catalog.former_slugs (
    slug text COLLATE "C" PRIMARY KEY,
    product_id uuid NOT NULL
);

CREATE FUNCTION stanchion_catalog.remember_slug() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO stanchion_catalog.former_slugs VALUES (old.slug, old.id) ON CONFLICT (slug) DO UPDATE SET product_id = old.id;
    RETURN NULL;
END
$$;

CREATE TRIGGER slug_changed AFTER UPDATE OF slug ON stanchion_catalog.products
    FOR EACH ROW WHEN (old.slug IS NOT NULL AND old.slug IS DISTINCT FROM new.slug) EXECUTE FUNCTION stanchion_catalog.remember_slug();

-- Index of the column `collections` of undeleted products. Products without collections never run the function.
CREATE TABLE stanchion_catalog.collections (
    category text NOT NULL,
    status text COLLATE "C" NOT NULL,
    product_id uuid NOT NULL,
    PRIMARY KEY (category, status, product_id)
);

CREATE FUNCTION stanchion_catalog.index_collections() RETURNS trigger LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    IF TG_OP = 'UPDATE' THEN
        DELETE FROM stanchion_catalog.collections
        WHERE category = ANY (ARRAY(SELECT jsonb_array_elements_text(old.collections))) AND status = old.status AND product_id = old.id;
    END IF;
    INSERT INTO stanchion_catalog.collections
    SELECT jsonb_array_elements_text(new.collections), new.status, new.id WHERE new.deleted_at IS NULL;
    RETURN NULL;
END
$$;

CREATE TRIGGER collections_added AFTER INSERT ON stanchion_catalog.products
    FOR EACH ROW WHEN (new.collections IS NOT NULL) EXECUTE FUNCTION stanchion_catalog.index_collections();
CREATE TRIGGER collections_changed AFTER UPDATE OF collections, status, deleted_at ON stanchion_catalog.products
    FOR EACH ROW WHEN (
        coalesce(old.collections, new.collections) IS NOT NULL
        AND (old.collections, old.status, old.deleted_at) IS DISTINCT FROM (new.collections, new.status, new.deleted_at))
    EXECUTE FUNCTION stanchion_catalog.index_collections();

CREATE TABLE stanchion_catalog.images (
    id uuid PRIMARY KEY,
    product_id uuid NOT NULL REFERENCES stanchion_catalog.products (id),
    position bigint NOT NULL CHECK (position >= 0),
    state text NOT NULL CHECK (state IN ('pending', 'ready', 'failed', 'orphaned')),
    content_hash bytea NOT NULL CHECK (length(content_hash) = 32),
    media_type text NOT NULL,
    bytes bigint NOT NULL CHECK (bytes > 0),
    width bigint NOT NULL CHECK (width > 0),
    height bigint NOT NULL CHECK (height > 0),
    renditions jsonb NOT NULL CHECK (jsonb_typeof(renditions) = 'array'),
    created_at timestamptz NOT NULL DEFAULT now(),
    alt text,
    -- Hash of the URL from which a job has downloaded the image, or of its file in the inbox; NULL for an upload.
    source text,
    -- Whether the image belongs to the list of its product, so that a later import can remove it.
    is_listed boolean NOT NULL DEFAULT false,
    -- JSON object with the files in the inbox that have these bytes; NULL for an image from anywhere else.
    inbox text,
    UNIQUE (product_id, content_hash)
);
CREATE INDEX images_by_source ON stanchion_catalog.images (source) WHERE source IS NOT NULL AND state = 'ready';
-- Few images wait, and few are left over.
CREATE INDEX images_unsettled ON stanchion_catalog.images (state, id) WHERE state IN ('pending', 'orphaned');

-- The images that the last import has listed for a product, also those that are not downloaded. A foreign key would lock the product.
CREATE TABLE stanchion_catalog.image_lists (
    product_id uuid PRIMARY KEY,
    list json NOT NULL,
    -- Id of the image for the hash of each downloaded URL. Jobs write it, whereas imports write the list.
    downloaded json NOT NULL DEFAULT '{}'
);

-- Views of each product by day, counted from 1970. A foreign key would lock the product for each new row.
CREATE TABLE stanchion_catalog.views (
    product_id uuid NOT NULL,
    day bigint NOT NULL,
    count bigint NOT NULL CHECK (count > 0),
    PRIMARY KEY (product_id, day)
);
