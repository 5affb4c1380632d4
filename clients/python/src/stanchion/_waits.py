"""Makes the decisions of a wait for a job, without I/O."""

import math
import time
from collections.abc import Mapping
from typing import Any

from ._errors import JobPendingError, StanchionError, is_temporary
from ._transport import backoff, required_field
from .types import Job

# The longest wait that the server accepts.
MAX_WAIT_SECONDS = 20
# Time for the response to a request that has waited.
RESPONSE_SECONDS = 2
# The server waits for whole seconds. A request may end this much after the deadline, and a remaining fraction is spent polling.
OVERRUN_SECONDS = 0.05


class Wait:
    def __init__(self, seconds: float, headers: Mapping[str, str] | None) -> None:
        if not seconds >= 0:
            raise ValueError("seconds must be at least 0")
        self._deadline = time.monotonic() + seconds
        self._headers = headers or {}
        self._failures = 0
        self._pause_ends = 0.0

    def options(self) -> dict[str, Any]:
        """Return the options of the next request."""
        now = time.monotonic()
        # A server that is shutting down does not wait.
        self._pause_ends = now + 0.1
        seconds = math.floor(min(max(self._deadline - now, 0) + OVERRUN_SECONDS, MAX_WAIT_SECONDS))
        return {"wait_seconds": seconds, "max_retries": 0, "timeout": seconds + RESPONSE_SECONDS, "headers": self._headers}

    def has_ended(self, job: Job) -> bool:
        """Raise if the job has not ended and the time is over."""
        required_field(job, "state", str)
        self._failures = 0
        if not job.get("finished_at") and time.monotonic() >= self._deadline:
            raise JobPendingError(job)
        return bool(job.get("finished_at"))

    def note_failure(self, error: StanchionError) -> None:
        """Raise the error unless another request can succeed in time."""
        if not is_temporary(error) or time.monotonic() >= self._deadline:
            raise error
        self._pause_ends = time.monotonic() + backoff(self._failures)
        self._failures += 1

    def pause(self) -> float:
        return max(0, min(self._pause_ends, self._deadline) - time.monotonic())
