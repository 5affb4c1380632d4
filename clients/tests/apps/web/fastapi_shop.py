"""A FastAPI shop behind one proxy. Its routes and its middleware share one client."""

import os

from fastapi import FastAPI

from stanchion import AsyncStanchion
from stanchion.asgi import RateLimitMiddleware, client_address

app = FastAPI()
stanchion = AsyncStanchion(
    os.environ["BASE"], api_key=os.environ["KEY"], max_retries=30, max_connections=int(os.environ["MAX_CONNECTIONS"])
)
limited = {"stanchion": stanchion, "limit": "fastapi", "key": lambda scope: client_address(scope, proxies=1)}
app.add_middleware(RateLimitMiddleware, **limited, applies=lambda scope: scope["path"] == "/hurried")
app.add_middleware(RateLimitMiddleware, **limited, applies=lambda scope: scope["path"] == "/patient", timeout=240)
app.add_middleware(RateLimitMiddleware, **limited, applies=lambda scope: scope["path"] == "/open", fail_open=True)


@app.get("/hurried")
@app.get("/patient")
@app.get("/open")
async def page():
    return {}


@app.post("/buy/{sku}")
async def create_cart(sku: str):
    return await stanchion.create_reservation({"lines": [{"sku": sku, "quantity": 1}]})
