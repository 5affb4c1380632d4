-- [{"sku", "epoch", "quantity", "ordered_as"}]: the lines of an order before any reduction. Release 0.3 neither writes nor clears it.
ALTER TABLE stanchion_stock_reservations ADD COLUMN ordered_lines TEXT;
