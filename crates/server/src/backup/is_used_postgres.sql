-- An incomplete restore has an instance without an id.
SELECT EXISTS (SELECT FROM stanchion_store.instance WHERE id <> '00000000-0000-0000-0000-000000000000')
