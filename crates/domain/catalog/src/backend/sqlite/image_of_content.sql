-- An upload takes a downloaded image over, so that no import removes it. A listed image follows its URL.
UPDATE stanchion_catalog_images SET is_listed = is_listed AND ?3, source = iif(is_listed AND ?3, ?4, source)
WHERE product = (SELECT number FROM stanchion_catalog_products WHERE id = ?1) AND content_hash = ?2
RETURNING id
