"""Fixtures for the server at $BASE and the proxy at $PROXY."""

import contextlib
import os
import signal
import subprocess
import uuid

import httpx
import pytest

from stanchion import Stanchion
from waiting import eventually

http = httpx.Client(timeout=60)


class Faults:
    """A URL of the proxy with its own faults; see proxy.mjs."""

    def __init__(self, match, *faults, lease=None, repeat=False):
        plan = {"match": match, "faults": faults, "lease": lease, "repeat": repeat}
        self.url = http.post(f"{os.environ['PROXY']}/plans", json=plan).json()["url"]

    def seen(self):
        return http.get(self.url).json()


@pytest.fixture
def faults():
    return Faults


@pytest.fixture(scope="session")
def direct():
    with Stanchion(os.environ["BASE"], api_key=os.environ["KEY"]) as client:
        yield client


class Queue:
    """A new queue, with at most one worker process."""

    def __init__(self, client, log):
        self.client, self.log, self.name, self.process = client, log, f"q{uuid.uuid4().hex}", None

    def start(self, url=os.environ["BASE"], key=os.environ["KEY"], lease=60, grace=600, concurrency=4, stuck=600):
        arguments = map(str, [url, key, self.name, lease, grace, concurrency, stuck])
        self.launch([*os.environ["WORKER"].split(), *arguments])

    def launch(self, command, **options):
        with self.log.open("w") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True, **options)

    def enqueue(self, kind, policy=None, key=None, **args):
        # On a busy machine, a short lease can expire several times in a row.
        policy = {"max_lost_leases": 100, **(policy or {})}
        job = {"queue": self.name, "kind": kind, "args": args, "policy": policy}
        return self.client.enqueue_job({**job, "concurrency": {"key": key}} if key else job)["id"]

    def begin(self, kind, **args):
        id = self.enqueue(kind, **args)
        self.wait_for_line(f"begins {id}")
        return id

    def job(self, id, **fields):
        return eventually(lambda: self.client.get_job(id), lambda job: fields.items() <= job.items())

    def wait_for_line(self, text):
        eventually(self.log.read_text, lambda log: text in log)

    def stop(self):
        self.process.terminate()
        assert self.process.wait(120) == 0


@pytest.fixture
def queue(direct, tmp_path):
    queue = Queue(direct, tmp_path / "worker.log")
    yield queue
    with contextlib.suppress(ProcessLookupError):
        os.killpg(queue.process.pid, signal.SIGKILL)
    queue.process.wait()
    print(queue.log.read_text())
