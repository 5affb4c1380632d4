"""Takes one measurement on a new queue, and prints jobs per second.

Stanchion needs an API key with the scopes jobs:enqueue and jobs:work in $STANCHION_KEY.
"""

import argparse
import faulthandler
import itertools
import math
import os
import secrets
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Protocol

import dramatiq
from dramatiq.brokers.redis import RedisBroker

from stanchion import Stanchion
from stanchion.types import JobInput
from stanchion.worker import Worker

KIND = "nothing"
QUEUE = f"lab-{secrets.token_hex(6)}"
WARM_UP_JOBS = 500
# Bounds the time that it takes to fill the queue.
MAX_JOBS_PER_SECOND = 6000
# Keeps a bulk request below the server's limit.
BULK_BYTES = 500_000
# Dramatiq has no bulk enqueue, so threads fill its queue and share Redis's writes to the disk.
FILL_THREADS = 16
NUMBERS = itertools.count()


class Tally:
    """Counts a worker's jobs, and sets `is_done` after `jobs` of them or `seconds` after the first."""

    def __init__(self, jobs: int, seconds: float) -> None:
        self.count = 0
        self.began = math.inf
        self.is_done = threading.Event()
        self._jobs = jobs
        self._seconds = seconds
        self._lock = threading.Lock()

    def add(self) -> None:
        now = time.perf_counter()
        with self._lock:
            self.began = min(self.began, now)
            self.count += 1
            if self.count >= self._jobs or now >= self.began + self._seconds:
                self.is_done.set()


class System(Protocol):
    def enqueue(self) -> None: ...

    def fill(self, jobs: int) -> None: ...

    def drain(self, threads: int, tally: Tally) -> float:
        """Run a worker until the tally is done, and return the time of the last acknowledged completion."""


class StanchionSystem:
    def __init__(self, url: str, text: str) -> None:
        self._stanchion = Stanchion(url, api_key=os.environ["STANCHION_KEY"])
        self._text = text
        self._bulk_jobs = min(1000, math.ceil(BULK_BYTES / len(text)))

    def _job(self) -> JobInput:
        return {"kind": KIND, "queue": QUEUE, "args": {"number": next(NUMBERS), "text": self._text}}

    def enqueue(self) -> None:
        self._stanchion.enqueue_job(self._job())

    def fill(self, jobs: int) -> None:
        for left in range(jobs, 0, -self._bulk_jobs):
            response = self._stanchion.enqueue_jobs({"jobs": [self._job() for _ in range(min(left, self._bulk_jobs))]})
            for result in response["results"]:
                if "problem" in result:
                    raise RuntimeError(f"cannot fill the queue: {result}")

    def drain(self, threads: int, tally: Tally) -> float:
        def handle(_job: object) -> None:
            tally.add()
            if tally.is_done.is_set():
                worker.stop()

        worker = Worker(self._stanchion, queue=QUEUE, handlers={KIND: handle}, concurrency=threads)
        worker.run()
        return time.perf_counter()


class LastAcknowledgment(dramatiq.Middleware):
    at = math.nan

    def after_ack(self, broker: object, message: object) -> None:
        self.at = time.perf_counter()


class DramatiqSystem:
    def __init__(self, url: str, text: str) -> None:
        self._url = url
        self._text = text
        self._actor = dramatiq.actor(lambda number, text: None, actor_name=KIND, queue_name=QUEUE, broker=RedisBroker(url=url))

    def enqueue(self) -> None:
        self._actor.send(number=next(NUMBERS), text=self._text)

    def fill(self, jobs: int) -> None:
        with ThreadPoolExecutor(FILL_THREADS) as executor:
            list(executor.map(lambda _: self.enqueue(), range(jobs)))

    def drain(self, threads: int, tally: Tally) -> float:
        # A worker leaves its middleware on the broker, so each one gets a new broker.
        broker = RedisBroker(url=self._url)
        acknowledgment = LastAcknowledgment()
        broker.add_middleware(acknowledgment)
        dramatiq.actor(lambda number, text: tally.add(), actor_name=KIND, queue_name=QUEUE, broker=broker)
        worker = dramatiq.Worker(broker, worker_threads=threads)
        worker.start()
        tally.is_done.wait()
        worker.stop()
        return acknowledgment.at


SYSTEMS: dict[str, Callable[[str, str], System]] = {"stanchion": StanchionSystem, "dramatiq": DramatiqSystem}


def enqueue_rate(system: System, threads: int, seconds: float) -> float:
    began = time.perf_counter()

    def call(_thread: int) -> int:
        enqueued = 0
        while time.perf_counter() < began + seconds:
            system.enqueue()
            enqueued += 1
        return enqueued

    with ThreadPoolExecutor(threads) as executor:
        return sum(executor.map(call, range(threads))) / (time.perf_counter() - began)


def measure_enqueues(system: System, threads: int, seconds: float) -> float:
    enqueue_rate(system, threads, seconds / 2)
    return enqueue_rate(system, threads, seconds)


def work_rate(system: System, threads: int, tally: Tally) -> float:
    acknowledged = system.drain(threads, tally)
    return tally.count / (acknowledged - tally.began)


def measure_work(system: System, threads: int, seconds: float) -> float:
    # With these extra jobs, no claim finds the queue empty and waits while its worker stops.
    spare = 4 * threads
    system.fill(WARM_UP_JOBS + spare)
    warm_up = Tally(WARM_UP_JOBS, seconds / 2)
    jobs = math.ceil(seconds * min(MAX_JOBS_PER_SECOND, work_rate(system, threads, warm_up)))
    system.fill(jobs - (WARM_UP_JOBS - warm_up.count))
    return work_rate(system, threads, Tally(jobs, seconds))


ACTIONS = {"enqueue": measure_enqueues, "work": measure_work}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("system", choices=SYSTEMS)
    parser.add_argument("url")
    parser.add_argument("action", choices=ACTIONS)
    parser.add_argument("--concurrency", type=int, default=1, help="number of threads that enqueue or work")
    parser.add_argument("--seconds", type=float, default=1, help="duration of the measurement")
    parser.add_argument("--bytes", type=int, default=16, help="size of a job's arguments")
    options = parser.parse_args()
    # Workers wait forever for a server that is down.
    faulthandler.dump_traceback_later(60 * max(1, options.seconds), exit=True)
    # Random, so that no store can compress it.
    text = secrets.token_urlsafe(options.bytes)[: options.bytes]
    system = SYSTEMS[options.system](options.url, text)
    print(f"{ACTIONS[options.action](system, options.concurrency, options.seconds):.2f}")


main()
