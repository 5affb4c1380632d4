"""A job as its producer and its handler see it."""

import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Generic

from ._outcomes import clamp, format_stack, truncate
from .types import ClaimedJob, FailInput, FailureReason, JobInput, ProgressInput

# A default needs Python 3.13, but type checkers bring their own `typing_extensions`.
if TYPE_CHECKING:
    from typing_extensions import TypeVar

    Args = TypeVar("Args", default=Any)
else:
    from typing import TypeVar

    Args = TypeVar("Args")


class Stopped(BaseException):
    """Raised by `RunningJob.check` and `RunningJob.sleep`. Like `asyncio.CancelledError`, it passes `except Exception`."""


class RunningJob(Generic[Args]):
    """A job that this worker is running.

    It must stop when it is cancelled, times out or loses its lease, or when the grace period of a shutdown ends. The task of an async
    handler is then cancelled. A thread cannot be interrupted, so other handlers should call `check` between their steps.
    """

    def __init__(self, claimed: ClaimedJob) -> None:
        self.id = claimed["id"]
        """The same for all attempts, so use it as the idempotency key for other services."""
        self.kind = claimed["kind"]
        self.args: Args = claimed["args"]
        """Arguments of the job, which are not validated. A number that a `float` would round arrives as a `Decimal`."""
        self.attempt = claimed["attempt"]
        self.failures = claimed["failures"]
        self.claimed = claimed
        """All fields of the claim, such as `traceparent`."""
        self._progress: ProgressInput | None = None
        self._began = time.monotonic()
        self._deadline = self._began + claimed["timeout_seconds"]
        # The job has a concurrency key, and the server lets its heartbeats keep it beyond the timeout.
        self._keeps_key = claimed.get("can_keep_key", False)
        self._is_supervised = False
        self._is_lost = False
        self._is_stuck = False
        self._thread_id = 0
        self._awaitable: object = None
        # The handler has returned or raised. After a timeout, this comes later than the report, or never.
        self._ended = threading.Event()
        self._stopped = threading.Event()
        self._reported = threading.Event()
        self._cancel_task: Callable[[], object] = lambda: None
        # Taken by the first to report: the handler's thread, or a timeout or a shutdown that no longer waits for it.
        self._reporter = threading.Lock()

    def progress(self, percent: float, message: str = "") -> None:
        """Set the progress, from 0 to 100. The latest value is sent within half a second."""
        self._progress = {"percent": clamp(round(percent, 0), 100), "message": truncate(message)}

    def check(self) -> None:
        """Raise `Stopped` if the job must stop."""
        self.sleep(0)

    def sleep(self, seconds: float) -> None:
        """Sleep, but raise `Stopped` as soon as the job must stop."""
        if self._stopped.wait(seconds):
            raise Stopped

    def _stop(self) -> None:
        # A second cancellation would interrupt the handler's cleanup.
        if not self._stopped.is_set():
            self._stopped.set()
            self._cancel_task()

    def _stack(self) -> str:
        """Describe where the handler is now."""
        frames = []
        awaited: Any = self._awaitable
        while frame := getattr(awaited, "cr_frame", None):
            frames.append((frame, frame.f_lineno))
            awaited = awaited.cr_await
        if not frames and (frame := sys._current_frames().get(self._thread_id)):
            return format_stack(traceback.walk_stack(frame))
        return format_stack(reversed(frames))

    def _failure(self, reason: FailureReason, message: str = "") -> FailInput:
        return {"attempt": self.attempt, "lease": self.claimed["lease"], "reason": reason, "message": truncate(message)}


Handler = Callable[[RunningJob[Any]], object]
"""Runs a job, and can be a coroutine function. Its return value, up to 64 KiB of JSON, becomes the job's result."""


class JobKind(Generic[Args]):
    """A kind of job with the type of its arguments, to share between producer and worker. Nothing is validated at run time.

    Example:
        WELCOME = JobKind[Welcome]("mail.welcome", queue="mail")
    """

    def __init__(self, name: str, *, queue: str) -> None:
        self.name = name
        self.queue = queue

    def job(self, args: Args) -> JobInput:
        """Return a job for `enqueue_job` or `enqueue_jobs`."""
        return {"kind": self.name, "queue": self.queue, "args": args}

    def handler(self, function: Callable[[RunningJob[Args]], object]) -> dict[str, Handler]:
        """Return an entry for a worker's `handlers`. Combine several with `|`."""
        return {self.name: function}
