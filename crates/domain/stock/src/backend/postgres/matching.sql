-- The ids of up to $2 reservations before $1. Their reference is one of $5 to $7, or contains $3 if
-- they are among the last $4 of an index.
SELECT id FROM (
    (SELECT id, reference FROM stanchion_stock.reservations WHERE id < 'ffffffff-ffff-ffff-ffff-ffffffffffff' ORDER BY id DESC LIMIT $4)
    UNION ALL
    (SELECT id, reference FROM stanchion_stock.reservations WHERE state = 'confirmed' ORDER BY confirmed_at DESC LIMIT $4)
    UNION ALL
    (SELECT id, reference FROM stanchion_stock.reservations WHERE state = 'held' ORDER BY expires_at DESC LIMIT $4)
) AS examined
WHERE id < $1 AND strpos(lower(reference), lower($3::text COLLATE "C")) > 0
UNION
SELECT id FROM stanchion_stock.reservations WHERE reference IN ($5::text, $6::text, $7::text) AND id < $1
ORDER BY id DESC LIMIT $2
