-- Copies the catalogue TO or FROM files of the database server.
COPY stanchion_catalog.categories {direction} '{folder}/categories.copy';
COPY stanchion_catalog.products {direction} '{folder}/products.copy'
