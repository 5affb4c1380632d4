CREATE INDEX stanchion_stock_movements_returned ON stanchion_stock_stock_movements (sku, at_us) WHERE kind = 'returned';
