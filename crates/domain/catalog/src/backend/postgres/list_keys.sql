p.name_key, --? name
p.name_key, --? -name
p.price_currency, p.price_amount, --? price
p.price_currency, p.price_amount, --? -price
p.popularity, --? popular
p.id
