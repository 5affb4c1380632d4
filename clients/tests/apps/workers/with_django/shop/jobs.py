from asgiref.sync import async_to_sync
from django.db import transaction

from .models import Receipt


def save(job):
    Receipt.objects.create(number=job.args["number"])


async def save_async(job):
    await Receipt.objects.acreate(number=job.args["number"])


@transaction.atomic
def fail(job):
    save(job)
    raise RuntimeError("out of paper")


HANDLERS = {"save": save, "save-async": async_to_sync(save_async), "fail": fail}
