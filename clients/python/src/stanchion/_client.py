import asyncio
import inspect
import time
from collections.abc import Awaitable, Callable, Mapping
from typing import TypeVar, Unpack, cast

from ._checks import check_in_bulk, check_in_bulk_async
from ._errors import PreconditionFailedError, StanchionError
from ._operations import AsyncOperations, Operations
from ._transport import RequestOptions, Settings, backoff, etag_of
from ._waits import Wait
from .types import (
    Check,
    CheckInput,
    Job,
    LimitDecision,
    Product,
    ProductPage,
    ProductPatch,
    Reservation,
    ReservationPatch,
    Variant,
    VariantItem,
    VariantPatch,
)

Resource = TypeVar("Resource")
Patch = TypeVar("Patch")
Result = TypeVar("Result")
AsyncChange = Callable[[Resource], Patch | Awaitable[Patch]]

# Maximum number of reads and writes of one `modify_…` call.
MAX_ROUNDS = 8


class Stanchion(Operations):
    """Client for a Stanchion server. Create one and share it, also between threads. A forked process gets its own connections."""

    def check_limit(self, check: Check, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]) -> LimitDecision:
        """Check one rate limit. A denial is no error, so look at `allowed`.

        Concurrent checks of a limit share a request, unless they have their own headers or idempotency key.
        """
        if timeout := _bulk_timeout(self._settings, idempotency_key, options):
            return cast(LimitDecision, check_in_bulk(self, check, timeout).decision)
        return cast(LimitDecision, self.check_limits(cast(CheckInput, check), idempotency_key=idempotency_key, **options))

    def wait_for_job(self, id: str, *, seconds: float, headers: Mapping[str, str] | None = None) -> Job:
        """Wait until a job is completed, dead or cancelled, and return it, so look at its `state`.

        If it has not ended after `seconds`, raise `JobPendingError`, and the job goes on. It outlasts outages of the server within that
        time.
        """
        wait = Wait(seconds, headers)
        while True:
            try:
                if wait.has_ended(job := self.get_job(id, **wait.options())):
                    return job
            except StanchionError as error:
                wait.note_failure(error)
            time.sleep(wait.pause())

    def modify_product(self, product: str, change: Callable[[ProductPage], ProductPatch], **options: Unpack[RequestOptions]) -> Product:
        """Read a product by its id or slug, and apply the patch that `change` returns.

        If the product's own fields or a variant that the patch changes were edited in between, start again, up to eight times. After a
        lost response it raises `UnknownOutcomeError`, because starting again could apply the change twice. It reads with `details`, so
        `change` sees `translations` and `markets`.
        """
        return _modify(
            lambda: self.get_product(product, details=True, **_fresh(options)),
            change,
            lambda current, patch: self.update_product(current["id"], patch, if_match=etag_of(current), **options),
        )

    def modify_variant(self, id: str, change: Callable[[VariantItem], VariantPatch], **options: Unpack[RequestOptions]) -> Variant:
        """Like `modify_product`, for one variant. Edits of the product or its other variants are no conflict."""
        return _modify(
            lambda: self.get_variant(id, details=True, **_fresh(options)),
            change,
            lambda current, patch: self.update_variant(id, patch, if_match=etag_of(current), **options),
        )

    def modify_reservation(
        self, id: str, change: Callable[[Reservation], ReservationPatch], **options: Unpack[RequestOptions]
    ) -> Reservation:
        """Like `modify_product`, for a cart. A confirmation has no such helper, because the customer must accept a changed cart."""
        return _modify(
            lambda: self.get_reservation(id, **options),
            change,
            lambda current, patch: self.update_reservation(id, patch, if_match=etag_of(current), **options),
        )


class AsyncStanchion(AsyncOperations):
    """Client with the methods of `Stanchion` as coroutines. Create one and share it. Each event loop gets its own connections."""

    async def check_limit(self, check: Check, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]) -> LimitDecision:
        """Like `Stanchion.check_limit`."""
        if timeout := _bulk_timeout(self._settings, idempotency_key, options):
            return cast(LimitDecision, (await check_in_bulk_async(self, check, timeout)).decision)
        return cast(LimitDecision, await self.check_limits(cast(CheckInput, check), idempotency_key=idempotency_key, **options))

    async def wait_for_job(self, id: str, *, seconds: float, headers: Mapping[str, str] | None = None) -> Job:
        """Like `Stanchion.wait_for_job`."""
        wait = Wait(seconds, headers)
        while True:
            try:
                if wait.has_ended(job := await self.get_job(id, **wait.options())):
                    return job
            except StanchionError as error:
                wait.note_failure(error)
            await asyncio.sleep(wait.pause())

    async def modify_product(
        self, product: str, change: AsyncChange[ProductPage, ProductPatch], **options: Unpack[RequestOptions]
    ) -> Product:
        """Like `Stanchion.modify_product`. `change` can be a coroutine function."""
        return await _modify_async(
            lambda: self.get_product(product, details=True, **_fresh(options)),
            change,
            lambda current, patch: self.update_product(current["id"], patch, if_match=etag_of(current), **options),
        )

    async def modify_variant(self, id: str, change: AsyncChange[VariantItem, VariantPatch], **options: Unpack[RequestOptions]) -> Variant:
        """Like `modify_product`, for one variant. Edits of the product or its other variants are no conflict."""
        return await _modify_async(
            lambda: self.get_variant(id, details=True, **_fresh(options)),
            change,
            lambda current, patch: self.update_variant(id, patch, if_match=etag_of(current), **options),
        )

    async def modify_reservation(
        self, id: str, change: AsyncChange[Reservation, ReservationPatch], **options: Unpack[RequestOptions]
    ) -> Reservation:
        """Like `modify_product`, for a cart. A confirmation has no such helper, because the customer must accept a changed cart."""
        return await _modify_async(
            lambda: self.get_reservation(id, **options),
            change,
            lambda current, patch: self.update_reservation(id, patch, if_match=etag_of(current), **options),
        )


def _bulk_timeout(settings: Settings, idempotency_key: str | None, options: RequestOptions) -> float | None:
    """Return the timeout of a check that can share its request, or `None` if it needs its own."""
    timeout = settings.timeout_of(options)
    can_share = idempotency_key is None and options.keys() <= {"max_retries", "timeout"}
    return timeout if can_share and isinstance(timeout, int | float) else None


def _fresh(options: RequestOptions) -> RequestOptions:
    # A cached copy could have an old version, with which every write fails.
    return {**options, "headers": {**options.get("headers", {}), "cache-control": "no-cache, stale-if-error=0"}}


def _checked(patch: Patch) -> Patch:
    if not isinstance(patch, Mapping):
        raise TypeError("the function must return a patch; changing its argument has no effect")
    return patch


def _pause_after(conflict: PreconditionFailedError, rounds: int) -> float:
    if rounds == MAX_ROUNDS:
        raise conflict
    # A conflict is over as soon as the other write has committed, so the pauses are shorter than those after a failure.
    return backoff(rounds - 1) / 10


def _modify(read: Callable[[], Resource], change: Callable[[Resource], Patch], write: Callable[[Resource, Patch], Result]) -> Result:
    rounds = 0
    while True:
        current = read()
        patch = change(current)
        try:
            return write(current, _checked(patch))
        except PreconditionFailedError as conflict:
            rounds += 1
            time.sleep(_pause_after(conflict, rounds))


async def _modify_async(
    read: Callable[[], Awaitable[Resource]], change: AsyncChange[Resource, Patch], write: Callable[[Resource, Patch], Awaitable[Result]]
) -> Result:
    rounds = 0
    while True:
        current = await read()
        changed = change(current)
        patch = await changed if inspect.isawaitable(changed) else changed
        try:
            return await write(current, _checked(patch))
        except PreconditionFailedError as conflict:
            rounds += 1
            await asyncio.sleep(_pause_after(conflict, rounds))
