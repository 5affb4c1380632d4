"""Tells an outage of Stanchion from a flood of requests.

Both make checks time out, but a flood must not turn the limit off. So a failed check only starts a probe, which waits behind no other
request. Stanchion is down if that fails too, although this process had the time, the threads and the sockets to send it.
"""

import asyncio
import errno
import logging
import os
import time
from dataclasses import dataclass, field
from typing import Literal

from ._client import AsyncStanchion
from ._errors import ProblemError, StanchionError, UnknownOutcomeError

MIN_TIMEOUT_SECONDS = 1
MAX_TIMEOUT_SECONDS = 30
# The pause between two probes during an outage.
PAUSE_SECONDS = 0.1
# A timer ticks this often within a probe's timeout. The event loop is responsive if it has run half of the ticks.
TICKS = 20
# Errors of this machine, which a flood can cause.
OUT_OF_RESOURCES = (errno.EADDRNOTAVAIL, errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)

logger = logging.getLogger("stanchion.asgi")


def _is_answer(error: BaseException) -> bool:
    """Return whether an error is a response of Stanchion, or a proxy's refusal that says nothing about an outage."""
    cause = error.__cause__ if isinstance(error, UnknownOutcomeError) else error
    return isinstance(cause, ProblemError) and (cause.type != "unknown" or cause.status < 500)


def _is_out_of_resources(error: BaseException | None) -> bool:
    if error is None:
        return False
    return (isinstance(error, OSError) and error.errno in OUT_OF_RESOURCES) or _is_out_of_resources(error.__cause__)


@dataclass
class Suspicion:
    """The probes after a failed check. They go on until Stanchion is back."""

    is_down: bool = False
    has_result: asyncio.Event = field(default_factory=asyncio.Event)
    task: asyncio.Task[None] = field(init=False)


class Outage:
    """Its state is separate for each process and event loop, because only their own probes can end it."""

    def __init__(self, stanchion: AsyncStanchion, timeout: float) -> None:
        self._stanchion = stanchion._with_own_connections()
        self._timeout = min(max(timeout, MIN_TIMEOUT_SECONDS), MAX_TIMEOUT_SECONDS)
        self._suspicions: dict[tuple[int, asyncio.AbstractEventLoop], Suspicion] = {}

    def _current(self) -> Suspicion | None:
        return self._suspicions.get((os.getpid(), asyncio.get_running_loop())) if self._suspicions else None

    def is_ongoing(self) -> bool:
        """Return whether Stanchion is known to be down."""
        suspicion = self._current()
        return suspicion is not None and suspicion.is_down

    def end(self) -> None:
        """Note an answer from Stanchion."""
        if suspicion := self._current():
            suspicion.is_down = False
            suspicion.task.cancel()

    async def explains(self, error: StanchionError) -> bool:
        """Return whether a check has failed because Stanchion is down."""
        if _is_answer(error):
            self.end()
            return False
        suspicion = self._current() or self._suspect()
        await suspicion.has_result.wait()
        return suspicion.is_down

    def _suspect(self) -> Suspicion:
        key = (os.getpid(), asyncio.get_running_loop())
        suspicion = self._suspicions[key] = Suspicion()

        def clear(_: object) -> None:
            del self._suspicions[key]
            suspicion.is_down = False
            suspicion.has_result.set()

        suspicion.task = asyncio.create_task(self._watch(suspicion))
        suspicion.task.add_done_callback(clear)
        return suspicion

    async def _watch(self, suspicion: Suspicion) -> None:
        if await self._probe() != "down":
            return
        logger.warning("Stanchion is down, so requests pass without a limit until it is back")
        suspicion.is_down = True
        suspicion.has_result.set()
        while True:
            await asyncio.sleep(PAUSE_SECONDS)
            if await self._probe() == "up":
                return

    async def _probe(self) -> Literal["up", "down", "unknown"]:
        start = time.monotonic()
        ticks = 0
        # The lookup of a host name waits for the same threads, behind the application's own work.
        thread_start = asyncio.get_running_loop().run_in_executor(None, time.monotonic)

        async def tick() -> None:
            nonlocal ticks
            while True:
                await asyncio.sleep(self._timeout / TICKS)
                ticks += 1

        ticker = asyncio.create_task(tick())
        try:
            health = await self._stanchion.get_health(timeout=self._timeout, max_retries=0)
        except StanchionError as error:
            if _is_answer(error):
                return "up"
            halftime = start + self._timeout / 2
            had_thread = thread_start.done() and thread_start.result() < halftime
            was_responsive = time.monotonic() < halftime or (had_thread and ticks >= TICKS / 2)
            return "down" if was_responsive and not _is_out_of_resources(error) else "unknown"
        finally:
            ticker.cancel()
            thread_start.cancel()
        # A proxy's maintenance page can have the status 200.
        return "up" if health.strip() == "ok" else "down"
