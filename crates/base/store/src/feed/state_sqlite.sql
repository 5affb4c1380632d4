SELECT
    (SELECT id FROM stanchion_store_instance) AS instance,
    (SELECT min(seq) FROM stanchion_store_feed) AS oldest,
    coalesce((SELECT seq FROM sqlite_sequence WHERE name = 'stanchion_store_feed'), 0) AS newest,
    coalesce((SELECT at_us FROM stanchion_store_feed ORDER BY seq DESC LIMIT 1), 0) AS newest_at_us,
    (SELECT at_us FROM stanchion_store_feed WHERE seq = ?1) AS known_at_us
