-- Changes no row if the product was changed or deleted since it was read.
UPDATE stanchion_catalog_products SET terms_version = ?3 WHERE number = ?1 AND version = ?2
