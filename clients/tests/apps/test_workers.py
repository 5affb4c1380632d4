"""The workers inside the applications in `workers`."""

import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import psycopg
import pytest

from waiting import eventually

APPS = Path(__file__).parent / "workers"
PYTHON = "python mailer.py"
NODE = "node mailer.mjs"
DJANGO = "python -m django work --settings settings"
ONCE = {"max_attempts": 1}
HTML = {"content-type": "text/html"}
JSON = {"content-type": "application/json"}
PROBLEM = {"content-type": "application/problem+json"}
PROXY_RESPONSES = [
    *([status, HTML, "<h1>Back soon</h1>"] for status in [200, 400, 401, 404]),
    *([200, JSON, body] for body in ["{}", "null", '{"jobs": [{}], "results": [{}], "cancel_requested": "soon"}']),
    [204, {}, ""],
    [302, {"location": "/maintenance"}, ""],
    [403, PROBLEM, '{"type": "about:blank", "title": "Forbidden", "errors": ["no upstream"]}'],
    [503, PROBLEM, "null"],
]

both_languages = pytest.mark.parametrize("command", [PYTHON, NODE])


def start(queue, command, directory=APPS, url=os.environ["BASE"], **variables):
    environment = {**os.environ, "STANCHION_URL": url, "STANCHION_KEY": os.environ["KEY"], "QUEUE": queue.name, **variables}
    queue.launch(command.split(), cwd=directory, env=environment, stdin=subprocess.DEVNULL)


@pytest.fixture
def database():
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as connection:
        connection.execute("CREATE TABLE worker_receipts (number integer PRIMARY KEY)")
        yield connection
        connection.execute("DROP TABLE worker_receipts")


@pytest.mark.parametrize(
    ("app", "recipe", "command", "kinds"),
    [
        ("with_django", "shop/management/commands/work.py", DJANGO, ["save", "save-async"]),
        ("with_sqlalchemy", "work.py", "python work.py", ["save"]),
    ],
    ids=["django", "sqlalchemy"],
)
def test_the_handbooks_recipe_runs_more_jobs_than_the_pool_has_connections(database, queue, tmp_path, app, recipe, command, kinds):
    directory = shutil.copytree(APPS / app, tmp_path / app)
    page = Path(os.environ["HANDBOOK"], "workers.md").read_text("utf-8")
    (directory / recipe).parent.mkdir(parents=True, exist_ok=True)
    (directory / recipe).write_text(re.search(rf"```python\n# {recipe}\n(.*?)```", page, re.DOTALL)[1])
    failing = [queue.enqueue("fail", ONCE, number=number) for number in range(100, 106)]
    saving = [queue.enqueue(kind, ONCE, number=number) for number, kind in enumerate(kinds * 10)]
    start(queue, f"{command} {queue.name}", directory)
    for id in failing:
        assert "out of paper" in queue.job(id, state="dead")["message"]
    for id in saving:
        queue.job(id, state="completed")
    assert [number for (number,) in database.execute("SELECT number FROM worker_receipts ORDER BY 1")] == list(range(len(saving)))
    # With SQLAlchemy, this fails only in the hook's commit. The library's frames must leave room for the application's.
    message = queue.job(queue.enqueue("save", ONCE, number=0), state="dead")["message"]
    assert re.search(r"IntegrityError.* at (save \(shop.jobs|transaction \(__main__):.*UniqueViolation", message, re.DOTALL), message
    queue.stop()


@both_languages
def test_a_handler_sees_the_context_of_its_hook(queue, command):
    ids = [queue.enqueue("context") for _ in range(4)]
    start(queue, command)
    assert [queue.job(id, state="completed")["result"] for id in ids] == ids


@pytest.mark.parametrize(("command", "kind"), [(PYTHON, "hang"), (PYTHON, "hang-loop"), (NODE, "hang"), (NODE, "hang-idle")])
def test_the_retries_of_a_hanging_job_end_the_process_after_its_healthy_jobs(queue, tmp_path, command, kind):
    start(queue, command)
    healthy = queue.begin("wait", file=str(tmp_path / "go"))
    hanging = queue.enqueue(kind, {"max_attempts": 2, "timeout_seconds": 2})
    queue.wait_for_line(f"{hanging} is stuck")
    queue.wait_for_line("shutting down: 2 of 4 slots are stuck")
    (tmp_path / "go").touch()
    assert queue.process.wait(120) == 1
    queue.job(healthy, state="completed", attempt=1)
    queue.job(hanging, state="dead", failures=2, lost_leases=0)
    if command == PYTHON:
        assert "at hang" in queue.log.read_text()


@both_languages
def test_a_worker_that_must_not_exit_reports_a_stuck_slot_and_uses_it_again(queue, tmp_path, command):
    late = queue.enqueue("wait", {**ONCE, "timeout_seconds": 2}, file=str(tmp_path / "go"))
    waiting = queue.enqueue("wait", file=str(tmp_path / "never"))
    start(queue, command, CONCURRENCY="1", MAX_STUCK="Infinity")
    queue.wait_for_line("health: degraded, 1 running, 1 stuck")
    assert queue.client.get_job(waiting)["attempt"] == 0
    (tmp_path / "go").touch()
    queue.wait_for_line(f"begins {waiting}")
    eventually(queue.log.read_text, lambda log: "health: ok, 1 running, 0 stuck" in log.partition("degraded")[2])
    queue.job(late, state="dead")


@pytest.mark.parametrize("command", ["uv run --no-project --offline --no-cache python mailer.py", "npm run worker"])
def test_one_ctrl_c_under_a_launcher_lets_the_job_finish(queue, faults, tmp_path, command):
    proxy = faults("/heartbeat$", lease=3)
    start(queue, command, url=proxy.url)
    id = queue.begin("wait", file=str(tmp_path / "go"))
    # Ctrl-C goes to the whole process group. The launcher is held back, because the kernel merges signals that arrive together.
    queue.process.send_signal(signal.SIGSTOP)
    os.killpg(queue.process.pid, signal.SIGINT)
    queue.wait_for_line("health: stopping")
    queue.process.send_signal(signal.SIGCONT)
    heartbeats = len(proxy.seen())
    eventually(lambda: queue.process.poll() is not None or len(proxy.seen()) >= heartbeats + 2)
    (tmp_path / "go").touch()
    assert queue.process.wait(120) == 0
    queue.job(id, state="completed", attempt=1)


def test_sigterm_to_npm_reaches_the_worker(queue, tmp_path):
    start(queue, "npm run worker")
    id = queue.begin("wait", file=str(tmp_path / "go"))
    queue.process.terminate()
    eventually(lambda: queue.process.poll() is not None or "health: stopping" in queue.log.read_text())
    (tmp_path / "go").touch()
    assert queue.process.wait(120) == 0
    queue.job(id, state="completed", attempt=1)


@both_languages
def test_a_later_ctrl_c_ends_the_process(queue, tmp_path, command):
    start(queue, command)
    queue.begin("wait", file=str(tmp_path / "never"))

    def interrupt():
        queue.process.send_signal(signal.SIGINT)
        return queue.process.poll()

    assert eventually(interrupt) == -signal.SIGINT


@both_languages
@pytest.mark.parametrize(("route", "repeats"), [("claim", 1), ("complete", 2), ("fail", 1)])
def test_a_worker_outlives_whatever_a_proxy_responds(queue, faults, command, route, repeats):
    # A repeated completion takes another route than the first.
    plan = [fault for response in PROXY_RESPONSES for fault in [*[response] * repeats, "pass"]]
    proxy = faults(f"/{route}$", *plan)
    ids = [queue.enqueue("bounce" if route == "fail" else "send", ONCE) for _ in PROXY_RESPONSES]
    start(queue, command, url=proxy.url, CONCURRENCY="1")
    outcome = {"state": "dead"} if route == "fail" else {"state": "completed", "result": "sent"}
    for id in ids:
        queue.job(id, attempt=1, lost_leases=0, **outcome)
    assert len(proxy.seen()) >= len(plan)
    assert queue.process.poll() is None


@both_languages
def test_a_running_job_outlives_whatever_a_proxy_responds(queue, faults, tmp_path, command):
    proxy = faults("/heartbeat$", *PROXY_RESPONSES, lease=1)
    start(queue, command, url=proxy.url)
    id = queue.begin("wait", file=str(tmp_path / "go"))
    eventually(lambda: len(proxy.seen()) > len(PROXY_RESPONSES))
    eventually(queue.log.read_text, lambda log: "health: ok" in log.partition("health: disconnected, 1 running")[2])
    (tmp_path / "go").touch()
    queue.job(id, state="completed", attempt=1)


@pytest.mark.parametrize("command", [PYTHON, f"{PYTHON} --embedded"])
def test_terminating_a_forked_child_ends_the_child_and_not_the_worker(queue, command):
    start(queue, command)
    assert queue.job(queue.enqueue("terminate"), state="completed")["result"] == [-signal.SIGTERM] * 10
    assert queue.job(queue.enqueue("pool"), state="completed")["result"] == [1, 2]
    queue.stop()


@pytest.mark.parametrize("kind", ["fork", "fork-async"])
def test_a_forked_child_leaves_the_job_to_its_parent(queue, kind):
    start(queue, PYTHON)
    for status in [7, 0]:
        id = queue.enqueue(kind, ONCE, status=status)
        assert queue.job(id, state="completed")["result"] == status
        assert queue.log.read_text().count(f"cleans up {id}") == 1
