-- Other transactions cannot add the row before this one ends, although it is deleted.
DELETE FROM stanchion_stock.stock WHERE sku = $1
