"""A worker whose handlers hang and fork. It prints each change of its health."""

import asyncio
import multiprocessing
import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from contextvars import ContextVar

from stanchion import Stanchion
from stanchion.worker import Worker

current_job = ContextVar("current_job")
forking = multiprocessing.get_context("fork")


@contextmanager
def around(job):
    current_job.set(job.id)
    try:
        yield
    finally:
        print(f"cleans up {job.id}", flush=True)


async def context(job):
    return current_job.get()


def bounce(job):
    raise LookupError("no such address")


def wait(job):
    print(f"begins {job.id}", flush=True)
    while not os.path.exists(job.args["file"]):
        time.sleep(0.05)


def hang(job):
    # Python joins this thread when it exits.
    ThreadPoolExecutor().submit(time.sleep, 3600).result()


async def hang_loop(job):
    time.sleep(3600)


def terminate(job):
    children = [forking.Process(target=time.sleep, args=[3600]) for _ in range(10)]
    for child in children:
        child.start()
        child.terminate()
        child.join()
    return [child.exitcode for child in children]


def pool(job):
    with forking.Pool(2) as processes:
        return processes.map(abs, [-1, -2])


def fork(job):
    if child := os.fork():
        return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if job.args["status"]:
        sys.exit(job.args["status"])
    assert worker.health() == {"status": "stopped", "running": 0, "stuck": 0}
    return "the child's result"


async def fork_async(job):
    return fork(job)


def print_health():
    printed = None
    while True:
        line = "health: {status}, {running} running, {stuck} stuck\n".format(**worker.health())
        if line != printed:
            # A fork could copy the lock of `sys.stdout` while this thread holds it.
            os.write(1, line.encode())
            printed = line
        time.sleep(0.02)


async def run_embedded():
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, worker.stop)
    await worker.run_async()


functions = [context, bounce, wait, hang, hang_loop, terminate, pool, fork, fork_async]
worker = Worker(
    Stanchion(os.environ["STANCHION_URL"], api_key=os.environ["STANCHION_KEY"]),
    queue=os.environ["QUEUE"],
    concurrency=int(os.environ.get("CONCURRENCY", 4)),
    lease_seconds=600,
    grace_seconds=600,
    stuck_seconds=1,
    max_stuck=float(os.environ["MAX_STUCK"]) if "MAX_STUCK" in os.environ else None,
    around=around,
    handlers={"send": lambda job: "sent"} | {function.__name__.replace("_", "-"): function for function in functions},
)
threading.Thread(target=print_health, daemon=True).start()
if "--embedded" in sys.argv:
    asyncio.run(run_embedded())
else:
    worker.run()
