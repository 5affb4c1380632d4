# Starts several processes on one database: two servers share a limit, and a killed worker loses no job. `cargo xtask walk` runs it
# twice in one directory, with FIRST and SECOND (free addresses), RUN (different for each run), and the images from service.sh.

call() { curl -sf -H "Authorization: Bearer $KEY" -H 'Content-Type: application/json' "$@"; }
field() { grep -oE "\"$1\":\"[^\"]+" | sed -n '1s/.*"//p'; } # The first one, because a product's `id` precedes those of its variants.
wait_for() { for _ in $(seq 600); do if "$@" > /dev/null; then return; fi; sleep 0.1; done; echo "timeout: $*" >&2; return 1; }

export STANCHION_DATABASE__URL=sqlite:processes.db STANCHION_MEDIA__STORE=file:processes
export STANCHION_JOBS__EMBEDDED_WORKER=false STANCHION_JOBS__LEASE_MS=2000 STANCHION_MEDIA__DECODE_UPLOADS=false
STARTED=()
trap 'kill "${STARTED[@]}"' EXIT
stanchion migrate
KEY=$(stanchion key create --name "walk-$RUN" --scopes catalog:read,catalog:write,limits:admin,limits:check,jobs:admin --json | field key)
for address in "$FIRST" "$SECOND"; do
  stanchion serve --listen "$address" > "server-${address#*:}.log" 2>&1 & STARTED+=($!)
done
wait_for curl -sf "http://$FIRST/readyz" && wait_for curl -sf "http://$SECOND/readyz"

echo "== two servers on one database share a limit"
call -X PUT -d '{"rate":{"tokens":1,"period_seconds":60},"burst":1}' "http://$FIRST/v1/limits/letters-$RUN" > /dev/null
check() { call -X POST -d "{\"limit\":\"letters-$RUN\",\"key\":\"customer-1\"}" "http://$1/v1/limits/check"; }
known() { check "$SECOND" | grep '"allowed"'; }
wait_for known
check "$FIRST" | grep -q '"allowed":false'

echo "== a killed worker loses no job"
PRODUCT=$(call -X POST -d "{\"sku\":\"CHAIR-$RUN\",\"name\":\"Chair\",\"categories\":[\"seats\"],\"regular_price\":9900,\"currency\":\"EUR\"}" \
  "http://$FIRST/v1/products" | field id)
{ cat image.jpg; echo "run $RUN"; } > chair.jpg
JOB=$(curl -sf -H "Authorization: Bearer $KEY" -F file=@chair.jpg "http://$FIRST/v1/products/$PRODUCT/images" | field job_id)
started() { call "http://$FIRST/v1/jobs/$JOB" | grep -E '"state":"(running|completed)"'; }
completed() { call "http://$FIRST/v1/jobs/$JOB" | grep '"state":"completed"'; }
stanchion work > killed.log 2>&1 & KILLED=$!
wait_for started
kill -9 "$KILLED"
stanchion work --min 1 --max 2 > workers.log 2>&1 & STARTED+=($!)
wait_for completed

echo "== without the decoding of uploads, a damaged image becomes a dead letter, which can be requeued"
JOB=$(curl -sf -H "Authorization: Bearer $KEY" -F file=@damaged.png "http://$FIRST/v1/products/$PRODUCT/images" | field job_id)
dead() { call "http://$FIRST/v1/jobs/$JOB" | grep '"reason":"permanent"'; }
again() { call "http://$FIRST/v1/jobs/$JOB" | grep '"attempt":2'; }
wait_for dead
stanchion jobs retry --queue renditions --reason permanent --dry-run
stanchion jobs retry --queue renditions --reason permanent
wait_for again
