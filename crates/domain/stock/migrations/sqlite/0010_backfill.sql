-- `counted_at_us` becomes the time of the last count, or NULL if a report has stopped at 0 before
-- any count. Until now, it also advanced with `stopped_at_us`, and `shelf_counted_at_us` then had
-- the time of the count.
ALTER TABLE stanchion_stock_last_counts RENAME TO stanchion_stock_old_counts;
CREATE TABLE stanchion_stock_last_counts (
    sku TEXT NOT NULL,
    epoch INTEGER NOT NULL,
    location TEXT NOT NULL,
    counted_at_us INTEGER,
    stopped_at_us INTEGER,
    PRIMARY KEY (sku, epoch, location)
) STRICT, WITHOUT ROWID;
INSERT INTO stanchion_stock_last_counts
SELECT sku, epoch, location, iif(counted_at_us = stopped_at_us, shelf_counted_at_us, counted_at_us), stopped_at_us
FROM stanchion_stock_old_counts;
DROP TABLE stanchion_stock_old_counts;

-- When release 0.3 changed an order, it stored the new SKU of a renamed product in `lines`, but not
-- in `ordered_lines`. Each such entry gets the SKU and epoch of its line, which may itself have
-- been renamed since. The JSON functions fail on damaged text, so they get only valid arrays and
-- objects.
WITH entries AS (
    SELECT r.id, r.lines, entry.key AS position, iif(entry.type = 'object', entry.value, NULL) AS entry
    FROM stanchion_stock_reservations AS r
    CROSS JOIN json_each(iif(json_valid(r.ordered_lines), r.ordered_lines, NULL)) AS entry
    WHERE r.ordered_lines IS NOT NULL AND typeof(entry.key) = 'integer'
), renamed AS MATERIALIZED (
    SELECT id, lines, entries.position, entry, f.present_sku, f.present_epoch
    FROM entries
    CROSS JOIN stanchion_stock_former_skus AS f ON f.sku = entry ->> 'sku' AND f.epoch = coalesce(entry ->> 'epoch', 0)
    WHERE NOT EXISTS (
        SELECT 1 FROM json_each(lines) AS line
        WHERE iif(line.type = 'object', line.value ->> 'sku' = f.sku AND coalesce(line.value ->> 'epoch', 0) = f.epoch, false)
    )
), candidates AS (
    SELECT renamed.*, iif(line.type = 'object', line.value ->> 'sku', NULL) AS line_sku,
        iif(line.type = 'object', coalesce(line.value ->> 'epoch', 0), NULL) AS line_epoch
    FROM renamed CROSS JOIN json_each(lines) AS line
), repaired AS (
    SELECT id, json_group_object(
        CAST(c.position AS TEXT),
        json_set(json_insert(entry, '$.ordered_as', entry ->> 'sku'), '$.sku', line_sku, '$.epoch', line_epoch)
    ) AS entries
    FROM candidates AS c
    LEFT JOIN stanchion_stock_former_skus AS f ON f.sku = line_sku AND f.epoch = line_epoch
    WHERE coalesce(f.present_sku, line_sku) = c.present_sku AND coalesce(f.present_epoch, line_epoch) = c.present_epoch
    GROUP BY id
)
UPDATE stanchion_stock_reservations AS r
SET ordered_lines = (
    SELECT json_group_array(json(coalesce(repaired.entries -> ('$.' || key), r.ordered_lines -> key)) ORDER BY key)
    FROM json_each(r.ordered_lines)
)
FROM repaired
WHERE r.id = repaired.id;
