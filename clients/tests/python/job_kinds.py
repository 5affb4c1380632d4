"""Only for mypy. With `--strict`, each `ignore` is an error unless its line has exactly that mistake."""

from typing import TypedDict, assert_type

from stanchion import JobKind
from stanchion.worker import RunningJob


class Welcome(TypedDict):
    to: str


class Receipt(TypedDict):
    order: int


async def welcome(job: RunningJob[Welcome]) -> None:
    assert_type(job.args["to"], str)
    job.args["email"]  # type: ignore[typeddict-item]


WELCOME = JobKind[Welcome]("mail.welcome", queue="mail")
RECEIPT = JobKind[Receipt]("mail.receipt", queue="mail")

WELCOME.job({"to": "ann@example.com"})
WELCOME.job({})  # type: ignore[typeddict-item]
WELCOME.job({"to": 7})  # type: ignore[typeddict-item]
WELCOME.job({"to": "ann@example.com", "cc": "bob@example.com"})  # type: ignore[typeddict-unknown-key]
handlers = WELCOME.handler(welcome) | RECEIPT.handler(lambda job: assert_type(job.args["order"], int))
RECEIPT.handler(welcome)  # type: ignore[arg-type]
