p.number DESC --? newest
p.name_key, p.number --? name
p.name_key DESC, p.number DESC --? -name
p.price_amount, p.number --? price
p.price_amount DESC, p.number DESC --? -price
p.popularity DESC, p.number DESC --? popular
LIMIT :limit
