-- An upload takes a downloaded image over, so that no import removes it. A listed image follows its URL.
UPDATE stanchion_catalog.images SET is_listed = is_listed AND $3, source = CASE WHEN is_listed AND $3 THEN $4 ELSE source END
WHERE product_id = $1 AND content_hash = $2
RETURNING id
