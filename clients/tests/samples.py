"""Extracts the samples of one language from the documents into the current directory, and runs them: `samples.py extract|run ts|python`.

A sample is a block that mentions `stanchion`. It must be complete, except that it can use the client without creating it. A block that
starts with a file name is part of an application, and `apps/test_workers.py` runs it there.
"""

import os
import re
import subprocess
import sys
from pathlib import Path

from stanchion import Stanchion
from waiting import eventually

ROOT = Path(__file__).resolve().parents[2]
GUIDES = [f"docs/{name}.md" for name in ["clients", "search", "payments", "jobs", "workers", "limits"]]
# What the payment guide's samples must print, without quotes and spaces.
PAYMENT_OUTPUTS = ["accept", "refundschecked"]
URL = "http://127.0.0.1:8080"
LANGUAGES = {
    "ts": (
        "typescript",
        ".ts",
        'import { Stanchion } from "stanchion-client";\nconst stanchion = new Stanchion("URL", { apiKey: "KEY" });\n',
    ),
    "python": ("python", ".py", 'from stanchion import Stanchion\nstanchion = Stanchion("URL", api_key="KEY")\n'),
}


def check_example_shop() -> None:
    source = (ROOT / "examples/storefront/lib/refunds.ts").read_text("utf-8")
    _imports, recipe = source.split("\n\n", 1)
    assert f"\n\n{recipe}```" in (ROOT / "docs/payments.md").read_text("utf-8"), "the example shop and the guide refund differently"


def extract(language):
    check_example_shop()
    package, ending, prelude = LANGUAGES[language]
    prelude = prelude.replace("URL", URL).replace("KEY", os.environ["KEY"])
    for page in [*GUIDES, f"clients/{package}/README.md"]:
        blocks = re.findall(rf"^```{language}\n(.*?)^```", (ROOT / page).read_text("utf-8"), re.MULTILINE | re.DOTALL)
        samples = [block for block in blocks if re.search(r"\bstanchion\b", block) and not re.match(r"# \S+\.py\n", block)]
        assert samples, f"{page} has no sample in {package}"
        for number, sample in enumerate(samples, 1):
            text = sample if "Stanchion(" in sample else prelude + sample
            if "class PaidOrder" in sample or "interface PaidOrder" in sample:
                text += (ROOT / f"clients/tests/refunds/scenario{ending}").read_text("utf-8")
            Path(f"sample_{Path(page).stem}_{number:02}{ending}").write_text(text.replace(URL, os.environ["BASE"]), "utf-8")


def create_shop(client):
    tent = {"sku": "TENT-1", "slug": "tent", "name": "Tent", "description": "Not a\u2028line break in NDJSON", "categories": ["Camping"]}
    hoodie = {"sku": "MH01-M-Red", "name": "Chaz Hoodie", "categories": ["Men"], "attributes": {"color": "Red"}}
    for product in [tent, hoodie]:
        client.create_product({**product, "regular_price": 5200, "currency": "EUR", "status": "active"})
        client.adjust_stock(product["sku"], {"delta": 100})
    for limit in ["mails", "api"]:
        client.put_limit(limit, {"rate": {"tokens": 100, "period_seconds": 60}, "burst": 100})
    # The index follows the database with a delay.
    for word in ["tent", "hodie"]:
        eventually(lambda word=word: client.search_products(q=word, in_stock=True)["total"])


def run_worker(client, command, environment):
    id = client.enqueue_job({"queue": "mail", "kind": "mail.welcome", "args": {"to": "ann@example.com"}})["id"]
    worker = subprocess.Popen(command, env=environment)
    try:
        eventually(lambda: worker.poll() is not None or client.get_job(id)["state"] == "completed")
        assert worker.poll() is None
        worker.terminate()
        assert worker.wait(120) == 0
    finally:
        worker.kill()


def run(language):
    client = Stanchion(os.environ["BASE"], api_key=os.environ["KEY"])
    create_shop(client)
    environment = {**os.environ, "STANCHION_KEY": os.environ["KEY"], "WEBHOOK_SECRET": "whsec_c2VjcmV0"}
    outputs = []
    for path in sorted(Path().glob("sample_*.js" if language == "ts" else "sample_*.py")):
        print(f"== {path}", flush=True)
        command = ["node" if language == "ts" else "python", path]
        if "Worker(" in path.read_text("utf-8"):
            run_worker(client, command, environment)
        else:
            output = subprocess.check_output(command, env=environment, text=True, timeout=120)
            print(output, end="", flush=True)
            outputs.append(re.sub(r"['\s]", "", output))
    for expected in PAYMENT_OUTPUTS:
        assert expected in outputs, f"no sample has printed {expected}"


{"extract": extract, "run": run}[sys.argv[1]](sys.argv[2])
