# Generated from docs/openapi.json by `cargo xtask openapi`. Do not edit.

from __future__ import annotations

from typing import Any, Literal, NotRequired, TypeAlias, TypedDict


class AcceptedImage(TypedDict):
    """
    Accepted images.
    """

    image_id: str
    """
    Id of the first image.
    """
    job_id: str
    """
    Id of the job that creates its renditions.
    """
    image_ids: list[str]
    """
    Ids of all images, in the order of the form. Each job has the id of its image.
    """


ActionKind: TypeAlias = Literal["edit", "import", "bulk", "undo"]
"""
The kinds of actions.
"""


class ActionProgress(TypedDict):
    """
    The progress of a bulk change or an undo, in products.
    """

    total: int
    """
    All products.
    """
    done: int
    """
    Those that were changed, were skipped, or needed no change.
    """
    skipped: int
    """
    Those that were skipped, as a whole or in some fields.
    """
    finished: bool
    """
    Whether the action has ended, also if it was canceled.
    """
    canceled_by: NotRequired[str]
    """
    Name of the person or API key that has canceled it, or `Stanchion`.
    """
    cancel_reason: NotRequired[str]
    """
    If the server has canceled it because its author has lost access, a sentence that says how.
    """


class ActionWarning(TypedDict):
    """
    All warnings of one kind.
    """

    kind: str
    """
    `zero_price`, `removed_sale`, `raised_price` for a sale that makes shoppers pay more at
    once, or `price_jump` for a price that more than doubles or falls by more than half. An undo
    has two other kinds. A `kept_sale` is newer than the price that is undone, or less than half
    of the restored one. `cleared_stock` is for a quantity that becomes 0, because tracking is
    turned on after units were shipped without it.
    """
    message: str
    """
    Explanation, as a sentence.
    """
    count: int
    """
    Number of variants.
    """
    example: str
    """
    One of them.
    """


class Activity(TypedDict):
    """
    A service's activity during a four-second interval.
    """

    at: str
    """
    End of the interval.
    """
    requests_per_second: float
    """
    Requests, including the failed and the shed ones.
    """
    errors_per_second: float
    """
    Requests that failed because of an error in the service.
    """
    shed_per_second: float
    """
    Requests that load shedding or a mitigation rejected.
    """
    p95_ms: NotRequired[float | None]
    """
    95th percentile latency of the slowest route, accurate to within 19%; `null` if there were
    no requests. A percentile over all requests would hide a slow route among the cached reads.
    """
    cache_hit_ratio: NotRequired[float | None]
    """
    Share of single-product reads that were not cache misses, from 0 to 1; `null` if there were
    no reads.
    """
    queue_depth: NotRequired[float | None]
    """
    Number of waiting jobs in all queues; `null` if it was not measured.
    """
    cpu_used_ratio: NotRequired[float | None]
    """
    Share of its CPU cores that the busiest server has used, from 0 to 1; `null` if it was not
    measured. It is 0 outside Linux.
    """
    memory_bytes: NotRequired[float | None]
    """
    Resident memory of the largest server in bytes; `null` if it was not measured.
    """
    statement_ms: NotRequired[float | None]
    """
    Mean duration of the slowest SQL statement; `null` if none has run. A mean over all
    statements would hide it.
    """


class AdjustmentInput(TypedDict):
    """
    A change of the quantity on hand.
    """

    delta: int
    """
    Units to add, or to remove if negative; not 0.
    """
    location: NotRequired[str | None]
    """
    Code of the location; the default is `default`.
    """
    reason: NotRequired[str | None]
    """
    Human-readable reason for the change.
    """
    occurred_at: NotRequired[str | None]
    """
    Time at which the units arrived or left; by default now. It must not be in the future. A
    location that was counted at or after this time keeps its `on_hand`, because the count has
    already seen the change.
    """


class AlertInput(TypedDict):
    """
    An alert.
    """

    status: str
    """
    `firing` or `resolved`. Only firing alerts are investigated.
    """
    labels: dict[str, str]
    """
    Labels. The service is taken from `service_name`, `service` or `job`, and defaults to this
    server's service.
    """
    startsAt: str
    """
    Time at which the alert began to fire.
    """


class AlertNotification(TypedDict):
    """
    An Alertmanager notification in format version 4. Other fields are ignored.
    """

    alerts: list[AlertInput]
    """
    Alerts of one group.
    """


AlertOutcome: TypeAlias = Literal[
    "opened",
    "duplicate",
    "no-finding",
    "unknown-service",
    "no-baseline",
    "too-many-incidents",
]
"""
Result of an alert.
"""


class AlertResult(TypedDict):
    """
    Result for the newest alert of a service.
    """

    service: NotRequired[str | None]
    """
    Service; `null` if the alert names none.
    """
    outcome: AlertOutcome
    """
    Outcome.
    """
    incident: NotRequired[str | None]
    """
    Incident that covers the alert; `null` if there is none.
    """


class AlertResults(TypedDict):
    """
    Results of a notification.
    """

    items: list[AlertResult]
    """
    One result for each of up to 16 services with firing alerts.
    """
    skipped: int
    """
    Number of further services, which were not investigated.
    """


class Allocation(TypedDict):
    """
    The units of a line at one location.
    """

    location: str
    """
    Code of the location.
    """
    quantity: int
    """
    Number of units, including shipped ones.
    """
    fulfilled: int
    """
    Number of units that were shipped from here.
    """


Attributes: TypeAlias = dict[str, Any]
"""
Properties of a product or a variant, sorted by name. A value is a string, a number, a boolean,
or an array of up to 64 of these.
"""


class AuditEntry(TypedDict):
    """
    A change of access or of the system's protection, a sign-in, or a count of refused requests.
    """

    id: str
    """
    Id of the entry. As `cursor`, it continues the list after this entry.
    """
    occurred_at: str
    """
    Time of the change.
    """
    action: str
    """
    What has happened. Later releases can add actions.
    """
    actor: str
    """
    Who has done it: `person:ID`, `key:ID`, `token:SUBJECT`, `command-line`, `investigator` or
    `server`.
    """
    actor_name: NotRequired[str | None]
    """
    The actor's name at that time.
    """
    address: NotRequired[str | None]
    """
    The actor's IP address.
    """
    target: NotRequired[str | None]
    """
    What was changed, such as `person:ID` or `webhook:NAME`.
    """
    target_name: NotRequired[str | None]
    """
    The target's name at that time.
    """
    details: dict[str, Any]
    """
    Further facts, which depend on the action.
    """


class AuditEntryPage(TypedDict):
    """
    Page of the audit log.
    """

    items: list[AuditEntry]
    """
    The entries.
    """
    next_cursor: NotRequired[str | None]
    """
    `cursor` for the next page; `null` on the last page.
    """


Availability: TypeAlias = Literal["sold_out", "backorder", "low", "in_stock"]
"""
Stock level of a SKU as shoppers see it, without counts. The safety stock does not count as
available. The values are ordered from worst to best.
"""


class BestSeller(TypedDict):
    """
    The sales of a product, with all its variants.
    """

    product_id: str
    """
    Id of the product.
    """
    name: str
    """
    Name of the product.
    """
    sold: int
    """
    Units that were sold. Those in a bundle count only for the bundle.
    """
    returned: int
    """
    Units that were returned.
    """


BulkOperationType: TypeAlias = Literal[
    "set_price",
    "add_to_price",
    "scale_price",
    "start_sale",
    "end_sale",
    "set_enabled",
    "set_status",
    "add_category",
    "set_main_category",
    "delete",
    "undo",
]
"""
The types of bulk operations.
"""


class BurnRate(TypedDict):
    """
    Speed at which the error budget is used. At a rate of 1 it lasts exactly 30 days.
    """

    service: str
    """
    Service.
    """
    window_minutes: int
    """
    Length of the long window. The short window is one twelfth of it.
    """
    long_rate: float
    """
    Rate in the long window, or since the start of the server.
    """
    short_rate: float
    """
    Rate in the short window.
    """
    threshold: float
    """
    Threshold of the alert.
    """
    alerting: bool
    """
    Whether both rates exceed the threshold.
    """


CatalogChangeKind: TypeAlias = Literal["created", "updated", "deleted", "restored"]
"""
The kinds of changes in the history.
"""


class CategoryLink(TypedDict):
    """
    The fields needed to link to a category.
    """

    key: str
    """
    Key of the category.
    """
    name: str
    """
    Name for menus and headings.
    """
    slug: str
    """
    Name for URLs.
    """


CategoryRuleAll: TypeAlias = list[str]


CategoryRuleAny: TypeAlias = list[str]


CategoryRuleNone: TypeAlias = list[str]


CauseKind: TypeAlias = Literal[
    "queueing",
    "traffic-drop",
    "stalled-consumer",
    "client-errors",
    "errors",
    "slowdown",
    "failed-calls",
    "related-change",
    "repeated-calls",
    "slow-dependency",
    "pool-exhaustion",
    "slow-statement",
    "queue-backlog",
    "lock-pile-up",
    "cold-cache",
    "network-delay",
    "io-saturation",
    "cpu-load",
    "garbage-collection",
    "memory-pressure",
    "log-storm",
    "poison-jobs",
    "traffic-surge",
    "expensive-feature",
    "greedy-client",
    "hot-sku",
    "database-down",
]
"""
Kind of a finding. Those from `traffic-drop` to `repeated-calls` only say what was observed. The
others name a measured cause.
"""


ChangeKind: TypeAlias = Literal["created", "updated", "deleted"]
"""
Kind of a change.
"""


class ChangeSubject(TypedDict):
    """
    The product or category that a change concerns.
    """

    kind: CatalogChangeKind
    """
    The kind of the change.
    """
    product_id: NotRequired[str]
    """
    Id of the product.
    """
    category: NotRequired[str]
    """
    Key of the category.
    """
    name: str
    """
    Its name at that time.
    """


class Check(TypedDict):
    """
    One of several checks.
    """

    limit: str
    """
    Name of the limit.
    """
    key: str
    """
    Key of the bucket, for example a customer number.
    """
    cost: NotRequired[int | None]
    """
    Number of tokens; default 1. 0 reads the bucket without taking a token.
    """
    plan: NotRequired[str | None]
    """
    One of a quota's `plans`, whose allowance applies instead of its `burst`. An override of the
    bucket key still wins.
    """
    postpaid: NotRequired[bool]
    """
    Whether the cost has already been incurred. If so, the tokens are always taken, even if the
    bucket goes below zero, and the call is allowed if the bucket had a token before.
    """
    receipt: NotRequired[bool]
    """
    Whether to add a `receipt` to the decision, with which you can give the tokens back within a
    minute. Requires a durable limit or a quota, and cannot be combined with `postpaid`.
    """


class CheckInput(TypedDict):
    """
    One check, or several in `checks`.
    """

    limit: NotRequired[str | None]
    """
    Name of the limit. Requires `key`, and cannot be combined with `checks`.
    """
    key: NotRequired[str | None]
    """
    Key of the bucket, for example a customer number.
    """
    cost: NotRequired[int | None]
    """
    Number of tokens; default 1. 0 reads the bucket without taking a token.
    """
    plan: NotRequired[str | None]
    """
    One of a quota's `plans`, whose allowance applies instead of its `burst`. An override of the
    bucket key still wins.
    """
    postpaid: NotRequired[bool]
    """
    Whether the cost has already been incurred. If so, the tokens are always taken, even if the
    bucket goes below zero, and the call is allowed if the bucket had a token before.
    """
    receipt: NotRequired[bool]
    """
    Whether to add a `receipt` to the decision, with which you can give the tokens back within a
    minute. Requires a durable limit or a quota, and cannot be combined with `postpaid`.
    """
    checks: NotRequired[list[Check] | None]
    """
    Several checks. All take their tokens or none does.
    """


ClaimInputKinds: TypeAlias = list[str]


class ClaimedJob(TypedDict):
    """
    Claimed job.
    """

    id: str
    """
    Id of the job. It is the same for all attempts, so it can be used as an idempotency key for
    other services.
    """
    attempt: int
    """
    Number of the attempt. Requests for this job require `attempt` and `lease`.
    """
    lease: str
    """
    Id of the lease.
    """
    kind: str
    """
    Kind of the job.
    """
    queue: str
    priority: int
    """
    Priority from 0 (highest) to 9.
    """
    args: Any
    """
    Arguments of the job.
    """
    failures: int
    """
    Number of failed attempts.
    """
    max_attempts: int
    """
    Maximum number of failed attempts.
    """
    timeout_seconds: float
    """
    Maximum duration of the attempt. A later heartbeat ends the attempt as a timeout, unless it
    keeps a concurrency key.
    """
    can_keep_key: NotRequired[bool]
    """
    `true` if the job has a concurrency key, which heartbeats can keep beyond the timeout with
    `keep_key`. Otherwise it is absent.
    """
    lease_seconds: float
    """
    Duration of the lease. Send a heartbeat well before it expires.
    """
    traceparent: NotRequired[str | None]
    """
    W3C trace context of the request that enqueued the job.
    """
    created_at: str
    run_at: str
    """
    Time at which the job became available.
    """
    claimed_at: str


class Claims(TypedDict):
    """
    Claimed jobs.
    """

    jobs: list[ClaimedJob]
    """
    Empty if no job was available.
    """


ClassLoad = TypedDict(
    "ClassLoad",
    {
        "class": str,
        "rejected": int,
        "limit": NotRequired[int | None],
        "running": int,
        "waiting": int,
    },
)


class CompleteInput(TypedDict):
    """
    Proof that the worker has the lease of a job, and the result.
    """

    attempt: int
    """
    `attempt` of the claimed job.
    """
    lease: str
    """
    `lease` of the claimed job.
    """
    result: NotRequired[Any]
    """
    Result for the producer: any JSON value of at most 64 KiB.
    """
    result_dropped: NotRequired[str | None]
    """
    Reason why the job's result cannot be reported, such as its size. The job shows it as its
    `message`. Cannot be combined with `result`.
    """


class Completion(TypedDict):
    """
    Job to complete, with the proof that the worker has its lease.
    """

    id: str
    """
    `id` of the claimed job.
    """
    attempt: int
    """
    `attempt` of the claimed job.
    """
    lease: str
    """
    `lease` of the claimed job.
    """
    result: NotRequired[Any]
    """
    Result for the producer: any JSON value of at most 64 KiB.
    """
    result_dropped: NotRequired[str | None]
    """
    Reason why the job's result cannot be reported, such as its size. The job shows it as its
    `message`. Cannot be combined with `result`.
    """


class Component(TypedDict):
    """
    A variant in a bundle.
    """

    sku: str
    """
    SKU of the variant.
    """
    quantity: int
    """
    Number of its units in one bundle, 1 to 10^9.
    """


class Concurrency(TypedDict):
    """
    Concurrency key of a job.
    """

    key: str
    max: int
    """
    Number of jobs with this key that may run at once in the queue.
    """


class ConcurrencyInput(TypedDict):
    """
    Limit for the jobs with one key that run at the same time in a queue, across all workers.

    Jobs get a slot in the order in which they become due, and keep it until they are completed,
    dead or cancelled.
    """

    key: str
    """
    Key of at most 255 bytes, without control characters. It applies to all kinds of jobs in the
    queue.
    """
    max: NotRequired[int | None]
    """
    Number of jobs with this key that may run at once; default 1. If the jobs of a key disagree,
    the oldest one counts.
    """


ConfidenceLevel: TypeAlias = Literal["high", "medium", "low"]
"""
How direct the evidence for a finding is.
"""


ConnectionState: TypeAlias = Literal["unknown", "connected", "failing"]
"""
State of a connection.
"""


Correction = TypedDict(
    "Correction",
    {
        "from": str,
        "to": str,
    },
)


class CountReason1(TypedDict):
    """
    The line is not a valid count. Contains the reason.
    """

    invalid: str
    """
    The line is not a valid count. Contains the reason.
    """


class CountSummary(TypedDict):
    """
    Line counts by result.
    """

    updated: int
    """
    Lines that changed the stock.
    """
    unchanged: int
    """
    Lines whose count already matched the stock.
    """
    superseded: int
    """
    Lines that are not newer than the last count at their location.
    """
    failed: int
    """
    Rejected lines.
    """


CountWarning: TypeAlias = Literal["negative", "superseded"]
"""
Remark on a line that is not rejected.
"""


class CurrentKey(TypedDict):
    """
    The credentials of the request.
    """

    id: NotRequired[str | None]
    """
    Id of the API key; `null` for a person or a token.
    """
    name: str
    """
    Name of the API key or the person, or subject of the token.
    """
    scopes: list[str]
    """
    Scopes, including implied ones: `catalog:write` implies `catalog:read`.
    """
    queues: NotRequired[list[str] | None]
    """
    Queues to which the key is limited; `null` for all queues.
    """
    limits: NotRequired[list[str] | None]
    """
    Rate limits to which the key is restricted; `null` for all limits.
    """


class DailySales(TypedDict):
    """
    The sales of one day.
    """

    date: str
    """
    The day, in the shop's time zone.
    """
    sold: int
    """
    Units that were confirmed on this day, without those that have been canceled since. A bundle
    is one unit.
    """
    returned: int
    """
    Units whose return was recorded on this day, whether or not they were restocked.
    """


class DeliveryAttempt(TypedDict):
    """
    A request to a webhook.
    """

    time: str
    """
    Start of the request.
    """
    event_id: str
    """
    Id of the event.
    """
    event_type: str
    """
    Type of the event.
    """
    subject: str
    """
    Subject of the event.
    """
    status: NotRequired[int | None]
    """
    HTTP status; `null` if there was no response.
    """
    duration_ms: int
    """
    Time until the end of the response, or until the error.
    """
    error: NotRequired[str | None]
    """
    Reason why there was no response.
    """
    response: NotRequired[str | None]
    """
    The first 500 characters of the response. Always `null` for a webhook from the
    configuration, or with custom headers.
    """


class DeliveryAttemptList(TypedDict):
    """
    Recent requests to a webhook.
    """

    items: list[DeliveryAttempt]
    """
    The last 50 successes and the last 50 failures, the newest first.
    """


class DeniedKey(TypedDict):
    """
    A bucket key that a limit has denied.
    """

    key: str
    """
    Key of the bucket.
    """
    denials: int
    """
    Number of denials. It is never too high.
    """


class DeniedKeyList(TypedDict):
    """
    Denials of one server in the last 30 to 60 minutes.
    """

    items: list[DeniedKey]
    """
    Up to 20 bucket keys, those with the most denials first.
    """
    total: int
    """
    Number of denials of all bucket keys.
    """
    max_error: int
    """
    Number by which `denials` can be too low. It is 0 unless more than 128 bucket keys were
    denied.
    """


class DependencyState(TypedDict):
    """
    State of a service that the server uses.
    """

    name: str
    """
    Name, as in the metric `stanchion_dependency_up`.
    """
    healthy: bool
    """
    Whether the last check reached it.
    """
    detail: str
    """
    Error of the last check; empty if it is healthy.
    """


DrillFault: TypeAlias = Literal[
    "slow-statement",
    "lock-pile-up",
    "hot-sku",
    "queue-backlog",
    "greedy-client",
    "no-fault",
]
"""
Fault of a drill.
"""


class DrillInput(TypedDict):
    """
    Change of the drill.
    """

    fault: DrillFault
    """
    Fault that replaces the current one.
    """


class EarlierLine(TypedDict):
    """
    An earlier line of an import.
    """

    first_line: int
    """
    Line number, from 1.
    """


class Enqueued(TypedDict):
    """
    Result of an enqueue.
    """

    id: str
    """
    Id of the new job, or of the job that has the unique key.
    """
    duplicate: bool
    """
    Whether another job already has the unique key. If so, nothing was enqueued.
    """


class EventReplayInput(TypedDict):
    """
    Start of a replay.
    """

    since: str
    """
    Time of the first change to send again. It must be within `feed.retention_seconds`.
    """


EventType: TypeAlias = Literal[
    "product.created",
    "product.updated",
    "product.deleted",
    "category.created",
    "category.updated",
    "category.deleted",
    "market.updated",
    "locale.updated",
    "stock.available",
    "stock.low",
    "stock.backorder",
    "stock.out",
    "stock.short",
    "quantity.changed",
    "image.ready",
    "image.failed",
    "image.deleted",
    "reservation.expired",
    "order.confirmed",
    "order.fulfilled",
    "order.canceled",
    "order.returned",
    "order.updated",
    "job.dead",
    "job.completed",
    "job.cancelled",
    "incident.opened",
    "incident.mitigation_started",
    "incident.mitigation_ended",
    "incident.resolved",
    "feed.gap",
]


class Evidence(TypedDict):
    """
    An observation.
    """

    text: str
    """
    Values before and after the onset.
    """
    query: str
    """
    PromQL, TraceQL or LogQL query that shows the values.
    """
    is_change: bool
    """
    Whether the value has changed significantly. Otherwise it is shown to rule out a cause.
    """


ExemplarKind: TypeAlias = Literal["slow", "failed", "delayed"]
"""
Symptom that an example trace shows.
"""


class ExemplarSpan(TypedDict):
    """
    A bar of the trace waterfall.
    """

    name: str
    """
    Service and operation.
    """
    depth: int
    """
    Number of ancestors.
    """
    start_ms: float
    """
    Offset from the start of the request.
    """
    duration_ms: float
    """
    Duration.
    """
    error: NotRequired[str | None]
    """
    Message or status of a span with an error, without secrets; otherwise `null`.
    """


class ExpiryInput(TypedDict):
    """
    An empty object.
    """


class FacetValue(TypedDict):
    """
    A value of a facet.
    """

    value: str
    """
    Value for the parameter `attribute` or `category`. Of several spellings such as `L` and `l`,
    it is the most common one.
    """
    label: NotRequired[str]
    """
    Translation of the value or of a category's name, if the requested `locale` has one.
    """
    name: NotRequired[str | None]
    """
    Name of a category, whose key is `value`.
    """
    slug: NotRequired[str | None]
    """
    Slug of a category.
    """
    in_menu: NotRequired[bool | None]
    """
    Whether a category belongs in a storefront's menu.
    """
    selected: NotRequired[bool]
    """
    Whether the request filters by this value, in any spelling; missing if it does not.
    """
    count: int
    """
    The `total` that the search would return if only this value were selected in its facet.
    """


class FailedEvent(TypedDict):
    """
    An event that was set aside because it kept failing while others were delivered.
    """

    event_id: str
    """
    Id of the event.
    """
    event_type: str
    """
    Type of the event.
    """
    subject: str
    """
    Subject of the event.
    """
    error: str
    """
    Result of the last attempt.
    """
    failed_at: str
    """
    Time at which it was set aside.
    """
    retry_at: NotRequired[str | None]
    """
    Time of the next attempt; `null` if the automatic retries have ended. Resume the webhook to
    send it again.
    """


class FailedEventPage(TypedDict):
    """
    Page of failed events.
    """

    items: list[FailedEvent]
    """
    Events, sorted by id as text.
    """
    next_cursor: NotRequired[str | None]
    """
    `cursor` for the next page; `null` on the last page.
    """


class FailureGroup(TypedDict):
    """
    Failures that start in the same service with the same message.
    """

    service: str
    """
    Service whose span has failed first.
    """
    operation: str
    """
    Name of one such span.
    """
    message: str
    """
    One of the messages, without secrets and at most 200 bytes long; empty if the telemetry has
    none.
    """
    before: int
    """
    Number of requests with this failure in the baseline.
    """
    after: int
    """
    Number of requests with this failure since the onset.
    """
    is_new: bool
    """
    Whether its share of the requests has more than doubled.
    """


FailureReason: TypeAlias = Literal[
    "error",
    "permanent",
    "arguments",
    "panic",
    "timeout",
    "out_of_memory",
    "crash",
    "snoozed",
    "given_back",
    "unknown_kind",
]
"""
Reason why an attempt failed.
"""


Fallback: TypeAlias = Literal["deny", "allow", "share"]
"""
How a limit decides while its buckets are unavailable.
"""


class FieldChange(TypedDict):
    """
    A field that an import would change. A value of more than 160 characters is shortened to the
    text around its first difference.
    """

    field: str
    """
    A field of the product or the variant, `sale/price`, `sale/starts_at`, `sale/ends_at`,
    `options/NAME`, `attributes/NAME`, `private_attributes/NAME`, `quantity`,
    `quantity/LOCATION`, or `confirmed` for the units in unshipped orders. The variant's own
    description and attributes have the prefix `variant/`, and its fields in a market
    `markets/KEY/`. A variant whose new `sku` is `null` would be removed. Translated texts and
    their `outdated` have the prefix `translations/TAG/`.
    """
    old: Any
    """
    Current value; `null` if there is none. `regular_price`, `sale/price` and `cost` are objects
    with `amount`, `decimal` and `currency`.
    """
    new: Any
    """
    Value after the import; `null` if there is none.
    """


class FieldDiff(TypedDict):
    """
    A field with its values before and after a change.
    """

    field: str
    """
    Name of the field, `attributes.NAME`, `private_attributes.NAME`, `markets.KEY.FIELD`,
    `translations.TAG.FIELD`, `images`, or `variant` for an added or removed variant. A
    translation's value has its `text`, a description's `html`, and a hash of the `original`.
    """
    variant_id: NotRequired[str]
    """
    Id of the variant that has the field.
    """
    sku: NotRequired[str]
    """
    That variant's SKU.
    """
    before: Any
    """
    The old value; `null` if there was none.
    """
    after: Any
    """
    The new value; `null` if there is none.
    """


class FieldError(TypedDict):
    """
    An invalid field.
    """

    pointer: str
    """
    JSON Pointer (RFC 6901) of the field.
    """
    message: str
    """
    Error message.
    """


class FieldProblem(TypedDict):
    """
    Error in one field of the body.
    """

    pointer: str
    """
    JSON Pointer (RFC 6901) to the field.
    """
    message: str
    """
    Cause of the error.
    """


class FirstOwnerInput(TypedDict):
    """
    The first owner, and the link that allows creating them.
    """

    token: str
    """
    The link's token.
    """
    name: str
    """
    Name, without control characters.
    """
    email: str
    """
    Email address with which the owner signs in.
    """
    new_password: str
    """
    The owner's password.
    """


class FormerSku(TypedDict):
    """
    An earlier SKU of a variant, under which its history continues.
    """

    sku: str
    """
    The SKU.
    """
    cursor: str
    """
    Value of `cursor` for the movements of that SKU, which skips those of any variant that has
    taken it since.
    """


GuardAction: TypeAlias = Literal["start_mitigation", "end_mitigation", "set_switch"]
"""
Kind of a change.
"""


class GuardChange(TypedDict):
    """
    A change of a mitigation or a switch.
    """

    name: NotRequired[str | None]
    """
    Name of the mitigation.
    """
    action: GuardAction
    switch: NotRequired[str | None]
    """
    Name of the switch.
    """
    enabled: NotRequired[bool | None]
    """
    Value of the switch.
    """
    scope: NotRequired[str | None]
    """
    Requests that are limited.
    """
    requests_per_second: NotRequired[int | None]
    """
    Limit on each server.
    """
    ttl_seconds: NotRequired[int | None]
    """
    Time to live of the mitigation.
    """
    reason: NotRequired[str | None]
    author: str
    """
    Name given by the caller; otherwise the same as `credential`.
    """
    credential: str
    """
    Id of the API key, or subject of the token.
    """
    server: str
    """
    Server that received the change.
    """
    at: str
    """
    Time of the change.
    """


class GuardChangePage(TypedDict):
    """
    A page of the audit trail.
    """

    items: list[GuardChange]
    """
    Changes, newest first.
    """
    next_cursor: NotRequired[str | None]
    """
    `cursor` for the next page; `null` on the last page.
    """


class GuardResult(TypedDict):
    """
    Result of a change of a mitigation or a switch.
    """

    server: str
    """
    Server that responds.
    """
    affected_requests: NotRequired[int | None]
    """
    When starting a mitigation: the number of requests to this server in the last 60 seconds
    that it would have affected.
    """
    stored: bool
    """
    Whether the change is stored in the database, including its synchronous standby. If not,
    send it to each server yourself. This server stores it once the database is available.
    """
    confirmed_by: list[str]
    """
    Servers on which the change is in effect. Empty for a dry run.
    """
    unconfirmed: list[str]
    """
    Servers that did not confirm the change within two seconds. They cannot be determined while
    the database is unavailable.
    """


class HeartbeatResult(TypedDict):
    """
    Response to a heartbeat.
    """

    cancel_requested: bool
    """
    Whether the job is to be cancelled. If so, stop it and send `fail` with the reason
    `given_back`.
    """


class HeldLine(TypedDict):
    """
    A line of a reservation, or a component of such a line.
    """

    sku: str
    """
    The SKU. If the product gets a new SKU after the reservation is confirmed, this shows the
    new one.
    """
    ordered_as: NotRequired[str]
    """
    The SKU with which the line was confirmed, as in the order's `totals`. It is present only if
    `sku` has changed or is shared with another line. Send it with `sku` to name this line.
    """
    quantity: int
    """
    Number of units, including shipped ones. For a component, this is the total for all bundles
    in its line.
    """
    counted: bool
    """
    Whether the line reserves stock. It is `false` for an untracked SKU, unless tracking is
    turned on and the line is paid for. For a bundle, it is `true` if any component reserves
    stock.
    """
    backordered: int
    """
    Number of units that are promised but have no location yet, because they were not in stock.
    For a bundle, it is the number of bundles that lack a component.
    """
    fulfilled: int
    """
    Number of shipped units.
    """
    returned: int
    """
    Number of shipped units that came back.
    """
    allocations: list[Allocation]
    """
    The locations of the units that are not backordered; empty for an uncounted line and for a
    bundle.
    """
    components: NotRequired[list[HeldLine]]
    """
    The contents of a bundle when the line was added or last increased, sorted by SKU.
    """


ImageFile: TypeAlias = bytes
"""
Binary content of an image.
"""


class ImageForm(TypedDict):
    """
    Form with images.
    """

    file: list[ImageFile]
    """
    One part for each image. Any other field is rejected.
    """


class ImagePatch(TypedDict):
    """
    Fields of an image that clients set. Missing fields keep their values.
    """

    alt: NotRequired[str | None]
    """
    Alternative text, at most 1,000 characters; `null` removes it.
    """
    position: NotRequired[int | None]
    """
    Position, 0 to 1,000,000. If another image has it, the images between the old and the new
    position move by one.
    """


ImageState: TypeAlias = Literal["pending", "ready", "failed"]
"""
State of the renditions of an image.
"""


class ImportMissingItem(TypedDict):
    """
    A product or a variant that a complete file lacks.
    """

    slug: str
    """
    The product's slug.
    """
    sku: NotRequired[str | None]
    """
    The variant's SKU, unless the whole product is missing.
    """


class ImportReason1(TypedDict):
    """
    The line is not a JSON object. Contains the reason.
    """

    not_a_product: str
    """
    The line is not a JSON object. Contains the reason.
    """


class ImportReason2(TypedDict):
    """
    The product has invalid fields.
    """

    invalid: list[FieldError]
    """
    The product has invalid fields.
    """


class ImportReason3(TypedDict):
    """
    An earlier line has the same SKU.
    """

    duplicate_sku: EarlierLine
    """
    An earlier line has the same SKU.
    """


ImportReason: TypeAlias = (
    Literal["too_long"] | Literal["not_utf8"] | ImportReason1 | ImportReason2 | ImportReason3 | Literal["too_many_skus"]
)
"""
Reason why a line is rejected.
"""


class ImportedImages(TypedDict):
    """
    Image counts by state at the time of an import.
    """

    present: int
    """
    Images in the file that their products already have.
    """
    waiting: int
    """
    Images in the file that a job will download.
    """
    failed: int
    """
    Images in the file whose last download failed or was cancelled. The import retries them.
    """
    removed: int
    """
    Images from earlier imports that a job now removes, and images in the file that a client has
    deleted.
    """
    kept: int
    """
    Images from earlier imports that are no longer in the file. They stay until their
    replacements are ready.
    """


class ImportedStock(TypedDict):
    """
    Counts of the variants that have a quantity in a shop export.
    """

    applied: int
    """
    Variants whose stock is now this quantity.
    """
    skipped: int
    """
    Variants that failed, or that already existed and were imported without `set_stock`.
    """


class IncidentCause(TypedDict):
    """
    A possible cause.
    """

    kind: CauseKind
    """
    Kind.
    """
    title: str
    """
    Human-readable name, such as `Slow statement`.
    """
    service: str
    """
    Service.
    """
    subject: str
    """
    Statement, queue, client or other object; may be empty.
    """
    confidence_level: ConfidenceLevel
    """
    How direct the evidence is.
    """
    evidence: list[Evidence]
    """
    Observations that support the cause, the most specific first.
    """
    advice: str
    """
    What to do next.
    """


class IncidentChart(TypedDict):
    """
    A time series for the report.
    """

    title: str
    """
    Name.
    """
    unit: str
    """
    Unit of the values, as in `ms`, `%` or `req/s`; empty if it is unknown.
    """
    seconds: list[int]
    """
    Times in seconds after the onset.
    """
    values: list[float]
    """
    One value for each time.
    """


IncidentEventKind: TypeAlias = Literal[
    "onset",
    "detected",
    "alert",
    "spread",
    "cause-changed",
    "mitigation-started",
    "mitigation-ended",
    "no-effect",
    "needs-operator",
    "action-failed",
    "mitigated",
    "relapse",
    "recovered",
    "unverified",
]
"""
Kind of an entry of the timeline.
"""


class IncidentImpact(TypedDict):
    """
    Effect on the service level objective.
    """

    requests: int
    """
    Number of requests.
    """
    bad_requests: int
    """
    Number of slow, failed and rejected requests.
    """
    budget_used: float
    """
    Share of the 30-day error budget that was used, at the baseline request rate.
    """


IncidentStatus: TypeAlias = Literal["open", "mitigated", "recovered", "unverified"]
"""
State of an incident.
"""


class IncidentSummary(TypedDict):
    """
    An incident without its evidence.
    """

    id: str
    """
    Id.
    """
    status: IncidentStatus
    """
    State.
    """
    title: str
    """
    Summary in one line.
    """
    onset: str
    """
    Start of the shift.
    """
    cause: NotRequired[IncidentCause | None]


InitialTokens: TypeAlias = Literal["auto", "full", "empty"]
"""
How many tokens a bucket has before its first use.
"""


class ItemResponse(TypedDict):
    """
    The response that an item would get on its own.
    """

    status: int
    headers: dict[str, str]
    """
    Headers, such as `location` and `retry-after`.
    """
    body: Any
    """
    An `Enqueued` or a problem.
    """


Jitter: TypeAlias = Literal["full", "equal", "none"]
"""
Random part of a delay.
"""


class JobRate(TypedDict):
    """
    Number of jobs that may start in a period, spread evenly over it.
    """

    tokens: int
    period_seconds: int


JobReason: TypeAlias = Literal[
    "error",
    "permanent",
    "arguments",
    "panic",
    "timeout",
    "out_of_memory",
    "crash",
    "lost_lease",
    "poison",
    "cancelled",
    "given_back",
    "snoozed",
    "unknown_kind",
]


JobState: TypeAlias = Literal["waiting", "running", "parked", "completed", "dead", "cancelled"]


JsonLines: TypeAlias = bytes
"""
NDJSON: one JSON object on each line. JSON Schema cannot describe such a stream.
"""


class Key(TypedDict):
    """
    API key without its secret.
    """

    id: str
    """
    Id of the key.
    """
    name: str
    """
    Name of the key.
    """
    scopes: list[str]
    """
    Scopes of the key.
    """
    queues: NotRequired[list[str] | None]
    """
    Queues to which the key is limited; `null` for all queues.
    """
    limits: NotRequired[list[str] | None]
    """
    Rate limits to which the key is restricted; `null` for all limits.
    """
    created_at: str
    """
    Creation time.
    """
    expires_at: NotRequired[str | None]
    """
    Expiry time; `null` if the key does not expire.
    """
    revoked_at: NotRequired[str | None]
    """
    Revocation time.
    """
    created_by: NotRequired[str | None]
    """
    Creator: `key:ID` for another key, `person:ID` for a person, or `token:SUBJECT` for a token.
    `null` for the command line.
    """
    orphaned: NotRequired[bool]
    """
    Whether the key stems from a person who was removed, got another role or password, or has
    their role from a group. It can then manage neither people nor keys, but keeps its other
    rights until you revoke it.
    """


KeyInputLimits: TypeAlias = list[str]


KeyInputQueues: TypeAlias = list[str]


class KeyPage(TypedDict):
    """
    Page of API keys.
    """

    items: list[Key]
    """
    API keys, newest first.
    """
    next_cursor: NotRequired[str | None]
    """
    Value of `cursor` for the next page; `null` on the last page.
    """


class LabelGroup(TypedDict):
    """
    The translations of one option or attribute.
    """

    label: NotRequired[str]
    """
    Translation of its name.
    """
    values: NotRequired[dict[str, str]]
    """
    Translations of its values.
    """


LabelGroupInputValues: TypeAlias = dict[str, str | None]


class LastError(TypedDict):
    """
    An error with its time.
    """

    time: str
    """
    Time of the error.
    """
    message: str
    """
    Description of the failure, with the next step if there is one.
    """


LimitCallers: TypeAlias = Literal["anonymous", "authenticated", "all"]
"""
Callers that are limited.
"""


class LimitDecision(TypedDict):
    """
    Decision of a limit.
    """

    allowed: bool
    """
    Whether the call is allowed. It is the same for all checks of a request.
    """
    limit: str
    """
    Name of the limit.
    """
    remaining: int
    """
    Number of whole tokens left. It can be 0 for a limit that was not checked, because another
    one had denied the call.
    """
    retry_after_seconds: float
    """
    Seconds until the next attempt can succeed; 0 if this limit did not deny the call.
    """
    reset_after_seconds: float
    """
    Seconds until the bucket is full, or until a quota resets.
    """
    bound: int
    """
    Maximum number of tokens that could currently be granted beyond the limit. 0 if the limit is
    exact.
    """
    is_quota: NotRequired[bool]
    """
    Present and `true` if the limit is a quota, which resets at once instead of refilling.
    """
    receipt: NotRequired[str]
    """
    Receipt for `POST /v1/limits/{name}/return`, if the check asked for one. It is missing if
    the check took no tokens from the database: after a denial, with a cost of 0, or during a
    fallback.
    """


LimitInputPlans: TypeAlias = dict[str, int]


LimitInputRoutes: TypeAlias = list[str]


LimitPer: TypeAlias = Literal["client", "key", "route", "global", "check"]
"""
How a limit assigns requests to buckets.
"""


LimitSource: TypeAlias = Literal["config", "api"]
"""
Origin of a rate limit.
"""


class Line(TypedDict):
    """
    A quantity of one SKU.
    """

    sku: str
    """
    The SKU.
    """
    quantity: int
    """
    Number of units.
    """


class LineTotals(TypedDict):
    """
    How many units of an order's line were ordered, canceled, shipped and returned. For a bundle, it
    counts whole bundles.
    """

    sku: str
    """
    The SKU with which the line was confirmed, even if the product has another one by now.
    """
    ordered: int
    """
    Number of units that were confirmed.
    """
    canceled: int
    """
    Number of units that will not ship, because the order was reduced or released. It never
    falls.
    """
    fulfilled: int
    """
    Number of shipped units, including returned ones. It falls if a shipment is taken back.
    """
    returned: int
    """
    Number of shipped units that came back. It never falls.
    """


LocaleStatus: TypeAlias = Literal["draft", "public"]
"""
Who gets the texts of a locale.
"""


class Location(TypedDict):
    """
    A place that keeps stock, such as a warehouse or a store.
    """

    code: str
    """
    Code: 1 to 32 lowercase letters, digits, `-` and `_`, beginning with a letter or a digit.
    """
    name: str
    """
    Display name: 1 to 200 characters.
    """
    priority: int
    """
    Reservations try locations with a lower number first. In a tie, `default` comes first, and
    the others follow by code.
    """
    sellable: bool
    """
    Whether its units are for sale. Use `false` for damaged, quarantined or incoming units,
    which are then left out of all totals.
    """
    public: NotRequired[bool]
    """
    Whether shoppers may ask what is available here. It is omitted while it is `false`.
    """


class LocationInput(TypedDict):
    """
    The fields of a location that clients set.
    """

    code: NotRequired[str | None]
    """
    Ignored if it is the code in the path, so that a client can send a location back.
    """
    name: str
    """
    Display name.
    """
    priority: NotRequired[int | None]
    """
    Reservations try locations with a lower number first. Without it, a new location gets 0, and
    an existing one keeps its priority.
    """
    sellable: NotRequired[bool | None]
    """
    `false` for a location that holds damaged, quarantined or incoming units. It can change only
    while the location is empty. Without it, a new location is sellable, and an existing one
    stays as it is.
    """
    public: NotRequired[bool | None]
    """
    Whether shoppers may ask `/v1/availability` about this location. Without it, a new location
    is not public, and an existing one stays as it is.
    """


class LocationLevel(TypedDict):
    """
    The units of a SKU at one location.
    """

    location: str
    """
    Code of the location.
    """
    sellable: bool
    """
    Whether its units are for sale.
    """
    on_hand: int
    """
    Units on the shelf, including those that are promised and not shipped.
    """
    held: int
    """
    Units that are promised to carts.
    """
    confirmed: int
    """
    Units that are paid for and not shipped yet.
    """
    reserved: int
    """
    The sum of `held` and `confirmed`.
    """
    available: int
    """
    `on_hand` minus `reserved`; negative if the location is short, and 0 if it is not sellable.
    """


class LocationList(TypedDict):
    """
    All locations.
    """

    items: list[Location]
    """
    At most 32 locations, in the order in which reservations try them.
    """


MarketStatus: TypeAlias = Literal["draft", "private", "public"]
"""
Who can see a market's prices.
"""


MessageFormat: TypeAlias = Literal["job", "json", "s3"]
"""
Format of the messages of a source.
"""


MitigationEnd: TypeAlias = Literal["expired", "no-effect", "harmful", "operator"]
"""
Reason for the end of an automatic mitigation.
"""


class MitigationInput(TypedDict):
    """
    A mitigation. It has either `switch` and `enabled`, or `scope` and `requests_per_second`.
    """

    switch: NotRequired[str | None]
    """
    Name from `GET /v1/switches`, or `queue.NAME`.
    """
    enabled: NotRequired[bool | None]
    """
    Value of the switch.
    """
    scope: NotRequired[str | None]
    """
    Limited requests: `class:NAME`, `route:METHOD PATH`, `client:ADDRESS`,
    `keyless:ADDRESS,ADDRESS` or `key:ID`.
    """
    requests_per_second: NotRequired[int | None]
    """
    Limit on each server; 0 rejects all requests of the scope.
    """
    ttl_seconds: int
    """
    Time to live, at most `guard.max_ttl_seconds`.
    """
    reason: str
    """
    Reason for the audit trail.
    """
    author: NotRequired[str | None]
    """
    Name of the operator for the audit trail, in addition to the credentials.
    """


class Money(TypedDict):
    """
    An amount in the shop's currency, or in the requested market's.
    """

    amount: int
    """
    Amount in minor units.
    """
    decimal: str
    """
    The same amount as a decimal number.
    """


MovementKind: TypeAlias = Literal[
    "received",
    "adjusted",
    "counted",
    "transferred",
    "configured",
    "renamed",
    "reserved",
    "amended",
    "reallocated",
    "confirmed",
    "imported",
    "fulfilled",
    "returned",
    "released",
    "expired",
]
"""
The kinds of movements.
"""


class OidcAccount(TypedDict):
    """
    An account at an identity provider.
    """

    issuer: str
    """
    The provider's issuer.
    """
    subject: str
    """
    The account's id there, from the claim `sub`.
    """
    email: NotRequired[str | None]
    """
    The account's verified email address when it was last used; `null` if none is known.
    """


class OidcLinkInput(TypedDict):
    """
    The identity provider's response for the account to link.
    """

    code: str
    """
    The query parameter `code`.
    """
    state: str
    """
    The query parameter `state`.
    """


class OidcSessionInput(TypedDict):
    """
    The identity provider's response.
    """

    code: str
    """
    The query parameter `code`.
    """
    state: str
    """
    The query parameter `state`.
    """
    token: NotRequired[str]
    """
    Token of an invitation or a reset link, which links its person to the account. The two must
    have the same email address.
    """


class OidcStart(TypedDict):
    """
    A sign-in that continues at the identity provider.
    """

    url: str
    """
    The provider's page. It sends the browser on to `oidc.redirect_uri`, with `code` and `state`
    in the query.
    """


class OidcStartInput(TypedDict):
    """
    Options of a sign-in at the identity provider.
    """

    reauthenticate: bool
    """
    Whether the provider must ask for the person's credentials even if they are signed in there.
    """


class OpeningBalance(TypedDict):
    """
    The sum of a SKU's deleted movements at one location. The remaining ledger continues from this
    balance.
    """

    location: NotRequired[str | None]
    """
    Code of the location; `null` for backordered units.
    """
    on_hand: int
    """
    Units on hand after these movements.
    """
    reserved: int
    """
    Reserved units after these movements.
    """
    confirmed: int
    """
    Confirmed units after these movements.
    """
    version: int
    """
    Version of the last of these movements.
    """
    at: str
    """
    Time of the last of these movements.
    """


class OrderLine(TypedDict):
    """
    A quantity of one line of an order.
    """

    sku: str
    """
    The SKU that the line has now, or the one with which it was ordered.
    """
    ordered_as: NotRequired[str]
    """
    The line's `ordered_as`. It is required if `sku` fits several lines of the order.
    """
    quantity: int
    """
    Number of units.
    """


class Overview(TypedDict):
    """
    Recent activity and dependencies of one server.
    """

    points: list[Activity]
    """
    The last five minutes in steps of four seconds, oldest first. With `incident.forward_to`,
    the receiving server has the activity of all servers, and the others have no points.
    """
    dependencies: list[DependencyState]
    """
    Services that this server uses, by name.
    """


class PartialPriorPrice(Money):
    """
    The lowest price at which a variant could be bought before its sale, if it was public for only a
    part of those 30 days.
    """

    since: str
    """
    Start of the time that the price covers, at most 30 days before the sale began.
    """


class PasswordInput(TypedDict):
    """
    A password, and the link that allows setting it.
    """

    token: str
    """
    The link's token.
    """
    new_password: str
    """
    The new password.
    """


class PasswordLinkAccount(TypedDict):
    """
    The account whose password a link can set.
    """

    email: str
    """
    Email address with which the person signs in.
    """


class PasswordLinkInput(TypedDict):
    """
    An invitation, a reset link, a sign-in link or the link for the first owner.
    """

    token: str
    """
    The link's token.
    """


class PausedQueue(TypedDict):
    """
    Queue from which no jobs are claimed. Jobs can still be enqueued.
    """

    queue: str
    switch: str
    """
    Switch that pauses the queue: `queue.NAME`, or `read-only` for a queue whose jobs write to
    the catalog.
    """


class PersonCreation(TypedDict):
    """
    Something that a person has set up.
    """

    kind: str
    """
    `schedule`, `webhook`, or `person` for someone who got an invitation, a role or a reset link
    from them.
    """
    id: NotRequired[str | None]
    """
    Id of the person; `null` for the other kinds.
    """
    name: str
    """
    The person's email address, or the name of the schedule or the webhook.
    """


PersonRole: TypeAlias = Literal["owner", "manager", "editor", "warehouse", "viewer"]
"""
A person's role. An `owner` has all scopes. A `manager` has `catalog:write` and `stock:write`,
an `editor` has `catalog:write` and `stock:read`, `warehouse` has `catalog:read` and
`stock:write`, and a `viewer` has `catalog:read` and `stock:read`.
"""


class Policy(TypedDict):
    """
    Limits and retries of a job.
    """

    max_attempts: int
    """
    Maximum number of failed attempts.
    """
    max_lost_leases: int
    """
    Maximum number of expired leases.
    """
    timeout_seconds: float
    """
    Timeout of an attempt.
    """
    backoff_base_ms: int
    """
    Maximum delay after the first failure.
    """
    backoff_cap_ms: int
    """
    Maximum delay after any failure.
    """
    jitter: Jitter


class PolicyInput(TypedDict):
    """
    Limits and retries of a job. Missing fields have the default of the kind.
    """

    max_attempts: NotRequired[int | None]
    """
    Maximum number of failed attempts. The last one makes the job a dead letter.
    """
    max_lost_leases: NotRequired[int | None]
    """
    Maximum number of consecutive leases that may expire while the worker holds no other lease.
    One more makes the job a dead letter.
    """
    timeout_seconds: NotRequired[int | None]
    """
    Timeout of an attempt.
    """
    backoff_base_ms: NotRequired[int | None]
    """
    Maximum delay after the first failure. It doubles with each failure.
    """
    backoff_cap_ms: NotRequired[int | None]
    """
    Maximum delay after any failure, at least `backoff_base_ms`.
    """
    jitter: NotRequired[Jitter | None]


class PresentStock(TypedDict):
    """
    Current stock that differs from a count's expected quantity.
    """

    on_hand: int
    """
    Units on hand.
    """


class PreviewedField(FieldDiff):
    """
    A changed field. If several variants have it, the values are those of the first.
    """

    count: int
    """
    Number of variants in which it changes; 1 for a field of the product.
    """


class Price(TypedDict):
    """
    The price that a shopper pays now. It is read-only: set `regular_price` and `sale` instead.
    """

    amount: int
    """
    Amount in minor units of the currency, 0 to 10^15.
    """
    decimal: str
    """
    The same amount as a decimal number. Use it for display, because `Intl` and ISO 4217
    disagree about some minor units.
    """
    currency: str
    """
    ISO 4217 code of the shop's currency, or of the requested market's.
    """
    compare_at: NotRequired[Money]
    """
    The regular price, while a sale is in effect. In the EU, cross out the variant's
    `lowest_prior_price` instead.
    """


class PriceChange(Money):
    """
    A change of the price that shoppers pay.
    """

    changed_at: str
    """
    Time of the edit, of the start or end of a sale, or of the change to the market.
    """


class PriceHistory(TypedDict):
    """
    A page of a variant's price history.
    """

    items: list[PriceChange]
    """
    Up to 300 changes, newest first. The oldest one is the price with which the variant was
    created.
    """
    next_cursor: NotRequired[str | None]
    """
    `cursor` for the next page; `null` on the last page. Even an empty page can have a
    successor.
    """


class PriceRange(TypedDict):
    """
    Lowest and highest price.
    """

    min: int
    """
    Lowest price in minor units.
    """
    max: int
    """
    Highest price in minor units.
    """
    min_decimal: str
    """
    Lowest price as a decimal number, such as `19.00`.
    """
    max_decimal: str
    """
    Highest price as a decimal number.
    """
    currency: str
    """
    ISO 4217 code of the shop's currency, or of the requested market's.
    """


class Problem(TypedDict):
    """
    Error in the format of RFC 9457.
    """

    type: str
    """
    URL of the page that explains this type of error.
    """
    title: str
    """
    Summary of the type of error.
    """
    status: int
    """
    HTTP status code.
    """
    detail: NotRequired[str | None]
    """
    Explanation of this occurrence.
    """
    instance: NotRequired[str | None]
    """
    Request id, as in `X-Request-Id`. It is missing from a problem that describes a single item
    in a response.
    """
    errors: NotRequired[list[FieldProblem] | None]
    """
    Invalid fields.
    """


class ProductChange(TypedDict):
    """
    A variant that an import would create or change. The changes of a product's own fields are
    listed once, with one of its variants.
    """

    sku: str
    """
    SKU after the import.
    """
    name: str
    """
    Name of its product after the import.
    """
    is_new: bool
    """
    Whether the variant would be created. Only its categories, prices and status are listed
    then.
    """
    fields: list[FieldChange]
    """
    The fields that would change.
    """


class ProductOption(TypedDict):
    """
    An option with the values that a shopper can choose from.
    """

    name: str
    """
    Name, as the variants spell it.
    """
    values: list[str]
    """
    Values in order.
    """


ProductStatus: TypeAlias = Literal["draft", "active", "archived"]
"""
Status of a product.
"""


class ProductSummary(TypedDict):
    """
    The fields that a product has both on its page and in a list.
    """

    id: str
    """
    Id, a UUIDv7.
    """
    slug: str
    """
    Unique name for URLs.
    """
    name: str
    """
    Name.
    """
    status: ProductStatus
    """
    Status; only active products are public.
    """
    market: NotRequired[str]
    """
    Key of the requested market, whose currency all amounts are in. Writes reject this field,
    because such a view must not be saved.
    """
    locale: NotRequired[str]
    """
    With the parameter `locale`: the tag of the best locale that the shop has for it, or `und`
    if all texts are originals. Writes reject this field.
    """
    categories: list[str]
    """
    Keys of its categories. The first one is the main category.
    """
    options: list[ProductOption]
    """
    The options that tell its variants apart, in order.
    """
    attributes: Attributes
    """
    Further properties by name.
    """
    labels: NotRequired[dict[str, LabelGroup]]
    """
    With the parameter `locale`: translations of the options and attributes in this response, by
    their names. Show the original of anything that is missing here.
    """
    private_attributes: NotRequired[Attributes]
    """
    Attributes that only callers with `catalog:write` get.
    """
    version: int
    """
    Version: 1 for a new product. It rises with every change of the product, its variants or its
    images, and when a sale starts or ends. Of the changes of its stock, only a quantity that is
    saved with the product counts.
    """
    created_at: str
    """
    Time of creation.
    """
    updated_at: str
    """
    Time of the change to this version.
    """


class Progress(TypedDict):
    """
    Progress of a job.
    """

    percent: int
    """
    Percentage from 0 to 100.
    """
    message: str


class ProgressInput(TypedDict):
    """
    Progress of a job.
    """

    percent: int
    """
    Percentage from 0 to 100.
    """
    message: NotRequired[str]
    """
    Description of the progress. It is truncated after 2,000 characters.
    """


class Quantiles(TypedDict):
    """
    Quantiles in seconds.
    """

    p50: float
    p95: float
    p99: float


class Queue(TypedDict):
    """
    State of the jobs of one priority in a queue.
    """

    queue: str
    priority: int
    """
    Priority from 0 (highest) to 9.
    """
    backlog: int
    """
    Number of jobs that can be claimed now, counted up to 10,000.
    """
    oldest_age_seconds: float
    """
    Time since the oldest of them became available.
    """
    scheduled: int
    """
    Number of jobs that are scheduled for later and have not failed, counted up to 10,000.
    """
    retrying: int
    """
    Number of jobs that have failed and wait for the time of their retry, counted up to 10,000.
    """
    dead: int
    """
    Number of dead letters, counted up to 10,000.
    """
    in_flight: int
    """
    Number of jobs that are running.
    """
    parked: int
    """
    Number of jobs without a worker that supports their kind, counted up to 10,000.
    """
    blocked: int
    """
    Number of jobs that are due but wait for a slot of their concurrency key or for the jobs in
    their `after`, counted up to 10,000. They are not part of `backlog`.
    """
    oldest_blocked_age_seconds: float
    """
    Time since the oldest of them became due. It also grows while a long wait list is moving.
    """
    blocking_seconds: float
    """
    Longest time for which one job has kept its slot while another waited for it. It stays short
    while a long wait list is moving.
    """
    samples: int
    """
    Number of completed jobs that `wait_seconds` and `run_seconds` are calculated from, at most
    1,000.
    """
    wait_seconds: NotRequired[Quantiles | None]
    run_seconds: NotRequired[Quantiles | None]


class QueueRate(TypedDict):
    """
    Rate and burst of a queue. Each claimed job takes one token.
    """

    rate: JobRate
    burst: int
    """
    Number of jobs that can start at once after a pause.
    """


QuotaPeriod: TypeAlias = Literal["day", "month"]
"""
Calendar period after which a quota resets.
"""


class QuotaUsage(TypedDict):
    """
    What one bucket key has used of a quota.
    """

    key: str
    """
    Key of the bucket.
    """
    used: int
    """
    Number of tokens, less refunds. A reset sets it to 0.
    """


class QuotaUsagePage(TypedDict):
    """
    Page of a quota's usage in one period.
    """

    starts_at: str
    """
    Start of the period.
    """
    ends_at: str
    """
    End of the period, which is the start of the next one.
    """
    exact: bool
    """
    False if bucket keys can be missing, or `used` can include the tokens of others. That is so
    if the quota had more of them than `limiter.buckets`, or if the period ended before the
    upgrade to 0.5.
    """
    items: list[QuotaUsage]
    """
    The bucket keys that have used tokens, sorted by their bytes.
    """
    next_cursor: NotRequired[str | None]
    """
    `cursor` for the next page; `null` on the last page. A page can be short or empty although
    more follow.
    """


class RaisedPrice(TypedDict):
    """
    A price that rises at once, because a new sale replaces a running one.
    """

    sku: str
    """
    SKU of the variant.
    """
    market: NotRequired[str]
    """
    Key of the market; missing for the shop's own price.
    """
    currency: str
    """
    ISO 4217 code of the shop's currency, or of that market's.
    """
    before: Money
    """
    What shoppers pay now.
    """
    after: Money
    """
    What they would pay right after the change.
    """


class Rate(TypedDict):
    """
    Rate at which tokens are added to a bucket, evenly over the period.
    """

    tokens: int
    """
    Number of tokens per period.
    """
    period_seconds: int
    """
    Length of the period in seconds.
    """


class RatedQueue(TypedDict):
    """
    Queue that has a rate.
    """

    queue: str
    rate: JobRate
    burst: int
    """
    Number of jobs that can start at once after a pause.
    """


class ReceiptInput(TypedDict):
    """
    The receipt of a check.
    """

    key: str
    """
    Bucket key of the check.
    """
    receipt: str
    """
    The `receipt` from the check's decision.
    """


class RecoveryCheck(TypedDict):
    """
    A condition of the recovery.
    """

    text: str
    """
    The condition, with its current value.
    """
    passed: bool
    """
    Whether the condition holds.
    """


class RefundInput(TypedDict):
    """
    Tokens to return to a bucket.
    """

    tokens: int
    """
    Number of tokens.
    """


class ReleaseInput(TypedDict):
    """
    An empty object.
    """


class Rendition(TypedDict):
    """
    An image in one size and format.
    """

    width: int
    """
    Width in pixels.
    """
    height: int
    """
    Height in pixels.
    """
    format: str
    """
    File format, for example `jpeg` or `webp`.
    """
    bytes: int
    """
    Size in bytes.
    """
    url: str
    """
    URL of the file. It is relative to the server unless `media.public_url` is set.
    """


RenditionFile: TypeAlias = bytes
"""
Binary content of a rendition.
"""


class ReportBasis(TypedDict):
    """
    The state of the totals from which a report was made.
    """

    time_zone: str
    """
    The IANA time zone in which the days begin.
    """
    pending_orders: int
    """
    At least this many orders have changes that the report lacks. That takes about a second, or
    minutes in a large shop after an upgrade or a change of the time zone.
    """


class ReportPage(ReportBasis):
    """
    The fields that every report with pages has beside its items.
    """

    total: int
    """
    Number of items on all pages.
    """
    next_cursor: str | None
    """
    Value of `cursor` for the next page; `null` on the last page.
    """


class ReportSettings(TypedDict):
    """
    Settings of the reports.
    """

    time_zone: str
    """
    The IANA time zone in which the shop's days begin. It is `UTC` at first.
    """


class ReportedVariant(TypedDict):
    """
    The variant that an item of a report is about.
    """

    sku: str
    """
    The SKU.
    """
    product_id: str
    """
    Id of the product.
    """
    name: str
    """
    Name of the product.
    """
    variant: str
    """
    The values of the variant's options; empty if it has none.
    """


class RequestCount(TypedDict):
    """
    The requests of a group that have a property. The counts are estimates if traces were sampled.
    """

    matching: int
    """
    Number of requests with the property.
    """
    total: int
    """
    Number of all requests in the group.
    """
    median: NotRequired[str | None]
    """
    For a quantity, the median of each matching request's largest value, such as `55 ms`;
    otherwise `null`.
    """


class ReservationInput(TypedDict):
    """
    A new reservation.
    """

    lines: list[Line]
    """
    The units, with at most one line for each SKU.
    """
    locations: NotRequired[list[str] | None]
    """
    Codes of the locations from which units may be reserved, in order; by default all of them by
    priority. A location that has the whole cart is preferred. A reservation with this list
    cannot backorder.
    """
    ttl_seconds: NotRequired[int | None]
    """
    Lifetime of the reservation, from 1 second to 7 days. The default is 15 minutes.
    """
    reference: NotRequired[str | None]
    """
    A name by which the reservation can be found, such as the id of a cart or an order. It need
    not be unique.
    """
    use_safety_stock: NotRequired[bool]
    """
    Whether the cart may take the safety stock. Set it for a sale that has already happened,
    such as at a till or on a marketplace.
    """


class ReservationMovement(TypedDict):
    """
    A change of a SKU's units that a reservation has caused.
    """

    sku: str
    """
    The SKU that the line or the component has now.
    """
    kind: MovementKind
    """
    The kind of the movement.
    """
    location: NotRequired[str | None]
    """
    Code of the location whose units changed; `null` for backordered units.
    """
    quantity: int
    """
    The number of units. It is negative if a shipment was reversed, or if an `amended` or
    `reallocated` movement removed units from this location.
    """
    author_name: NotRequired[str | None]
    """
    Name of its author; `null` for reserving, amending, confirming and expiry.
    """
    at: str
    """
    Time of the movement, by the database's clock. The movements of one request have the same
    time.
    """
    occurred_at: NotRequired[str | None]
    """
    Time at which the units moved, if that was reported. A shipment that is taken back has the
    time of that shipment.
    """


class ReservationMovements(TypedDict):
    """
    The movements of a reservation.
    """

    items: list[ReservationMovement]
    """
    The movements, oldest first.
    """
    complete: bool
    """
    `false` if the search stopped at its size limit, so that some movements may be missing.
    """


ReservationPatchLines: TypeAlias = list[OrderLine]


ReservationState: TypeAlias = Literal["held", "confirmed", "fulfilled", "released", "expired"]
"""
The state of a reservation.
"""


class RetryInput(TypedDict):
    """
    Changes of a dead letter before it is requeued.
    """

    edit: NotRequired[Any]
    """
    JSON Merge Patch (RFC 7396) for the arguments.
    """


class ReturnInput(TypedDict):
    """
    Shipped units that came back. It has either a `location` or `"restock": false`.
    """

    lines: list[OrderLine]
    """
    The returned units. A bundle comes back with the components that it was sold with.
    """
    location: NotRequired[str | None]
    """
    Code of the location that gets the units. It need not be sellable.
    """
    restock: NotRequired[bool | None]
    """
    `false` if the units go to no location, for example because they are thrown away.
    """
    occurred_at: NotRequired[str | None]
    """
    Time at which the units came back; by default now. It must not be in the future. A location
    that was counted at or after this time keeps its `on_hand`, because the count has already
    seen the change.
    """


class RotationInput(TypedDict):
    """
    Rotation of a secret.
    """

    overlap_seconds: NotRequired[int | None]
    """
    Time for which requests are also signed with the earlier secrets; default one day. Use 0
    after a leak.
    """


class Rounding(TypedDict):
    """
    Price endings, such as 26.90 and 27.90. A regular price goes up to the next one and a sale price
    down, so that "20 % off" never shrinks. A price that would move by more than 10 % stays as it
    is.
    """

    step: int
    """
    Distance between two prices in minor units, 1 to 10^9.
    """
    ending: NotRequired[int]
    """
    What remains of a price after the last full step. It must be below `step`, and the default
    is 0.
    """


RunbookStep: TypeAlias = Literal[
    "scope",
    "saturation",
    "database",
    "cache",
    "queues",
    "dependencies",
    "traces",
    "logs",
]
"""
Step of the runbook.
"""


class Sale(TypedDict):
    """
    A reduced price, which starts and ends by itself.
    """

    price: int
    """
    Price during the sale in minor units, 0 to 10^15. It has no effect unless it is below
    `regular_price`.
    """
    starts_at: NotRequired[str | None]
    """
    The first moment of the sale, before the year 2200; `null` if it starts at once.
    """
    ends_at: NotRequired[str | None]
    """
    The first moment after the sale, before the year 2200; `null` if it lasts until it is
    removed.
    """


class SalePatch(TypedDict):
    """
    Fields to change. Missing fields keep their values, and `null` clears one.
    """

    price: NotRequired[int]
    """
    Price during the sale in minor units, 0 to 10^15. It has no effect unless it is below
    `regular_price`.
    """
    starts_at: NotRequired[str | None]
    """
    The first moment of the sale, before the year 2200; `null` if it starts at once.
    """
    ends_at: NotRequired[str | None]
    """
    The first moment after the sale, before the year 2200; `null` if it lasts until it is
    removed.
    """


class SalesReport(ReportBasis):
    """
    Units sold and returned.
    """

    sold: int
    """
    Units sold on all these days.
    """
    returned: int
    """
    Units returned on all these days.
    """
    items: list[DailySales]
    """
    Every day, the earliest first.
    """


Scope: TypeAlias = Literal[
    "catalog:read",
    "catalog:write",
    "markets:read",
    "stock:read",
    "stock:write",
    "jobs:read",
    "jobs:enqueue",
    "jobs:work",
    "jobs:admin",
    "limits:check",
    "limits:admin",
    "changes:read",
    "webhooks:admin",
    "metrics:read",
    "telemetry:write",
    "telemetry:peer",
    "ops",
]


class SearchMiss(TypedDict):
    """
    A search text that found nothing or lost a word.
    """

    q: str
    """
    The text, in lower case and with single spaces.
    """
    dropped_words: list[str]
    """
    The words that the latest of these searches left out to find products; empty if it found
    none.
    """
    count: int
    """
    Approximate number of searches.
    """
    last_counted_at: str
    """
    Time at which the count last rose.
    """


class SearchMissList(TypedDict):
    """
    List of missed searches.
    """

    items: list[SearchMiss]
    """
    The 200 most frequent texts, by descending count.
    """


class SearchedCategory(CategoryLink):
    """
    The category of a search.
    """

    description: str
    """
    Its description.
    """
    seo_title: NotRequired[str | None]
    """
    Its title for search engines, if it has one.
    """
    seo_description: NotRequired[str | None]
    """
    Its description for search engines, if it has one.
    """
    ancestors: list[CategoryLink]
    """
    Its ancestors from the top level down, for breadcrumbs.
    """


class SessionInput(TypedDict):
    """
    A person's credentials.
    """

    email: str
    """
    Email address, in upper or lower case.
    """
    password: str
    """
    Current password.
    """
    new_password: NotRequired[str]
    """
    Changes the password, and ends the person's other sessions. It unlinks their account at the
    identity provider, and their API keys can no longer manage people or keys.
    """


class SessionSummary(TypedDict):
    """
    One of your sessions.
    """

    id: str
    """
    Id with which you can end it. It is not the one for the `Authorization` header.
    """
    current: bool
    """
    Whether it has sent this request.
    """
    address: NotRequired[str | None]
    """
    IP address from which you signed in, if it is known.
    """
    user_agent: NotRequired[str | None]
    """
    First 256 characters of the `User-Agent` with which you signed in, if it is known.
    """
    created_at: str
    """
    Time at which you signed in.
    """
    expires_at: str
    """
    Time at which it ends unless it is extended.
    """


class Shop(TypedDict):
    """
    The shop.
    """

    currency: str | None
    """
    ISO 4217 code of the shop's own currency; `null` until it is set here or by the first
    product.
    """
    decimals: int | None
    """
    Number of decimal places of that currency by ISO 4217, for converting an amount that a user
    has typed to minor units.
    """
    product_url: NotRequired[str]
    """
    Address of a product's page in the storefront, with `{slug}` in place of its slug; omitted
    unless `catalog.product_url` is set.
    """


class ShopFileColumn(TypedDict):
    """
    A column of a CSV file.
    """

    header: str
    """
    Its header.
    """
    proposal: NotRequired[str | None]
    """
    The field that the header resembles, or `ignore`. It has no effect until you map the column
    to it.
    """


ShopFileFormat: TypeAlias = Literal["shopify", "woocommerce", "shopify_inventory", "stanchion"]
"""
Shop system that wrote a file.
"""


class ShopFileWarning(TypedDict):
    """
    All warnings of one kind.
    """

    kind: str
    """
    Stable name of the kind.
    """
    message: str
    """
    Explanation, as a sentence.
    """
    count: int
    """
    Number of occurrences.
    """
    line: int
    """
    Number of an affected row.
    """
    example: str
    """
    The value in that row, shortened. Never the value of a private column.
    """


class ShopInput(TypedDict):
    """
    The writable fields of the shop.
    """

    currency: str
    """
    Active ISO 4217 currency code.
    """
    decimals: NotRequired[int | None]
    """
    Ignored, so that you can send back the response to a `GET`.
    """
    product_url: NotRequired[str | None]
    """
    Ignored, like `decimals`.
    """


class SignInMethods(TypedDict):
    """
    The ways in which people can sign in.
    """

    password: bool
    """
    Whether passwords are accepted.
    """
    oidc: bool
    """
    Whether an identity provider is configured.
    """


SkippedChangeReason: TypeAlias = Literal[
    "changed",
    "missing",
    "has_stock",
    "sku_taken",
    "slug_taken",
    "expired",
    "irreversible",
    "no_own_price",
    "failed",
    "refused",
]
"""
The reasons for leaving out a change.
"""


SkippedReason: TypeAlias = Literal["duplicate", "args_too_large", "no_match", "busy"]
"""
Reason why a job was not changed.
"""


class Source(TypedDict):
    """
    A source, as one server sees it.
    """

    name: str
    """
    Name in the configuration.
    """
    url: str
    """
    URL without its password.
    """
    format: MessageFormat
    """
    Format of the messages.
    """
    queue: str
    """
    Job queue.
    """
    paused: bool
    """
    Whether the switch `source.NAME` or `sources` is disabled.
    """
    queue_full: bool
    """
    Whether the source takes no messages, because its queue has `max_backlog` due jobs or
    `max_delayed` delayed ones.
    """
    connection: ConnectionState
    """
    Connection to the broker.
    """
    backlog: NotRequired[int | None]
    """
    Approximate number of messages in the broker; `null` without a connection.
    """
    lag_seconds: float
    """
    Estimated age of the oldest message that is not yet a job. Without timestamps in the
    messages or without a connection, it is the time since the backlog was last empty.
    """
    last_error: NotRequired[LastError | None]


class SourceList(TypedDict):
    """
    All sources in the configuration, by name.
    """

    items: list[Source]


class StockPatch(TypedDict):
    """
    Settings of the stock of a SKU. Missing fields keep their values.
    """

    low_stock: NotRequired[int | None]
    """
    Stock is reported as low when this many units or fewer are available. With 0, only sold-out
    stock is reported. With `null`, the SKU follows `/v1/stock-settings` again.
    """
    backorder_limit: NotRequired[int | None]
    """
    Number of units that may be promised beyond the stock; 0 allows no backorders. So does
    `null`, but an import may then allow them.
    """
    preorder: NotRequired[bool]
    """
    Whether `backorder_limit` is a one-time allotment, which falls as units arrive. Otherwise
    each delivery makes room for new backorders.
    """
    restock_expected_at: NotRequired[str | None]
    """
    When you expect the next delivery. Until then, shoppers see it while the SKU is on
    backorder. `null` removes it.
    """
    safety_stock: NotRequired[int | None]
    """
    Number of available units that new carts cannot take. It does not apply while
    `backorder_limit` is above 0. With `null`, the SKU follows `/v1/stock-settings` again.
    """


class StockSettings(TypedDict):
    """
    Settings for the stock of all SKUs.
    """

    low_stock: int
    """
    The low-stock threshold of SKUs that have none of their own. It is 0 at first.
    """
    safety_stock: NotRequired[int]
    """
    The safety stock of SKUs that have none of their own. Responses omit it while it is 0, and a
    request without it keeps it.
    """
    applying: NotRequired[bool]
    """
    Whether some SKUs may still have the previous values. It is ignored in requests.
    """
    order_url: NotRequired[str]
    """
    Address of an order's page in the shop's own system, with `{reference}` or `{id}` in place
    of its reservation's; omitted unless `stock.order_url` is set. It is ignored in requests.
    """


class StockTotals(TypedDict):
    """
    What the whole stock has cost.
    """

    value: int
    """
    The sum of all values, in minor units.
    """
    units: int
    """
    Units on hand, with or without a cost.
    """
    units_without_cost: int
    """
    Units that `value` leaves out, because their variant has no cost.
    """
    skus_without_cost: int
    """
    Number of these variants.
    """


class StockValue(ReportedVariant):
    """
    What the units of a variant have cost.
    """

    on_hand: int
    """
    Units on the shelves of sellable locations, including those that are sold and not shipped.
    """
    cost: int | None
    """
    The variant's current `cost`, in minor units; `null` if it has none.
    """
    value: int | None
    """
    `on_hand` times `cost`.
    """


class StockValueReport(StockTotals, ReportPage):
    """
    The value of the stock at cost.
    """

    currency: str | None
    """
    ISO 4217 code of the shop's currency; `null` until it has one.
    """
    items: list[StockValue]
    """
    Tracked variants with units on hand, the highest value first, and then those without a cost.
    """


SuggestionKind: TypeAlias = Literal["shed", "limit", "disable", "pause", "degrade"]
"""
Kind of a mitigation.
"""


class Switch(TypedDict):
    """
    A switch.
    """

    name: str
    enabled: bool
    """
    Value in effect.
    """
    permanently_enabled: bool
    """
    Value without mitigations.
    """
    mitigation: NotRequired[str | None]
    """
    Name of the mitigation that sets the switch.
    """


class SwitchInput(TypedDict):
    """
    Permanent value of a switch.
    """

    enabled: bool
    reason: NotRequired[str | None]
    """
    Reason for the audit trail.
    """
    author: NotRequired[str | None]
    """
    Name of the operator for the audit trail, in addition to the credentials.
    """


class SwitchList(TypedDict):
    """
    Switches of one server.
    """

    items: list[Switch]


class Synonyms(TypedDict):
    """
    All synonyms of one language.
    """

    groups: list[list[str]]
    """
    Up to 1,000 groups of 2 to 20 words or phrases with the same meaning. A phrase has at most
    50 characters. Groups that share a phrase can have 20 phrases together.
    """


TextField: TypeAlias = Literal["name", "description", "seo_title", "seo_description"]
"""
A text that can be translated.
"""


class Texts(TypedDict):
    """
    The texts in one locale. Each has the limits of its original.
    """

    name: NotRequired[str | None]
    """
    Name.
    """
    description: NotRequired[str | None]
    """
    Description as plain text.
    """
    description_html: NotRequired[str | None]
    """
    Formatted description of a product. It always comes with `description`.
    """
    seo_title: NotRequired[str | None]
    """
    Title for search engines.
    """
    seo_description: NotRequired[str | None]
    """
    Summary for search engines.
    """


Topic: TypeAlias = Literal[
    "product",
    "stock",
    "image",
    "job",
    "reservation",
    "category",
    "shortage",
    "quantity",
    "market",
    "locale",
    "order",
]
"""
Kind of the changed resource.
"""


TransferInput = TypedDict(
    "TransferInput",
    {
        "from": str,
        "to": str,
        "quantity": int,
        "reason": NotRequired[str | None],
        "occurred_at": NotRequired[str | None],
    },
)


class Translation(Texts):
    """
    The texts of a product or a category in one locale.
    """

    outdated: list[TextField]
    """
    The texts whose original has changed since they were written or confirmed. Shoppers still
    get them.
    """


class TranslationCounts(TypedDict):
    """
    The number of texts in each state.
    """

    missing: int
    """
    Texts without a translation.
    """
    outdated: int
    """
    Texts whose original has changed.
    """
    current: int
    """
    Texts that need no translator.
    """


class TranslationInput(TypedDict):
    """
    A listed row with its new translation.
    """

    type: str
    """
    `type` of the row.
    """
    id: str
    """
    `id` of the row.
    """
    field: str
    """
    `field` of the row.
    """
    locale: str
    """
    `locale` of the row.
    """
    translation: str
    """
    The new text. If it equals `current`, it confirms an outdated translation. If it is empty,
    the row is skipped.
    """
    version: str
    """
    `version` of the row.
    """
    original: NotRequired[str | None]
    """
    Ignored, so that you can send a listed row back.
    """
    current: NotRequired[str | None]
    """
    Ignored, like `original`.
    """
    state: NotRequired[str | None]
    """
    Ignored, like `original`.
    """
    title: NotRequired[str | None]
    """
    Ignored, like `original`.
    """


class TranslationPatch(TypedDict):
    """
    Texts in one locale, with the limits of their originals. `null` removes one.
    """

    name: NotRequired[str | None]
    """
    Name.
    """
    description: NotRequired[str | None]
    """
    Description as plain text. Changing only this field removes `description_html`.
    """
    description_html: NotRequired[str | None]
    """
    Formatted description of a product, which is sanitized. Changing only this field replaces
    `description`.
    """
    seo_title: NotRequired[str | None]
    """
    Title for search engines.
    """
    seo_description: NotRequired[str | None]
    """
    Summary for search engines.
    """
    confirm: NotRequired[list[TextField] | None]
    """
    Outdated texts that are still right for the current original.
    """
    outdated: NotRequired[list[TextField] | None]
    """
    Ignored, so that you can send a response back. Only an import uses it, for the texts that it
    adds.
    """


TranslationRejectionReason: TypeAlias = Literal["changed", "not_found", "invalid", "busy"]
"""
Why a translation was not saved.
"""


TranslationState: TypeAlias = Literal["missing", "outdated", "current"]
"""
Whether a text needs a translator.
"""


TranslationType: TypeAlias = Literal["category", "product", "label"]
"""
What a text belongs to.
"""


class TranslationsInput(TypedDict):
    """
    Translations to save.
    """

    items: list[TranslationInput]
    """
    Listed rows, each with a `translation`.
    """


class Undone(TypedDict):
    """
    The undo that has reverted a change. It must be among the shop's latest 1,000, and must not have
    been undone completely itself.
    """

    action_id: str
    """
    Id of the undo.
    """
    completely: bool
    """
    `false` if it has left out some products, fields or quantities, so that another undo may
    revert more.
    """


UnfulfillmentInputLines: TypeAlias = list[OrderLine]


UniqueScope: TypeAlias = Literal["unstarted", "unfinished", "unfinished_or_dead", "remembered"]
"""
States in which a job prevents duplicates.
"""


class UnmatchedFilter(TypedDict):
    """
    A filter that matches nothing, whatever the rest of the request.
    """

    name: str
    """
    Name of the query parameter, such as `category`.
    """
    value: str
    """
    Its value as it was sent.
    """


class UnsoldVariant(ReportedVariant):
    """
    A variant that has not sold.
    """

    on_hand: int | None
    """
    Units on the shelves of sellable locations; `null` for a bundle, and if the stock is not
    tracked.
    """
    last_sold_on: str | None
    """
    The day of its last sale, alone or in a bundle; `null` if none is known.
    """


class ValidDescendants(TypedDict):
    """
    Keys that stay valid after a revocation.
    """

    valid_descendants: list[Key]
    """
    Valid keys that the revoked key has created, directly or through other keys. At most 1,000
    are listed.
    """


class VariantCount(TypedDict):
    """
    The counted units of a variant at one location. Setting them needs the scope `stock:write`.
    """

    on_hand: int
    """
    Units on the shelf, including those in carts and in orders that have not shipped. Fewer than
    these cause a shortage. An unchanged quantity does not rank as a count.
    """
    expected: NotRequired[int]
    """
    The units on hand that you last read; the default is 0, as for a new variant. The save is
    refused if they have changed since.
    """
    location: NotRequired[str | None]
    """
    Code of the location. Required if the SKU has ever had units at a sellable location other
    than `default`.
    """


VariantInputComponents: TypeAlias = list[Component]


VariantInputImageIds: TypeAlias = list[str]


VariantInputOptions: TypeAlias = dict[str, str]


class VariantStock(TypedDict):
    """
    The units of a variant at one location.
    """

    location: str
    """
    Code of the location.
    """
    on_hand: int
    """
    Units at the location, including reserved ones.
    """
    reserved: int
    """
    Reserved units.
    """


WebhookInputHeaders: TypeAlias = dict[str, str]


class WebhookSecret(TypedDict):
    """
    A new secret.
    """

    secret: str
    """
    The secret that signs the requests. It is shown only once.
    """


class Warning(TypedDict):
    """
    A line with a warning.
    """

    line: int
    """
    Line number, from 1.
    """
    warning: CountWarning
    """
    Warning.
    """


class ProductWebhookEventData(TypedDict):
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    slug: NotRequired[str]
    """
    For a product: its slug after the change, or before its deletion. Callers without
    `catalog:write` get it only if shoppers can open it, or could until this change.
    """
    former_slug: NotRequired[str]
    """
    For a product whose slug has changed: the slug before. Callers without `catalog:write` get
    it only if shoppers could open it.
    """


class CategoryWebhookEventData(TypedDict):
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """


class MarketWebhookEventData(TypedDict):
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """


class LocaleWebhookEventData(TypedDict):
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """


class StockWebhookEventData(TypedDict):
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    product_id: NotRequired[str]
    """
    For `stock`, `shortage` and `quantity`: the product that has the SKU now. It is missing if
    none does.
    """


class QuantityWebhookEventData(TypedDict):
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    product_id: NotRequired[str]
    """
    For `stock`, `shortage` and `quantity`: the product that has the SKU now. It is missing if
    none does.
    """


class ImageWebhookEventData(TypedDict):
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """


class ReservationWebhookEventData(TypedDict):
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """


class OrderWebhookEventData(TypedDict):
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """


class JobWebhookEventData(TypedDict):
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    queue: NotRequired[str]
    """
    The job's queue. `job.dead` does not have it.
    """


class IncidentWebhookEventData(TypedDict):
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    finding: NotRequired[dict[str, Any] | None]
    """
    Title, status, cause and suggestion; `null` if the incident was deleted.
    """
    mitigation: NotRequired[dict[str, Any]]
    """
    The mitigation that has started or ended.
    """
    url: NotRequired[str]
    """
    Link to the incident in the console.
    """


class NoticeWebhookEvent(TypedDict):
    type: Literal["feed.gap", "webhook.test"]
    specversion: str
    id: str
    """
    The same for each delivery of the event, so use it to drop duplicates.
    """
    source: str
    subject: str
    """
    Id, name or SKU of the resource.
    """
    time: str
    datacontenttype: str
    data: dict[str, Any]


class ProductWebhookEvent(TypedDict):
    type: Literal["product.created", "product.updated", "product.deleted"]
    specversion: str
    id: str
    """
    The same for each delivery of the event, so use it to drop duplicates.
    """
    source: str
    subject: str
    """
    Id, name or SKU of the resource.
    """
    time: str
    datacontenttype: str
    data: ProductWebhookEventData


class CategoryWebhookEvent(TypedDict):
    type: Literal["category.created", "category.updated", "category.deleted"]
    specversion: str
    id: str
    """
    The same for each delivery of the event, so use it to drop duplicates.
    """
    source: str
    subject: str
    """
    Id, name or SKU of the resource.
    """
    time: str
    datacontenttype: str
    data: CategoryWebhookEventData


class MarketWebhookEvent(TypedDict):
    type: Literal["market.updated"]
    specversion: str
    id: str
    """
    The same for each delivery of the event, so use it to drop duplicates.
    """
    source: str
    subject: str
    """
    Id, name or SKU of the resource.
    """
    time: str
    datacontenttype: str
    data: MarketWebhookEventData


class LocaleWebhookEvent(TypedDict):
    type: Literal["locale.updated"]
    specversion: str
    id: str
    """
    The same for each delivery of the event, so use it to drop duplicates.
    """
    source: str
    subject: str
    """
    Id, name or SKU of the resource.
    """
    time: str
    datacontenttype: str
    data: LocaleWebhookEventData


class StockWebhookEvent(TypedDict):
    type: Literal["stock.available", "stock.low", "stock.backorder", "stock.out", "stock.short"]
    specversion: str
    id: str
    """
    The same for each delivery of the event, so use it to drop duplicates.
    """
    source: str
    subject: str
    """
    Id, name or SKU of the resource.
    """
    time: str
    datacontenttype: str
    data: StockWebhookEventData


class QuantityWebhookEvent(TypedDict):
    type: Literal["quantity.changed"]
    specversion: str
    id: str
    """
    The same for each delivery of the event, so use it to drop duplicates.
    """
    source: str
    subject: str
    """
    Id, name or SKU of the resource.
    """
    time: str
    datacontenttype: str
    data: QuantityWebhookEventData


class ImageWebhookEvent(TypedDict):
    type: Literal["image.ready", "image.failed", "image.deleted"]
    specversion: str
    id: str
    """
    The same for each delivery of the event, so use it to drop duplicates.
    """
    source: str
    subject: str
    """
    Id, name or SKU of the resource.
    """
    time: str
    datacontenttype: str
    data: ImageWebhookEventData


class ReservationWebhookEvent(TypedDict):
    type: Literal["reservation.expired"]
    specversion: str
    id: str
    """
    The same for each delivery of the event, so use it to drop duplicates.
    """
    source: str
    subject: str
    """
    Id, name or SKU of the resource.
    """
    time: str
    datacontenttype: str
    data: ReservationWebhookEventData


class OrderWebhookEvent(TypedDict):
    type: Literal[
        "order.confirmed",
        "order.fulfilled",
        "order.canceled",
        "order.returned",
        "order.updated",
    ]
    specversion: str
    id: str
    """
    The same for each delivery of the event, so use it to drop duplicates.
    """
    source: str
    subject: str
    """
    Id, name or SKU of the resource.
    """
    time: str
    datacontenttype: str
    data: OrderWebhookEventData


class JobWebhookEvent(TypedDict):
    type: Literal["job.dead", "job.completed", "job.cancelled"]
    specversion: str
    id: str
    """
    The same for each delivery of the event, so use it to drop duplicates.
    """
    source: str
    subject: str
    """
    Id, name or SKU of the resource.
    """
    time: str
    datacontenttype: str
    data: JobWebhookEventData


class IncidentWebhookEvent(TypedDict):
    type: Literal[
        "incident.opened",
        "incident.mitigation_started",
        "incident.mitigation_ended",
        "incident.resolved",
    ]
    specversion: str
    id: str
    """
    The same for each delivery of the event, so use it to drop duplicates.
    """
    source: str
    subject: str
    """
    Id, name or SKU of the resource.
    """
    time: str
    datacontenttype: str
    data: IncidentWebhookEventData


WebhookEvent: TypeAlias = (
    NoticeWebhookEvent
    | ProductWebhookEvent
    | CategoryWebhookEvent
    | MarketWebhookEvent
    | LocaleWebhookEvent
    | StockWebhookEvent
    | QuantityWebhookEvent
    | ImageWebhookEvent
    | ReservationWebhookEvent
    | OrderWebhookEvent
    | JobWebhookEvent
    | IncidentWebhookEvent
)
"""
A CloudEvent that names a change. A newer server can send further types.
"""


EventPattern: TypeAlias = Literal[
    "product.created",
    "product.updated",
    "product.deleted",
    "category.created",
    "category.updated",
    "category.deleted",
    "market.updated",
    "locale.updated",
    "stock.available",
    "stock.low",
    "stock.backorder",
    "stock.out",
    "stock.short",
    "quantity.changed",
    "image.ready",
    "image.failed",
    "image.deleted",
    "reservation.expired",
    "order.confirmed",
    "order.fulfilled",
    "order.canceled",
    "order.returned",
    "order.updated",
    "job.dead",
    "job.completed",
    "job.cancelled",
    "incident.opened",
    "incident.mitigation_started",
    "incident.mitigation_ended",
    "incident.resolved",
    "feed.gap",
    "product.*",
    "category.*",
    "market.*",
    "locale.*",
    "stock.*",
    "quantity.*",
    "image.*",
    "reservation.*",
    "order.*",
    "job.*",
    "incident.*",
    "feed.*",
    "*",
]


class ProductFeedChange(TypedDict):
    topic: Literal["product"]
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    time: str
    """
    Time of the change.
    """
    kind: ChangeKind
    slug: NotRequired[str]
    """
    For a product: its slug after the change, or before its deletion. Callers without
    `catalog:write` get it only if shoppers can open it, or could until this change.
    """
    former_slug: NotRequired[str]
    """
    For a product whose slug has changed: the slug before. Callers without `catalog:write` get
    it only if shoppers could open it.
    """


class StockFeedChange(TypedDict):
    topic: Literal["stock"]
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    time: str
    """
    Time of the change.
    """
    kind: ChangeKind
    product_id: NotRequired[str]
    """
    For `stock`, `shortage` and `quantity`: the product that has the SKU now. It is missing if
    none does.
    """


class ImageFeedChange(TypedDict):
    topic: Literal["image"]
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    time: str
    """
    Time of the change.
    """
    kind: ChangeKind


class JobFeedChange(TypedDict):
    topic: Literal["job"]
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    time: str
    """
    Time of the change.
    """
    kind: ChangeKind


class ReservationFeedChange(TypedDict):
    topic: Literal["reservation"]
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    time: str
    """
    Time of the change.
    """
    kind: ChangeKind


class CategoryFeedChange(TypedDict):
    topic: Literal["category"]
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    time: str
    """
    Time of the change.
    """
    kind: ChangeKind


class ShortageFeedChange(TypedDict):
    topic: Literal["shortage"]
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    time: str
    """
    Time of the change.
    """
    kind: ChangeKind
    product_id: NotRequired[str]
    """
    For `stock`, `shortage` and `quantity`: the product that has the SKU now. It is missing if
    none does.
    """


class QuantityFeedChange(TypedDict):
    topic: Literal["quantity"]
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    time: str
    """
    Time of the change.
    """
    kind: ChangeKind
    product_id: NotRequired[str]
    """
    For `stock`, `shortage` and `quantity`: the product that has the SKU now. It is missing if
    none does.
    """


class MarketFeedChange(TypedDict):
    topic: Literal["market"]
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    time: str
    """
    Time of the change.
    """
    kind: ChangeKind


class LocaleFeedChange(TypedDict):
    topic: Literal["locale"]
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    time: str
    """
    Time of the change.
    """
    kind: ChangeKind


class OrderFeedChange(TypedDict):
    topic: Literal["order"]
    key: str
    """
    Id, SKU or name of the resource.
    """
    version: int
    """
    Version of the resource after the change. It increases with each change of the same key.
    """
    time: str
    """
    Time of the change.
    """
    kind: ChangeKind


class ActiveMitigation(GuardChange):
    """
    A mitigation in effect.
    """

    remaining_seconds: int
    """
    Time left until the mitigation ends, rounded up.
    """
    affected_requests: int
    """
    Number of requests that it has affected on this server in the last 60 seconds.
    """


class BadLine(TypedDict):
    """
    A line with errors.
    """

    line: int
    """
    Line number, from 1.
    """
    reason: ImportReason
    """
    Reason.
    """


class BestSellersReport(ReportPage):
    """
    The products that have sold most.
    """

    items: list[BestSeller]
    """
    Products by their sold units, the most first.
    """


class BulkCheckInput(TypedDict):
    """
    Independent checks.
    """

    items: list[CheckInput]
    """
    Each item is a body of `POST /v1/limits/check`.
    """


class BulkOperation(TypedDict):
    """
    An operation on each product, or on all its variants. It must have only the fields of its
    `type`.
    """

    type: BulkOperationType
    """
    The type of the operation.
    """
    amount: NotRequired[int | None]
    """
    For `set_price` and `add_to_price`: an amount in minor units. A negative one lowers the
    price.
    """
    basis_points: NotRequired[int | None]
    """
    Hundredths of a percent. For `scale_price`, 500 adds 5 % and -500 subtracts it. For
    `start_sale`, 2000 is 20 % off. Prices are rounded half up.
    """
    starts_at: NotRequired[str | None]
    """
    For `start_sale`: its start; by default at once.
    """
    ends_at: NotRequired[str | None]
    """
    For `start_sale`: its end; by default none.
    """
    force: NotRequired[bool | None]
    """
    For `start_sale`: confirms that a later `starts_at` ends a running sale, which raises the
    price at once. By default, such a product is skipped.
    """
    enabled: NotRequired[bool | None]
    """
    For `set_enabled`: whether the variants are for sale.
    """
    market: NotRequired[str | None]
    """
    For the operations on prices and sales, and for `set_enabled`: the key of the market to
    change instead of the shop. An `amount` is then in that market's currency. `add_to_price`
    and `scale_price` skip converted prices, which would stop following the rate.
    """
    status: NotRequired[ProductStatus]
    """
    For `set_status`: the new status.
    """
    category: NotRequired[str | None]
    """
    For `add_category` and `set_main_category`: the category's key.
    """
    action_id: NotRequired[str | None]
    """
    For `undo`: the action to revert.
    """
    stock: NotRequired[bool | None]
    """
    For `undo`: whether to revert the action's changes of quantities and stock settings too.
    It is required if the action has made such changes. `true` requires the scope
    `stock:write`.
    """


class CatalogChange(ChangeSubject):
    """
    A change of one product or category.
    """

    fields: list[FieldDiff]
    """
    The changed fields; empty for a new or restored product.
    """
    stock: NotRequired[list[FieldDiff]]
    """
    The changes of its stock: `on_hand.LOCATION`, `confirmed` for imported orders, and settings
    such as `backorder_limit`. They need the scope `stock:read`, and a product's history leaves
    them out.
    """


class CategoryRule(TypedDict):
    """
    Adds products to a category when it is searched. It has 1 to 16 conditions in total, and a
    single variant must satisfy all three lists.

    A condition is a search filter without URL encoding, such as `attribute=tags:linen`. It can use
    `attribute`, `attribute_min`, `attribute_max`, `category`, `has_image`, `in_stock`, `on_sale`,
    `price_min` and `price_max`.
    """

    all: NotRequired[CategoryRuleAll]
    """
    Conditions that must all be met.
    """
    any: NotRequired[CategoryRuleAny]
    """
    Conditions of which at least one must be met, unless the list is empty.
    """
    none: NotRequired[CategoryRuleNone]
    """
    Conditions that must not be met.
    """


Change: TypeAlias = (
    ProductFeedChange
    | StockFeedChange
    | ImageFeedChange
    | JobFeedChange
    | ReservationFeedChange
    | CategoryFeedChange
    | ShortageFeedChange
    | QuantityFeedChange
    | MarketFeedChange
    | LocaleFeedChange
    | OrderFeedChange
)
"""
Change of a resource.
"""


class ChangePage(TypedDict):
    """
    Page of changes.
    """

    items: list[Change]
    """
    Up to 500 changes. Changes with the same `key` are in commit order. The list is empty if
    nothing changed during the wait.
    """
    next_cursor: str
    """
    `after` for the next request. It is never `null`.
    """


class CheckResponse1(TypedDict):
    """
    Result of several checks.
    """

    allowed: bool
    """
    Whether all tokens were taken. Otherwise only postpaid costs were.
    """
    decisions: list[LimitDecision]
    """
    Decisions in the order of the checks.
    """


CheckResponse: TypeAlias = LimitDecision | CheckResponse1
"""
Decision of one limit, or the decisions of several limits.
"""


class ClaimInput(TypedDict):
    """
    Request for jobs.
    """

    worker: str
    """
    Name of the worker process, shown in the job. Give each process its own name and use it for
    all of that process's claims: the server counts leases by name to find jobs that crash
    workers. Names are private to your credentials.
    """
    max: NotRequired[int | None]
    """
    Maximum number of jobs; default 1.
    """
    wait_seconds: NotRequired[int | None]
    """
    Maximum time to wait for a job; default 0. The response can be empty even before this time
    is over.
    """
    lease_seconds: NotRequired[int | None]
    """
    Duration of the lease; default `jobs.lease_ms` of the server.
    """
    kinds: NotRequired[ClaimInputKinds]
    """
    Kinds of jobs that the worker supports. Parked jobs of these kinds become available again.
    Without this list, parked jobs of all kinds are offered again once a minute.
    """


class CompletedJob(TypedDict):
    """
    Completed job.
    """

    id: str
    """
    Id of the job.
    """
    state: JobState
    """
    Always `completed`.
    """


class CompletionResult1(TypedDict):
    """
    The job was not completed by this request.
    """

    index: int
    """
    Position of the item in the request, from 0.
    """
    id: NotRequired[str | None]
    """
    Id of the job; missing if the item is invalid.
    """
    problem: Problem
    """
    Reason, as for `POST /v1/jobs/{id}/complete`. Its pointers are relative to the item.
    """


CompletionResult: TypeAlias = CompletedJob | CompletionResult1
"""
Result for one job of a bulk completion.
"""


class CompletionResults(TypedDict):
    """
    Results of a bulk completion.
    """

    results: list[CompletionResult]
    """
    One result for each job, in the order of the request.
    """
    claimed: NotRequired[list[ClaimedJob]]
    """
    The jobs that `next` has claimed; missing without `next`, or if it was refused.
    """
    claim_problem: NotRequired[Problem]
    """
    Reason why `next` was refused. Its pointers are relative to `next`.
    """


ConfirmationInputLines: TypeAlias = list[Line]


class CountLine2(TypedDict):
    """
    A line with a warning.
    """

    line: int
    """
    Line number, from 1.
    """
    warning: CountWarning
    """
    Warning.
    """


class CountLine3(TypedDict):
    """
    The last line.
    """

    summary: CountSummary
    """
    Line counts.
    """
    error: NotRequired[Problem | None]


class CountReason2(TypedDict):
    """
    The location does not have the `expected` units.
    """

    conflict: PresentStock
    """
    The location does not have the `expected` units.
    """


CountReason: TypeAlias = (
    CountReason1
    | Literal["unknown_sku"]
    | Literal["unknown_location"]
    | Literal["ambiguous_location"]
    | Literal["bundle"]
    | CountReason2
    | Literal["locked"]
)
"""
Reason why a count is rejected.
"""


class CreatedKey(Key):
    """
    Created API key.
    """

    key: str
    """
    The secret API key. It cannot be read again.
    """


class Difference(TypedDict):
    """
    A property in three groups of requests to the same endpoints.
    """

    property: str
    """
    An attribute without secrets, a number of spans or a time, with its service.
    """
    affected: RequestCount
    """
    Requests since the onset that have the symptom.
    """
    others: RequestCount
    """
    The other requests since the onset.
    """
    before: RequestCount
    """
    Requests before the onset.
    """


class Drill(TypedDict):
    """
    State of the drill.
    """

    fault: DrillFault
    """
    Current or upcoming fault.
    """
    started_at: str | None
    """
    Time of the last request for a fault, or else the start of the traffic; `null` while no
    drill runs.
    """
    fault_starts_at: str | None
    """
    Start of the fault; `null` without a fault.
    """


class EnqueueBatchResults(TypedDict):
    """
    Responses to independent requests.
    """

    results: list[ItemResponse]
    """
    One response for each item, in the order of the request.
    """


class EnqueueResult1(TypedDict):
    """
    The job is invalid and was not enqueued.
    """

    index: int
    """
    Position of the job in the request, from 0.
    """
    problem: Problem
    """
    Reason. Its pointers are relative to the job.
    """


EnqueueResult: TypeAlias = Enqueued | EnqueueResult1
"""
Result for one job of a bulk enqueue.
"""


class EnqueueResults(TypedDict):
    """
    Results of a bulk enqueue.
    """

    results: list[EnqueueResult]
    """
    One result for each job, in the order of the request.
    """


class Exemplar(TypedDict):
    """
    A trace for the report.
    """

    kind: ExemplarKind
    """
    Symptom that the trace shows.
    """
    trace_id: str
    """
    Id in hexadecimal digits.
    """
    spans: list[ExemplarSpan]
    """
    Up to 40 spans, each before its children.
    """
    logs: list[str]
    """
    Up to ten log lines of this trace, without secrets.
    """


class Facet(TypedDict):
    """
    An attribute's values among the matches. The filter on this attribute is ignored, so that a
    shopper can select more values.
    """

    name: str
    """
    Name of the attribute or option, or `category`.
    """
    label: NotRequired[str]
    """
    Translation of the name, if the requested `locale` has one.
    """
    values: list[FacetValue]
    """
    The 100 most common values and the selected ones. Sizes and numbers are in their natural
    order, and other values by count.
    """
    truncated: bool
    """
    Whether there are more than 100 values.
    """
    min: NotRequired[float]
    """
    The lowest number, if most of the values are numbers. Like `max`, it also covers the values
    beyond the first 100.
    """
    max: NotRequired[float]
    """
    The highest number, if most of the values are numbers.
    """


class FailInput(TypedDict):
    """
    Report of a failed attempt.
    """

    attempt: int
    """
    `attempt` of the claimed job.
    """
    lease: str
    """
    `lease` of the claimed job.
    """
    reason: NotRequired[FailureReason]
    """
    Reason for the failure; default `error`.
    """
    message: NotRequired[str]
    """
    Error message. It is truncated after 2,000 characters.
    """
    retry_after_seconds: NotRequired[int | None]
    """
    Delay before the next attempt, for the reasons `error` and `snoozed`. The default for
    `error` is the job's backoff.
    """


class FailedJob(TypedDict):
    """
    State of a job after a failed attempt.
    """

    id: str
    """
    Id of the job.
    """
    state: JobState
    """
    `waiting` if the job is retried; otherwise `parked`, `dead` or `cancelled`.
    """
    run_at: str
    """
    Earliest start of the next attempt.
    """
    failures: int
    """
    Number of failed attempts.
    """
    reason: NotRequired[JobReason | None]


FulfillmentInputLines: TypeAlias = list[OrderLine]


class HeartbeatInput(TypedDict):
    """
    Heartbeat of a worker.
    """

    attempt: int
    """
    `attempt` of the claimed job.
    """
    lease: str
    """
    `lease` of the claimed job.
    """
    lease_seconds: NotRequired[int | None]
    """
    New duration of the lease, starting now; by default the lease keeps its duration.
    """
    progress: NotRequired[ProgressInput | None]
    keep_key: NotRequired[bool]
    """
    Extends the lease for up to an hour beyond the timeout, so that the job keeps its
    concurrency key while its handler is still running. Report the timeout with `fail` when the
    handler has ended. Send this only if the claimed job has `can_keep_key`.
    """


class HistoryEntry(CatalogChange):
    """
    A recorded change with its author.
    """

    action_id: str
    """
    Id of its action.
    """
    action_kind: ActionKind
    """
    The kind of its action.
    """
    author_id: str
    """
    Id of the author.
    """
    author_name: str
    """
    The author's name at that time.
    """
    changed_at: str
    """
    Time of the change.
    """
    undone: NotRequired[Undone]
    """
    In a product's history, set if its action has been undone for that product.
    """


class HistoryPage(TypedDict):
    """
    Page of recorded changes.
    """

    items: list[HistoryEntry]
    """
    The changes.
    """
    next_cursor: NotRequired[str | None]
    """
    Value of `cursor` for the next page; `null` on the last page.
    """


class Image(TypedDict):
    """
    An image of a product. The image files are in the object store.
    """

    id: str
    """
    Id, a UUIDv7.
    """
    state: ImageState
    """
    State of the renditions.
    """
    position: int
    """
    Position among the images of the product, from 0. Positions can have gaps.
    """
    alt: NotRequired[str | None]
    """
    Alternative text for screen readers and search engines.
    """
    media_type: str
    """
    Media type of the original.
    """
    width: int
    """
    Width of the original in pixels, after rotating it upright.
    """
    height: int
    """
    Height of the original in pixels, after rotating it upright.
    """
    url: NotRequired[str | None]
    """
    URL of the largest JPEG or PNG rendition, or of the largest rendition if there is neither.
    It is missing while the image has no renditions, and is relative to the server unless
    `media.public_url` is set.
    """
    renditions: list[Rendition]
    """
    Available sizes and formats.
    """
    failure: NotRequired[str | None]
    """
    Reason for the state `failed`. Only `GET /v1/images/{id}` returns it.
    """


class ImportForm(TypedDict):
    """
    Form with the parts of an export.
    """

    file: list[JsonLines]
    """
    Up to 50 CSV files: the parts of one export, or files with the same columns.
    """


class ImportMissing(TypedDict):
    """
    What the catalog has and a complete file lacks.
    """

    products: int
    """
    Number of active products without a row.
    """
    variants: int
    """
    Number of enabled variants without a row, in products that the file has.
    """
    items: list[ImportMissingItem]
    """
    The first 1,000 of both.
    """
    withdrawn: bool
    """
    Whether the products were archived and the variants disabled, or would be without the dry
    run.
    """
    failure: NotRequired[str | None]
    """
    Reason why the comparison was skipped, or why a product could not be withdrawn.
    """


class ImportSummary(TypedDict):
    """
    Counts of an import. They count variants, except that a line or row without an accepted variant
    counts once.
    """

    lines: int
    """
    Sum of the next four counts.
    """
    created: int
    """
    Variants created.
    """
    updated: int
    """
    Variants that were changed, or whose product's own fields were.
    """
    unchanged: int
    """
    Variants that had the same content already.
    """
    failed: int
    """
    Lines or rows with errors.
    """
    stock: NotRequired[ImportedStock | None]
    images: NotRequired[ImportedImages | None]


class IncidentEvent(TypedDict):
    """
    Entry of the timeline.
    """

    at: str
    """
    Time.
    """
    kind: IncidentEventKind
    """
    Kind.
    """
    text: str
    """
    Human-readable description. Its wording can change.
    """
    mitigation: NotRequired[str | None]
    """
    Name of the mitigation that started or ended.
    """
    end_reason: NotRequired[MitigationEnd | None]
    announcement: NotRequired[int | None]
    """
    `data.version` of the event that announces this entry to webhooks; `null` if it is not
    announced.
    """


class IncidentPage(TypedDict):
    """
    A page of incidents.
    """

    items: list[IncidentSummary]
    """
    Incidents, newest first.
    """
    next_cursor: NotRequired[str | None]
    """
    `cursor` for the next page; `null` on the last page.
    """
    complete: bool
    """
    `false` if the database is unavailable. The page then contains only recent incidents of this
    server.
    """
    burn_rates: list[BurnRate]
    """
    Three burn rates for each service whose telemetry this server has. Its own service is first.
    """


class JobAttempt(TypedDict):
    """
    Unsuccessful attempt.
    """

    number: int
    """
    Number of the attempt, starting with 1.
    """
    worker: str
    """
    Name of the worker.
    """
    started_at: NotRequired[str | None]
    """
    Start; `null` if the job was claimed but not started.
    """
    ended_at: str
    reason: JobReason
    message: str
    """
    Error message.
    """


class JobFilter(TypedDict):
    """
    Filter for jobs. A missing field matches all.
    """

    state: NotRequired[JobState]
    """
    State of the job. The default is `dead`, except that a cancellation takes all unfinished
    jobs.
    """
    queue: NotRequired[str]
    """
    Name of the queue.
    """
    kind: NotRequired[str]
    """
    Kind of the job.
    """
    reason: NotRequired[JobReason]
    """
    Reason why the job became a dead letter.
    """
    input: NotRequired[str]
    """
    `input` of the job.
    """
    concurrency_key: NotRequired[str]
    """
    Concurrency key of the job.
    """


class JobSelection(TypedDict):
    """
    Selection of jobs, by either `ids` or a `filter`.
    """

    ids: NotRequired[list[str] | None]
    """
    Ids of the jobs.
    """
    filter: NotRequired[JobFilter | None]
    cursor: NotRequired[str | None]
    """
    `next_cursor` of the previous batch with this filter.
    """
    limit: NotRequired[int]
    """
    Maximum number of jobs that the filter selects in this batch, oldest first; default 1,000.
    """
    dry_run: NotRequired[bool]
    """
    Whether to return the selected jobs without changing them.
    """


class KeyInput(TypedDict):
    """
    New API key.
    """

    name: str
    """
    Name with 1 to 100 characters, without control characters.
    """
    scopes: list[Scope]
    """
    Scopes of the key. The caller must have all of them.
    """
    queues: NotRequired[KeyInputQueues]
    """
    Queues to which the key is limited. The caller must have all of them. By default the key has
    the same queues as the caller.
    """
    limits: NotRequired[KeyInputLimits]
    """
    Rate limits to which the key is restricted. The caller must have all of them. By default the
    key has the same limits as the caller.
    """
    expires_in_seconds: NotRequired[int]
    """
    Lifetime in seconds. The maximum, which is also the default, is the remaining lifetime of
    the key that creates this one, or `auth.key_max_days` if a token creates it.
    """


class LabelGroupInput(TypedDict):
    """
    Changes the translations of one option or attribute. Each has 1 to 1,000 characters, and `null`
    removes it.
    """

    label: NotRequired[str | None]
    """
    Translation of its name.
    """
    values: NotRequired[LabelGroupInputValues]
    """
    Translations of its values, which are matched in any case.
    """


class LimitBucket(TypedDict):
    """
    State of the bucket of one key.
    """

    rate: Rate
    burst: int
    """
    Size of the bucket in tokens.
    """
    overridden: bool
    """
    Whether the rate and the burst come from an override of this key.
    """
    local: bool
    """
    Whether each server has its own bucket. If so, this request has reached only one of them.
    """
    remaining: int
    """
    Number of whole tokens left. Tokens that servers have leased count as spent.
    """
    debt: int
    """
    Number of tokens below zero, after postpaid costs.
    """
    used: NotRequired[int]
    """
    Number of tokens that a quota's bucket key has used in this period, whatever its plan.
    """
    retry_after_seconds: float
    """
    Seconds until the bucket has a token.
    """
    reset_after_seconds: float
    """
    Seconds until the bucket is full, or until a quota resets.
    """


class LimitOverride(TypedDict):
    """
    A bucket key with its own rate and burst.
    """

    key: str
    """
    Key of the bucket.
    """
    rate: Rate
    burst: int
    """
    Size of the bucket in tokens.
    """


class Locale(TypedDict):
    """
    A language into which the shop is translated.
    """

    tag: str
    """
    Language tag, and the value of the parameter `locale`.
    """
    status: LocaleStatus
    """
    Who gets its texts.
    """
    labels: dict[str, LabelGroup]
    """
    Translations of options and attributes, by their names.
    """
    version: int
    """
    Version: 1 for a new locale. It rises with every change.
    """


class LocaleItem(TypedDict):
    """
    A locale without its labels. Callers without `catalog:write` get only `tag`.
    """

    tag: str
    """
    Language tag, and the value of the parameter `locale`.
    """
    status: NotRequired[LocaleStatus]
    """
    Who gets its texts.
    """
    version: NotRequired[int]
    """
    Its version.
    """


class LocaleList(TypedDict):
    """
    The locales that the caller can see. The original language is not one of them.
    """

    items: list[LocaleItem]
    """
    At most 32 locales, ordered by tag.
    """


class Market(TypedDict):
    """
    A country or a group of customers with its own prices. Callers without `catalog:write` get only
    `key`, `currency` and `decimals`.
    """

    key: str
    """
    Value of the parameter `market`.
    """
    currency: str
    """
    ISO 4217 code.
    """
    decimals: int
    """
    Number of decimal places of that currency by ISO 4217.
    """
    status: NotRequired[MarketStatus]
    """
    Who can see its prices.
    """
    rate: NotRequired[str]
    """
    The value of one unit of the shop's currency in this one.
    """
    rounding: NotRequired[Rounding]
    """
    How converted prices end.
    """
    follows_sales: NotRequired[bool]
    """
    Whether converted prices get the shop's sales.
    """
    version: NotRequired[int]
    """
    Version: 1 for a new market. It rises with every change.
    """


class MarketEntry(TypedDict):
    """
    What a variant has of its own in one market. Amounts are in minor units of that market's
    currency.
    """

    regular_price: NotRequired[int | None]
    """
    Price without a sale, 0 to 10^15. Without it, the shop's price is converted.
    """
    sale: NotRequired[Sale | None]
    enabled: NotRequired[bool]
    """
    Whether the variant is for sale in this market; the default is `true`.
    """
    currency: NotRequired[str | None]
    """
    ISO 4217 code of the market's currency. Exports state it, and a write fails if it is wrong.
    """


class MarketEntryPatch(TypedDict):
    """
    Fields to change. Missing fields keep their values, and `null` clears one.
    """

    regular_price: NotRequired[int | None]
    """
    Price without a sale, 0 to 10^15. Without it, the shop's price is converted.
    """
    sale: NotRequired[SalePatch | None]
    enabled: NotRequired[bool]
    """
    Whether the variant is for sale in this market; the default is `true`.
    """
    currency: NotRequired[str | None]
    """
    ISO 4217 code of the market's currency. Exports state it, and a write fails if it is wrong.
    """


class MarketInput(TypedDict):
    """
    The writable fields of a market. A missing field keeps its value, and `null` removes it.
    """

    currency: NotRequired[str]
    """
    Active ISO 4217 code. A new market needs it, and it cannot be changed.
    """
    status: NotRequired[MarketStatus]
    """
    Who can see its prices. A new market is a `draft` by default.
    """
    rate: NotRequired[str | None]
    """
    The value of one unit of the shop's currency in this one: above 0 and at most 10^7, with up
    to 12 decimal places. Without a rate, only variants that have their own price are for sale.
    """
    rounding: NotRequired[Rounding | None]
    follows_sales: NotRequired[bool | None]
    """
    Whether converted prices get the shop's sales. A market with a `rate` needs it.
    """
    key: NotRequired[str | None]
    """
    Must be the key in the path, if it is sent.
    """
    decimals: NotRequired[int | None]
    """
    Ignored, so that you can send back the response to a `GET`.
    """
    version: NotRequired[int | None]
    """
    Ignored too; the precondition is `If-Match`.
    """


class MarketList(TypedDict):
    """
    The markets that the caller can see.
    """

    items: list[Market]
    """
    At most 32 markets, ordered by key.
    """


class MitigationList(TypedDict):
    """
    Mitigations and automatic load shedding of one server.
    """

    server: str
    """
    Server that responds.
    """
    items: list[ActiveMitigation]
    """
    Mitigations in effect.
    """
    load_shedding: list[ClassLoad]
    """
    Load of each class, the most important first.
    """


class Movement(TypedDict):
    """
    A stored movement of a SKU.
    """

    version: int
    """
    The version of the stock level after the movement.
    """
    kind: MovementKind
    """
    The kind of the movement.
    """
    location: NotRequired[str | None]
    """
    Code of the location whose units changed; `null` for backordered units.
    """
    on_hand_delta: int
    """
    The change of `on_hand`.
    """
    reserved_delta: int
    """
    The change of `reserved`.
    """
    confirmed_delta: int
    """
    The change of `confirmed`.
    """
    reservation_id: NotRequired[str | None]
    """
    The reservation that caused the movement.
    """
    reason: NotRequired[str | None]
    """
    Human-readable reason.
    """
    author_id: NotRequired[str]
    """
    Id of the person or program that caused it, such as `key:ID`. Reserving, amending,
    confirming and expiry have no author.
    """
    author_name: NotRequired[str]
    """
    The author's name at that time.
    """
    at: str
    """
    Time of the movement, by the database's clock.
    """
    occurred_at: NotRequired[str]
    """
    Time at which the units moved, if that was reported. A shipment that is taken back has the
    time of that shipment.
    """
    unapplied_delta: NotRequired[int]
    """
    The part of the reported change that was not applied, because a count already included it or
    `on_hand` would have gone below 0. Writing off 5 units when 3 are on hand gives an
    `on_hand_delta` of -3, and -2 here. If a later movement removes the missing 2, it has an
    `on_hand_delta` of -2, and 2 here.
    """


class MovementPage(TypedDict):
    """
    Page of the ledger of a SKU.
    """

    items: list[Movement]
    """
    Movements, newest first.
    """
    opening_balances: NotRequired[list[OpeningBalance]]
    """
    Totals by location of the older movements that `stock.retention_days` has removed; only on
    the last page.
    """
    former_skus: NotRequired[list[FormerSku]]
    """
    The SKUs that the variant had before it was renamed or restored, the latest first; only on
    the last page.
    """
    next_cursor: NotRequired[str | None]
    """
    Value of `cursor` for the next page; `null` on the last page.
    """


class NextJobs(TypedDict):
    """
    Request for the jobs that replace the completed ones.
    """

    queue: str
    """
    Name of the queue.
    """
    claim: ClaimInput
    """
    A body of `POST /v1/queues/{queue}/claim`. Its `wait_seconds` must be 0 or missing.
    """


class OverrideInput(TypedDict):
    """
    Rate and burst for one key.
    """

    rate: NotRequired[Rate]
    """
    Required, except for a quota, whose rate follows from its `burst`.
    """
    burst: int
    """
    Size of the bucket in tokens. For a quota, it is the number of tokens in each period.
    """


class OverrideList(TypedDict):
    """
    Overrides of a limit.
    """

    items: list[LimitOverride]
    """
    At most 10,000 overrides, sorted by key.
    """


class Person(TypedDict):
    """
    A staff account.
    """

    id: str
    """
    Id of the person.
    """
    name: str
    """
    Name of the person.
    """
    email: str
    """
    Email address, in lower case.
    """
    role: PersonRole
    has_password: bool
    """
    Whether the person has a password; `false` until they set one with their invitation or reset
    link, and after their removal.
    """
    oidc_account: NotRequired[OidcAccount | None]
    group: NotRequired[str | None]
    """
    The provider's group that granted the role at the person's last successful sign-in; `null`
    for an invited person.
    """
    created_at: str
    """
    Time of the invitation.
    """
    created_by: NotRequired[str | None]
    """
    Sender of the invitation, as `person:ID` or `key:ID`; `null` for the command line and for a
    group.
    """
    removed_at: NotRequired[str | None]
    """
    Time of removal.
    """


class PersonDetails(Person):
    """
    A person and what they have set up.
    """

    valid_keys: list[Key]
    """
    Valid API keys that the person created, directly or through other keys. At most 1,000 are
    listed.
    """
    creations: list[PersonCreation]
    """
    The people, schedules and webhooks that the person set up, either directly or with their API
    keys, even revoked ones.
    """


class PersonInput(TypedDict):
    """
    A person to invite.
    """

    name: str
    """
    Name, without control characters.
    """
    email: str
    """
    Email address with which the person signs in.
    """
    role: PersonRole


class PersonPage(TypedDict):
    """
    Page of people.
    """

    items: list[Person]
    """
    People, newest first.
    """
    next_cursor: NotRequired[str | None]
    """
    Value of `cursor` for the next page; `null` on the last page.
    """


class PersonPatch(TypedDict):
    """
    Changes to a person. Omitted fields keep their values.
    """

    name: NotRequired[str]
    """
    Name, without control characters.
    """
    role: NotRequired[PersonRole]


class PreviewedPrices(TypedDict):
    """
    The prices of all variants of a product.
    """

    price: PriceRange
    """
    What a shopper pays.
    """
    regular_price: PriceRange
    """
    The prices without a sale.
    """


class ProductDetails(ProductSummary):
    """
    A product without its variants.
    """

    description: str
    """
    Description as plain text; can be empty. Escape it before you insert it into a page.
    """
    description_html: NotRequired[str | None]
    """
    Formatted description. It is sanitized, so that a page can insert it as it is.
    """
    seo_title: NotRequired[str | None]
    """
    Title for search engines.
    """
    seo_description: NotRequired[str | None]
    """
    Summary for search engines.
    """
    translations: NotRequired[dict[str, Translation]]
    """
    Translated texts by the tag of their locale. Only callers with `catalog:write` get them,
    with `details=true` or in an export.
    """
    images: list[Image]
    """
    Images in order. One that is not ready has no `url`.
    """


ProductInputMarkets: TypeAlias = dict[str, MarketEntry]


class ProductLink(TypedDict):
    """
    The fields needed to name a product and link to it.
    """

    id: str
    """
    Id of the product.
    """
    slug: str
    """
    Its slug.
    """
    name: str
    """
    Its name.
    """
    status: ProductStatus
    """
    Its status.
    """


ProductPatchMarkets: TypeAlias = dict[str, MarketEntryPatch | None]


class QueueList(TypedDict):
    """
    State of the queues.
    """

    backlog: int
    """
    Number of jobs that can be claimed now.
    """
    in_flight: int
    """
    Number of jobs that are running.
    """
    workers_wanted: float
    """
    Number of workers that the load requires, with the given `drain_seconds` and `slots`. It is
    not rounded. It is 0 if no job has arrived, waited or run for 30 seconds. Parked jobs count
    as one running job. Blocked jobs count as far as their concurrency keys let them run, and
    not at all while they wait for the jobs in their `after`. A queue with a rate needs no more
    workers than the rate keeps busy.
    """
    items: list[Queue]
    """
    Queues with waiting, blocked, running, parked, dead or recently completed jobs, one item for
    each queue and priority.
    """
    rates: list[RatedQueue]
    """
    Queues that have a rate, with or without jobs.
    """
    paused: list[PausedQueue]
    """
    Queues from which no jobs are claimed, by name. A queue that its own switch pauses is listed
    with or without jobs.
    """


class Quota(TypedDict):
    """
    Calendar of a quota, which allows each bucket key `burst` tokens in each period. It cannot be
    changed or removed.
    """

    period: QuotaPeriod
    time_zone: str
    """
    IANA time zone at whose midnight a period begins.
    """


class Reorder(ReportedVariant):
    """
    A variant that will run out.
    """

    quantity: int
    """
    Units to order: `daily_rate` times the days to cover, rounded up, plus `safety_stock`, minus
    `available` and `preorder_allotment`.
    """
    days_left: float
    """
    `available` divided by `daily_rate`; 0 if nothing is available.
    """
    daily_rate: float
    """
    `sold` minus `restocked` plus `missed_in_bundles`, divided by `days_on_sale`; never below 0.
    """
    sold: int
    """
    Units that were sold in `days_on_sale`, alone or in bundles, while the stock was tracked.
    """
    restocked: int
    """
    Units that were returned to a sellable location in the same period, alone or in bundles.
    """
    missed_in_bundles: float
    """
    An estimate of the further units that bundles would have used up, if their other components
    had not been sold out.
    """
    days_on_sale: float
    """
    The time in which the variant was not sold out, at least 1. It covers about the last 28 such
    days, however long ago they were.
    """
    available: int
    """
    Units that are on hand and not promised; negative with backorders.
    """
    safety_stock: int
    """
    The safety stock.
    """
    preorder_allotment: int
    """
    The backorder limit of a preorder, which stands for units that are already on their way;
    otherwise 0.
    """
    unsellable: int
    """
    Units at locations that are not sellable. They may be damaged, so `quantity` does not
    subtract them.
    """


class ReorderReport(ReportPage):
    """
    What to reorder.
    """

    items: list[Reorder]
    """
    Variants with a quantity to order, the fewest days left first.
    """


class Reservation(TypedDict):
    """
    A reservation of units.
    """

    id: str
    """
    The id, a UUIDv7.
    """
    state: ReservationState
    """
    The state.
    """
    version: int
    """
    The version. It starts at 1, and increases with each change.
    """
    held_version: NotRequired[int | None]
    """
    The last version in which it was held, or `None` while it still is. A confirmation accepts
    this version's `ETag` even after the cart has expired.
    """
    imported: bool
    """
    Whether it represents unshipped orders that were imported from another shop system.
    """
    reference: NotRequired[str | None]
    """
    The caller's name for the reservation, such as the id of a cart or an order.
    """
    locations: NotRequired[list[str]]
    """
    The locations from which units may be reserved, in order. Without a list, all locations are
    tried by priority.
    """
    lines: list[HeldLine]
    """
    The lines, sorted by SKU.
    """
    confirmed_lines: NotRequired[list[Line]]
    """
    The lines given in the confirmation, if any. They are used to recognize a repeated
    confirmation, even after the order was reduced or a SKU has changed.
    """
    totals: NotRequired[list[LineTotals]]
    """
    The totals of each line that was confirmed, even if it has been removed since. Carts have
    none.
    """
    created_at: str
    """
    Time of the reservation, by the database's clock.
    """
    expires_at: str
    """
    Time at which the reservation expires unless it is confirmed, by the database's clock.
    """
    confirmed_at: NotRequired[str | None]
    """
    Time of the confirmation. It stays if the order is canceled.
    """
    settled_at: NotRequired[str | None]
    """
    Time of the last change of a fulfilled, released or expired reservation. The retention
    period starts then.
    """


class ReservationPage(TypedDict):
    """
    Page of reservations.
    """

    items: list[Reservation]
    """
    Reservations, newest first. With `state=confirmed`, the oldest order comes first, and with
    `state=held` the latest expiry, unless `sku` has tracked stock of its own. With
    `short=true`, the newest orders come first, and carts last. With `reference` or `q`, the
    newest always come first.
    """
    next_cursor: NotRequired[str | None]
    """
    Value of `cursor` for the next page with the same filters; `null` on the last page.
    """
    unmatched_filters: NotRequired[list[UnmatchedFilter]]
    """
    The filter `location`, if no location has that code. The page is then empty. Otherwise this
    field is omitted.
    """


class ReservationPatch(TypedDict):
    """
    Changes of a reservation. Missing fields keep their values.
    """

    lines: NotRequired[ReservationPatchLines]
    """
    All lines that the reservation will have. A confirmed one can only lose unshipped units.
    """
    locations: NotRequired[list[str] | None]
    """
    Codes of the locations that the reservation may use, in order. Its unshipped units
    elsewhere, and its backorders, move there. With `null`, it may use all locations, and no
    unit moves. A cart's backorders get only units that no confirmed backorder needs.
    """
    ttl_seconds: NotRequired[int | None]
    """
    New lifetime of a held reservation, starting now. A reservation expires no later than 7 days
    after it was created.
    """
    use_safety_stock: NotRequired[bool]
    """
    Whether the units that this request adds may come from the safety stock. The reservation
    does not remember it.
    """


class RetrySelection(TypedDict):
    """
    Selection of jobs to retry, by either `ids` or a `filter`.
    """

    ids: NotRequired[list[str] | None]
    """
    Ids of the jobs.
    """
    filter: NotRequired[JobFilter | None]
    cursor: NotRequired[str | None]
    """
    `next_cursor` of the previous batch with this filter.
    """
    limit: NotRequired[int]
    """
    Maximum number of jobs that the filter selects in this batch, oldest first; default 1,000.
    """
    dry_run: NotRequired[bool]
    """
    Whether to return the selected jobs without changing them.
    """
    edit: NotRequired[Any]
    """
    JSON Merge Patch (RFC 7396) for the arguments. With it, only dead letters are selected.
    """
    per_second: NotRequired[int | None]
    """
    Maximum number of retried jobs per second; default 100.
    """


class RunbookResult(TypedDict):
    """
    Result of a step.
    """

    step: RunbookStep
    """
    Step.
    """
    finding: str
    """
    Result in a few sentences.
    """
    evidence: list[Evidence]
    """
    Up to five changes, the strongest first. A step without changes has its normal values.
    """


class Session(TypedDict):
    """
    A new session. Its secret is in a cookie.
    """

    id: str
    """
    Send it as `Authorization: Session ID`, together with the cookie. Neither works alone.
    """
    person: Person


class SessionList(TypedDict):
    """
    Your sessions.
    """

    items: list[SessionSummary]
    """
    At most ten sessions, newest first.
    """


class ShopFileReport(TypedDict):
    """
    Findings about a file.
    """

    format: ShopFileFormat
    """
    Shop system that wrote the file.
    """
    products: int
    """
    Number of products with at least one variant.
    """
    variants: int
    """
    Number of variants.
    """
    images: int
    """
    Number of images. An image that the variants of a product share counts once.
    """
    first_rows: list[int]
    """
    Number of the first row of each file. Rows are numbered through all files of an import.
    """
    columns: list[ShopFileColumn]
    """
    All columns.
    """
    private_columns: list[str]
    """
    Headers of the metafields that have values and were imported as private attributes. Map them
    to show them to shoppers.
    """
    warnings: list[ShopFileWarning]
    """
    Values that were changed or dropped, by kind.
    """
    ignored_columns: list[str]
    """
    Headers of the columns that have values and are not imported.
    """


class SkippedChange(TypedDict):
    """
    A change that a bulk change or an undo leaves out.
    """

    product_id: NotRequired[str]
    """
    Id of the product.
    """
    category: NotRequired[str]
    """
    Key of the category.
    """
    name: str
    """
    Its name; empty for an unknown product.
    """
    field: NotRequired[str]
    """
    The skipped field. Without one, the whole product or category stays as it is, except that an
    undo hides a product that it cannot delete. `stock` stands for all quantities and stock
    settings of a SKU.
    """
    sku: NotRequired[str]
    """
    SKU of the variant that has the field.
    """
    reason: SkippedChangeReason
    """
    The reason.
    """
    detail: str
    """
    The reason as a sentence.
    """


class SkippedChangePage(TypedDict):
    """
    Page of skipped changes.
    """

    items: list[SkippedChange]
    """
    The skipped changes, by product id.
    """
    next_cursor: NotRequired[str | None]
    """
    Value of `cursor` for the next page; `null` on the last page.
    """


class SkippedJob(TypedDict):
    """
    Job that was not changed.
    """

    id: str
    reason: SkippedReason
    duplicate_of: NotRequired[str | None]
    """
    Id of the job with the same unique key.
    """


class Stock(TypedDict):
    """
    The stock level of a SKU.
    """

    sku: str
    """
    The SKU.
    """
    product: NotRequired[ProductLink]
    """
    The product; only in responses to `GET`. Callers without `catalog:write` get it only if the
    variant is for sale.
    """
    variant_id: NotRequired[str | None]
    """
    Id of the variant; only with `product`.
    """
    options: NotRequired[dict[str, str]]
    """
    The variant's value for each option; only with `product`.
    """
    enabled: NotRequired[bool | None]
    """
    Whether the variant is enabled; only with `product`.
    """
    barcode: NotRequired[str | None]
    """
    The variant's barcode; only with `product`.
    """
    thumbnail_url: NotRequired[str | None]
    """
    URL of the smallest rendition of the variant's image; only with `product`.
    """
    availability: NotRequired[Availability]
    """
    Whether a unit can be ordered; only in responses to `GET`.
    """
    track_stock: NotRequired[bool | None]
    """
    The variant's `track_stock`; only in responses to `GET`. If it is `false`, the variant is
    available regardless of its units.
    """
    on_hand: int
    """
    Units on the shelves of all sellable locations, including those that are promised and not
    shipped.
    """
    held: int
    """
    Units that are promised to carts.
    """
    confirmed: int
    """
    Units that are paid for and not shipped yet.
    """
    reserved: int
    """
    The sum of `held` and `confirmed`.
    """
    available: int
    """
    `on_hand` minus `reserved`; negative if more is promised than there is. For a bundle, the
    number of bundles that can be made from the available units of its tracked components.
    """
    offerable: NotRequired[int | None]
    """
    The quantity to offer on another sales channel: the most that a new cart could hold, with
    backorders and without the safety stock. It is 0 if the variant is not for sale, and
    otherwise `null` if its stock is not tracked. Only in responses to `GET`.
    """
    backordered: int
    """
    The part of `reserved` that has no location yet. These units get one when they ship.
    """
    shortage: int
    """
    Units that are missing: promised at a location beyond its stock, or in total beyond the
    stock and the backorder limit.
    """
    unsellable: int
    """
    Units at locations that are not sellable. They are in none of the other totals.
    """
    backorder_limit: int
    """
    Number of units that may be promised beyond the stock.
    """
    preorder: NotRequired[bool]
    """
    Whether `backorder_limit` falls as units arrive; omitted while it is `false`.
    """
    restock_expected_at: NotRequired[str]
    """
    When the next delivery is expected; omitted until it is set.
    """
    safety_stock: NotRequired[int]
    """
    Number of available units that new carts cannot take, unless the SKU takes backorders;
    omitted until the SKU or the shop has one.
    """
    has_own_safety_stock: NotRequired[bool]
    """
    Whether `safety_stock` was set for this SKU; omitted while the SKU follows
    `/v1/stock-settings`.
    """
    locations: list[LocationLevel]
    """
    The locations at which units are on hand or promised: `default` first, then the other
    sellable ones by code, and then the rest.
    """
    components: NotRequired[list[Line]]
    """
    The contents of a bundle, which has no units of its own.
    """
    version: int
    """
    Number of movements of this SKU.
    """
    low_stock: int
    """
    Stock is reported as low when this many units or fewer are available. With 0, only sold-out
    stock is reported.
    """
    has_own_low_stock: bool
    """
    Whether `low_stock` was set for this SKU. Otherwise it follows `/v1/stock-settings`.
    """
    updated_at: NotRequired[str | None]
    """
    Time of the last movement, by the database's clock.
    """


class StockPage(TypedDict):
    """
    Page of stock levels.
    """

    items: list[Stock]
    """
    Stock levels in the order of `sort`.
    """
    next_cursor: NotRequired[str | None]
    """
    Value of `cursor` for the next page; `null` on the last page.
    """
    unmatched_filters: list[UnmatchedFilter]
    """
    The filter `location`, if no location has that code. The page is then empty.
    """


class Suggestion(TypedDict):
    """
    A mitigation for the cause.
    """

    kind: SuggestionKind
    """
    Kind.
    """
    target: str
    """
    Scope of a limit, or name of a switch.
    """
    per_second: int
    """
    Requests per second of a limit on each server; 0 for a switch.
    """
    affected_share: float
    """
    Estimated share of the requests that it affects, from 0 to 1, in the class of traffic that
    it affects most.
    """
    name: str
    """
    Name under which the mitigation is started.
    """
    ttl_seconds: int
    """
    Time to live.
    """
    reason: str
    """
    Reason for the audit trail.
    """
    command: str
    """
    Shell command that starts the mitigation.
    """


class TranslationRejection(TypedDict):
    """
    A row that was not saved.
    """

    row: int
    """
    Its number in a CSV file, where the header is row 1, or its index in `items`.
    """
    reason: TranslationRejectionReason
    """
    The reason.
    """
    message: str
    """
    The reason and the next step, for a person.
    """


class TranslationReport(TypedDict):
    """
    The result of an upload. Rows with an empty `translation` are not counted.
    """

    saved: int
    """
    Number of translations that were changed or confirmed.
    """
    unchanged: int
    """
    Number of translations that were already stored.
    """
    rejected: int
    """
    Number of rows that were not saved.
    """
    rejections: list[TranslationRejection]
    """
    The first 1,000 of those rows.
    """
    action_id: str | None
    """
    The action to undo; `null` if no product or category has changed. Labels have no undo.
    """
    versions: NotRequired[list[str | None]]
    """
    For JSON: the `version` with which you can save each item again; `null` if it was rejected
    or empty.
    """


class TranslationRow(TypedDict):
    """
    One text with its translation.
    """

    type: TranslationType
    """
    What the text belongs to.
    """
    id: str
    """
    A product's id or a category's key. For a label, it is a name such as `Color`, or a name and
    a value such as `Color:Red`.
    """
    field: str
    """
    `name`, `description`, `description_html`, `seo_title`, `seo_description` or `label`.
    """
    locale: str
    """
    Tag of the locale.
    """
    original: str
    """
    The text to translate.
    """
    current: str | None
    """
    The stored translation; `null` if it is missing.
    """
    state: TranslationState
    """
    Whether the text needs a translator.
    """
    version: str
    """
    Identifies `original` and `current`. Send it back with the translation.
    """
    title: str
    """
    Original name of the product, category, option or attribute.
    """


class UnfulfillmentInput(TypedDict):
    """
    Units that were marked as shipped by mistake.
    """

    lines: NotRequired[UnfulfillmentInputLines]
    """
    The units to take back. Omit the field for all that are shipped and not returned.
    """


class UniqueInput(TypedDict):
    """
    Unique key. While a job is in scope, a second job with the same queue, kind and key is not
    enqueued.
    """

    key: str
    """
    Key that is unique among the jobs of this kind in this queue.
    """
    scope: NotRequired[UniqueScope]
    """
    States in which the job prevents duplicates; default `unfinished`.
    """
    expedite: NotRequired[bool]
    """
    If this is a duplicate of your own job that has never started, that job takes the earlier
    start and the more urgent priority of the two. By default, it stays as it is.
    """


class UnsoldReport(ReportPage):
    """
    The variants that have not sold.
    """

    items: list[UnsoldVariant]
    """
    Variants by their units on hand, the most first.
    """


class Variant(TypedDict):
    """
    One thing that a shopper can buy.
    """

    id: str
    """
    Id, a UUIDv7.
    """
    product_id: str
    """
    Id of its product.
    """
    market: NotRequired[str]
    """
    Key of the requested market, whose currency all amounts are in. Writes reject this field,
    because such a view must not be saved.
    """
    locale: NotRequired[str]
    """
    With the parameter `locale`: the tag of the best locale that the shop has for it, or `und`
    if all texts are originals. Writes reject this field.
    """
    sku: str
    """
    Stock keeping unit, unique in the shop.
    """
    options: dict[str, str]
    """
    Its value for each option.
    """
    position: int
    """
    Position among the variants.
    """
    enabled: bool
    """
    Whether it is for sale while its product is active. Only callers with `catalog:write` get
    disabled variants.
    """
    description: NotRequired[str]
    """
    Plain text that adds to the product's description.
    """
    regular_price: int
    """
    Price without a sale, in minor units.
    """
    sale: NotRequired[Sale | None]
    price: Price
    """
    The price that a shopper pays. It follows the start or end of a sale within about a second.
    """
    lowest_prior_price: NotRequired[Money]
    """
    During a sale: the lowest price of the 30 days before it began, which can be below `price`.
    It is missing unless the variant has been public since the start of those days. Only product
    pages, product lists and search results have it.
    """
    markets: NotRequired[dict[str, MarketEntry]]
    """
    Its own prices, and whether it is for sale, by the key of a market. Only callers with
    `catalog:write` get them, with `details=true` or in an export.
    """
    cost: NotRequired[int | None]
    """
    The shop's cost for one unit, in minor units. Only callers with `catalog:write` get it.
    """
    barcode: NotRequired[str | None]
    """
    Barcode: a GTIN with 8, 12, 13 or 14 digits.
    """
    weight_grams: NotRequired[int | None]
    """
    Weight in grams.
    """
    track_stock: bool
    """
    Whether stock is tracked. If not, the variant is always available.
    """
    components: NotRequired[list[Component]]
    """
    The contents of a bundle. Only callers with `catalog:write` get them, because a component
    can be a draft. `GET /v1/availability` lists the public ones.
    """
    image_ids: list[str]
    """
    Ids of the product's images that show this variant.
    """
    attributes: Attributes
    """
    Properties that add to the product's `attributes`.
    """
    private_attributes: NotRequired[Attributes]
    """
    Attributes that only callers with `catalog:write` get.
    """
    version: int
    """
    The version of the product in which this variant was last edited. Send it back with a change
    of the variant.
    """


VariantInputMarkets: TypeAlias = dict[str, MarketEntry]


class VariantItem(Variant):
    """
    A variant with what is needed to show it alone.
    """

    product: ProductLink
    """
    Its product.
    """
    image: NotRequired[Image | None]


class VariantList(TypedDict):
    """
    A page of variants.
    """

    items: list[VariantItem]
    """
    Variants by SKU. A page can be short or empty even if more pages follow.
    """
    next_cursor: NotRequired[str | None]
    """
    `cursor` for the next page; `null` on the last page.
    """


VariantPatchMarkets: TypeAlias = dict[str, MarketEntryPatch | None]


class Webhook(TypedDict):
    """
    A destination of events. A webhook in the configuration can send to a broker instead of an HTTP
    endpoint.
    """

    name: str
    """
    Name in the configuration, or in the path of the request that created it.
    """
    url: str
    """
    URL without its password. For an HTTP endpoint, only the origin is shown.
    """
    header_names: list[str]
    """
    Names of its custom headers, in lowercase.
    """
    types: list[EventPattern]
    """
    Event types that it gets.
    """
    window: NotRequired[int | None]
    """
    Maximum number of concurrent requests; `null` for a broker.
    """
    created_by: NotRequired[str | None]
    """
    Credentials that created it; `null` for a webhook from the configuration, which the API
    cannot change.
    """
    updated_by: NotRequired[str | None]
    """
    Credentials that last changed it or rotated its secret; `null` for a webhook from the
    configuration.
    """
    url_set_by: NotRequired[str | None]
    """
    Credentials that chose its current URL; `null` for a webhook from the configuration.
    """
    secret_set_by: NotRequired[str | None]
    """
    Credentials that generated its current signing secret, and so have seen it; `null` for a
    webhook from the configuration.
    """
    paused: bool
    """
    Whether the switch `webhook.NAME` or `webhooks` is disabled.
    """
    gone: bool
    """
    Whether the receiver has responded with `410 Gone`. Events then wait until the webhook is
    resumed or gets another URL.
    """
    retry_at: NotRequired[str | None]
    """
    End of the pause that the receiver has asked for with `Retry-After`.
    """
    connection: ConnectionState
    """
    Result of the last attempt to send.
    """
    backlog: int
    """
    Number of events after the saved cursor. Only the next 10,000 changes are counted.
    """
    lag_seconds: NotRequired[float | None]
    """
    Age of the oldest of these events; `null` if they have left the change feed.
    """
    failed_events: int
    """
    Number of undelivered events that were set aside because they kept failing, counted up to
    10,000. They are not in `backlog`.
    """
    last_error: NotRequired[LastError | None]


class WebhookInput(TypedDict):
    """
    A webhook.
    """

    url: NotRequired[str]
    """
    URL that gets the events. Its address must be public, or in `events.allowed_networks`.
    Responses show only its origin. It is required for a new webhook; without it, an existing
    one keeps its URL.
    """
    types: list[EventPattern]
    """
    Event types, or patterns such as `product.*`. `*` omits `order.*` and `quantity.changed`,
    and `feed.gap` is always sent. `job.completed` and `job.cancelled` must be listed by name.
    """
    window: NotRequired[int | None]
    """
    Maximum number of concurrent requests. Without it, a new webhook gets 8, and an existing one
    keeps its window.
    """
    headers: NotRequired[WebhookInputHeaders]
    """
    Up to five headers for every request, such as a gateway's token. Responses show only their
    names. Without this field, a webhook keeps its headers; `{}` removes them. If it has any, a
    change of the URL requires this field.
    """


class WebhookList(TypedDict):
    """
    Webhooks, by name.
    """

    items: list[Webhook]


class RejectedItem(TypedDict):
    """
    A rejected line.
    """

    line: int
    """
    Line number, from 1.
    """
    reason: CountReason
    """
    Reason.
    """


class CountReport(TypedDict):
    """
    The outcome of a file that was processed to its end.
    """

    summary: CountSummary
    """
    Line counts.
    """
    rejected: list[RejectedItem]
    """
    The lines that were not applied.
    """
    warnings: NotRequired[list[Warning]]
    """
    The lines with a warning, if there are any.
    """


class ImportReport(TypedDict):
    """
    The outcome of a file that was processed to its end.
    """

    summary: ImportSummary
    """
    Counts of the import.
    """
    warnings: NotRequired[list[ShopFileWarning] | None]
    """
    Findings from the comparison with the stored products, such as a change of status or a
    tenfold price.
    """
    file: NotRequired[ShopFileReport | None]
    missing: NotRequired[ImportMissing | None]
    changes: NotRequired[list[ProductChange] | None]
    """
    In a dry run: the variants that would be created or changed, with their fields. These
    are the first 200 by SKU.
    """
    rejected: list[BadLine]
    """
    The lines that were not applied.
    """


class Action(TypedDict):
    """
    One thing that an author has done to the catalog.
    """

    id: str
    """
    Id, a UUIDv7.
    """
    kind: ActionKind
    """
    Its kind.
    """
    author_id: str
    """
    Id of the author: `person:ID`, `key:ID`, `token:SUBJECT`, or `command:NAME` for the command
    line.
    """
    author_name: str
    """
    The author's name at that time.
    """
    created_at: str
    """
    Time at which it began.
    """
    change_count: int
    """
    Number of products and categories that it has changed. Counting stops at 10,000.
    """
    changes_stock: bool
    """
    Whether it has changed quantities or stock settings. Its undo must then say in `stock`
    whether to revert them.
    """
    example: NotRequired[ChangeSubject]
    """
    One of its changes.
    """
    example_fields: NotRequired[list[str]]
    """
    For an edit that has updated `example`, the names of the changed fields, as in a
    `FieldDiff`. Missing if their old and new values exceed 64 KiB.
    """
    operation: NotRequired[BulkOperation]
    """
    The operation of a bulk change or an undo.
    """
    progress: NotRequired[ActionProgress]
    """
    The progress of a bulk change or an undo.
    """
    undone: NotRequired[Undone]
    """
    Set if it has been undone, as a whole or in part.
    """


class ActionInput(TypedDict):
    """
    A bulk change or an undo.
    """

    operation: BulkOperation
    """
    The operation.
    """
    product_ids: NotRequired[list[str] | None]
    """
    Ids of 1 to 25,000 products. An undo can leave them out to revert the whole action.
    """
    unchanged_since: NotRequired[str | None]
    """
    `previewed_at` of the preview. A product is skipped if the part that would change has been
    edited after this time. An undo keeps later changes anyway.
    """


class ActionPage(TypedDict):
    """
    Page of actions.
    """

    items: list[Action]
    """
    Actions, newest first.
    """
    next_cursor: NotRequired[str | None]
    """
    Value of `cursor` for the next page; `null` on the last page.
    """


class BulkCheckResult(TypedDict):
    """
    Result of one item. It has either a `decision` or a `problem`.
    """

    decision: NotRequired[CheckResponse]
    """
    The response of `POST /v1/limits/check`, whether the check is allowed or denied.
    """
    problem: NotRequired[Problem]
    """
    Reason why the item has no decision. Its pointers are relative to the item.
    """
    headers: dict[str, str]
    """
    Those of the headers `ratelimit`, `ratelimit-policy` and `retry-after` that the item would
    get on its own, with `?enforce`.
    """


class BulkCheckResults(TypedDict):
    """
    Results of independent checks.
    """

    results: list[BulkCheckResult]
    """
    One result for each item, in the order of the request.
    """


class Category(TypedDict):
    """
    A node in the category tree. It is created automatically when a product first uses it.
    """

    key: str
    """
    Key by which products and filters refer to the category. It never changes.
    """
    name: str
    """
    Name for menus and headings.
    """
    slug: str
    """
    Unique name for URLs.
    """
    parent: NotRequired[str | None]
    """
    Key of the parent; `null` at the top level.
    """
    position: int
    """
    Order among the categories with the same parent, lowest first.
    """
    description: str
    """
    Description.
    """
    seo_title: NotRequired[str | None]
    """
    Title of the category's page for search engines.
    """
    seo_description: NotRequired[str | None]
    """
    Summary of the category's page for search engines.
    """
    in_menu: bool
    """
    Whether a storefront should show the category in its menu. It has no effect on lists and
    filters.
    """
    featured: NotRequired[list[str]]
    """
    Ids of the products that `sort=featured` puts first, in order.
    """
    rule: NotRequired[CategoryRule]
    """
    The rule that adds products to it, if it has one. Only with `details=true`.
    """
    created_at: str
    """
    Time of creation.
    """
    locale: NotRequired[str]
    """
    With `locale`: the best locale that the shop has, or `und` for the originals. Writes reject this field, because such a view must not be saved.
    """
    translations: NotRequired[dict[str, Translation]]
    """
    Translated texts by the tag of their locale. Only with `details=true`.
    """


class CategoryInput(TypedDict):
    """
    Fields of a category that clients set.
    """

    name: NotRequired[str | None]
    """
    Name for menus and headings, 1 to 200 characters. The default is the last part of the key.
    """
    slug: NotRequired[str | None]
    """
    Unique name for URLs: up to 200 lower-case letters of any script, digits and hyphens. The
    default is derived from the key. The category's last 20 slugs keep working until another
    category takes them.
    """
    parent: NotRequired[str | None]
    """
    Key of the parent, or `null` for the top level. The default is the key without its last
    part.
    """
    position: NotRequired[int | None]
    """
    Order among the categories with the same parent, 0 (the default) to 1,000,000.
    """
    description: NotRequired[str | None]
    """
    Description: at most 10,000 characters.
    """
    seo_title: NotRequired[str | None]
    """
    Title of the category's page for search engines: 1 to 200 characters.
    """
    seo_description: NotRequired[str | None]
    """
    Summary of the category's page for search engines: 1 to 1,000 characters.
    """
    in_menu: NotRequired[bool | None]
    """
    Whether a storefront should show the category in its menu. The default is `true`.
    """
    featured: NotRequired[list[str] | None]
    """
    Ids of up to 500 products that a listing shows first, in this order.
    """
    rule: NotRequired[CategoryRule | None]
    translations: NotRequired[dict[str, Any] | None]
    """
    Translated texts by the tag of their locale; `null` removes a locale's texts. The other locales stay, even in a `PUT`.
    """


class CategoryList(TypedDict):
    """
    List of categories.
    """

    items: list[Category]
    """
    Categories by key, at most 10,000.
    """


class ChangedJobs(TypedDict):
    """
    Result of one batch.
    """

    dry_run: bool
    """
    Whether the request was a dry run.
    """
    jobs: list[str]
    """
    Jobs that this batch changes, oldest first. The list can be empty even if more batches
    follow.
    """
    left: list[SkippedJob]
    """
    Selected jobs that stay as they are.
    """
    next_cursor: NotRequired[str | None]
    """
    `cursor` for the next batch; `null` after the last one.
    """


class CompletionsInput(TypedDict):
    """
    Jobs to complete.
    """

    jobs: list[Completion]
    """
    Jobs to complete, each with its `attempt` and `lease`.
    """
    next: NotRequired[NextJobs | None]


class ConfirmationInput(TypedDict):
    """
    The paid units of a reservation.
    """

    lines: NotRequired[ConfirmationInputLines]
    """
    The paid lines, with at most the reserved quantity of each. The rest is released. Omit the
    field to confirm all lines.
    """


class CountLine1(TypedDict):
    """
    A rejected line.
    """

    line: int
    """
    Line number, from 1.
    """
    reason: CountReason
    """
    Reason.
    """


CountLine: TypeAlias = CountLine1 | CountLine2 | CountLine3
"""
A line of the response to stock counts.
"""


class FulfillmentInput(TypedDict):
    """
    A shipment.
    """

    lines: NotRequired[FulfillmentInputLines]
    """
    The shipped units. Omit the field to ship all unshipped units that are on the shelf.
    """
    location: NotRequired[str | None]
    """
    Code of the location that ships them. By default, units leave from where they are allocated.
    Backordered units, and those of `lines` that are missing from their shelf, leave from the
    first locations that have free units.
    """
    occurred_at: NotRequired[str | None]
    """
    Time at which the parcel left; by default now. It must not be in the future. A location that
    was counted at or after this time keeps its `on_hand`, because the count has already seen
    the change.
    """


class ImportLine1(TypedDict):
    """
    The last line.
    """

    summary: ImportSummary
    """
    Counts of the import.
    """
    warnings: NotRequired[list[ShopFileWarning] | None]
    """
    Findings from the comparison with the stored products, such as a change of status or a
    tenfold price.
    """
    file: NotRequired[ShopFileReport | None]
    missing: NotRequired[ImportMissing | None]
    changes: NotRequired[list[ProductChange] | None]
    """
    In a dry run: the variants that would be created or changed, with their fields. These
    are the first 200 by SKU.
    """
    error: NotRequired[Problem | None]


ImportLine: TypeAlias = BadLine | ImportLine1
"""
A line of the response to an import.
"""


class Incident(TypedDict):
    """
    A latency shift, a rise of errors or an outage, with its causes, evidence and history.
    """

    id: str
    """
    Id; nil for recorded telemetry.
    """
    status: IncidentStatus
    """
    State.
    """
    title: str
    """
    Summary in one line.
    """
    onset: str
    """
    Start of the shift.
    """
    updated_at: str
    """
    Time of the last check.
    """
    cause: NotRequired[IncidentCause | None]
    causes: list[IncidentCause]
    """
    Up to three independent causes, `cause` first.
    """
    services: list[str]
    """
    Up to ten services with a change, the most likely first.
    """
    failures: list[FailureGroup]
    """
    Up to five groups of failures since the onset. The most common new one is first.
    """
    differences: list[Difference]
    """
    Up to 15 properties that set the affected requests apart; empty if the traces show no
    symptom.
    """
    coincidences: list[str]
    """
    Up to 15 waits, operations, attributes and log lines that changed at the onset. They can be
    causes, effects or unrelated.
    """
    limitations: list[str]
    """
    Missing signals and other problems with the telemetry.
    """
    steps: list[RunbookResult]
    """
    Results of the runbook.
    """
    suggestion: NotRequired[Suggestion | None]
    checks: list[RecoveryCheck]
    """
    Conditions that must hold for the incident to count as recovered.
    """
    impact: IncidentImpact
    """
    Requests to the service since the onset.
    """
    timeline: list[IncidentEvent]
    """
    Up to 100 events, oldest first.
    """
    charts: list[IncidentChart]
    """
    Latency, goodput and metrics of the cause.
    """
    exemplar: NotRequired[Exemplar | None]


class Job(TypedDict):
    """
    Job in any state.
    """

    id: str
    kind: str
    """
    Kind of the job, which selects the handler.
    """
    queue: str
    """
    Name of the queue.
    """
    priority: int
    """
    Priority from 0 (highest) to 9.
    """
    state: JobState
    args: Any
    """
    Arguments of the job.
    """
    result: Any
    """
    Result that the worker returned with the completion; otherwise `null`.
    """
    result_dropped: bool
    """
    Whether the job has completed, but its result could not be stored. `message` says why.
    """
    producer: NotRequired[str | None]
    """
    Credentials that enqueued the job or created its schedule, such as `key:ID`, or `role:NAME`
    for the SQL function; `null` for other jobs.
    """
    input: str
    """
    Hash of the job's input, which is the unit of quarantine. Only jobs that process the same
    content, such as an image, share it.
    """
    policy: Policy
    concurrency: NotRequired[Concurrency | None]
    blocked: bool
    """
    Whether the job is due, but waits for other jobs or for a slot of its concurrency key. Its
    `state` is `waiting`.
    """
    blocked_since: NotRequired[str | None]
    """
    Time since which it has been blocked.
    """
    waiting_for: list[str]
    """
    Those jobs of `after` that have not completed, dead letters first.
    """
    notify: bool
    """
    Whether its end sends the event `job.completed` or `job.cancelled`.
    """
    blocked_by: NotRequired[str | None]
    """
    The first job that it is waiting for, or else the oldest job that has such a slot; `null`
    unless this job is blocked, and for a moment before it is unblocked.
    """
    attempt: int
    """
    Number of the last attempt; 0 before the first.
    """
    failures: int
    """
    Number of failed attempts.
    """
    lost_leases: int
    """
    Number of expired leases.
    """
    alone: bool
    """
    Whether the job runs alone or in a smaller group, because a process died on its input.
    """
    cancel_requested: bool
    """
    Whether the job is to be cancelled.
    """
    progress: NotRequired[Progress | None]
    traceparent: NotRequired[str | None]
    """
    W3C trace context of the request that enqueued the job.
    """
    worker: NotRequired[str | None]
    """
    Name of the current or last worker.
    """
    created_at: str
    run_at: str
    """
    Earliest start.
    """
    started_at: NotRequired[str | None]
    """
    Start of the last attempt.
    """
    leased_until: NotRequired[str | None]
    """
    Expiry of the lease.
    """
    finished_at: NotRequired[str | None]
    reason: NotRequired[JobReason | None]
    last_reason: NotRequired[JobReason | None]
    message: NotRequired[str | None]
    """
    Error message of a dead letter or a cancelled job, or the reason for `result_dropped`.
    """
    attempts: list[JobAttempt]
    """
    Unsuccessful attempts, the oldest first. Only the last 50 are kept.
    """


class JobInput(TypedDict):
    """
    Job to enqueue.
    """

    kind: str
    """
    Kind of the job, which selects the handler.
    """
    queue: str
    """
    Name of the queue.
    """
    args: NotRequired[Any]
    """
    Arguments for the worker: any JSON value of at most 64 KiB. Put larger data into an object
    store, and send its key.
    """
    priority: NotRequired[int | None]
    """
    Priority from 0 (highest) to 9; default 4.
    """
    run_at: NotRequired[str | None]
    """
    Earliest start; default now.
    """
    delay_seconds: NotRequired[int | None]
    """
    Delay before the job starts, at most ten years. Cannot be combined with `run_at`.
    """
    unique: NotRequired[UniqueInput | None]
    after: NotRequired[list[str] | None]
    """
    Jobs that must complete before this one starts. They must be stored, and you must be allowed
    to read them. A dead letter keeps this job blocked until it is retried. If one is cancelled,
    discarded or expires, this job is cancelled too. Cannot be combined with `unique`.
    """
    notify: NotRequired[bool | None]
    """
    Whether to send the event `job.completed` or `job.cancelled` when the job ends; default
    `false`.
    """
    concurrency: NotRequired[ConcurrencyInput | None]
    policy: NotRequired[PolicyInput]
    """
    Limits and retries.
    """


class JobPage(TypedDict):
    """
    Page of jobs.
    """

    items: list[Job]
    """
    Jobs, the newest first. A page can have fewer jobs than `limit`, or none, even if more pages
    follow.
    """
    next_cursor: NotRequired[str | None]
    """
    `cursor` for the next page; `null` on the last page.
    """


class JobsInput(TypedDict):
    """
    Jobs to enqueue.
    """

    jobs: list[JobInput]
    """
    Jobs, with the fields of `POST /v1/jobs`.
    """


LabelGroupChange: TypeAlias = LabelGroupInput | None


class Limit(TypedDict):
    """
    Rate limit.
    """

    name: str
    """
    Name of the limit.
    """
    rate: Rate
    burst: int
    """
    Size of a bucket in tokens. For a quota, it is the number of tokens in each period.
    """
    quota: NotRequired[Quota]
    plans: NotRequired[dict[str, int]]
    """
    Tokens in each period by plan, if the limit is a quota with plans.
    """
    per: LimitPer
    callers: LimitCallers
    routes: list[str]
    """
    Routes that the limit applies to. Unless `per` is `check`, an empty list means all routes.
    """
    shared: bool
    """
    Whether the limit is set to use the same buckets on all servers. `local` shows the result.
    """
    local: bool
    """
    Whether each server has its own buckets, so that N servers admit N times as much. That is so
    if `shared` is false, or if `limiter.backend` is `memory` and the limit is not durable.
    """
    durable: bool
    """
    Whether the buckets are in the database, whichever store `limiter.backend` selects.
    """
    fallback: Fallback
    servers: NotRequired[int | None]
    """
    Number of servers for the fallback `share`. If it is missing, the registered servers are
    counted.
    """
    shadow: bool
    """
    Whether the limit only counts the requests that it would deny, and allows all.
    """
    parts: int
    """
    Number of parts of each bucket in a Redis Cluster.
    """
    initial: InitialTokens
    source: LimitSource
    version: NotRequired[int | None]
    """
    Version, which increases with each change. Missing for limits from the configuration file.
    """
    updated_at: NotRequired[str | None]
    """
    Time of the last change.
    """


class LimitInput(TypedDict):
    """
    Settings of a rate limit. The defaults apply to a new limit. In an update, omitted fields keep
    their values.
    """

    rate: NotRequired[Rate]
    """
    Required, except for a quota, whose rate follows from its `burst`.
    """
    burst: int
    """
    Size of a bucket in tokens. For a quota, it is the number of tokens in each period.
    """
    quota: NotRequired[Quota]
    plans: NotRequired[LimitInputPlans]
    """
    Tokens in each period for up to 100 plans of a quota. A check that names no plan gets
    `burst`. This field replaces all plans, so `{}` removes them.
    """
    per: NotRequired[LimitPer]
    """
    How requests are assigned to buckets. With the default, `check`, your applications check the
    limit themselves. With any other value, the limit applies to this API's routes.
    """
    callers: NotRequired[LimitCallers]
    """
    Callers that the limit applies to; default `all`.
    """
    routes: NotRequired[LimitInputRoutes]
    """
    Routes that the limit applies to, from `routes` of `GET /v1/limits`; default all of them.
    """
    shared: NotRequired[bool]
    """
    Whether all servers use the same buckets; default true. With false, each server grants the
    whole limit, and a request needs no call to the store. Only for limits on routes.
    """
    fallback: NotRequired[Fallback]
    """
    Decision if the buckets are unavailable; default `deny`. On routes, the default is `share`,
    and `deny` is not allowed.
    """
    servers: NotRequired[int | None]
    """
    Number of servers for the fallback `share`; default the number of registered servers.
    """
    shadow: NotRequired[bool]
    """
    Whether the limit only counts the requests that it would deny, and allows all.
    """
    durable: NotRequired[bool]
    """
    Whether the buckets are in the database, whichever store `limiter.backend` selects. The
    default is false, except for a quota, which is always durable.
    """
    parts: NotRequired[int | None]
    """
    Number of parts of each bucket in a Redis Cluster; default 1.
    """
    initial: NotRequired[InitialTokens]
    """
    How many tokens a bucket has before its first use; default `auto`. On routes, it is always
    `full`.
    """


class LimitList(TypedDict):
    """
    List of rate limits.
    """

    items: list[Limit]
    """
    Limits from the configuration file, then at most 1,000 stored limits, sorted by name.
    """
    routes: list[str]
    """
    Routes to which a stored limit can apply. There are none if `limiter.enabled` is false, and
    then no limit applies to a route.
    """


LocaleInputLabels: TypeAlias = dict[str, LabelGroupChange]


class Offer(TypedDict):
    """
    Price and availability of a variant.
    """

    sku: str
    """
    The SKU.
    """
    variant_id: str
    """
    Id of the variant.
    """
    product: ProductLink
    options: dict[str, str]
    """
    The variant's value for each option.
    """
    locale: NotRequired[str]
    """
    With the parameter `locale`: the tag of the best locale that the shop has for it, or `und`
    if all texts are originals.
    """
    labels: NotRequired[dict[str, LabelGroup]]
    """
    With the parameter `locale`: translations of `options`, by their names.
    """
    price: Price
    lowest_prior_price: NotRequired[Money]
    """
    With `details=true`: the lowest price of the 30 days before the sale began. It is missing
    unless the variant has been public since the start of those days.
    """
    partial_prior_price: NotRequired[PartialPriorPrice]
    """
    With `details=true`, in place of `lowest_prior_price` for a variant that is new or was
    hidden for a week or more.
    """
    availability: Availability
    restock_expected_at: NotRequired[str]
    """
    When the variant should be in stock again; only while it is on backorder, and the merchant's
    date has not passed.
    """
    can_order: NotRequired[bool]
    """
    With `quantity`: whether a new cart could reserve that many now, including backorders.
    """
    components: NotRequired[list[Line]]
    """
    The contents of a bundle, without the variants that the caller cannot read.
    """
    image: NotRequired[Image]
    """
    With `details=true`: the first ready image that shows the variant, or else the first one of
    its product.
    """


class OfferList(TypedDict):
    """
    Prices and availability of variants.
    """

    items: list[Offer]
    """
    Variants in the order of the request, without unknown SKUs.
    """


class PageVariant(Variant):
    """
    A variant with its availability.
    """

    availability: Availability
    """
    Stock level. A bundle has the worst level of its components, given the units that it needs
    of each.
    """
    locations: NotRequired[list[VariantStock]]
    """
    With `details=true` and the scope `stock:read`: the sellable locations that have units.
    """


class PasswordLink(TypedDict):
    """
    A link that sets a person's password once.
    """

    person: Person
    token: str
    """
    Secret for the link `https://HOST/#token=TOKEN`. It cannot be read again.
    """
    expires_at: str
    """
    Expiry time.
    """


class PreviewedProduct(TypedDict):
    """
    The effect of a bulk change or an undo on one product, or on a category that an undo concerns.
    """

    id: str
    """
    Its id in `product_ids`.
    """
    category: NotRequired[str]
    """
    Key of the category.
    """
    name: str
    """
    Its name; empty for an unknown product.
    """
    kind: NotRequired[CatalogChangeKind]
    """
    The kind of the change; missing if nothing changes.
    """
    before: NotRequired[PreviewedPrices]
    """
    Its prices now, in the operation's market; missing if nothing changes, or if it has none.
    """
    after: NotRequired[PreviewedPrices]
    """
    Its prices afterwards, or at the start of a scheduled sale; missing like `before`.
    """
    raised_price: NotRequired[RaisedPrice]
    """
    For `start_sale`: the first price that would rise at once, in the shop or in any market.
    """
    fields: list[PreviewedField]
    """
    The first 20 different fields that an update changes, or that an undo changes in the stock.
    """
    skips: list[SkippedChange]
    """
    The first 20 skipped changes.
    """


class Product(ProductDetails):
    """
    A product with its variants.
    """

    variants: list[Variant]
    """
    Variants by position, at most 2,048.
    """


class ProductItem(ProductSummary):
    """
    A product in a list.
    """

    images: list[Image]
    """
    Up to two ready images, starting with those that show `variant`.
    """
    variant_count: int
    """
    Number of variants.
    """
    variant: Variant
    """
    The first variant, or in a search the best match. It has no `description`.
    """
    price_range: PriceRange
    """
    Prices of the variants.
    """


class ProductPage(ProductDetails):
    """
    A product with everything that its page shows.
    """

    availability: Availability
    """
    Best availability of any enabled variant.
    """
    breadcrumbs: list[CategoryLink]
    """
    The main category with its ancestors, from the top level down; empty without a category.
    """
    variants: list[PageVariant]
    """
    Variants by position, at most 2,048.
    """


class ScheduleDefinition(TypedDict):
    """
    Times and job of a schedule, at most 4 KiB.
    """

    cron: str
    """
    Cron expression: minute, hour, day of the month, month and day of the week. A step must not
    be larger than its field's number of values. If one of the two day fields starts with `*`, a
    day has to match both, and otherwise only one of them.
    """
    time_zone: NotRequired[str]
    """
    IANA time zone of the expression; default `UTC`.
    """
    job: JobInput
    """
    Job to enqueue, as for `POST /v1/jobs` but without `run_at` and `after`.
    """


class SearchItem(ProductItem):
    """
    A product in a search. Its `variant` is the best match, and its `price_range` covers the
    matching variants.
    """

    availability: Availability
    """
    Best availability among the matching variants.
    """


class SearchPage(TypedDict):
    """
    A page of a search.
    """

    items: list[SearchItem]
    """
    Products in order.
    """
    total: int
    """
    Number of items on all pages.
    """
    similar: list[SearchItem]
    """
    Products that meet the filters but lack one of the words in `q`, or match less well than the
    items, for example only in their description. They fill the first page up to `limit`, best
    first, and are not counted in `total` or the facets.
    """
    category: NotRequired[SearchedCategory | None]
    unmatched_filters: list[UnmatchedFilter]
    """
    Each `category`, `attribute`, `slug` and `sku` of the request that no active product has,
    whatever the text and the other filters. Also each `attribute_min` and `attribute_max` whose
    attribute has no numbers, and such conditions in `rule`.
    """
    facets: list[Facet]
    """
    The requested facets. One for an attribute that no match has is empty.
    """
    price_range: NotRequired[PriceRange | None]
    corrected_words: list[Correction]
    """
    Words of `q` that look like typos, with the words that were used instead. Both are in lower
    case and without accents.
    """
    dropped_words: list[str]
    """
    Words of `q` that were left out, because no product has all words. Small words such as `for`
    are optional, and are not listed.
    """
    next_cursor: NotRequired[str | None]
    """
    `cursor` for the next page; `null` on the last page.
    """


class StoredWebhook(TypedDict):
    """
    A webhook that was created or updated.
    """

    webhook: Webhook
    secret: NotRequired[str | None]
    """
    The secret that signs the requests. It is shown only once, so it is `null` if the webhook
    keeps its secret.
    """


class TranslationPage(TypedDict):
    """
    Page of texts to translate.
    """

    items: list[TranslationRow]
    """
    The texts of categories, then those of products, and then labels.
    """
    counts: NotRequired[TranslationCounts]
    """
    With `count=true`, the matching texts in this part of the catalog. Add up the counts of all
    pages.
    """
    next_cursor: NotRequired[str | None]
    """
    Value of `cursor` for the next page; `null` on the last page. Even an empty page can have a
    successor.
    """


class VariantInput(TypedDict):
    """
    The fields of one thing that a shopper can buy.
    """

    sku: str
    """
    Stock keeping unit, unique in the shop: 1 to 64 characters, no control characters, no spaces
    at the ends. It is normalized to Unicode NFC. If it changes, the stock and the unshipped
    orders move along, unless carts hold units.
    """
    options: NotRequired[VariantInputOptions]
    """
    Its value for each of at most 8 options. No other variant of the product may have the same
    values.
    """
    position: NotRequired[int | None]
    """
    Position among the variants, 0 to 10^9. Without one, it goes after the others.
    """
    enabled: NotRequired[bool]
    """
    Whether it is for sale while its product is active; the default is `true`. Shoppers do not
    see a disabled variant.
    """
    description: NotRequired[str]
    """
    Plain text that adds to the product's description: at most 50,000 characters.
    """
    regular_price: int
    """
    Price without a sale, in minor units of the shop's currency, 0 to 10^15.
    """
    sale: NotRequired[Sale | None]
    markets: NotRequired[VariantInputMarkets]
    """
    Its own prices, and whether it is for sale, by the key of a market. A write changes only the
    markets that it names, and `null` removes an entry.
    """
    cost: NotRequired[int | None]
    """
    The shop's cost for one unit in minor units, 0 to 10^15. Only callers with `catalog:write`
    can see it.
    """
    barcode: NotRequired[str | None]
    """
    Barcode: a GTIN-8, GTIN-12 (UPC), GTIN-13 (EAN) or GTIN-14 with its check digit.
    """
    weight_grams: NotRequired[int | None]
    """
    Weight in grams, 1 to 10^9 (1,000 tonnes).
    """
    track_stock: NotRequired[bool]
    """
    Whether stock is tracked; the default is `true`. If not, the variant is always available,
    and reservations move no units.
    """
    components: NotRequired[VariantInputComponents]
    """
    At most 16 other variants that make up one unit of this one. Such a bundle has no stock of
    its own, and its `track_stock` is ignored. A component can be disabled or belong to a draft,
    but it cannot be a bundle.
    """
    image_ids: NotRequired[VariantInputImageIds]
    """
    Ids of the product's images that show this variant.
    """
    attributes: NotRequired[Attributes]
    """
    Properties that add to the product's `attributes`, with the same bounds.
    """
    private_attributes: NotRequired[Attributes]
    """
    Attributes that only callers with `catalog:write` can see, with the bounds of `attributes`.
    They cannot be searched.
    """
    stock: NotRequired[VariantCount]


class VariantPatch(TypedDict):
    """
    Fields to change. Missing fields keep their values, and `null` clears one.
    """

    sku: NotRequired[str]
    """
    Stock keeping unit, unique in the shop: 1 to 64 characters, no control characters, no spaces
    at the ends. It is normalized to Unicode NFC. If it changes, the stock and the unshipped
    orders move along, unless carts hold units.
    """
    options: NotRequired[dict[str, Any] | None]
    """
    Option values to set; `null` removes one.
    """
    position: NotRequired[int | None]
    """
    Position among the variants, 0 to 10^9. Without one, it goes after the others.
    """
    enabled: NotRequired[bool]
    """
    Whether it is for sale while its product is active; the default is `true`. Shoppers do not
    see a disabled variant.
    """
    description: NotRequired[str]
    """
    Plain text that adds to the product's description: at most 50,000 characters.
    """
    regular_price: NotRequired[int]
    """
    Price without a sale, in minor units of the shop's currency, 0 to 10^15.
    """
    sale: NotRequired[SalePatch | None]
    markets: NotRequired[VariantPatchMarkets]
    """
    Entries to change, by the key of their market; `null` removes one. The others stay, even in a `PUT`.
    """
    cost: NotRequired[int | None]
    """
    The shop's cost for one unit in minor units, 0 to 10^15. Only callers with `catalog:write`
    can see it.
    """
    barcode: NotRequired[str | None]
    """
    Barcode: a GTIN-8, GTIN-12 (UPC), GTIN-13 (EAN) or GTIN-14 with its check digit.
    """
    weight_grams: NotRequired[int | None]
    """
    Weight in grams, 1 to 10^9 (1,000 tonnes).
    """
    track_stock: NotRequired[bool]
    """
    Whether stock is tracked; the default is `true`. If not, the variant is always available,
    and reservations move no units.
    """
    components: NotRequired[list[Component] | None]
    """
    At most 16 other variants that make up one unit of this one. Such a bundle has no stock of
    its own, and its `track_stock` is ignored. A component can be disabled or belong to a draft,
    but it cannot be a bundle.
    """
    image_ids: NotRequired[list[str] | None]
    """
    Ids of the product's images that show this variant.
    """
    attributes: NotRequired[dict[str, Any] | None]
    """
    Attributes to set; `null` removes one.
    """
    private_attributes: NotRequired[dict[str, Any] | None]
    """
    Attributes to set; `null` removes one.
    """
    stock: NotRequired[VariantCount]
    id: NotRequired[str | None]
    """
    Id of a stored variant.
    """
    version: NotRequired[int | None]
    """
    The variant's `version` as you have read it. The change fails with 412 if the variant has
    been edited since.
    """


class ActionPreview(TypedDict):
    """
    The effects that a bulk change or an undo would have now.
    """

    previewed_at: str
    """
    Time of the preview. Send it as `unchanged_since`.
    """
    total: int
    """
    Number of products.
    """
    checked: int
    """
    Number of products that the other fields cover. It is below `total` if the preview has run
    out of time.
    """
    changed: int
    """
    Number of products that would change.
    """
    changed_variants: int
    """
    Number of variants that would be changed, added or removed.
    """
    skipped: int
    """
    Number of products that would be skipped, as a whole or in some fields.
    """
    missed_by_market: NotRequired[dict[str, int]]
    """
    Number of variants that a sale will miss, by the key of each market that has any. For
    `start_sale`, they are for sale there but will not get this sale, for example because they
    have their own price. For `end_sale`, they keep another sale there.
    """
    products: list[PreviewedProduct]
    """
    The first 50 products by id, each with its old and new prices. To see the others, preview 50
    `product_ids` at a time.
    """
    product_ids: NotRequired[list[str]]
    """
    For an undo, the ids of the first 25,000 checked products and categories. Send some of them
    back to leave out the others.
    """
    raised_product_ids: NotRequired[list[str]]
    """
    For `start_sale`, the ids of all checked products for which shoppers would pay more at once,
    in the shop or in any market. It includes those that are skipped without `force`.
    """
    changes: list[CatalogChange]
    """
    The first changes, with at most 100 fields in all.
    """
    skips: list[SkippedChange]
    """
    The first 100 skipped changes.
    """
    warnings: list[ActionWarning]
    """
    Changes that are valid, but often a mistake.
    """


class EnqueueItem(TypedDict):
    """
    A request of `POST /v1/jobs`.
    """

    job: JobInput
    """
    Its body.
    """
    idempotency_key: str
    """
    Its `Idempotency-Key`. You can repeat the item on either route.
    """
    traceparent: NotRequired[str | None]
    """
    Its `traceparent`. The job never continues the trace of the batch's sender, which may belong
    to another item.
    """


class ListedProduct(ProductItem):
    """
    A product in a list, with all its variants on request.
    """

    variants: NotRequired[list[PageVariant]]
    """
    With `details=true`: all variants by position, with their private fields.
    """


class LocaleInput(TypedDict):
    """
    The writable fields of a locale. Fields and labels that you omit keep their values.
    """

    status: NotRequired[LocaleStatus | None]
    labels: NotRequired[LocaleInputLabels]
    """
    The labels to change, by the name of their option or attribute in any case. `null` removes
    all labels of a name. A locale can have 20,000 labels with 4 MiB in all.
    """
    tag: NotRequired[str | None]
    """
    Must be the tag in the path, if it is sent.
    """
    version: NotRequired[int | None]
    """
    Ignored, so that you can send back the response to a `GET`. The precondition is `If-Match`.
    """


class ProductInput(TypedDict):
    """
    A new product with its variants.
    """

    name: str
    """
    Name: 1 to 200 characters.
    """
    slug: NotRequired[str]
    """
    Unique name for URLs: up to 200 letters and digits of any script, `-`, `_`, `.` and `~`. It
    cannot be a UUID. If it is missing or empty, it is derived from the name. Earlier slugs keep
    working until another product takes them.
    """
    description: NotRequired[str]
    """
    Description as plain text: at most 50,000 characters. If it is empty, it is derived from
    `description_html`.
    """
    description_html: NotRequired[str | None]
    """
    Formatted description: at most 100,000 characters and 10,000 tags. Scripts, styles, frames
    and forms are removed. Changing only `description` removes it, and changing only this field
    replaces `description`.
    """
    seo_title: NotRequired[str | None]
    """
    Title for search engines: 1 to 200 characters.
    """
    seo_description: NotRequired[str | None]
    """
    Summary for search engines: 1 to 1,000 characters.
    """
    status: NotRequired[ProductStatus]
    """
    Status; the default is `draft`.
    """
    categories: NotRequired[list[str] | None]
    """
    Keys of at most 32 categories, each with 1 to 200 characters. The first one is the main
    category. A missing category is created, and `Men/Tops` also creates its parent `Men`.
    """
    options: NotRequired[list[ProductOption] | None]
    """
    The order of at most 8 options and of their values. Names and values that no variant has are
    dropped, and missing ones are added.
    """
    attributes: NotRequired[Attributes]
    """
    At most 64 further properties. Names have 1 to 64 characters and no `:`. Values are strings,
    numbers, booleans or lists.
    """
    private_attributes: NotRequired[Attributes]
    """
    Attributes that only callers with `catalog:write` can see, with the bounds of `attributes`.
    They cannot be searched.
    """
    currency: NotRequired[str | None]
    """
    ISO 4217 code of the currency of the amounts. It sets the shop's currency if there is none
    yet, and must otherwise equal it.
    """
    variants: NotRequired[list[VariantInput] | None]
    """
    The variants. Leave it out to state the fields of a single variant, such as `sku` and
    `regular_price`, at the top level.
    """
    translations: NotRequired[dict[str, Any] | None]
    """
    Translated texts by the tag of their locale; `null` removes a locale's texts. The other locales stay, even in a `PUT`.
    """
    sku: NotRequired[str]
    """
    Stock keeping unit, unique in the shop: 1 to 64 characters, no control characters, no spaces
    at the ends. It is normalized to Unicode NFC. If it changes, the stock and the unshipped
    orders move along, unless carts hold units.
    """
    enabled: NotRequired[bool]
    """
    Whether it is for sale while its product is active; the default is `true`. Shoppers do not
    see a disabled variant.
    """
    regular_price: NotRequired[int]
    """
    Price without a sale, in minor units of the shop's currency, 0 to 10^15.
    """
    sale: NotRequired[Sale | None]
    markets: NotRequired[ProductInputMarkets]
    """
    Its own prices, and whether it is for sale, by the key of a market. A write changes only the
    markets that it names, and `null` removes an entry.
    """
    cost: NotRequired[int | None]
    """
    The shop's cost for one unit in minor units, 0 to 10^15. Only callers with `catalog:write`
    can see it.
    """
    barcode: NotRequired[str | None]
    """
    Barcode: a GTIN-8, GTIN-12 (UPC), GTIN-13 (EAN) or GTIN-14 with its check digit.
    """
    weight_grams: NotRequired[int | None]
    """
    Weight in grams, 1 to 10^9 (1,000 tonnes).
    """
    track_stock: NotRequired[bool]
    """
    Whether stock is tracked; the default is `true`. If not, the variant is always available,
    and reservations move no units.
    """
    components: NotRequired[list[Component] | None]
    """
    At most 16 other variants that make up one unit of this one. Such a bundle has no stock of
    its own, and its `track_stock` is ignored. A component can be disabled or belong to a draft,
    but it cannot be a bundle.
    """
    stock: NotRequired[VariantCount]


class ProductList(TypedDict):
    """
    A page of products.
    """

    items: list[ListedProduct]
    """
    Products in order. A page can have fewer than `limit` products even if more pages follow.
    """
    next_cursor: NotRequired[str | None]
    """
    `cursor` for the next page; `null` on the last page.
    """
    unmatched_filters: list[UnmatchedFilter]
    """
    Each `category`, `id`, `sku` and `slug` of the request that no product has, whatever the
    other filters. Only products with a requested status that the caller may see count.
    """


class ProductPatch(TypedDict):
    """
    Fields to change. Missing fields keep their values, and `null` clears one.
    """

    name: NotRequired[str]
    """
    Name: 1 to 200 characters.
    """
    slug: NotRequired[str]
    """
    Unique name for URLs: up to 200 letters and digits of any script, `-`, `_`, `.` and `~`. It
    cannot be a UUID. If it is missing or empty, it is derived from the name. Earlier slugs keep
    working until another product takes them.
    """
    description: NotRequired[str]
    """
    Description as plain text: at most 50,000 characters. If it is empty, it is derived from
    `description_html`.
    """
    description_html: NotRequired[str | None]
    """
    Formatted description: at most 100,000 characters and 10,000 tags. Scripts, styles, frames
    and forms are removed. Changing only `description` removes it, and changing only this field
    replaces `description`.
    """
    seo_title: NotRequired[str | None]
    """
    Title for search engines: 1 to 200 characters.
    """
    seo_description: NotRequired[str | None]
    """
    Summary for search engines: 1 to 1,000 characters.
    """
    status: NotRequired[ProductStatus]
    """
    Status; the default is `draft`.
    """
    categories: NotRequired[list[str] | None]
    """
    Keys of at most 32 categories, each with 1 to 200 characters. The first one is the main
    category. A missing category is created, and `Men/Tops` also creates its parent `Men`.
    """
    options: NotRequired[list[ProductOption] | None]
    """
    The order of at most 8 options and of their values. Names and values that no variant has are
    dropped, and missing ones are added.
    """
    attributes: NotRequired[dict[str, Any] | None]
    """
    Attributes to set; `null` removes one.
    """
    private_attributes: NotRequired[dict[str, Any] | None]
    """
    Attributes to set; `null` removes one.
    """
    currency: NotRequired[str | None]
    """
    ISO 4217 code of the currency of the amounts. It must be the shop's.
    """
    variants: NotRequired[list[VariantPatch] | None]
    """
    Variants to change, each found by its `id` or else by its `sku`, and variants to add. If the
    product has only one, its fields can stand at the top level instead.
    """
    remove_variants: NotRequired[list[str] | None]
    """
    Ids of variants to delete. Their stock is written off. At least one variant must remain.
    """
    remove_images: NotRequired[list[str] | None]
    """
    Ids of images to delete, such as those that a deleted variant hides. They stay if the save
    is refused.
    """
    translations: NotRequired[dict[str, Any] | None]
    """
    Translated texts by the tag of their locale; `null` removes a locale's texts. The other locales stay, even in a `PUT`.
    """
    sku: NotRequired[str]
    """
    Stock keeping unit, unique in the shop: 1 to 64 characters, no control characters, no spaces
    at the ends. It is normalized to Unicode NFC. If it changes, the stock and the unshipped
    orders move along, unless carts hold units.
    """
    enabled: NotRequired[bool]
    """
    Whether it is for sale while its product is active; the default is `true`. Shoppers do not
    see a disabled variant.
    """
    regular_price: NotRequired[int]
    """
    Price without a sale, in minor units of the shop's currency, 0 to 10^15.
    """
    sale: NotRequired[SalePatch | None]
    markets: NotRequired[ProductPatchMarkets]
    """
    Entries to change, by the key of their market; `null` removes one. The others stay, even in a `PUT`.
    """
    cost: NotRequired[int | None]
    """
    The shop's cost for one unit in minor units, 0 to 10^15. Only callers with `catalog:write`
    can see it.
    """
    barcode: NotRequired[str | None]
    """
    Barcode: a GTIN-8, GTIN-12 (UPC), GTIN-13 (EAN) or GTIN-14 with its check digit.
    """
    weight_grams: NotRequired[int | None]
    """
    Weight in grams, 1 to 10^9 (1,000 tonnes).
    """
    track_stock: NotRequired[bool]
    """
    Whether stock is tracked; the default is `true`. If not, the variant is always available,
    and reservations move no units.
    """
    components: NotRequired[list[Component] | None]
    """
    At most 16 other variants that make up one unit of this one. Such a bundle has no stock of
    its own, and its `track_stock` is ignored. A component can be disabled or belong to a draft,
    but it cannot be a bundle.
    """
    stock: NotRequired[VariantCount]


class RelatedProducts(TypedDict):
    """
    Products to recommend.
    """

    items: list[SearchItem]
    """
    Other active products in the main category: the featured ones, and then the newest.
    """


class Schedule(TypedDict):
    """
    Recurring job.
    """

    name: str
    definition: NotRequired[ScheduleDefinition | None]
    producer: NotRequired[str | None]
    """
    Credentials that created the schedule; `null` for a schedule from the configuration.
    """
    next_run_at: NotRequired[str | None]
    """
    Next time at which a job is enqueued.
    """
    warning: NotRequired[str | None]
    """
    What is wrong with the schedule's times, such as a step that is too large; usually `null`.
    """


class ScheduleList(TypedDict):
    """
    All schedules of the caller.
    """

    items: list[Schedule]
    """
    Schedules from the configuration, and then the others by name.
    """


class EnqueueBatch(TypedDict):
    """
    Independent requests to enqueue a job.
    """

    items: list[EnqueueItem]
