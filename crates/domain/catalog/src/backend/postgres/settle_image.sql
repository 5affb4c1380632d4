UPDATE stanchion_catalog.images SET state = $2, renditions = $3::jsonb WHERE id = $1
