from django.db import models


class Receipt(models.Model):
    number = models.IntegerField(primary_key=True)

    class Meta:
        db_table = "worker_receipts"
