SELECT max(name GLOB 'stanchion_*_migrations') FROM sqlite_schema
