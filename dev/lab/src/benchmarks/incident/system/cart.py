"""The Flask service `cart`. It runs under `opentelemetry-instrument`, and caches prices in Redis."""

import json
import logging
import os
import random
import threading
import time
from pathlib import Path

import flask
import redis
import requests
import waitress

app = flask.Flask("cart")
log = logging.getLogger("cart")
log.setLevel(logging.INFO)
cache = redis.Redis.from_url(os.environ["REDIS_URL"])
state_file = Path(os.environ["STATE"])
state = json.loads(state_file.read_text())


def follow_state():
    while state_file.exists():
        state.update(json.loads(state_file.read_text()))
        end = time.monotonic() + 0.25
        while state["fault"] == "busy-thread" and time.monotonic() < end:
            pass
        time.sleep(max(0, end - time.monotonic()))
    os._exit(0)


def key(item):
    # Several systems share one Redis.
    return f"{os.environ['SYSTEM']}:price:{item}:{random.random() if state['fault'] == 'cold-cache' else ''}"


def load_price(item):
    response = requests.get(f"http://127.0.0.1:{random.choice(state['products'])}/prices/{item}", timeout=2)
    response.raise_for_status()
    price = response.json()["price"]
    cache.set(key(item), price, ex=random.randint(5, 60))
    return price


@app.get("/carts/<int:user>")
def total(user):
    if state["fault"] == "hanging-callee":
        threading.Event().wait()
    if state["fault"] == "two-faults":
        time.sleep(0.4)
    if state["fault"] == "client-errors" and user % 5:
        log.warning("the session of user %d has an unknown signing key", user)
        flask.abort(401)
    if state["fault"] == "swallowed-errors" and user % 5:
        raise LookupError(f"no tax rate for the region of user {user}")
    items = random.Random(user).sample(range(1, 21), 12)
    cached = cache.mget(map(key, items))
    amount = sum(int(price or load_price(item)) for item, price in zip(items, cached))
    log.info("cart %d has a total of %d", user, amount)
    return {"total": amount}


@app.get("/export")
def export():
    time.sleep(1)
    return {"carts": []}


threading.Thread(target=follow_state, daemon=True).start()
waitress.serve(app, listen=f"127.0.0.1:{os.environ['PORT']}", threads=4, connection_limit=1000)
