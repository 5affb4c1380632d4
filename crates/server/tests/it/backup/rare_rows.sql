-- Rows of tables that the HTTP interface fills only in rare cases.
INSERT INTO stanchion_jobs_schedules (name, definition, producer, fired_us)
VALUES ('nightly', '{"cron":"0 3 29 2 *","job":{"kind":"report","queue":"reports"}}', 'token:reports', unixepoch() * 1000000);
INSERT INTO stanchion_catalog_publications (id, published_at_us, hidden_at_us) VALUES (randomblob(16), unixepoch() * 1000000, 1);
INSERT INTO stanchion_catalog_former_market_entries (variant_id, replaced_at_us, market, entry)
VALUES (randomblob(16), unixepoch() * 1000000, 'us', '{"regular_price":3500,"enabled":true}');
INSERT INTO stanchion_catalog_image_lists (product_id, list) VALUES (randomblob(16), '[{"source":"0f","alt":"Grün"}]');
UPDATE stanchion_catalog_images SET source = '0f', is_listed = 1, inbox = '{"files":{},"sorted_position":0}';
INSERT INTO stanchion_jobs_suspects (input, crashes, last_at_us) VALUES (randomblob(32), 1, unixepoch() * 1000000);
INSERT INTO stanchion_web_people (id, name, email, role, password_hash, created_at_us)
VALUES (randomblob(16), 'Zoë', 'zoe@shop.example', 'owner', 'hash', unixepoch() * 1000000);
INSERT INTO stanchion_jobs_admission_requests (queue, key, due_at_us) VALUES ('erp', 'Nº 7', 4102444800000000);
INSERT INTO stanchion_jobs_dependencies (awaited, job, due_at_us) VALUES (randomblob(16), randomblob(16), NULL);
INSERT INTO stanchion_jobs_rates (queue, tokens, period_us, burst, interval_us, full_at_us) VALUES ('erp', 2, 1000000, 3, 500000, 1);
INSERT INTO stanchion_jobs_uniques (key, job) VALUES (randomblob(32), randomblob(16));
INSERT INTO stanchion_store_idempotency (caller, route, key, fingerprint, status, headers, body, expires_at_us)
VALUES ('till', 'sell', '1', randomblob(32), 201, '{}', x'00ff', 4102444800000000);
INSERT INTO stanchion_events_webhooks (name, state, holder, fence, lease_ends_at_us) VALUES ('shop', '{}', 'serve', 7, 1000001);
INSERT INTO stanchion_events_failed_events (name, event_id, event_type, subject, body, error, retries, failed_at_us, retry_at_us)
VALUES ('shop', '0f-7', 'stock.out', 'LAMP', '{}', 'the endpoint responded with 400', 3, unixepoch() * 1000000, 4102444800000000);
UPDATE stanchion_jobs_history SET notify = 1, producer = 'token:reports', result = '{"title":"Übersicht \u0000"}';
UPDATE stanchion_stock_locations SET imported_name = 'Berlin Store' WHERE code = 'berlin';
INSERT INTO stanchion_stock_opening_balances (sku, location, on_hand, reserved, version, moved_at_us)
SELECT sku, 'default', on_hand_delta, 0, version, at_us FROM stanchion_stock_stock_movements WHERE sku = 'LAMP' AND version = 1;
DELETE FROM stanchion_stock_stock_movements WHERE sku = 'LAMP' AND version = 1;
INSERT INTO stanchion_stock_opening_balances (sku, location, on_hand, reserved, confirmed, backorder_limit, version, moved_at_us)
SELECT sku, 'default', sum(on_hand_delta), sum(reserved_delta), sum(confirmed_delta), sum(limit_delta), max(version), max(at_us)
FROM stanchion_stock_stock_movements WHERE sku = 'POT' AND version <= 4 GROUP BY sku;
DELETE FROM stanchion_stock_stock_movements WHERE sku = 'POT' AND version <= 4;
UPDATE stanchion_stock_reservations SET imported = 1 WHERE lines ->> '$[0].sku' = 'POT';
UPDATE stanchion_stock_stock SET imported_reservation = (SELECT id FROM stanchion_stock_reservations WHERE imported) WHERE sku = 'PAN';
UPDATE stanchion_limiter_limits SET durable = 1, placement = '{"per":"client","callers":"all","routes":["GET /v1/changes"]}';
INSERT INTO stanchion_stock_settings (id, low_stock, safety_stock, version, is_applied, recheck_at_us) VALUES (1, 0, 1, 2, 1, 4102444800000000);
UPDATE stanchion_catalog_variants SET repriced_at_us = updated_at_us + 1, origin = '{"id":"4711"}' WHERE sku = 'TENT';
UPDATE stanchion_catalog_products SET origin = '{"handle":"zelt-für-zwei"}' WHERE slug = 'moss-tent';
INSERT INTO stanchion_catalog_markets VALUES ('li', 'CHF', 'private', '0.940000000001', 100, 90, 0, 2, 1700000000000002);
UPDATE stanchion_catalog_variants SET markets = '{"li":{"sale":{"price":1,"ends_at":"2100-01-01T00:00:00Z"}}}',
    markets_change_at_us = 4102444800000000 WHERE sku = 'TENT';
INSERT INTO stanchion_catalog_former_markets VALUES ('li', 'draft', '0.9', 5, 0, 1, 1, 1700000000000001, 1700000000000002);
INSERT INTO stanchion_catalog_synonyms (locale, version, phrases) VALUES ('', 2, '[["Mütze","Haube"]]');
INSERT INTO stanchion_catalog_search_misses (locale, q, dropped_words, count, last_counted_at_us)
VALUES ('', 'grünes zelt', '["grunes"]', 3, unixepoch() * 1000000);
INSERT INTO stanchion_catalog_locales VALUES ('fr', 'draft', '{"color":{"values":{"Grün":"Vert"}}}', 2, 1700000000000002);
UPDATE stanchion_catalog_products SET translations = '{"fr":{"name":"Tente légère","originals":{"name":"0123456789abcdef"}}}';
UPDATE stanchion_catalog_categories SET translations = '{"fr":{"name":"Été","originals":{}}}';
INSERT INTO stanchion_catalog_synonyms (locale, version, phrases) VALUES ('fr', 2, '[["canapé","sofa"]]');
INSERT INTO stanchion_catalog_search_misses (locale, q, dropped_words, count, last_counted_at_us)
VALUES ('fr', 'tente légère', '["legere"]', 3, unixepoch() * 1000000);
INSERT INTO stanchion_catalog_runs (action_id, task, phase, next_id, total, done, skipped, canceled_by, cancel_reason)
SELECT max(id), '{"operation":{"type":"delete"},"can_write_off":false}', 'finished', zeroblob(16), 1, 1, 1, 'Zoë', 'It was too late.'
FROM stanchion_catalog_actions;
INSERT INTO stanchion_catalog_action_keys (author_id, action_key, action_id) VALUES ('key:1', 'save-1', x'ffffffff000070008000000000000001');
INSERT INTO stanchion_catalog_stock_changes (action_id, product_id, sku, version, name, diff, undone_by)
VALUES (x'ffffffff000070008000000000000001', x'ffffffff000070008000000000000002', 'TENT', 1, 'Tent', '{}', x'ffffffff000070008000000000000003');
INSERT INTO stanchion_catalog_saved_quantities (variant_id, location, version) SELECT min(id), 'zürich', 2 FROM stanchion_catalog_variants;
INSERT INTO stanchion_catalog_deleted_images (id, image_id, image, is_restored)
VALUES (x'ffffffff000070008000000000000004', x'ffffffff000070008000000000000005', '{}', 1);
INSERT INTO stanchion_catalog_run_items (action_id, product_id, is_refused, skips)
SELECT action_id, randomblob(16), 1, '[{"name":"Mütze","reason":"refused","detail":"It cannot be changed."}]' FROM stanchion_catalog_runs;
INSERT INTO stanchion_stock_deleted_skus (variant_id, sku, epoch, last_version) VALUES (x'ffffffff000070008000000000000006', 'GONE', 2, 5);
INSERT INTO stanchion_stock_uncounted_shipments (sku, epoch, shipped_at_us, locations) VALUES ('GONE', 2, 1700000000000002, 'berlin default');
INSERT INTO stanchion_stock_sales_settings (id, time_zone) VALUES (1, 'Europe/Berlin');
-- The high version keeps the servers from changing these rows when they start.
INSERT OR REPLACE INTO stanchion_stock_times_on_sale
SELECT coalesce(f.sku, s.sku), coalesce(f.epoch, s.epoch), s.sku, 1000000, 1700000000, '{"1600000000":60}', 60, 1600000000
FROM stanchion_stock_stock AS s LEFT JOIN stanchion_stock_former_skus AS f ON f.present_sku = s.sku AND f.position = 0;
-- The bucket of a deleted limit, which no server reads, or prunes before the year 2100.
INSERT INTO stanchion_limiter_buckets (id, state, full_at_us, used_until_us)
VALUES (CAST('gone#1:Zoë' AS BLOB), randomblob(40), 4102444800000000, 4102444800000000);
INSERT INTO stanchion_stock_removed_carts (sku, movements, last_version, examined_version) VALUES ('LAMP', 0, 0, 1);
