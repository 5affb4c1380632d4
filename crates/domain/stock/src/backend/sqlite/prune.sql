DELETE FROM stanchion_stock_requests
WHERE rowid IN (SELECT rowid FROM stanchion_stock_requests WHERE expires_at_us <= ?1 LIMIT 5000)
