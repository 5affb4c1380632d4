"""Turns what a handler returns or raises into something that the server can store."""

import datetime
import itertools
import json
import math
import traceback
import uuid
from collections.abc import Iterable
from decimal import Decimal
from types import FrameType

from ._transport import encode

MAX_RESULT_BYTES = 65_536
MAX_MESSAGE_LENGTH = 2000
# An error and its causes share one message, so more of them would leave no room for their stacks.
MAX_ERRORS = 4
MAX_CALLS_IN_PACKAGE = 4
# Their frames are the same for every job.
WORKER_PACKAGES = ("concurrent", "contextlib", "stanchion", "threading")


def clamp(value: float, maximum: int) -> int:
    return math.ceil(min(max(0, value), maximum))


def truncate(message: str) -> str:
    return message[:MAX_MESSAGE_LENGTH].encode(errors="replace").decode()


def as_result(value: object) -> object:
    """Return a copy of a handler's return value that can be stored, or raise."""
    if value is None:
        return None
    content = encode(_with_strings(value))
    if len(content) > MAX_RESULT_BYTES:
        raise ValueError(f"it has more than {MAX_RESULT_BYTES} bytes")
    return json.loads(content, parse_float=Decimal)


def _with_strings(value: object) -> object:
    if isinstance(value, datetime.date | datetime.time):
        return value.isoformat()
    if isinstance(value, uuid.UUID):
        return str(value)
    if isinstance(value, dict):
        return {_with_strings(name): _with_strings(field) for name, field in value.items()}
    if isinstance(value, list | tuple):
        return [_with_strings(item) for item in value]
    return value


def describe(error: BaseException) -> str:
    """Describe an error and its causes, each with an equal share of the message.

    Python's own format puts the error last, where a list of jobs would not show it and truncation would remove it.
    """
    errors = [error]
    while (cause := _cause(errors[-1])) is not None and all(cause is not known for known in errors):
        errors.append(cause)
    # The root cause says more than the wrappers above it.
    del errors[MAX_ERRORS - 1 : -1]
    share = MAX_MESSAGE_LENGTH // len(errors) - 1
    sections: list[str] = []
    for link in errors:
        # Unlike `str`, this works for an exception with a broken `__str__`.
        title = ("Caused by " if sections else "") + "".join(traceback.format_exception_only(link)).strip()
        stack = format_stack(reversed(list(traceback.walk_tb(link.__traceback__))))
        sections.append((title[: max(share // 2, share - len(stack))] + stack)[:share])
    return "\n".join(sections)


def _cause(error: BaseException) -> BaseException | None:
    if isinstance(error, BaseExceptionGroup):
        first: BaseException = error.exceptions[0]
        return first
    return error.__cause__ if error.__suppress_context__ else error.__context__


def format_stack(frames: Iterable[tuple[FrameType, int]]) -> str:
    """List frames, given the innermost first. A run of calls within one package shows only its ends, so that no library fills the list."""
    lines = []
    for package, run in itertools.groupby(frames, lambda entry: _module(entry[0]).partition(".")[0]):
        calls = [f"at {frame.f_code.co_name} ({_module(frame)}:{number})" for frame, number in run]
        if len(calls) > MAX_CALLS_IN_PACKAGE:
            calls[MAX_CALLS_IN_PACKAGE - 2 : -1] = ["..."]
        if package not in WORKER_PACKAGES:
            lines.extend(calls)
    return "".join(f"\n    {line}" for line in lines)


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))
