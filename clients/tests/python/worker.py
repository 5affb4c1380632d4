"""The worker for ../test_worker.py."""

import asyncio
import os
import signal
import sys
import threading
import time
from contextlib import nullcontext, suppress
from datetime import datetime
from typing import Any

from stanchion import Stanchion
from stanchion.worker import Handler, PermanentError, RetryError, RunningJob, Snooze, Worker

url, key, queue, lease, grace, concurrency, stuck_seconds = sys.argv[1:]
barrier = threading.Barrier(int(concurrency))


def begin(job: RunningJob) -> None:
    print(f"begins {job.id}", flush=True)


def flaky(job: RunningJob) -> None:
    if job.failures < 2:
        raise RetryError("not yet", 0)


async def snooze(job: RunningJob) -> None:
    if job.attempt == 1:
        raise Snooze(0)


async def broken(job: RunningJob) -> None:
    raise PermanentError("it can never succeed")


class Unprintable(Exception):
    def __str__(self) -> str:
        raise TypeError


def unprintable(job: RunningJob) -> None:
    raise Unprintable


def result(job: RunningJob) -> object:
    cyclic: list[Any] = []
    cyclic.append(cyclic)
    date = {"sent": [datetime(2030, 1, 2, 3, 4, 5)]}
    return {"date": date, "fits": "x" * 65_000, "large": "x" * 66_000, "cyclic": cyclic, "surrogate": "\ud800", "nan": float("nan")}[
        job.args["form"]
    ]


def connect(depth: int, padding: int) -> None:
    if depth == 0:
        raise OSError("no route")
    try:
        connect(depth - 1, padding)
    except Exception as error:
        raise RuntimeError("cannot send" + "!" * padding) from error


async def slow(job: RunningJob) -> None:
    begin(job)
    job.progress(50, "working")
    await asyncio.sleep(job.args["seconds"] if job.attempt == 1 else 0)


def blocking(job: RunningJob) -> None:
    begin(job)
    job.sleep(600)


def stuck(job: RunningJob) -> None:
    begin(job)
    time.sleep(600)


def until_file(job: RunningJob) -> None:
    begin(job)
    while not os.path.exists(job.args["file"]):
        time.sleep(0.05)
    job.check()


def until_stopping(job: RunningJob) -> None:
    begin(job)
    while not worker._is_stopping():
        job.sleep(0.05)
    job.sleep(0.2)


handlers: dict[str, Handler] = {
    "greet": lambda job: {"greeted": str(job.args["name"])},
    "bug": lambda job: sys.exit("a bug \ud800"),
    "unprintable": unprintable,
    "signal": lambda job: signal.pthread_kill(threading.get_ident(), signal.SIGTERM),
    "flaky": flaky,
    "snooze": snooze,
    "broken": broken,
    "result": result,
    "generator": lambda job: (step for step in [1]),
    "wrapped": lambda job: connect(**job.args),
    "slow": slow,
    "blocking": blocking,
    "stuck": stuck,
    "until-file": until_file,
    "until-stopping": until_stopping,
    "together": lambda job: barrier.wait(),
}


def replace_unchanged(id: str) -> None:
    """Only for mypy, which must accept these responses as bodies."""
    product = client.put_product(id, client.get_product(id), if_match="*")
    client.put_product(id, product, if_match="*")
    client.put_variant(id, client.get_variant(id), if_match="*")


client = Stanchion(url, api_key=key)
worker = Worker(
    client,
    queue=queue,
    handlers=handlers,
    around=lambda job: suppress(BaseException) if "hook" in (job.args or {}) else nullcontext(),
    lease_seconds=int(lease),
    grace_seconds=float(grace),
    stuck_seconds=float(stuck_seconds),
    report_timeout=100,
    concurrency=int(concurrency),
)
worker.run()
