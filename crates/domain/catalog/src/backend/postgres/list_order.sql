p.id DESC --? newest
p.name_key, p.id --? name
p.name_key DESC, p.id DESC --? -name
p.price_amount, p.id --? price
p.price_amount DESC, p.id DESC --? -price
p.popularity DESC, p.id DESC --? popular
LIMIT :limit
