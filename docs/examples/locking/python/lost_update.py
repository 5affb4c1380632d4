#!/usr/bin/env python3
"""WRONG ON PURPOSE: two clerks write a quantity that they calculated from an earlier read.

    lost_update.py DSN

The example uses a table of its own, so that the ledger stays consistent.
"""

import sys

import psycopg

dsn = sys.argv[1]
with psycopg.connect(dsn, autocommit=True) as shop:
    shop.execute("CREATE TABLE lost_update_example AS SELECT 10 AS on_hand")
    try:
        with psycopg.connect(dsn) as ann, psycopg.connect(dsn) as ben:
            # Each clerk reads and writes in one transaction. That does not help.
            (seen_by_ann,) = ann.execute("SELECT on_hand FROM lost_update_example").fetchone()
            (seen_by_ben,) = ben.execute("SELECT on_hand FROM lost_update_example").fetchone()
            ann.execute("UPDATE lost_update_example SET on_hand = %s", [seen_by_ann - 3])
            ann.commit()
            ben.execute("UPDATE lost_update_example SET on_hand = %s", [seen_by_ben - 4])
            ben.commit()
        (left,) = shop.execute("SELECT on_hand FROM lost_update_example").fetchone()
        print(f"10 - 3 - 4 = {left}")
    finally:
        shop.execute("DROP TABLE lost_update_example")
