SELECT max(id) FROM stanchion_guard_entries
