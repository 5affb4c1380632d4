-- Keeps the row if another server has written it since it was read. Returns the stored history.
INSERT INTO stanchion_limiter_histories AS known (name, history) VALUES (?1, ?2)
ON CONFLICT (name) DO UPDATE SET history = CASE WHEN known.history = ?3 THEN excluded.history ELSE known.history END
RETURNING history
