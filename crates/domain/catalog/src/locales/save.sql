INSERT INTO stanchion_catalog.locales AS l (tag, status, labels, version, updated_at)
VALUES ($1, $2, $3, 1, now())
ON CONFLICT (tag) DO UPDATE SET status = excluded.status, labels = excluded.labels, version = l.version + 1,
    updated_at = excluded.updated_at
RETURNING tag, status, version, updated_at
