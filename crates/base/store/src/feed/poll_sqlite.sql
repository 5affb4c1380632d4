SELECT seq, topic, key, version, kind, state, at_us FROM stanchion_store_feed WHERE seq > ?1 ORDER BY seq LIMIT ?2
