-- Collects up to :most matches with the inverted index and sorts their ids. This does not depend on the planner's estimate
-- for a combination of words, which can be wrong by any factor. If there are more matches, `complete` is false, and the
-- index of the sort order finds a page quickly.
WITH hits AS MATERIALIZED (
    SELECT p.id
        , p.name_key --? name
        , p.name_key --? -name
        , p.price_currency, p.price_amount --? price
        , p.price_currency, p.price_amount --? -price
        , p.popularity --? popular
    FROM stanchion_catalog.products AS p
    WHERE p.deleted_at IS NULL AND p.status = :status
      AND p.terms @@ :terms::tsquery
      AND p.id < :row --? newest after
      AND (p.name_key, p.id) > (:name_key, :row) --? name after
      AND (p.name_key, p.id) < (:name_key, :row) --? -name after
      AND (p.price_currency, p.price_amount, p.id) > (:currency, :amount, :row) --? price after
      AND (p.price_currency, p.price_amount, p.id) < (:currency, :amount, :row) --? -price after
      AND (p.popularity, p.id) < (:popularity, :row) --? popular after
), few AS MATERIALIZED (
    SELECT * FROM hits LIMIT :most
)
SELECT
    (SELECT count(*) FROM few) < :most AS complete,
    ARRAY(
        SELECT p.id FROM few AS p
        ORDER BY p.id DESC --? newest
        ORDER BY p.name_key, p.id --? name
        ORDER BY p.name_key DESC, p.id DESC --? -name
        ORDER BY p.price_currency, p.price_amount, p.id --? price
        ORDER BY p.price_currency DESC, p.price_amount DESC, p.id DESC --? -price
        ORDER BY p.popularity DESC, p.id DESC --? popular
        LIMIT :limit
    ) AS ids
