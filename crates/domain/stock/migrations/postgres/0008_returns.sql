-- no-transaction
CREATE INDEX CONCURRENTLY IF NOT EXISTS stock_movements_returned ON stanchion_stock.stock_movements (sku, at) WHERE kind = 'returned';
