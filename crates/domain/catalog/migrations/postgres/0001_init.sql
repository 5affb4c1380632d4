-- One transaction at a time changes the tree, and checks parents and slugs. A foreign key for the parent would make a restore depend on the
-- order of rows, and a unique index for the slug would make each change wait for the writers of products.
CREATE TABLE stanchion_catalog.categories (
    key text PRIMARY KEY CHECK (length(key) BETWEEN 1 AND 200),
    name text NOT NULL,
    slug text NOT NULL,
    parent text,
    position bigint NOT NULL,
    description text NOT NULL,
    seo_title text,
    seo_description text,
    in_menu boolean NOT NULL,
    -- JSON array of product ids; NULL if it is empty.
    featured text,
    -- JSON array of the earlier slugs that still lead here, oldest first; NULL if it is empty.
    old_slugs text,
    created_at timestamptz NOT NULL
);
CREATE INDEX categories_by_parent ON stanchion_catalog.categories (parent);

-- It has no row until the currency is set. A transaction that creates products shares a lock on the row.
CREATE TABLE stanchion_catalog.shop (
    id bigint PRIMARY KEY CHECK (id = 1),
    currency text COLLATE "C" NOT NULL CHECK (length(currency) = 3)
);

-- A deleted product keeps its row for 30 days.
CREATE TABLE stanchion_catalog.products (
    id uuid PRIMARY KEY,
    -- NULL once the product is deleted.
    slug text COLLATE "C" CHECK (length(slug) BETWEEN 1 AND 200),
    status text COLLATE "C" NOT NULL CHECK (status IN ('draft', 'active', 'archived')),
    -- The status for lists. An active product without an enabled variant is `disabled`, so shoppers see exactly what is `active`.
    listing text COLLATE "C" NOT NULL CHECK (listing IN ('draft', 'active', 'disabled', 'archived', 'deleted')),
    popularity bigint NOT NULL DEFAULT 0 CHECK (popularity >= 0),
    -- The last change of anything, including variants, images and the prices that follow a sale.
    version bigint NOT NULL CHECK (version >= 1),
    created_at timestamptz NOT NULL,
    updated_at timestamptz NOT NULL CHECK (updated_at >= created_at),
    -- The last edit of the product's own fields.
    edited_version bigint NOT NULL DEFAULT 1,
    edited_at timestamptz NOT NULL,
    deleted_at timestamptz,
    name text NOT NULL CHECK (length(name) BETWEEN 1 AND 200),
    name_key text COLLATE "C" NOT NULL,
    -- Empty lists and maps are NULL, here and in the variants. Those that no statement looks into are `json`, which is faster to write.
    categories jsonb CHECK (jsonb_typeof(categories) = 'array'),
    options json CHECK (json_typeof(options) = 'array'),
    attributes json CHECK (json_typeof(attributes) = 'object'),
    private_attributes json CHECK (json_typeof(private_attributes) = 'object'),
    origin json CHECK (json_typeof(origin) = 'object'),
    seo_title text,
    seo_description text,
    description text NOT NULL DEFAULT '' CHECK (length(description) <= 50000),
    description_html text CHECK (length(description_html) <= 100000)
);

CREATE UNIQUE INDEX products_by_slug ON stanchion_catalog.products (slug);
-- A lookup by id must not contain `deleted_at IS NULL`. A plan that is made while the table is empty could then read all of one of these.
CREATE INDEX products_newest ON stanchion_catalog.products (listing, id) WHERE deleted_at IS NULL;
CREATE INDEX products_by_name ON stanchion_catalog.products (listing, name_key, id) WHERE deleted_at IS NULL;
CREATE INDEX products_by_popularity ON stanchion_catalog.products (listing, popularity, id) WHERE deleted_at IS NULL;
CREATE INDEX products_deleted ON stanchion_catalog.products (deleted_at) WHERE deleted_at IS NOT NULL;

-- Every writer of a variant locks its product first.
CREATE TABLE stanchion_catalog.variants (
    id uuid PRIMARY KEY,
    -- A foreign key would slow down imports.
    product_id uuid NOT NULL,
    sku text COLLATE "C" NOT NULL CHECK (length(sku) BETWEEN 1 AND 64),
    position bigint NOT NULL DEFAULT 1 CHECK (position BETWEEN 0 AND 1000000000),
    enabled boolean NOT NULL DEFAULT true,
    track_stock boolean NOT NULL DEFAULT true,
    barcode text COLLATE "C" CHECK (barcode ~ '^([0-9]{8}|[0-9]{12,14})$'),
    weight_grams bigint CHECK (weight_grams BETWEEN 1 AND 1000000000),
    regular_price bigint NOT NULL CHECK (regular_price BETWEEN 0 AND 1000000000000000),
    sale_price bigint CHECK (sale_price BETWEEN 0 AND 1000000000000000),
    sale_starts_at timestamptz,
    sale_ends_at timestamptz CHECK (sale_ends_at > sale_starts_at),
    cost bigint CHECK (cost BETWEEN 0 AND 1000000000000000),
    -- A copy of the shop's currency, so that a read does not need that table.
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
    -- `version` and `updated_at` are those that the product got with the last edit of this variant.
    version bigint NOT NULL CHECK (version >= 1),
    created_at timestamptz NOT NULL,
    updated_at timestamptz NOT NULL CHECK (updated_at >= created_at),
    options json CHECK (json_typeof(options) = 'object'),
    components json CHECK (json_typeof(components) = 'array'),
    -- It can contain the ids of deleted images, which reads drop.
    image_ids json CHECK (json_typeof(image_ids) = 'array'),
    attributes json CHECK (json_typeof(attributes) = 'object'),
    private_attributes json CHECK (json_typeof(private_attributes) = 'object'),
    origin json CHECK (json_typeof(origin) = 'object'),
    description text NOT NULL DEFAULT '' CHECK (length(description) <= 50000)
);

CREATE UNIQUE INDEX variants_by_sku ON stanchion_catalog.variants (sku);
-- Each sale looks its SKUs up here while their stock is locked. In most shops this index has a single page.
CREATE INDEX variants_untracked ON stanchion_catalog.variants (sku) WHERE NOT track_stock;
-- The stock list searches and sorts all variants, which must read neither their descriptions nor those of their products.
CREATE INDEX variants_by_sku_for_stock ON stanchion_catalog.variants (sku) INCLUDE (product_id, barcode, track_stock, enabled);
CREATE INDEX products_by_id_for_stock ON stanchion_catalog.products (id) INCLUDE (status, name_key);
CREATE INDEX variants_by_product ON stanchion_catalog.variants (product_id, enabled);
CREATE INDEX variants_by_barcode ON stanchion_catalog.variants (barcode) WHERE barcode IS NOT NULL;
CREATE INDEX variants_by_price_change ON stanchion_catalog.variants (price_changes_at) WHERE price_changes_at IS NOT NULL;

-- The prices that edits have replaced. They outlive their variant, because a shop may have to prove what it has charged.
CREATE TABLE stanchion_catalog.former_prices (
    variant_id uuid NOT NULL,
    replaced_at timestamptz NOT NULL,
    regular_price bigint NOT NULL,
    sale_price bigint,
    sale_starts_at timestamptz,
    sale_ends_at timestamptz,
    PRIMARY KEY (variant_id, replaced_at)
);

-- Only a manual update can repeat a time.
CREATE FUNCTION stanchion_catalog.remember_prices() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO stanchion_catalog.former_prices (variant_id, replaced_at, regular_price, sale_price, sale_starts_at, sale_ends_at)
    VALUES (old.id, new.updated_at, old.regular_price, old.sale_price, old.sale_starts_at, old.sale_ends_at) ON CONFLICT DO NOTHING;
    RETURN NULL;
END
$$;

CREATE TRIGGER prices_changed AFTER UPDATE OF regular_price, sale_price, sale_starts_at, sale_ends_at ON stanchion_catalog.variants
    FOR EACH ROW WHEN (
        (old.regular_price, old.sale_price, old.sale_starts_at, old.sale_ends_at)
        IS DISTINCT FROM (new.regular_price, new.sale_price, new.sale_starts_at, new.sale_ends_at))
    EXECUTE FUNCTION stanchion_catalog.remember_prices();

-- The product that has last left a slug. It counts only while no product has that slug, and while that product is not deleted.
CREATE TABLE stanchion_catalog.former_slugs (
    slug text COLLATE "C" PRIMARY KEY,
    product_id uuid NOT NULL
);
CREATE INDEX former_slugs_by_product ON stanchion_catalog.former_slugs (product_id);

CREATE FUNCTION stanchion_catalog.remember_slug() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO stanchion_catalog.former_slugs (slug, product_id)
    VALUES (old.slug, old.id) ON CONFLICT (slug) DO UPDATE SET product_id = old.id;
    RETURN NULL;
END
$$;

CREATE TRIGGER slug_changed AFTER UPDATE OF slug ON stanchion_catalog.products
    FOR EACH ROW WHEN (old.slug IS NOT NULL AND old.slug IS DISTINCT FROM new.slug) EXECUTE FUNCTION stanchion_catalog.remember_slug();

-- Index of the `categories` of undeleted products. The server writes it, because a trigger slows down every insert.
CREATE TABLE stanchion_catalog.memberships (
    category text NOT NULL,
    listing text COLLATE "C" NOT NULL,
    product_id uuid NOT NULL,
    PRIMARY KEY (category, listing, product_id)
);
CREATE INDEX memberships_by_product ON stanchion_catalog.memberships (product_id);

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

-- All synonyms of the search, as a JSON array of arrays of phrases. It has no row until they are first saved.
CREATE TABLE stanchion_catalog.synonyms (
    id bigint PRIMARY KEY CHECK (id = 1),
    version bigint NOT NULL CHECK (version > 0),
    phrases text NOT NULL
);

-- Searches that found nothing or lost a word. It is pruned to 2,000 rows, so sorting it needs no index.
CREATE TABLE stanchion_catalog.search_misses (
    q text COLLATE "C" PRIMARY KEY,
    -- A JSON array, which is empty if the search found nothing.
    dropped_words text NOT NULL,
    count bigint NOT NULL CHECK (count > 0),
    last_counted_at timestamptz NOT NULL
);
