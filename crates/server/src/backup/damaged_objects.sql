-- The key of an original contains the hash of its content.
SELECT key, bytes FROM archived_objects WHERE key LIKE 'o-%' AND key <> 'o-' || hash
UNION ALL
-- The key of a rendition does not, but its images record its size.
SELECT a.key, a.bytes
FROM stanchion_catalog_images AS p
CROSS JOIN json_each(p.renditions) AS rendition
CROSS JOIN stanchion_store_object_references AS r ON r.owner = p.id AND instr(rendition.value ->> 'url', r.key) > 0
CROSS JOIN archived_objects AS a ON a.key = r.key
GROUP BY a.key
HAVING NOT max(a.bytes = rendition.value ->> 'bytes')
