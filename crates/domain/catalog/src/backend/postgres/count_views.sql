-- Adds views to the counts of a day, and returns for each view whether it was counted. The counts are locked in the order of their
-- products, so that two servers do not deadlock.
WITH seen AS MATERIALIZED (
    SELECT given.place, p.id
    FROM unnest($2::uuid[], $3::boolean[]) WITH ORDINALITY AS given (product, sees_everything, place)
    LEFT JOIN stanchion_catalog.products AS p
        ON p.id = given.product AND p.deleted_at IS NULL AND (p.status = 'active' OR given.sees_everything)
), counted AS (
    INSERT INTO stanchion_catalog.views AS v (product_id, day, count)
    SELECT id, $1::bigint, count(*) FROM seen WHERE id IS NOT NULL GROUP BY id ORDER BY id
    ON CONFLICT (product_id, day) DO UPDATE SET count = v.count + excluded.count
)
SELECT id IS NOT NULL FROM seen ORDER BY place
