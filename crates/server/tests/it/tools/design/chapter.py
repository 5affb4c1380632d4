"""Extracts the code blocks of a design chapter. Each block follows a line `<!-- tested: NAME -->`."""

import os
import re
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

DOCS = Path(__file__).resolve().parents[6] / "docs"
DEADLINE_SECONDS = 120


class Chapter:
    def __init__(self, name):
        self.text = (DOCS / "design" / name).read_text(encoding="utf-8")
        self.unused = {}
        for name, language, code in re.findall(r"(?:^<!-- tested: (\S+) -->\n)?^```(\w+)\n(.*?)^```$", self.text, re.M | re.S):
            # The tests of dev/sim compare these blocks with the command's output.
            is_simulation = code.startswith("$ cargo sim ")
            assert name or is_simulation or language == "text", f"this block has no test:\n{code}"
            if name:
                self.unused[name] = code
        self.blocks = dict(self.unused)

    def block(self, name, without=None):
        """Returns a block. `without` maps parts of its code to replacements that break it."""
        self.unused.pop(name, None)
        code = self.blocks[name]
        for old, new in (without or {}).items():
            assert old in code, f"{name} does not contain {old}"
            code = code.replace(old, new)
        return code

    def run(self, *names, without=None):
        """Runs Python blocks and returns their global variables."""
        variables = {}
        for name in names:
            exec(compile(self.block(name, without), name, "exec"), variables)
        return variables

    def main(self):
        result = unittest.main(exit=False, verbosity=2).result
        assert result.wasSuccessful()
        assert not self.unused, f"no test uses the blocks {list(self.unused)}"


class Intercepted:
    """A client that calls `after` once `method` has returned, so that a test can place another client's step there."""

    def __init__(self, client, method, after):
        self.client, self.method, self.after = client, method, after

    def __getattr__(self, name):
        original = getattr(self.client, name)

        def intercepted(*args, **kwargs):
            result = original(*args, **kwargs)
            self.after()
            return result

        return intercepted if name == self.method else original


def concurrently(count, function):
    with ThreadPoolExecutor(count) as pool:
        return [future.result() for future in [pool.submit(function) for _ in range(count)]]


def eventually(description, condition):
    deadline = time.monotonic() + DEADLINE_SECONDS
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {description}"
        time.sleep(0.01)


def postgres(**options):
    import psycopg

    return psycopg.connect(os.environ["DATABASE_URL"], autocommit=True, **options)


def redis_at(variable):
    import redis

    timeouts = {"socket_timeout": DEADLINE_SECONDS, "socket_connect_timeout": DEADLINE_SECONDS}
    return redis.Redis.from_url(os.environ[variable], decode_responses=True, **timeouts)
