"""Client for Stanchion. The types of requests and responses are in `stanchion.types`."""

from ._client import AsyncStanchion, Stanchion
from ._errors import (
    ForbiddenError,
    InsufficientStockError,
    JobPendingError,
    LeaseLostError,
    NetworkError,
    NotFoundError,
    PreconditionFailedError,
    ProblemError,
    QuotaExceededError,
    ReservationSettledError,
    ShortLine,
    StanchionError,
    UnauthenticatedError,
    UnknownOutcomeError,
    ValidationError,
)
from ._job import JobKind
from ._transport import RequestOptions, etag_of, headers_of

__all__ = [
    "AsyncStanchion",
    "ForbiddenError",
    "InsufficientStockError",
    "JobKind",
    "JobPendingError",
    "LeaseLostError",
    "NetworkError",
    "NotFoundError",
    "PreconditionFailedError",
    "ProblemError",
    "QuotaExceededError",
    "RequestOptions",
    "ReservationSettledError",
    "ShortLine",
    "Stanchion",
    "StanchionError",
    "UnauthenticatedError",
    "UnknownOutcomeError",
    "ValidationError",
    "etag_of",
    "headers_of",
]
