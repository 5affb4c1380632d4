-- The ids of the reservations before ?1. Their reference is one of ?5 to ?7, or contains ?3 if they
-- are among the last ?4 of an index.
SELECT id FROM (
    SELECT * FROM (SELECT id, reference FROM stanchion_stock_reservations ORDER BY id DESC LIMIT ?4)
    UNION ALL
    SELECT * FROM (SELECT id, reference FROM stanchion_stock_reservations WHERE state = 'confirmed' ORDER BY confirmed_at_us DESC LIMIT ?4)
    UNION ALL
    SELECT * FROM (SELECT id, reference FROM stanchion_stock_reservations WHERE state = 'held' ORDER BY expires_at_us DESC LIMIT ?4)
)
WHERE id < ?1 AND instr(lower(reference), lower(?3)) > 0
UNION ALL
SELECT id FROM stanchion_stock_reservations WHERE reference IN (?5, ?6, ?7) AND id < ?1
