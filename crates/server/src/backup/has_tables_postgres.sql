SELECT to_regclass('stanchion_store.instance') IS NOT NULL
