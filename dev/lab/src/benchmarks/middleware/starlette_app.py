"""Responds at once, behind the limiter in $LIMITER: `none`, `peer`, `ours` or `ours-slow`, which uses httpx."""

import os

import httpx
import uvicorn
from limits import RateLimitItemPerSecond
from limits.aio.storage import RedisStorage
from limits.aio.strategies import FixedWindowRateLimiter
from starlette.applications import Starlette
from starlette.datastructures import Headers
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route
from starlette.types import ASGIApp, Receive, Scope, Send

from stanchion import AsyncStanchion
from stanchion.asgi import RateLimitMiddleware


def user_of(scope: Scope) -> str:
    return Headers(scope=scope)["x-user"]


def is_limited(scope: Scope) -> bool:
    return bool(scope["path"] == "/")


class PeerMiddleware:
    def __init__(self, app: ASGIApp) -> None:
        self.app = app
        self.limit = RateLimitItemPerSecond(int(os.environ["BURST"]))
        self.limiter = FixedWindowRateLimiter(RedisStorage(f"async+{os.environ['URL']}", implementation="redispy"))

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        is_denied = scope["type"] == "http" and is_limited(scope) and not await self.limiter.hit(self.limit, user_of(scope))
        await (Response(status_code=429) if is_denied else self.app)(scope, receive, send)


async def respond(_request: Request) -> Response:
    return JSONResponse({"ok": True})


app = Starlette(routes=[Route("/", respond), Route("/ready", respond)])
if os.environ["LIMITER"].startswith("ours"):
    http = httpx.AsyncClient if os.environ["LIMITER"] == "ours-slow" else None
    stanchion = AsyncStanchion(os.environ["URL"], api_key=os.environ["KEY"], http=http)
    app.add_middleware(RateLimitMiddleware, stanchion=stanchion, limit="api", key=user_of, applies=is_limited)
elif os.environ["LIMITER"] == "peer":
    app.add_middleware(PeerMiddleware)
uvicorn.run(app, port=int(os.environ["PORT"]), log_level="warning")
