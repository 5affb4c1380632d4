"""The behavior that both workers share. $WORKER starts typescript/worker.ts or python/worker.py."""

import itertools
import json
import os
import re
import signal
from datetime import datetime

import httpx

from waiting import eventually

SHORT_TIMEOUT = {"max_attempts": 1, "timeout_seconds": 1}


def test_each_end_of_a_handler_is_reported(queue):
    greeting, flaky, snoozed = queue.enqueue("greet", name="Ann"), queue.enqueue("flaky"), queue.enqueue("snooze")
    broken, strange, inherited = queue.enqueue("broken"), queue.enqueue("strange"), queue.enqueue("constructor")
    failing, unprintable = (
        queue.client.enqueue_job({"queue": queue.name, "kind": kind, "policy": {"max_attempts": 1}})["id"]
        for kind in ["bug", "unprintable"]
    )
    queue.start()
    assert queue.job(greeting, state="completed")["result"] == {"greeted": "Ann"}
    assert queue.job(flaky, state="completed")["failures"] == 2
    job = queue.job(snoozed, state="completed")
    assert (job["attempt"], job["failures"]) == (2, 0)
    assert queue.job(broken, state="dead")["reason"] == "permanent"
    assert "a bug" in queue.job(failing, state="dead")["message"]
    queue.job(unprintable, state="dead", lost_leases=0)
    queue.job(strange, state="parked")
    queue.job(inherited, state="parked")
    for number in ["9007199254740993", "0.12345678901234567890123"]:
        body = f'{{"queue": "{queue.name}", "kind": "greet", "args": {{"name": {number}}}}}'
        headers = {"authorization": f"Bearer {os.environ['KEY']}", "content-type": "application/json"}
        id = httpx.post(f"{os.environ['BASE']}/v1/jobs", content=body, headers=headers, timeout=60).json()["id"]
        assert queue.job(id, state="completed")["result"] == {"greeted": number}


def test_finished_work_is_completed_whatever_it_returns(queue):
    dated = queue.enqueue("result", form="date")
    unstorable = [queue.enqueue("result", form=form) for form in ["large", "cyclic", "surrogate", "nan"]]
    never_run = queue.enqueue("generator")
    fitting = [queue.enqueue("result", form="fits") for _ in range(20)]
    queue.start(concurrency=20)
    for id in fitting:
        assert queue.job(id, state="completed", result_dropped=False)["result"] == "x" * 65_000
    assert queue.job(dated, state="completed")["result"]["sent"][0].startswith("2030-01-02T03:04:05")
    for id in unstorable:
        job = queue.job(id, state="completed")
        assert (job.get("result"), job["attempt"], job["result_dropped"]) == (None, 1, True)
        assert "cannot be stored" in job["message"]
        queue.wait_for_line(f"{id} is completed without its result")
    assert "generator" in queue.job(never_run, state="dead")["message"]


def test_a_hook_cannot_complete_unfinished_work(queue):
    # A context manager can only make the first of these mistakes.
    ids = [queue.enqueue("broken", {"max_attempts": 1}, hook=hook) for hook in ["swallows", "hurries", "skips"]]
    queue.start(grace=0)
    interrupted = queue.begin("slow", seconds=600, hook="swallows")
    eventually(lambda: all(queue.client.get_job(id)["state"] in ("completed", "dead") for id in ids))
    queue.stop()
    assert [queue.client.get_job(id)["state"] for id in [*ids, interrupted]] == ["dead", "dead", "dead", "waiting"]


def test_a_dead_letter_shows_the_stack_and_the_root_cause(queue):
    ids = [queue.enqueue("wrapped", {"max_attempts": 1}, depth=depth, padding=padding) for depth, padding in [(1, 0), (20, 5000)]]
    queue.start()
    for id in ids:
        message = queue.job(id, state="dead")["message"]
        assert "cannot send" in message.splitlines()[0]
        assert re.search(r"\nCaused by \w*Error: no route\n +at connect \(.*:\d+\)", message), message


def test_progress_cancellations_and_timeouts_do_not_depend_on_the_lease(queue):
    queue.start(lease=3600)
    late = queue.enqueue("slow", {"max_attempts": 1, "timeout_seconds": 1}, seconds=600)
    id = queue.begin("slow", seconds=600)
    queue.job(id, progress={"percent": 50, "message": "working"})
    queue.client.cancel_job(id)
    queue.job(id, state="cancelled")
    assert "longer than 1s" in queue.job(late, state="dead", attempt=1)["message"]


def test_heartbeats_keep_a_lease_and_carry_progress_and_cancellations(queue, faults):
    proxy = faults("/heartbeat$", lease=3)
    queue.start(url=proxy.url, lease=600)
    id = queue.begin("slow", seconds=600)
    first = queue.job(id, progress={"percent": 50, "message": "working"})
    eventually(lambda: queue.client.get_job(id)["leased_until"] > first["leased_until"])
    # A stall can delay some heartbeats, but not all of them.
    eventually(proxy.seen, lambda seen: any(later["ms"] - earlier["ms"] < 1500 for earlier, later in itertools.pairwise(seen)))
    queue.client.cancel_job(id)
    job = queue.job(id, state="cancelled")
    assert (job["attempt"], job["lost_leases"]) == (1, 0)


def test_a_paused_worker_learns_that_it_has_lost_its_job(queue):
    queue.start(lease=2)
    id = queue.begin("slow", seconds=600)
    queue.process.send_signal(signal.SIGSTOP)
    eventually(lambda: queue.client.get_job(id)["lost_leases"])
    queue.process.send_signal(signal.SIGCONT)
    queue.wait_for_line(f"slow {id}: lease lost")
    # Only the first attempt of this kind is slow.
    assert queue.job(id, state="completed")["failures"] == 0


def test_a_shutdown_lets_jobs_finish_and_claims_no_more(queue):
    queue.start(concurrency=1, grace="Infinity")
    running = queue.begin("until-stopping")
    waiting = queue.enqueue("greet", name="Ann")
    queue.stop()
    assert queue.client.get_job(running)["state"] == "completed"
    assert queue.client.get_job(waiting)["attempt"] == 0


def test_a_signal_that_reaches_another_thread_begins_the_shutdown(queue):
    id = queue.enqueue("signal")
    queue.start()
    assert queue.process.wait(120) == 0
    assert queue.client.get_job(id)["state"] == "completed"


def test_a_shutdown_does_not_abandon_a_report_that_waits_for_its_retry(queue, faults):
    proxy = faults("/complete$", "503:30")
    queue.start(url=proxy.url, grace=10)
    id = queue.enqueue("greet", name="Ann")
    eventually(proxy.seen)
    queue.job(queue.enqueue("greet", name="Bob"), state="completed")
    queue.stop()
    assert queue.client.get_job(id)["state"] == "completed"


def test_jobs_return_to_the_queue_after_the_grace_period_even_if_their_handler_hangs(queue):
    queue.start(grace=0)
    ids = [queue.begin(kind, seconds=600) for kind in ["slow", "blocking", "stuck"]]
    queue.stop()
    for job in map(queue.client.get_job, ids):
        assert (job["state"], job["failures"], job["lost_leases"]) == ("waiting", 0, 0)


def assert_outlasts_heartbeats(queue, proxy, id, count):
    """Check that a job is still running after this many further heartbeats."""
    expected = len(proxy.seen()) + count
    eventually(lambda: len(proxy.seen()) >= expected or queue.client.get_job(id)["state"] != "running")
    assert queue.client.get_job(id)["state"] == "running"


def test_a_handler_keeps_its_concurrency_key_after_its_timeout(queue, faults, tmp_path):
    proxy = faults("/heartbeat$", lease=1)
    queue.start(url=proxy.url, lease=600)
    slow = queue.begin("until-file", policy=SHORT_TIMEOUT, key="order-7", file=str(tmp_path / "go"))
    following = queue.enqueue("greet", key="order-7", name="Ann")
    queue.wait_for_line(f"{slow} timed out")
    assert_outlasts_heartbeats(queue, proxy, slow, 3)
    assert queue.client.get_job(following)["blocked_by"] == slow
    (tmp_path / "go").touch()
    queue.job(following, state="completed")
    queue.job(slow, state="dead", reason="timeout", lost_leases=0)


def test_a_stuck_handler_gives_up_its_concurrency_key(queue):
    queue.start(stuck=1)
    stuck = queue.begin("stuck", policy=SHORT_TIMEOUT, key="order-7")
    queue.job(queue.enqueue("greet", key="order-7", name="Ann"), state="completed")
    queue.job(stuck, state="dead", reason="timeout", lost_leases=0)


def test_a_handler_keeps_its_concurrency_key_in_a_shutdown_without_a_failure(queue, faults, tmp_path):
    proxy = faults("/heartbeat$", lease=1)
    # With a free slot, a waiting claim would delay the shutdown.
    queue.start(url=proxy.url, lease=600, grace=0, concurrency=1)
    slow = queue.begin("until-file", key="order-7", file=str(tmp_path / "go"))
    queue.process.terminate()
    # They take longer than the two seconds that handlers get to unwind.
    assert_outlasts_heartbeats(queue, proxy, slow, 12)
    (tmp_path / "go").touch()
    assert queue.process.wait(120) == 0
    queue.job(slow, state="waiting", failures=0, lost_leases=0)


def test_a_shutdown_does_not_wait_forever_for_a_handler_with_a_concurrency_key(queue, faults):
    queue.start(url=faults("/fail$", "503").url, grace=0, stuck=2)
    stuck = queue.begin("stuck", key="order-7")
    queue.stop()
    queue.job(stuck, state="waiting", failures=0, lost_leases=0)


def test_reports_are_repeated_until_the_server_has_them(queue, faults):
    proxy = faults("/(complete|fail)$", "429:1", "401", "lose", "pass", "503", "lose")
    queue.start(url=proxy.url)
    id = queue.enqueue("greet", name="Ann")
    eventually(lambda: len(proxy.seen()) >= 4)
    job = queue.job(id, state="completed")
    assert (job["attempt"], job["lost_leases"]) == (1, 0)
    assert proxy.seen()[1]["ms"] - proxy.seen()[0]["ms"] >= 1000
    id = queue.enqueue("broken")
    eventually(lambda: len(proxy.seen()) >= 7)
    assert queue.job(id, state="dead")["attempt"] == 1


def test_jobs_that_finish_together_share_a_report(queue, faults):
    proxy = faults("/complete$")
    ids = [queue.enqueue("together") for _ in range(20)]
    queue.start(url=proxy.url, concurrency=20)
    for id in ids:
        queue.job(id, state="completed")
    assert max(len(json.loads(request["body"]).get("jobs", [])) for request in proxy.seen()) > 1


def test_a_busy_worker_gets_its_jobs_with_its_reports_and_never_more_than_it_can_start(queue, faults):
    proxy = faults("/claim$")
    ids = [queue.enqueue("greet", name="Ann") for _ in range(30)]
    queue.start(url=proxy.url, concurrency=3)
    jobs = [queue.job(id, state="completed", attempt=1) for id in ids]
    assert len(proxy.seen()) < 10
    for job in jobs:
        start = datetime.fromisoformat(job["started_at"])
        assert sum(datetime.fromisoformat(one["started_at"]) <= start < datetime.fromisoformat(one["finished_at"]) for one in jobs) <= 3


def test_a_job_that_came_with_a_lost_response_runs_again(queue, faults):
    first, second = (queue.enqueue("greet", name=name) for name in ["Ann", "Bob"])
    queue.start(url=faults("/complete$", "lose").url, lease=2, concurrency=1)
    queue.job(first, state="completed")
    assert queue.job(second, state="completed")["lost_leases"] >= 1


def test_a_worker_outlasts_failed_claims_and_recovers_the_job_of_a_lost_one(queue, faults):
    id = queue.enqueue("greet", name="Ann")
    queue.start(url=faults("/claim$", "503", "lose").url, lease=2)
    assert queue.job(id, state="completed")["lost_leases"] >= 1


def test_an_invalid_api_key_ends_the_worker(queue):
    queue.start(key="stn_wrong")
    assert queue.process.wait(120) == 1
    assert "UnauthenticatedError" in queue.log.read_text()
