-- Originals and published renditions. A worker adds the references of other renditions before it
-- writes them.
SELECT DISTINCT r.key
FROM stanchion_store_object_references AS r
LEFT JOIN archived_objects AS a ON a.key = r.key
LEFT JOIN stanchion_catalog_images AS p ON p.id = r.owner
WHERE a.key IS NULL AND (r.key LIKE 'o-%' OR instr(p.renditions, r.key) > 0)
