import re
import time
from collections.abc import Mapping
from email.utils import parsedate_to_datetime
from typing import Any, Literal, NotRequired, TypedDict, cast

import httpx

from .types import FieldProblem, Job, Reservation


class StanchionError(Exception):
    """Base class of all errors of a request."""


class NetworkError(StanchionError):
    """A request got no usable response and changed nothing: it was a read, or it never reached the server."""


class UnknownOutcomeError(StanchionError):
    """A write may or may not have been applied. `__cause__` is the last failure."""

    def __init__(self, message: str, idempotency_key: str | None = None) -> None:
        super().__init__(message)
        self.idempotency_key = idempotency_key
        """If this is set, repeat the call with it to learn the outcome. Otherwise, read the resource."""


class JobPendingError(StanchionError):
    """A job has not ended in the time that you waited for it. It goes on."""

    def __init__(self, job: Job) -> None:
        super().__init__(job)
        self.job = job
        """Its latest state."""

    def __str__(self) -> str:
        return f"the job {self.job['id']} is still {self.job['state']}"


class ProblemError(StanchionError):
    """An error response."""

    def __init__(self, problem: Mapping[str, Any], headers: httpx.Headers | None = None) -> None:
        super().__init__(problem)
        self.problem = problem
        """The problem document, with all its fields."""
        self.headers = httpx.Headers(headers)
        self.status: int = problem["status"]
        """HTTP status code."""
        self.type = _type_of(problem)
        """Name of the problem, such as `sku-taken`. It is `unknown` if the response is no problem document, such as a proxy's page."""
        self.request_id: str | None = problem.get("instance")
        """Id under which the server has logged the request."""
        self.retry_after = _seconds_until(self.headers.get("retry-after", ""))
        """Seconds for which the server has asked you to wait."""

    def __str__(self) -> str:
        # The fields of a proxy's document can have any shape.
        errors = None if self.type == "unknown" else self.problem.get("errors")
        fields = "; ".join(f"{field['pointer']} {field['message']}" for field in errors or [])
        return ": ".join(filter(None, [f"{self.status} {self.problem.get('title')}", str(self.problem.get("detail") or ""), fields]))


class ShortLine(TypedDict):
    """A line that cannot be reserved, confirmed or shipped."""

    sku: str
    requested: int
    available: int
    reason: Literal["insufficient_stock", "not_for_sale", "unknown_sku"]
    component: NotRequired[str]
    """For a bundle, the SKU that is short."""


class InsufficientStockError(ProblemError):
    """409: the units cannot be reserved, confirmed or shipped, and nothing was changed."""

    @property
    def lines(self) -> list[ShortLine]:
        """Every line that cannot be served."""
        return cast(list[ShortLine], self.problem["lines"])


class ReservationSettledError(ProblemError):
    """409: the state of the reservation does not allow the call, for example because it was released."""

    @property
    def reservation(self) -> Reservation:
        """The current state."""
        return cast(Reservation, self.problem["reservation"])


class PreconditionFailedError(ProblemError):
    """412: the resource has changed since you read it, and your change was not applied."""

    @property
    def reservation(self) -> Reservation | None:
        """The current state, if the resource is a reservation."""
        return self.problem.get("reservation")


class ValidationError(ProblemError):
    """422: the body has invalid fields."""

    @property
    def errors(self) -> list[FieldProblem]:
        """The invalid fields."""
        return self.problem.get("errors") or []


class QuotaExceededError(ProblemError):
    """429: a rate limit has denied the request."""

    @property
    def limits(self) -> list[str]:
        """Names of the limits that denied it."""
        return self.problem.get("violated-policies") or []


class UnauthenticatedError(ProblemError):
    """401: the API key is missing or invalid."""


class ForbiddenError(ProblemError):
    """403: the API key lacks a scope or a queue."""


class NotFoundError(ProblemError):
    """404: the resource does not exist, or the API key may not see it."""


class LeaseLostError(ProblemError):
    """409: the job no longer belongs to this worker."""


_CLASSES: dict[str, type[ProblemError]] = {
    "forbidden": ForbiddenError,
    "insufficient-stock": InsufficientStockError,
    "lease-lost": LeaseLostError,
    "not-found": NotFoundError,
    "precondition-failed": PreconditionFailedError,
    "quota-exceeded": QuotaExceededError,
    "reservation-settled": ReservationSettledError,
    "unauthenticated": UnauthenticatedError,
    "validation": ValidationError,
}


def _type_of(problem: Mapping[str, Any]) -> str:
    match = re.search(r"/problems/([\w-]+)$", str(problem.get("type")))
    return match[1] if match else "unknown"


def _seconds_until(retry_after: str) -> float | None:
    try:
        return float(retry_after) if retry_after.isdigit() else max(0, parsedate_to_datetime(retry_after).timestamp() - time.time())
    except ValueError:
        return None


def problem_error(problem: Mapping[str, Any], headers: httpx.Headers | None = None) -> ProblemError:
    """Create the error of the most specific class."""
    return _CLASSES.get(_type_of(problem), ProblemError)(problem, headers)


def is_temporary(error: Exception) -> bool:
    """Return whether the same request can succeed a little later."""
    if isinstance(error, ProblemError):
        return error.status in (408, 429, 502, 503, 504) or error.type in ("idempotency-in-progress", "stock-contended")
    return isinstance(error, NetworkError)


def is_outage(error: Exception) -> bool:
    """Return whether a failure is that of the server or the network, and not a mistake in the request."""
    return isinstance(error, UnknownOutcomeError) or is_temporary(error) or (isinstance(error, ProblemError) and error.status >= 500)
