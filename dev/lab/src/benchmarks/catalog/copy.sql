-- Copies the catalog TO or FROM files of the database server.
COPY stanchion_catalog.categories {direction} '{directory}/categories.copy';
COPY stanchion_catalog.products {direction} '{directory}/products.copy'
