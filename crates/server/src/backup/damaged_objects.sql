-- The key of an original or a rendition contains the hash of its content.
SELECT key, bytes FROM archived_objects WHERE substr(key, 1, 2) IN ('o-', 'r-') AND substr(key, 3, 64) <> hash
