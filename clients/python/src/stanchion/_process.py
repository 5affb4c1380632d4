"""The worker's dealings with its process: signals, forks and the exit."""

import os
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import NoReturn

STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM)
# A terminal sends Ctrl-C to all of its foreground processes, and a launcher such as `uv run` passes it on as well. Signals within this time
# count as one.
SIGNAL_ECHO_SECONDS = 2

# For each running worker, the function that resets it in a forked child.
_resets: list[Callable[[], None]] = []
_forking = threading.local()


@contextmanager
def stop_on_signal(stop: Callable[[], None]) -> Iterator[None]:
    """Call `stop` at the first signal, and end the process at a later one. This only works in the main thread."""
    echo_ends: float | None = None

    def on_signal(number: int, _frame: object) -> None:
        nonlocal echo_ends
        if echo_ends is None:
            echo_ends = time.monotonic() + SIGNAL_ECHO_SECONDS
            stop()
        elif time.monotonic() > echo_ends:
            signal.signal(number, signal.SIG_DFL)
            signal.raise_signal(number)

    previous = {number: signal.signal(number, on_signal) for number in STOP_SIGNALS}
    try:
        yield
    finally:
        # After a quick shutdown, the echo would interrupt the application's own cleanup.
        if echo_ends is not None:
            time.sleep(max(0, echo_ends - time.monotonic()))
        for number, handler in previous.items():
            signal.signal(number, handler)


@contextmanager
def reset_in_children(reset: Callable[[], None]) -> Iterator[None]:
    """In each child that is forked meanwhile, call `reset` and restore Python's default signal handlers.

    The parent's handlers would stop a worker that the child does not have, so `Process.terminate` would not end it. Those of an event loop
    would even pass the child's signals to the parent, through the wakeup socket that both share.
    """
    _resets.append(reset)
    try:
        yield
    finally:
        if reset in _resets:
            _resets.remove(reset)


def _block_signals() -> None:
    # Python would discard a signal that reaches the child before its handlers are reset.
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS) if _resets else None


def _unblock_signals() -> None:
    # A server that forks in C may call only the child's hook.
    if (mask := vars(_forking).pop("mask", None)) is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _reset_child() -> None:
    if _resets:
        signal.set_wakeup_fd(-1)
        for number in STOP_SIGNALS:
            if callable(signal.getsignal(number)):
                signal.signal(number, signal.default_int_handler if number == signal.SIGINT else signal.SIG_DFL)
    while _resets:
        _resets.pop()()
    _unblock_signals()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_block_signals, after_in_parent=_unblock_signals, after_in_child=_reset_child)


class ForkBoundary:
    """Ends a forked child when it leaves the block. It would otherwise close its parent's connections and report its parent's job."""

    def __enter__(self) -> None:
        self._parent = os.getpid()

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        if os.getpid() == self._parent:
            return
        if error is None:
            _exit(0)
        if isinstance(error, SystemExit) and isinstance(error.code, int | None):
            _exit(error.code or 0)
        traceback.print_exception(error)
        _exit(1)


def exit_after(seconds: float) -> None:
    """End the process with status 1, unless it has ended by itself in this time."""
    # It flushes nothing, because the stream could be the very thing that hangs.
    timer = threading.Timer(seconds, os._exit, [1])
    timer.daemon = True
    timer.start()


def _exit(status: int) -> NoReturn:
    try:
        sys.stdout.flush()
        sys.stderr.flush()
    finally:
        os._exit(status)
