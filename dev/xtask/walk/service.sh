# Uses the service as a client does: products, stock, limits, images, jobs. `cargo xtask walk` runs it twice against one demo
# server, with BASE (its URL), KEY (an admin key) and RUN (different for each run). The first failing command ends it.

call() { curl -sf -H "Authorization: Bearer $KEY" -H 'Content-Type: application/json' "$@"; }
status() { curl -s -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $KEY" -H 'Content-Type: application/json' "$@"; }
field() { grep -oE "\"$1\":\"[^\"]+" | sed -n '1s/.*"//p'; } # The first one, because a product's `id` precedes those of its variants.
wait_for() { for _ in $(seq 600); do if "$@" > /dev/null; then return; fi; sleep 0.1; done; echo "timeout: $*" >&2; return 1; }

# Reads the whole input, unlike `grep -q`, which can end `curl` with an error.
has() { grep "$@" > found.txt; }

# Administration is rejected for a second after the example of `docs/overload.md`.
wait_for call "$BASE/v1/limits"

echo "== read without a key"
curl -sf "$BASE/readyz" && curl -sf "$BASE/openapi.json" | has '"openapi":'
curl -sf "$BASE/v1/search?q=saucepan&category=kitchen&sort=price&limit=3" | has '"items":\[{'
ID=$(curl -sf "$BASE/v1/products?sort=name&limit=1" | field id)
has_images() {
  call "$BASE/v1/products/$ID" > product.json && has '"state":"ready"' product.json &&
    { has '"options":\[\]' product.json || ! has '"image_ids":\[\]' product.json; }
}
wait_for has_images # The demo adds one for each color in the background, which changes the ETag.
ETAG=$(call -i "$BASE/v1/products/$ID" | sed -nE 's/^etag: (.*)\r$/\1/ip')
test "$(status -H "If-None-Match: $ETAG" "$BASE/v1/products/$ID")" = 304
curl -sf -o /dev/null -D - "$BASE/v1/products" | has -i '^ratelimit: "anonymous"'

echo "== change a price: the second change with the same ETag is rejected"
SKU=$(curl -sf "$BASE/v1/products/$ID" | field sku)
update() { status -X PATCH -H "If-Match: $ETAG" -H 'Content-Type: application/merge-patch+json' -d "{\"sku\":\"$SKU\",\"regular_price\":$1,\"sale\":null}" "$BASE/v1/products/$ID"; }
test "$(update "$((1000 + RUN))")" = 200
test "$(update 990)" = 412

echo "== create a product twice with one Idempotency-Key: both responses are the same"
LAMP="{\"sku\":\"LAMP-$RUN\",\"name\":\"Reading lamp\",\"categories\":[\"lighting\"],\"regular_price\":4900,\"currency\":\"EUR\",\"status\":\"active\"}"
create() { call -X POST -H "Idempotency-Key: lamp-$RUN" -d "$LAMP" "$BASE/v1/products"; }
PRODUCT=$(create | field id)
test "$(create | field id)" = "$PRODUCT"

echo "== import accepts valid lines and reports invalid ones; export returns the same format"
printf '%s\n' "{\"sku\":\"DESK-$RUN\",\"name\":\"Desk lamp\",\"categories\":[\"lighting\"],\"regular_price\":5900,\"currency\":\"EUR\"}" '{"sku":' |
  curl -sf -X POST -H "Authorization: Bearer $KEY" -H 'Content-Type: application/x-ndjson' --data-binary @- "$BASE/v1/catalog/import" > import.txt
grep -q '"errors":\[{' import.txt || grep -q '"line":2' import.txt
call "$BASE/v1/catalog/export" | has "DESK-$RUN"

echo "== three units and five buyers: two buyers get 409, and expired reservations return their units"
call -X POST -H "Idempotency-Key: delivery-$RUN" -d '{"delta":3,"reason":"delivery"}' "$BASE/v1/stock/LAMP-$RUN/adjustments" > /dev/null
RESERVATION="{\"lines\":[{\"sku\":\"LAMP-$RUN\",\"quantity\":1}],\"ttl_seconds\":3}"
reserve() { "$1" -X POST -H "Idempotency-Key: buyer-$RUN-$2" -d "$RESERVATION" "$BASE/v1/reservations"; }
SOLD=$(for buyer in 1 2 3 4 5; do reserve status "$buyer"; echo -n ' '; done)
test "$SOLD" = '201 201 201 409 409 '
HELD=$(reserve call 1 | field id)
expired() { call "$BASE/v1/reservations/$HELD" | grep '"expired"'; }
available() { call "$BASE/v1/stock/LAMP-$RUN" | grep '"available":3'; }
wait_for expired && wait_for available
stanchion audit

echo "== a limit that is set at run time: one mail a minute for each customer"
call -X PUT -d '{"rate":{"tokens":1,"period_seconds":60},"burst":1}' "$BASE/v1/limits/mails-$RUN" > /dev/null
limited() {
  curl -si -X POST -H "Authorization: Bearer $KEY" -H 'Content-Type: application/json' \
    -d "{\"limit\":\"mails-$RUN\",\"key\":\"customer-1\"}" "$BASE/v1/limits/check?enforce" > limited.txt
  grep '^HTTP/1.1 429' limited.txt
}
wait_for limited
grep -qi "^ratelimit: \"mails-$RUN\";r=0;t=" limited.txt && grep -qi '^retry-after: ' limited.txt && grep -q quota-exceeded limited.txt

echo "== upload an image and wait for its renditions"
rendition() { curl -sf "$BASE/v1/products?limit=50" | grep -o '/media/r-[a-z0-9.]*' | head -n 1 | grep . > rendition.txt; }
wait_for rendition
curl -sf "$BASE$(cat rendition.txt)" > image.jpg
IMAGE=$(curl -sf -H "Authorization: Bearer $KEY" -H 'Content-Type: image/jpeg' --data-binary @image.jpg "$BASE/v1/products/$PRODUCT/images" | field image_id)
ready() { curl -sf "$BASE/v1/images/$IMAGE" | grep '"ready"'; }
wait_for ready
call "$BASE/v1/queues" | has '"renditions"'

echo "== the upload rejects a damaged image"
{
  echo iVBORw0KGgoAAAANSUhEUgAAAEAAAABACAIAAAAlC+aJAAAAPUlEQVR42u3PQQkAAAgEsItjHGMbyww+hcEKLNP1WgQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQELhZqTYC1wm2LDgAAAABJRU5ErkJggg== | base64 -d
  echo "run $RUN"
} > damaged.png
curl -s -H "Authorization: Bearer $KEY" -F file=@damaged.png "$BASE/v1/products/$PRODUCT/images" | has bad-image
