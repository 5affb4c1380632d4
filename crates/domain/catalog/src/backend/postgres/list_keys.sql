p.name_key, --? name
p.name_key, --? -name
p.price_amount, --? price
p.price_amount, --? -price
p.popularity, --? popular
p.id
