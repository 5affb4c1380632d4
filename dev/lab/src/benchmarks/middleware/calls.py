"""Reads the product $PRODUCT from $CALLERS tasks, and prints the calls per second and the CPU time of each in microseconds."""

import asyncio
import json
import os
import time

import httpx

from stanchion import AsyncStanchion


async def count_calls(stanchion: AsyncStanchion, seconds: float) -> int:
    end = time.monotonic() + seconds

    async def call() -> int:
        calls = 0
        while time.monotonic() < end:
            await stanchion.get_product(os.environ["PRODUCT"])
            calls += 1
        return calls

    return sum(await asyncio.gather(*(call() for _ in range(int(os.environ["CALLERS"])))))


async def main() -> None:
    seconds = float(os.environ["SECONDS"])
    stanchion = AsyncStanchion(os.environ["URL"], http=None if os.environ["TRANSPORT"] == "default" else httpx.AsyncClient)
    await count_calls(stanchion, 1)
    before = time.process_time()
    calls = await count_calls(stanchion, seconds)
    print(json.dumps([calls / seconds, (time.process_time() - before) * 1e6 / calls]))


asyncio.run(main())
