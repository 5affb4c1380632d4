"""Runs two copies of the worker in docs/translations.md, exactly as it is printed there."""

import contextlib
import os
import re
import subprocess
import sys
from pathlib import Path

from waiting import eventually

GUIDE = (Path(__file__).resolve().parents[3] / "docs/translations.md").read_text("utf-8")
SERVICE = """
import os
from pathlib import Path
from stanchion import Stanchion

def translate(text, to, html):
    with open("calls.txt", "a") as calls:
        calls.write(text + "\\n")
    if text == "Flaky" and not Path("failed").exists():
        Path("failed").touch()
        return ""
    if text == "Contested":
        colleague = Stanchion(os.environ["BASE"], api_key=os.environ["KEY"])
        colleague.modify_product("contested", lambda product: {"translations": {to: {"name": "Von Hand"}}})
    if text == "Wordy":
        return "sehr " * 1000
    return text.replace("Oak", "Eiche") if html else f"{text} ({to})"
"""


def test_two_workers_fill_missing_texts_although_their_requests_are_repeated(direct, faults, tmp_path):
    def german(slug):
        return direct.get_product(slug, details=True).get("translations", {}).get("de", {})

    def jobs(state):
        return direct.list_jobs(queue="translations", state=state)["items"]

    direct.put_locale("de", {})
    descriptions = {"Huge": "long " * 7000 + "<b>x</b>" * 5000, "Bench": "<p>Oak</p>", "Flaky": None, "Contested": None, "Wordy": None}
    for name, html in descriptions.items():
        direct.create_product({"sku": name, "name": name, "description_html": html, "regular_price": 100, "currency": "EUR"})
    (tmp_path / "my_service.py").write_text(SERVICE)
    (tmp_path / "translator.py").write_text(re.search(r"```python\n(.*?)```", GUIDE, re.DOTALL)[1])
    scopes = re.search(r"the scopes `(.*?)`", GUIDE)[1].split(",")
    key = direct.create_key({"name": "translator", "scopes": scopes})["key"]
    proxy = faults("/v1/(translations|schedules|jobs$)", repeat=True)

    with contextlib.ExitStack() as stack:
        for _ in range(2):
            worker = subprocess.Popen([sys.executable, "translator.py"], cwd=tmp_path, env={**os.environ, "BASE": proxy.url, "KEY": key})
            stack.enter_context(worker)
            stack.callback(worker.kill)
        eventually(lambda: jobs("dead") and all(map(german, ["huge", "flaky", "contested"])))
        # The next hour's scan finds the refused text again.
        scan = direct.enqueue_job({"queue": "translations", "kind": "find", "args": {"locale": "de"}})["id"]
        eventually(lambda: direct.get_job(scan)["state"] == "completed" and not jobs("waiting") and not jobs("running"))
    direct.delete_schedule("translate-de")

    names = [german(name.lower()).get("name") for name in descriptions]
    assert names == ["Huge (de)", "Bench (de)", "Flaky (de)", "Von Hand", None]
    assert [german(slug).get("description_html") for slug in ["bench", "huge"]] == ["<p>Eiche</p>", None]
    assert [direct.get_job(job["id"])["args"]["original"] for job in jobs("dead")] == ["Wordy"]
    calls = (tmp_path / "calls.txt").read_text().split("\n")
    assert [calls.count(name) for name in descriptions] == [1, 1, 2, 1, 1]
