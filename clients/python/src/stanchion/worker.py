"""Runs the jobs of one queue.

A job keeps its slot until its handler has ended and the server has its report. Its handler, its heartbeats and its timeout each have a
thread, so none of them can delay the others by blocking. A short job gets only the first. A claim is never aborted, because its response
may already carry jobs, which would then count as crashed. Claims wait only briefly instead.

A timeout or a shutdown can decide a job's outcome while its handler is still running. If the job has a concurrency key, the report would
let another attempt start beside that handler, so it waits for the handler, and the heartbeats continue.
"""

import asyncio
import inspect
import logging
import math
import os
import socket
import threading
import time
from collections.abc import Awaitable, Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, nullcontext
from typing import Any, Literal, TypedDict

from ._batches import Batcher, Bounds
from ._client import Stanchion
from ._errors import LeaseLostError, NotFoundError, ProblemError, is_outage, problem_error
from ._job import Handler, RunningJob, Stopped
from ._outcomes import as_result, clamp, describe, truncate
from ._process import ForkBoundary, exit_after, reset_in_children, stop_on_signal
from ._transport import MAX_RETRY_AFTER_SECONDS, MAX_TIMEOUT_SECONDS, RequestOptions, Route, backoff, encode, required_field
from .types import ClaimInput, Completion, FailInput, HeartbeatInput

__all__ = ["Handler", "Health", "PermanentError", "RetryError", "RunningJob", "Snooze", "Stopped", "StuckError", "Worker"]

CLAIM_WAIT_SECONDS = 2
# Longer than the server's default timeout for a request, because the jobs of an abandoned claim count as crashed.
CLAIM_TIMEOUT_SECONDS = 20
# Maximum number of jobs in a claim.
MAX_BATCH = 100
MAX_DELAY_SECONDS = 30 * 24 * 3600
# A job that is reported within this time gets no threads for its heartbeats and its timeout. The others get them within twice this time.
SHORT_JOB_SECONDS = 0.05
# Longest pause between heartbeats, whose responses carry cancellations.
HEARTBEAT_SECONDS = 2
# Pause before a heartbeat that has new progress.
PROGRESS_SECONDS = 0.5
HEARTBEAT_TIMEOUT_SECONDS = 10
# Time for which a report is repeated.
REPORT_SECONDS = 300
# Time that handlers get to unwind after the grace period, and that their reports get after that.
UNWIND_SECONDS = 2
# Time that the application gets to clean up after a `StuckError`.
EXIT_SECONDS = 5
LOST = (LeaseLostError, NotFoundError)

logger = logging.getLogger(__name__)


class PermanentError(Exception):
    """Raise this if a retry would fail too. The job becomes a dead letter."""


class RetryError(Exception):
    """Raise this to fail the attempt and choose the delay of the next one."""

    def __init__(self, message: str, seconds: float) -> None:
        super().__init__(message)
        self.seconds = clamp(seconds, MAX_DELAY_SECONDS)


class Snooze(Exception):
    """Raise this to run the job again later, without counting a failure."""

    def __init__(self, seconds: float) -> None:
        super().__init__(f"snoozed for {seconds} seconds")
        self.seconds = clamp(seconds, MAX_DELAY_SECONDS)


class StuckError(Exception):
    """The worker has shut down, because too many handlers hang. Only a new process gets their slots back."""


class Health(TypedDict):
    """State of a worker."""

    status: Literal["ok", "degraded", "disconnected", "stopping", "stopped"]
    """`degraded` if a handler is stuck, and `disconnected` unless the latest claim or heartbeat has reached the server."""
    running: int
    """Number of slots in use, including the stuck ones."""
    stuck: int
    """Number of handlers that are still running long after their timeout."""


class Worker:
    """Claims jobs, runs their handlers, renews their leases and reports their outcomes. A job whose handler raises is retried.

    Args:
        handlers: A function for each kind of job. Jobs of other kinds are parked until a worker knows them.
        around: Returns a context manager that encloses each handler, in the job's own thread. If it raises, the attempt fails.
        concurrency: Maximum number of jobs that run at once.
        lease_seconds: Time after which the jobs of a dead worker run again.
        grace_seconds: Time that running jobs get to finish in a shutdown.
        stuck_seconds: Time after a job's timeout at which a handler that is still running counts as stuck. It is also the longest time for
            which such a handler keeps its concurrency key, after a timeout or in a shutdown.
        max_stuck: Number of stuck handlers at which the worker shuts down; by default half of `concurrency`. `math.inf` means never.
        report_timeout: Timeout in seconds for each attempt to report an outcome. One that also claims the next jobs gets at least 20. A
            shutdown can exceed its grace period by this much.
        name: Name of this process, which no other process may share; by default the host name and the process id.
    """

    def __init__(
        self,
        stanchion: Stanchion,
        *,
        queue: str,
        handlers: Mapping[str, Handler],
        around: Callable[[RunningJob], AbstractContextManager[object]] = nullcontext,
        concurrency: int = 4,
        lease_seconds: int = 30,
        grace_seconds: float = 20,
        stuck_seconds: float = 30,
        max_stuck: float | None = None,
        report_timeout: float = 10,
        name: str | None = None,
    ) -> None:
        if not isinstance(stanchion, Stanchion):
            raise TypeError("a worker sends its requests from threads, so it needs a Stanchion client even for async handlers")
        if concurrency < 1:
            raise ValueError("concurrency must be at least 1")
        if not report_timeout > 0:
            raise ValueError("report_timeout must be more than 0")
        if not stuck_seconds > 0:
            raise ValueError("stuck_seconds must be more than 0")
        if max_stuck is not None and not max_stuck >= 1:
            raise ValueError("max_stuck must be at least 1")
        self._around = around
        self._stuck_seconds = min(stuck_seconds, MAX_TIMEOUT_SECONDS)
        self._max_stuck = max_stuck or math.ceil(concurrency / 2)
        # A heartbeat must wait neither for the requests of handlers nor for a claim.
        self._stanchion = stanchion._with_own_connections(at_least=2)
        self._queue, self._handlers, self._name = queue, dict(handlers), name
        self._concurrency, self._lease_seconds, self._grace_seconds = concurrency, lease_seconds, min(grace_seconds, MAX_TIMEOUT_SECONDS)
        self._report_timeout = min(report_timeout, MAX_TIMEOUT_SECONDS)
        # The worker has its own rules for retries.
        self._once: RequestOptions = {"max_retries": 0, "timeout": self._report_timeout}
        self._running: set[RunningJob] = set()
        self._reset()

    def _reset(self) -> None:
        """Set the initial state. A forked child returns to it, because it lacks the threads that run the jobs and hold the locks."""
        for job in self._running:
            job._stopped = threading.Event()
        self._running = set()
        self._owns_process = False
        self._is_working = False
        self._is_connected = False
        self._stuck_error: StuckError | None = None
        # Guards `_running`, and announces a free slot or the shutdown.
        self._changed = threading.Condition()
        self._grace_ends = math.inf
        self._completions = Batcher(Bounds(max_requests=2, max_bytes=256_000))

    def run(self) -> None:
        """Work until SIGINT, SIGTERM or `stop`, and then shut down. Another signal, at least two seconds later, ends the process.

        It outlasts outages of the server, but raises if the server rejects its claims, for example because the API key is invalid. If too
        many handlers hang, it raises `StuckError`, and ends the process five seconds later if they keep it alive.

        Outside the main thread, it neither handles signals nor ends the process.
        """
        self._owns_process = threading.current_thread() is threading.main_thread()
        with stop_on_signal(self.stop) if self._owns_process else nullcontext():
            asyncio.run(self.run_async())

    async def run_async(self) -> None:
        """Like `run`, but with the async handlers on your event loop.

        It handles no signals, so call `stop` or cancel its task. After a `StuckError`, it is up to you to end the process.
        """
        self._loop = asyncio.get_running_loop()
        # The default executor has few threads, and the application needs them.
        executor = ThreadPoolExecutor(1)
        ended = self._loop.run_in_executor(executor, self._work)
        executor.shutdown(wait=False)
        try:
            # Python runs a signal's handler only when the main thread wakes up, and the signal itself does not always wake it.
            while not ended.done():
                await asyncio.wait([ended], timeout=0.5)
        except asyncio.CancelledError:
            self.stop()
            await asyncio.shield(ended)
            raise
        ended.result()

    def stop(self) -> None:
        """Begin the shutdown: running jobs get the grace period to finish, and the others return to the queue without a failure."""
        with self._changed:
            self._grace_ends = min(self._grace_ends, time.monotonic() + self._grace_seconds)
            self._changed.notify_all()

    def health(self) -> Health:
        """Return the worker's state, for a health check or a metric. It sends no request, and any thread can call it."""
        with self._changed:
            health: Health = {"status": "ok", "running": len(self._running), "stuck": sum(job._is_stuck for job in self._running)}
        if not self._is_working:
            health["status"] = "stopped"
        elif self._is_stopping():
            health["status"] = "stopping"
        elif health["stuck"]:
            health["status"] = "degraded"
        elif not self._is_connected:
            health["status"] = "disconnected"
        return health

    def _is_stopping(self) -> bool:
        return self._grace_ends < math.inf

    def _wait(self, condition: Callable[[], bool], seconds: float | None = None) -> list[RunningJob]:
        """Wait for a condition, and return the jobs that are running then."""
        with self._changed:
            self._changed.wait_for(condition, seconds)
            return list(self._running)

    def _work(self) -> None:
        self._is_working = True
        self._claim: ClaimInput = {
            "worker": self._name or f"{socket.gethostname()}-{os.getpid()}",
            "kinds": list(self._handlers),
            "lease_seconds": self._lease_seconds,
        }
        _in_thread(self._supervise)
        with self._stanchion, reset_in_children(self._reset):
            try:
                self._claim_jobs()
            finally:
                self._shut_down()
                self._is_working = False
        if self._stuck_error:
            # A handler can block the event loop, or wait for a thread that Python joins when it exits.
            if self._owns_process:
                exit_after(EXIT_SECONDS)
            raise self._stuck_error

    def _shut_down(self) -> None:
        def is_idle() -> bool:
            return all(job._is_stuck for job in self._running)

        self.stop()
        for job in self._wait(is_idle, self._grace_ends - time.monotonic()):
            job._stop()
        remaining = self._wait(is_idle, UNWIND_SECONDS)
        for job in remaining:
            self._abandon(job, job._failure("given_back"))
        key_seconds = self._stuck_seconds if any(job._keeps_key for job in remaining) else 0
        report_seconds = max(self._report_timeout, CLAIM_TIMEOUT_SECONDS)
        self._wait(lambda: all(job._reported.is_set() for job in self._running), key_seconds + UNWIND_SECONDS + report_seconds)

    def _claim_jobs(self) -> None:
        claim: ClaimInput = {**self._claim, "wait_seconds": CLAIM_WAIT_SECONDS}
        failures = 0
        while True:
            running = self._wait(lambda: self._is_stopping() or len(self._running) < self._concurrency)
            if self._is_stopping():
                return
            claim["max"], began = min(self._concurrency - len(running), MAX_BATCH), time.monotonic()
            try:
                response = self._stanchion.claim_jobs(self._queue, claim, max_retries=0, timeout=CLAIM_TIMEOUT_SECONDS)
                jobs: list[RunningJob] = [RunningJob(claimed) for claimed in required_field(response, "jobs", list)]
            except Exception as error:
                self._is_connected = False
                if _is_refusal(error):
                    raise
                logger.warning("cannot claim jobs from %s: %s", self._queue, error)
                self._wait(self._is_stopping, _pause(failures, error))
                failures += 1
                continue
            failures = 0
            self._is_connected = True
            self._start(jobs)
            # A server that is shutting down does not wait.
            if not jobs:
                self._wait(self._is_stopping, began + 0.1 - time.monotonic())

    def _start(self, jobs: list[RunningJob]) -> None:
        with self._changed:
            self._running.update(jobs)
        for job in jobs:
            _in_thread(self._perform, job)

    def _supervise(self) -> None:
        """Start the heartbeats and the timeouts of the jobs that turn out not to be short."""
        while self._is_working:
            time.sleep(SHORT_JOB_SECONDS)
            with self._changed:
                jobs = [job for job in self._running if not job._is_supervised and time.monotonic() - job._began >= SHORT_JOB_SECONDS]
            for job in jobs:
                job._is_supervised = True
                _in_thread(self._renew, job)
                _in_thread(self._watch, job)

    def _perform(self, job: RunningJob) -> None:
        job._thread_id = threading.get_ident()
        outcome = self._handle(job)
        job._ended.set()
        if job._reporter.acquire(blocking=False):
            self._finish(job, outcome)
        else:
            self._free_slot(job)

    def _handle(self, job: RunningJob) -> Completion | FailInput:
        if self._is_stopping():
            return job._failure("given_back")
        if job.kind not in self._handlers:
            return job._failure("unknown_kind")
        try:
            return _completion(job, self._call_inside_hook(job))
        # Even `SystemExit` must end the attempt, or its lease would be renewed until the timeout.
        except BaseException as error:
            if job._stopped.is_set():
                return job._failure("given_back")
            if isinstance(error, Snooze):
                return {**job._failure("snoozed"), "retry_after_seconds": error.seconds}
            logger.warning("%s %s failed", job.kind, job.id, exc_info=error)
            failure = job._failure("permanent" if isinstance(error, PermanentError) else "error", describe(error))
            return {**failure, "retry_after_seconds": error.seconds} if isinstance(error, RetryError) else failure

    def _call_inside_hook(self, job: RunningJob) -> object:
        with self._around(job):
            try:
                return self._call_handler(job)
            except BaseException as error:
                failure = error
                raise
        # The hook has swallowed the error, but the work is not done.
        raise failure

    def _call_handler(self, job: RunningJob) -> object:
        # The hook may have waited, for example for a connection, while the job timed out.
        job.check()
        with ForkBoundary():
            result = self._handlers[job.kind](job)
        while inspect.isawaitable(result):
            result, error = asyncio.run_coroutine_threadsafe(self._await(job, result), self._loop).result()
            if error is not None:
                raise error
        if inspect.isgenerator(result) or inspect.isasyncgen(result):
            raise PermanentError("the handler returned a generator, whose code has not run")
        return result

    async def _await(self, job: RunningJob, work: Awaitable[object]) -> tuple[object, BaseException | None]:
        """Return the result or the error. Raised by a task, `SystemExit` would end the loop and `TimeoutError` would lose its stack."""
        task = asyncio.current_task()
        assert task
        job._awaitable = work
        job._cancel_task = lambda: self._loop.call_soon_threadsafe(task.cancel)
        if job._stopped.is_set():
            if inspect.iscoroutine(work):
                work.close()
            raise asyncio.CancelledError
        try:
            with ForkBoundary():
                return await work, None
        except (Exception, SystemExit, asyncio.CancelledError) as error:
            return None, error

    def _watch(self, job: RunningJob) -> None:
        if job._ended.wait(job._deadline - time.monotonic()):
            return
        stack = job._stack()
        self._abandon(job, job._failure("timeout"))
        logger.warning("%s %s timed out after %g s%s", job.kind, job.id, job.claimed["timeout_seconds"], stack)
        if job._ended.wait(self._stuck_seconds):
            return
        logger.error("%s %s is stuck: its handler ignores the timeout and keeps its slot%s", job.kind, job.id, job._stack())
        with self._changed:
            job._is_stuck = True
            stuck = self.health()["stuck"]
            if stuck >= self._max_stuck and not self._stuck_error:
                self._stuck_error = StuckError(f"{stuck} of {self._concurrency} slots are stuck, so this process must be restarted")
                logger.error("shutting down: %s", self._stuck_error)
                self.stop()
            self._changed.notify_all()

    def _renew(self, job: RunningJob) -> None:
        """Send at least three heartbeats in each lease period. A pause starts before its request, so a slow one does not delay the next.

        They end just before the timeout. A later one would fail the attempt, even if it has finished and only waits for its report. Those
        that keep a concurrency key go on until the handler counts as stuck.
        """
        longest_pause = job.claimed["lease_seconds"] / 3
        pause = min(longest_pause, HEARTBEAT_SECONDS)
        began = now = job._began
        progress = None
        has_failed = False
        while not job._is_lost:
            # A server that is in trouble gets only the heartbeats that the lease needs.
            due = began + (longest_pause if has_failed else pause)
            is_reported = job._reported.wait(min(now + PROGRESS_SECONDS, due) - time.monotonic())
            now = time.monotonic()
            end = job._deadline + (self._stuck_seconds if job._keeps_key else 0)
            if is_reported or now >= end - min(pause, PROGRESS_SECONDS):
                return
            if now >= due or (job._progress != progress and not has_failed):
                began = now
                progress = job._progress
                has_failed = not self._send_heartbeat(job, min(longest_pause, HEARTBEAT_TIMEOUT_SECONDS))
                self._is_connected = not has_failed

    def _send_heartbeat(self, job: RunningJob, timeout: float) -> bool:
        """Return whether the server has responded."""
        heartbeat: HeartbeatInput = {"attempt": job.attempt, "lease": job.claimed["lease"], "progress": job._progress}
        if job._keeps_key:
            heartbeat["keep_key"] = True
        try:
            response = self._stanchion.extend_job_lease(job.id, heartbeat, max_retries=0, timeout=timeout)
            if required_field(response, "cancel_requested", bool):
                job._stop()
        except LOST:
            job._is_lost = True
            self._abandon(job, job._failure("given_back"))
        except Exception as error:
            logger.warning("cannot renew the lease of %s: %s", job.id, error)
            return False
        return True

    def _abandon(self, job: RunningJob, failure: FailInput) -> None:
        """Decide the attempt's outcome without waiting for its handler, unless it already has one."""
        if job._reporter.acquire(blocking=False):
            job._stop()
            _in_thread(self._finish, job, failure)

    def _finish(self, job: RunningJob, outcome: Completion | FailInput) -> None:
        try:
            if job._keeps_key and not job._is_lost:
                job._ended.wait(self._stuck_seconds)
            if job._is_lost:
                logger.warning("%s %s: lease lost", job.kind, job.id)
            else:
                self._report(job, outcome)
        finally:
            job._reported.set()
            self._free_slot(job)

    def _free_slot(self, job: RunningJob) -> None:
        with self._changed:
            if job._ended.is_set() and job._reported.is_set():
                self._running.discard(job)
            # Usually the next job has already taken over the slot.
            if len(self._running) < self._concurrency or self._is_stopping():
                self._changed.notify_all()

    def _report(self, job: RunningJob, outcome: Any) -> None:
        """Repeat a report until the server has it. That is safe, because the lease lets the server apply it only once."""
        began, failures = time.monotonic(), 0
        while True:
            try:
                response: object
                if "result" not in outcome:
                    response = self._stanchion.fail_job(job.id, outcome, **self._once)
                # Only the first try shares a request, so that one bad result cannot fail the others again.
                elif failures == 0:
                    response = self._complete(outcome)
                else:
                    report: Any = {name: value for name, value in outcome.items() if name != "id"}
                    response = self._stanchion.complete_job(job.id, report, **self._once)
                required_field(response, "id", str)
                required_field(response, "state", str)
                return
            except Exception as error:
                is_invalid = isinstance(error, ProblemError) and error.status in (400, 413, 422)
                is_rejected = is_invalid and _is_refusal(error) and failures > 0
                was_stopping = self._is_stopping()
                shutdown_ends = max(self._grace_ends + UNWIND_SECONDS, began) + UNWIND_SECONDS
                left = min(began + REPORT_SECONDS, shutdown_ends) - time.monotonic()
                if is_rejected and outcome.get("result") is not None:
                    outcome = _without_result(job, error)
                elif is_rejected or isinstance(error, LOST) or left <= 0:
                    return logger.warning("cannot report on %s %s: %s", job.kind, job.id, error)
                # The beginning of a shutdown cuts a pause short, because it brings a nearer deadline.
                self._wait((lambda: False) if was_stopping else self._is_stopping, min(_pause(failures, error), left))
                failures += 1

    def _complete(self, completion: Completion) -> object:
        """Complete a job together with the others that finish at about the same time."""
        result = self._completions.call("", encode(completion), self._report_timeout, self._send_completions)
        if "problem" in result:
            raise problem_error(result["problem"])
        return result

    def _send_completions(self, completions: list[bytes]) -> list[Any]:
        """Also claim a job for each slot that the request frees. They take over those slots before the loop of claims sees them."""
        next_jobs = None if self._is_stopping() else {"queue": self._queue, "claim": {**self._claim, "max": len(completions)}}
        body = b'{"jobs":[%b],"next":%b}' % (b",".join(completions), encode(next_jobs))
        timeout = max(self._report_timeout, CLAIM_TIMEOUT_SECONDS if next_jobs else 0)
        response = self._stanchion._send(Route("POST", "/v1/jobs/complete", "never", "exact", body=body), {"timeout": timeout})
        results: list[Any] = required_field(response, "results", list)
        self._is_connected |= "claimed" in response
        self._start([RunningJob(claimed) for claimed in response.get("claimed", [])])
        return results


def _in_thread(function: Callable[..., None], *arguments: object) -> None:
    """Run a function in a daemon thread, so that a handler that hangs cannot keep the process alive."""
    threading.Thread(target=function, args=arguments, daemon=True).start()


def _pause(failures: int, error: Exception) -> float:
    retry_after = error.retry_after if isinstance(error, ProblemError) else None
    return backoff(failures) + min(retry_after or 0, MAX_RETRY_AFTER_SECONDS)


def _is_refusal(error: Exception) -> bool:
    """Return whether the server itself has refused a request. A proxy can respond with any status while the server is replaced."""
    return isinstance(error, ProblemError) and error.type != "unknown" and not is_outage(error)


def _completion(job: RunningJob, value: object) -> Completion:
    """The handler has done its work, so a result that cannot be stored must not fail the job."""
    try:
        return {"id": job.id, "attempt": job.attempt, "lease": job.claimed["lease"], "result": as_result(value)}
    except Exception as error:
        return _without_result(job, error)


def _without_result(job: RunningJob, error: Exception) -> Completion:
    logger.warning("%s %s is completed without its result: %s", job.kind, job.id, error)
    return {**_completion(job, None), "result_dropped": truncate(f"the result cannot be stored: {error}")}
