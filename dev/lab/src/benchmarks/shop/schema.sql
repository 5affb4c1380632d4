-- Tables that a team would write by hand. The products and variants have our indexes and the same
-- rows.
CREATE SCHEMA plain;
CREATE TABLE plain.products (LIKE stanchion_catalog.products INCLUDING ALL EXCLUDING GENERATED);
INSERT INTO plain.products TABLE stanchion_catalog.products;
CREATE TABLE plain.variants (LIKE stanchion_catalog.variants INCLUDING ALL EXCLUDING GENERATED);
INSERT INTO plain.variants TABLE stanchion_catalog.variants;
CREATE TABLE plain.stock (
    sku text COLLATE "C" PRIMARY KEY, on_hand bigint NOT NULL, reserved bigint NOT NULL CHECK (reserved <= on_hand), version bigint NOT NULL,
    confirmed bigint NOT NULL DEFAULT 0
) WITH (fillfactor = 20);
INSERT INTO plain.stock SELECT 'S-' || n, 1000000, 0, 1 FROM generate_series(1, 20000) AS n;
-- Do not analyze this table while it is empty, or the prepared statements would scan it instead of
-- using its primary key.
CREATE TABLE plain.reservations (
    id bigserial PRIMARY KEY, lines jsonb NOT NULL, expires_at timestamptz NOT NULL,
    state text NOT NULL DEFAULT 'held', confirmed_at timestamptz, settled_at timestamptz
);
CREATE INDEX ON plain.reservations (expires_at) WHERE state = 'held';
CREATE INDEX ON plain.reservations (confirmed_at) WHERE state = 'confirmed';
CREATE TABLE plain.movements (
    sku text COLLATE "C", version bigint, delta bigint NOT NULL, reservation bigint NOT NULL, at timestamptz NOT NULL,
    kind text NOT NULL DEFAULT 'reserved', PRIMARY KEY (sku, version)
);
CREATE TABLE plain.requests (key uuid PRIMARY KEY, outcome text NOT NULL, expires_at timestamptz NOT NULL);
CREATE INDEX ON plain.requests (expires_at);
CREATE TABLE plain.feed (seq bigserial PRIMARY KEY, key text NOT NULL);
