-- no-transaction
CREATE INDEX CONCURRENTLY IF NOT EXISTS keys_by_person ON stanchion_web.keys (creator_person) WHERE creator_person IS NOT NULL;
