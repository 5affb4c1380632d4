CREATE INDEX stanchion_stock_reservations_untallied ON stanchion_stock_reservations (confirmed_at_us)
    WHERE confirmed_at_us IS NOT NULL AND NOT imported AND tallied_version < version;
