#!/usr/bin/env python3
"""Adjusts the stock of one SKU safely, with concurrent writers and lost connections.

    adjust.py --dsn DSN --sku SKU --delta N --times K
              [--mode optimistic|pessimistic] [--deadline-ms 5000] [--reason TEXT]

Needs psycopg 3: pip install 'psycopg[binary]==3.*'

The last line of the output is a summary: {"applied":K,"retries":R}. Exit status:
0 all adjustments were applied;
1 an adjustment was refused and changed nothing: the SKU is missing, or too few units are on hand;
2 the arguments are invalid;
3 an adjustment failed or reached its deadline, and changed nothing;
4 the result of the last adjustment is unknown.
"""

import argparse
import itertools
import json
import random
import sys
import threading
import time
import uuid
from concurrent import futures
from contextlib import contextmanager
from dataclasses import asdict, dataclass

import psycopg
from psycopg.rows import class_row, tuple_row

READ = "SELECT on_hand, reserved, version FROM stanchion_stock.stock WHERE sku = %s"

# For several rows, add ORDER BY sku: writers that lock in the same order cannot deadlock.
LOCK = READ + " FOR UPDATE"

# Compares the version, not the quantity: other writers may have changed the quantity and changed it back.
UPDATE = """
    UPDATE stanchion_stock.stock
    SET on_hand = on_hand + %(delta)s, version = version + 1, updated_at = clock_timestamp()
    WHERE sku = %(sku)s AND version = %(version)s"""

# Copies the version and the time from the row, which is locked since the UPDATE.
RECORD = """
    INSERT INTO stanchion_stock.stock_movements
        (sku, version, kind, on_hand_delta, reserved_delta, reservation_id, reason, at)
    SELECT sku, version, 'adjusted', %(delta)s, 0, NULL, %(reason)s, updated_at
    FROM stanchion_stock.stock WHERE sku = %(sku)s"""

# Consumers of the change feed learn of the change from this row.
ANNOUNCE = """
    INSERT INTO stanchion_store.feed (topic, key, version, kind, state)
    SELECT 'stock', sku, version, 'updated', stanchion_stock.level(stock)
    FROM stanchion_stock.stock WHERE sku = %(sku)s"""

FIND = "SELECT reason FROM stanchion_stock.stock_movements WHERE sku = %s AND version = %s"

# Transient errors: serialization failure, deadlock, lock timeout.
TRANSIENT = {"40001", "40P01", "55P03"}

FIRST_PAUSE_S = 0.002
LONGEST_PAUSE_S = 0.1
LOCK_TIMEOUT_MS = 1000
CONNECT_TIMEOUT_S = 5
# Time after the deadline in which the last statement can still report its result.
GRACE_S = 0.25


@dataclass(frozen=True)
class Adjustment:
    sku: str
    delta: int
    # Contains a unique token, which identifies the movement.
    reason: str


@dataclass(frozen=True)
class Stock:
    on_hand: int
    reserved: int
    version: int


class Refused(Exception):
    """The adjustment is invalid. A retry would fail, too."""


class Conflict(Exception):
    """The row has changed since it was read, or the attempt was too slow."""


class OutcomeUnknown(Exception):
    """The commit has no response. If it succeeded, the movement has this version."""

    def __init__(self, version):
        self.version = version


class GaveUp(Exception):
    """The adjustment was not applied, or its result is unknown."""

    def __init__(self, adjustment, doubt, cause):
        self.in_doubt = doubt is not None
        what = f"may be applied, as version {doubt}" if self.in_doubt else "is not applied"
        super().__init__(f"the adjustment {what}: {adjustment.reason}: {cause}".strip())


class Ledger:
    def __init__(self, dsn, mode):
        self.dsn = dsn
        self.attempt = self.attempt_optimistic if mode == "optimistic" else self.attempt_pessimistic
        self.retries = 0
        self.deadline = 0.0
        # The written version, once only the commit is missing.
        self.committing = None
        # The version of an earlier commit without a response.
        self.doubt = None
        self.conn = None

    def connect(self):
        # With autocommit, only an explicit block opens a transaction.
        self.conn = psycopg.connect(
            self.dsn, autocommit=True, connect_timeout=CONNECT_TIMEOUT_S, row_factory=class_row(Stock)
        )
        # Behind PgBouncer the next transaction can have another server connection, which lacks the prepared statements.
        self.conn.prepare_threshold = None
        # Under READ COMMITTED each statement sees all transactions that were committed before it began.
        self.conn.isolation_level = psycopg.IsolationLevel.READ_COMMITTED

    def adjust(self, adjustment, deadline_s):
        """Applies the adjustment exactly once. After GaveUp the ledger must not be used again.

        A thread does the work, because no timeout of the database ends a call on a silent network.
        """
        self.deadline = time.monotonic() + deadline_s
        self.committing = self.doubt = None
        result = futures.Future()

        def work():
            try:
                result.set_result(self.retry(adjustment))
            except Exception as error:
                result.set_exception(error)

        threading.Thread(target=work, daemon=True).start()
        try:
            result.result(timeout=deadline_s + GRACE_S)
        except futures.TimeoutError:
            raise GaveUp(adjustment, self.committing or self.doubt, "deadline passed without a response") from None

    def retry(self, adjustment):
        if self.conn is None:
            self.connect()
        for attempt in itertools.count():
            try:
                if self.conn.closed:
                    self.connect()
                if self.doubt is not None and self.is_recorded(adjustment, self.doubt):
                    return
                self.doubt = None
                self.attempt(adjustment)
                return
            except OutcomeUnknown as unknown:
                self.doubt, cause = unknown.version, unknown.__cause__
            except Conflict as conflict:
                cause = conflict
            except psycopg.errors.CheckViolation as error:
                raise Refused(error.diag.message_primary) from error
            except psycopg.Error as error:
                cause = error
                if not (self.conn.closed or error.sqlstate in TRANSIENT):
                    raise GaveUp(adjustment, self.doubt, cause) from error
            if self.left_s() <= 0:
                raise GaveUp(adjustment, self.doubt, f"deadline passed after: {cause}") from cause
            self.retries += 1
            time.sleep(min(pause_s(attempt), self.left_s()))

    def attempt_optimistic(self, adjustment):
        row = self.read(READ, adjustment)
        # The decision may take a long time here, because there is no open transaction.
        check(row, adjustment)
        with self.transaction():
            self.write(row, adjustment)

    def attempt_pessimistic(self, adjustment):
        with self.transaction():
            row = self.read(LOCK, adjustment)
            # Other writers wait from here to the commit: no network call, no user code.
            check(row, adjustment)
            self.write(row, adjustment)

    @contextmanager
    def transaction(self):
        self.committing = None
        try:
            with self.conn.transaction():
                # The timeout is for UPDATE and FOR UPDATE. 0 would disable it.
                limit_ms = max(1, min(LOCK_TIMEOUT_MS, int(self.left_s() * 1000)))
                self.conn.execute(f"SET LOCAL lock_timeout = {limit_ms}")
                yield
        except psycopg.Error as error:
            # A connection that is lost before the commit causes a rollback. After it, the result is unknown.
            if self.committing is not None and error.sqlstate not in TRANSIENT:
                raise OutcomeUnknown(self.committing) from error
            raise

    def read(self, statement, adjustment):
        return self.conn.execute(statement, [adjustment.sku]).fetchone()

    def write(self, row, adjustment):
        """Changes the row and adds the movement, as the last step of a transaction."""
        values = {**asdict(adjustment), "version": row.version}
        if self.conn.execute(UPDATE, values).rowcount == 0:
            raise Conflict(f"version {row.version} has been replaced")
        self.conn.execute(RECORD, values)
        self.conn.execute(ANNOUNCE, values)
        # Only the commit can fail now.
        self.committing = row.version + 1
        # After the deadline the caller may already have reported that nothing was changed.
        if self.left_s() <= 0:
            self.committing = None
            raise Conflict("no time is left for the commit")

    def is_recorded(self, adjustment, version):
        """Whether a commit with an unknown result succeeded.

        The unknown transaction holds the row lock until it ends. The lookup needs the lock, because a SELECT without it
        could run before the commit.
        """
        with self.transaction():
            self.read(LOCK, adjustment)
            cursor = self.conn.cursor(row_factory=tuple_row)
            found = cursor.execute(FIND, [adjustment.sku, version]).fetchone()
        return found == (adjustment.reason,)

    def left_s(self):
        return max(0.0, self.deadline - time.monotonic())


def check(row, adjustment):
    if row is None:
        raise Refused(f"the SKU {adjustment.sku} does not exist")
    on_hand = row.on_hand + adjustment.delta
    # After backorders, even a delivery can leave fewer units than are reserved.
    if adjustment.delta < 0 and on_hand < row.reserved:
        raise Refused(
            f"{adjustment.delta:+} would leave {on_hand} of {adjustment.sku} on hand, and {row.reserved} are reserved"
        )


def pause_s(attempt):
    """Exponential backoff with full jitter, so that conflicting writers do not collide again."""
    return random.uniform(0, min(LONGEST_PAUSE_S, FIRST_PAUSE_S * 2 ** min(attempt, 16)))


def arguments():
    parser = argparse.ArgumentParser(description="Adjusts the stock of one SKU.")
    parser.add_argument("--dsn", required=True)
    parser.add_argument("--sku", required=True)
    parser.add_argument("--delta", type=int, required=True)
    parser.add_argument("--times", type=int, required=True)
    parser.add_argument("--mode", choices=["optimistic", "pessimistic"], default="optimistic")
    parser.add_argument("--deadline-ms", type=int, default=5000, help="for each adjustment")
    parser.add_argument("--reason", default="adjusted by example")
    given = parser.parse_args()
    if given.delta == 0 or given.times < 1 or given.deadline_ms < 1:
        parser.error("--delta must not be 0, --times and --deadline-ms must be positive")
    # The limit of the database is 200 characters, including the token.
    if len(given.reason) > 150:
        parser.error("--reason takes at most 150 characters")
    return given


def main():
    given = arguments()
    applied, ledger = 0, Ledger(given.dsn, given.mode)
    try:
        for _ in range(given.times):
            adjustment = Adjustment(given.sku, given.delta, f"{given.reason} [{uuid.uuid4()}]")
            ledger.adjust(adjustment, given.deadline_ms / 1000)
            applied += 1
        status = 0
    except Refused as refused:
        print(f"refused: {refused}", file=sys.stderr)
        status = 1
    except (GaveUp, psycopg.Error) as failure:
        print(f"failed: {failure}", file=sys.stderr)
        status = 4 if isinstance(failure, GaveUp) and failure.in_doubt else 3
    counts = {"applied": applied, "retries": ledger.retries}
    print(json.dumps(counts, separators=(",", ":")))
    return status


if __name__ == "__main__":
    sys.exit(main())
