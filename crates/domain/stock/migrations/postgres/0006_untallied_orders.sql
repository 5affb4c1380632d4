-- no-transaction
CREATE INDEX CONCURRENTLY IF NOT EXISTS reservations_untallied ON stanchion_stock.reservations (confirmed_at)
    WHERE confirmed_at IS NOT NULL AND NOT imported AND tallied_version < version;
