-- Adds views to the counts of the day $2. The counts are locked in the order of their products, so
-- that two servers do not deadlock.
INSERT INTO stanchion_catalog.views AS v (product_id, day, count)
SELECT given.id, $2, given.number FROM {numbers $1} AS given WHERE true ORDER BY given.id
ON CONFLICT (product_id, day) DO UPDATE SET count = v.count + excluded.count
