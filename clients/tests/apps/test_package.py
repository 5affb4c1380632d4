"""The TypeScript package under the module systems and tools of its users."""

import subprocess
from pathlib import Path

import pytest

ONE_COPY = """
import assert from "node:assert";
import { createRequire } from "node:module";
for (const name of ["", "/express", "/webhooks", "/worker"].map((path) => `stanchion-client${path}`)) {
  const imported = await import(name);
  for (const [key, value] of Object.entries(createRequire(import.meta.url)(name))) assert.strictEqual(imported[key], value);
}
"""


def run(command, *arguments):
    subprocess.run([*command.split(), *arguments], check=True, timeout=300)


# attw resolves the types of each entry point in every mode of TypeScript, including `moduleResolution: node`.
@pytest.mark.parametrize("checker", ["publint --strict", "attw --no-definitely-typed"])
def test_the_exports_are_valid(checker):
    (package,) = Path("..").glob("stanchion-client-*.tgz")
    run(checker, package)


def test_jest_runs_an_express_application_without_transforms():
    run("jest --rootDir web --transform {} --testTimeout 120000 --no-cache --no-watchman")


def test_import_and_require_load_the_same_classes():
    run("node --no-experimental-require-module --input-type=module --eval", ONE_COPY)
