#!/usr/bin/env python3
"""Pessimistic locking with Django 5. Connects by PGHOST, PGPORT, PGUSER and PGDATABASE."""

import os
from concurrent.futures import ThreadPoolExecutor

import django
from django.conf import settings
from django.db import connection, models, transaction
from django.db.models.functions import Now

from adjust import ANNOUNCE, RECORD

settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}})
django.setup()


class Stock(models.Model):
    sku = models.TextField(primary_key=True)
    on_hand = models.BigIntegerField()
    version = models.BigIntegerField()
    updated_at = models.DateTimeField()

    class Meta:
        app_label = "shop"
        managed = False
        db_table = '"stanchion_stock"."stock"'


def adjust(delta):
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute("SET LOCAL lock_timeout = '5s'")
        row = Stock.objects.select_for_update().get(sku="LAMP-1")
        row.on_hand += delta
        row.version += 1
        row.updated_at = Now()
        row.save(update_fields=["on_hand", "version", "updated_at"])
        for statement in (RECORD, ANNOUNCE):
            cursor.execute(statement, {"sku": row.sku, "delta": delta, "reason": "stock count"})


before = Stock.objects.get(sku="LAMP-1").on_hand
with ThreadPoolExecutor(4) as pool:
    list(pool.map(adjust, [-1] * 20))
print(f"removed {before - Stock.objects.get(sku='LAMP-1').on_hand} units")
