# Generated from docs/openapi.json by `cargo xtask openapi`. Do not edit.

from collections.abc import AsyncIterator, Iterator, Set
from typing import Any, Literal, Unpack, cast

import httpx

from . import types
from ._transport import AsyncTransport, RequestOptions, Route, Transport, cart, segment


class Operations(Transport):
    """One method for each operation of the API."""

    def get_health(self, **options: Unpack[RequestOptions]) -> str:
        """Check that the process is alive (`GET /healthz`).

        The check does not include the database, because restarting this process would not fix a database problem."""
        return cast("str", self._send(Route("GET", "/healthz", "safe", "text"), options))

    def get_rendition(self, key: str, **options: Unpack[RequestOptions]) -> httpx.Response:
        """Download an image rendition (`GET /media/{key}`).

        The URL depends on the content, so the file can be cached forever. A single byte range is supported (RFC 9110 §14); a request
        for several ranges returns the whole file."""
        return cast("httpx.Response", self._send(Route("GET", f"/media/{segment(key)}", "safe", "stream"), options))

    def get_metrics(self, **options: Unpack[RequestOptions]) -> str:
        """Get metrics in the Prometheus text format (`GET /metrics`).

        If `server.metrics_listen` is set, this route is served only at that address, where it needs no credentials."""
        return cast("str", self._send(Route("GET", "/metrics", "safe", "text"), options))

    def get_openapi(self, **options: Unpack[RequestOptions]) -> Any:
        """Get this OpenAPI 3.1 document (`GET /openapi.json`)."""
        return cast("Any", self._send(Route("GET", "/openapi.json", "safe", "json"), options))

    def get_readiness(self, **options: Unpack[RequestOptions]) -> str:
        """Check that the server can handle requests (`GET /readyz`).

        The server is ready if the database responds, the schema is up to date, no damage has been found in the database, and the
        server is not shutting down. A server that is still building its search index waits for it only while another server has an
        index. During a database outage, the server stays ready as long as it can return cached products."""
        return cast("str", self._send(Route("GET", "/readyz", "safe", "text"), options))

    def list_actions(
        self,
        *,
        author: str | None = None,
        hide_edits: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.ActionPage:
        """List the actions of the last 90 days (`GET /v1/actions`).

        An action is one save, import, bulk change or undo. A save or an import that changes nothing is not listed."""
        return cast(
            "types.ActionPage",
            self._send(
                Route(
                    "GET",
                    "/v1/actions",
                    "safe",
                    "json",
                    query={"author": author, "hide_edits": hide_edits, "limit": limit, "cursor": cursor},
                ),
                options,
            ),
        )

    def iterate_actions(
        self,
        *,
        author: str | None = None,
        hide_edits: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> Iterator[types.Action]:
        """Iterate over the items of all pages of `list_actions`."""
        while True:
            page = self.list_actions(author=author, hide_edits=hide_edits, limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def start_action(
        self, body: types.ActionInput, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Action:
        """Start a bulk change or an undo (`POST /v1/actions`).

        The action runs in the background, survives a restart, and changes each product once. Poll its URL until `progress.finished`
        is true, and then list what it has skipped. To restore a deleted product, undo its deletion. `delete` skips products that
        have units, unless you also have the scope `stock:write`. The undo of an action that has changed stock must have `stock:
        true`, which requires that scope, or `stock: false`.

        The undo of a running import stops it, and waits for the batch that it is writing. An action stops with a
        `progress.cancel_reason` if its author loses the right to it.

        Send an `Idempotency-Key`, so that a retry does not raise the prices a second time."""
        return cast(
            "types.Action", self._send(Route("POST", "/v1/actions", "keyed", "json", body=body, idempotency_key=idempotency_key), options)
        )

    def preview_action(self, body: types.ActionInput, **options: Unpack[RequestOptions]) -> types.ActionPreview:
        """Preview a bulk change or an undo (`POST /v1/actions/preview`).

        Counts what would change, shows a sample, and warns of surprising prices and of stock that goes off sale. It writes nothing,
        and cannot foresee that a cart, an order or a bundle prevents a change."""
        return cast("types.ActionPreview", self._send(Route("POST", "/v1/actions/preview", "safe", "json", body=body), options))

    def get_action(self, id: str, **options: Unpack[RequestOptions]) -> types.Action:
        """Get an action and its progress (`GET /v1/actions/{id}`)."""
        return cast("types.Action", self._send(Route("GET", f"/v1/actions/{segment(id)}", "safe", "json"), options))

    def cancel_action(self, id: str, **options: Unpack[RequestOptions]) -> types.Action:
        """Cancel a bulk change or an undo (`POST /v1/actions/{id}/cancel`).

        After the response, the action changes no more products. Those that it has already changed stay so until you undo it. An
        action that has finished is returned as it is. This also works while the switch `read-only` is enabled."""
        return cast("types.Action", self._send(Route("POST", f"/v1/actions/{segment(id)}/cancel", "safe", "json"), options))

    def list_action_changes(
        self, id: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.HistoryPage:
        """List an action's changes (`GET /v1/actions/{id}/changes`).

        They are sorted by product id. `limit` counts products, and an import can change a product more than once."""
        return cast(
            "types.HistoryPage",
            self._send(
                Route("GET", f"/v1/actions/{segment(id)}/changes", "safe", "json", query={"limit": limit, "cursor": cursor}), options
            ),
        )

    def iterate_action_changes(
        self, id: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> Iterator[types.HistoryEntry]:
        """Iterate over the items of all pages of `list_action_changes`."""
        while True:
            page = self.list_action_changes(id, limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def list_skipped_changes(
        self, id: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.SkippedChangePage:
        """List the changes that a bulk change or an undo has skipped (`GET /v1/actions/{id}/skipped`).

        `limit` counts products, each of which can have several skipped fields. The list is final once the action has finished."""
        return cast(
            "types.SkippedChangePage",
            self._send(
                Route("GET", f"/v1/actions/{segment(id)}/skipped", "safe", "json", query={"limit": limit, "cursor": cursor}), options
            ),
        )

    def iterate_skipped_changes(
        self, id: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> Iterator[types.SkippedChange]:
        """Iterate over the items of all pages of `list_skipped_changes`."""
        while True:
            page = self.list_skipped_changes(id, limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def investigate_alerts(self, body: types.AlertNotification, **options: Unpack[RequestOptions]) -> types.AlertResults:
        """Investigate alerts (`POST /v1/alerts`).

        This is a webhook for Alertmanager. For each firing alert, the server investigates the alert's service in the telemetry that
        it holds. A repeated notification does not open a second incident."""
        return cast("types.AlertResults", self._send(Route("POST", "/v1/alerts", "never", "json", body=body), options))

    def list_audit_entries(
        self,
        *,
        action: str | None = None,
        actor: str | None = None,
        target: str | None = None,
        since: str | None = None,
        until: str | None = None,
        sort: Literal["newest", "oldest"] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.AuditEntryPage:
        """List the audit log (`GET /v1/audit-log`).

        To copy the log to another system, poll with `sort=oldest`, and pass the `id` of the last entry that you have stored as
        `cursor`. You then get each entry exactly once. The cursor never expires, and also works after a restore.

        Without `catalog:write`, the entries about markets have no target and no details, and a market as `target` gets 403."""
        return cast(
            "types.AuditEntryPage",
            self._send(
                Route(
                    "GET",
                    "/v1/audit-log",
                    "safe",
                    "json",
                    query={
                        "action": action,
                        "actor": actor,
                        "target": target,
                        "since": since,
                        "until": until,
                        "sort": sort,
                        "limit": limit,
                        "cursor": cursor,
                    },
                ),
                options,
            ),
        )

    def iterate_audit_entries(
        self,
        *,
        action: str | None = None,
        actor: str | None = None,
        target: str | None = None,
        since: str | None = None,
        until: str | None = None,
        sort: Literal["newest", "oldest"] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> Iterator[types.AuditEntry]:
        """Iterate over the items of all pages of `list_audit_entries`."""
        while True:
            page = self.list_audit_entries(
                action=action, actor=actor, target=target, since=since, until=until, sort=sort, limit=limit, cursor=cursor, **options
            )
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def get_availability(
        self,
        *,
        sku: list[str] | Set[str],
        quantity: list[int] | Set[int] | None = None,
        details: bool | None = None,
        location: str | None = None,
        market: str | None = None,
        locale: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.OfferList:
        """Get prices and availability, for example for a cart (`GET /v1/availability`).

        The response comes from the database, not from a cache, and the database's clock decides whether a sale applies. Callers
        without `catalog:write` see only variants that are for sale. Each `quantity` is checked on its own, so only a reservation
        shows whether there is enough for a bundle and for one of its components together."""
        return cast(
            "types.OfferList",
            self._send(
                Route(
                    "GET",
                    "/v1/availability",
                    "safe",
                    "json",
                    query={"sku": sku, "quantity": quantity, "details": details, "location": location, "market": market, "locale": locale},
                ),
                options,
            ),
        )

    def export_catalog(
        self,
        *,
        format: str | None = None,
        id: list[str] | Set[str] | None = None,
        complete: bool | None = None,
        **options: Unpack[RequestOptions],
    ) -> httpx.Response:
        """Export all products (`GET /v1/catalog/export`).

        The response has one product with its variants per line, sorted by id. An import with `replace=true` restores their fields.
        If the database fails during the export or a product is unreadable, the connection is closed, so that the client can detect
        an incomplete export. Only callers with `catalog:write` get drafts, disabled variants, `private_attributes`, `components`,
        `cost`, `markets` and sales that are not in effect.

        With `format=csv`, the response has one row per variant for spreadsheets. You can import it again with any subset of its
        columns. Callers with `stock:read` also get the units on hand as `exported_quantity`, and an empty column `quantity` for new
        values. The column `exported_at` keeps those values from being applied twice."""
        return cast(
            "httpx.Response",
            self._send(
                Route("GET", "/v1/catalog/export", "safe", "stream", query={"format": format, "id": id, "complete": complete}), options
            ),
        )

    def import_catalog(
        self,
        body: bytes | str,
        *,
        replace: bool | None = None,
        allow_duplicates: bool | None = None,
        currency: str | None = None,
        format: str | None = None,
        map: list[str] | Set[str] | None = None,
        complete: bool | None = None,
        withdraw: bool | None = None,
        set_stock: bool | None = None,
        force: bool | None = None,
        default_location: str | None = None,
        dry_run: bool | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.ImportReport:
        """Import products (`POST /v1/catalog/import`).

        The body is NDJSON, or up to 256 MiB of CSV: Stanchion's own format, or a product export from Shopify or WooCommerce. The
        format is detected from the first bytes. You can also send a Shopify inventory CSV, which requires the scope `stock:write`.
        Without that scope, a row fails if it would change the units or the backorder limit of an existing variant.

        Send the parts of a split export as the `file` parts of one form. If the columns of a file are not understood, or if a price
        or a quantity would be dropped, nothing is imported. The problem then lists the `columns`, with proposals for `map`.

        NDJSON has one product per line, of at most 16 MiB. A line whose `id`, `slug` or SKUs name a product is a JSON Merge Patch
        (RFC 7396): it changes only the fields and variants that it contains, so `{"sku": "A", "regular_price": 900}` changes one
        variant. Any other line creates a product. A line that names several products is rejected, and so is one with `stock`.

        The response is a stream: read it while sending the request. It has one line for each rejected line and ends with a line that
        contains the `summary`, which counts variants."""
        return cast(
            "types.ImportReport",
            self._send(
                Route(
                    "POST",
                    "/v1/catalog/import",
                    "never",
                    "lines",
                    file=body,
                    query={
                        "replace": replace,
                        "allow_duplicates": allow_duplicates,
                        "currency": currency,
                        "format": format,
                        "map": map,
                        "complete": complete,
                        "withdraw": withdraw,
                        "set_stock": set_stock,
                        "force": force,
                        "default_location": default_location,
                        "dry_run": dry_run,
                    },
                ),
                options,
            ),
        )

    def list_categories(
        self, *, details: bool | None = None, locale: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.CategoryList:
        """List categories, sorted by key (`GET /v1/categories`).

        Callers without `catalog:write` see only categories that have an active product, directly, by their rule or in a descendant,
        and only active products in `featured`."""
        return cast(
            "types.CategoryList",
            self._send(Route("GET", "/v1/categories", "safe", "json", query={"details": details, "locale": locale}), options),
        )

    def get_category(
        self, key: str, *, details: bool | None = None, locale: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Category:
        """Get a category (`GET /v1/categories/{key}`).

        You can pass the category's slug or one of its old slugs instead of its key. The response is not cached, so a storefront
        should list the categories instead."""
        return cast(
            "types.Category",
            self._send(
                Route("GET", f"/v1/categories/{segment(key)}", "safe", "json", query={"details": details, "locale": locale}), options
            ),
        )

    def put_category(
        self, key: str, body: types.CategoryInput, *, details: bool | None = None, **options: Unpack[RequestOptions]
    ) -> types.Category:
        """Create or update a category (`PUT /v1/categories/{key}`).

        Send `null` to reset a field. A new category `Men/Tops` gets the parent `Men`, which is created if it is missing."""
        return cast(
            "types.Category",
            self._send(Route("PUT", f"/v1/categories/{segment(key)}", "never", "json", body=body, query={"details": details}), options),
        )

    def delete_category(self, key: str, **options: Unpack[RequestOptions]) -> None:
        """Delete an empty category (`DELETE /v1/categories/{key}`).

        It must have no subcategory, and no product may have it in its `categories`."""
        return cast("None", self._send(Route("DELETE", f"/v1/categories/{segment(key)}", "never", "json"), options))

    def update_category(
        self, key: str, body: types.CategoryInput, *, details: bool | None = None, **options: Unpack[RequestOptions]
    ) -> types.Category:
        """Update some fields of a category (`PATCH /v1/categories/{key}`).

        The body is a JSON Merge Patch (RFC 7396), except that `rule` is replaced as a whole. A new `parent` moves the category with
        its descendants, and changes no product."""
        return cast(
            "types.Category",
            self._send(Route("PATCH", f"/v1/categories/{segment(key)}", "never", "json", body=body, query={"details": details}), options),
        )

    def list_changes(
        self,
        *,
        after: str,
        topic: list[types.Topic] | Set[types.Topic] | None = None,
        wait_seconds: int | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.ChangePage:
        """Get changes (`GET /v1/changes`).

        Waits until there is a change or the wait time is over. A client that keeps following `next_cursor` gets every committed
        change at least once. To copy the data, get a cursor with `after=now`, read the export, then read the changes since the
        cursor."""
        return cast(
            "types.ChangePage",
            self._send(
                Route("GET", "/v1/changes", "safe", "json", query={"after": after, "topic": topic, "wait_seconds": wait_seconds}), options
            ),
        )

    def get_drill(self, **options: Unpack[RequestOptions]) -> types.Drill:
        """Get the drill of a demo server (`GET /v1/drill`)."""
        return cast("types.Drill", self._send(Route("GET", "/v1/drill", "safe", "json"), options))

    def put_drill(self, body: types.DrillInput, **options: Unpack[RequestOptions]) -> None:
        """Inject a fault into a demo server (`PUT /v1/drill`).

        The server sends normal traffic to itself for 12 minutes. The fault starts once this traffic has run without a fault for 40
        seconds, and ends after five minutes. A second request replaces the fault and extends the traffic without a gap."""
        return cast("None", self._send(Route("PUT", "/v1/drill", "never", "json", body=body), options))

    def create_first_owner(self, body: types.FirstOwnerInput, **options: Unpack[RequestOptions]) -> types.Session:
        """Create the first owner (`POST /v1/first-owner`).

        This needs the link that `stanchion serve` prints to a terminal while the database has no people and no API keys, and starts
        a session. Only the process that has printed the link accepts it. Once there is a person or an API key, every link gets 404."""
        return cast("types.Session", self._send(Route("POST", "/v1/first-owner", "never", "json", body=body), options))

    def check_first_owner_link(self, body: types.PasswordLinkInput, **options: Unpack[RequestOptions]) -> None:
        """Check the link for the first owner (`POST /v1/first-owner/check`).

        The link stays valid. One that cannot create the first owner gets 404."""
        return cast("None", self._send(Route("POST", "/v1/first-owner/check", "never", "json", body=body), options))

    def get_image(self, id: str, **options: Unpack[RequestOptions]) -> types.Image:
        """Get a product image (`GET /v1/images/{id}`).

        Callers without `catalog:write` see only the images of public products, and none that shows only disabled variants.
        `renditions` grows while the image is being processed: JPEG renditions come first, then WebP. A failed image has the reason
        in `failure`."""
        return cast("types.Image", self._send(Route("GET", f"/v1/images/{segment(id)}", "safe", "json"), options))

    def delete_image(self, id: str, **options: Unpack[RequestOptions]) -> None:
        """Delete a product image (`DELETE /v1/images/{id}`).

        It also leaves the `image_ids` of all variants. The URLs of its renditions may keep working for a while. For 30 days, you can
        restore it by undoing the action with `POST /v1/actions`."""
        return cast("None", self._send(Route("DELETE", f"/v1/images/{segment(id)}", "never", "json"), options))

    def update_image(self, id: str, body: types.ImagePatch, **options: Unpack[RequestOptions]) -> types.Image:
        """Update an image's alternative text or position (`PATCH /v1/images/{id}`).

        The product gets a new version, unless nothing changes."""
        return cast("types.Image", self._send(Route("PATCH", f"/v1/images/{segment(id)}", "never", "json", body=body), options))

    def list_incidents(
        self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.IncidentPage:
        """List incidents (`GET /v1/incidents`).

        The database keeps the newest 1,000 incidents of all servers."""
        return cast(
            "types.IncidentPage",
            self._send(Route("GET", "/v1/incidents", "safe", "json", query={"limit": limit, "cursor": cursor}), options),
        )

    def iterate_incidents(
        self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> Iterator[types.IncidentSummary]:
        """Iterate over the items of all pages of `list_incidents`."""
        while True:
            page = self.list_incidents(limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def get_incident(self, id: str, **options: Unpack[RequestOptions]) -> types.Incident:
        """Get an incident with its evidence (`GET /v1/incidents/{id}`)."""
        return cast("types.Incident", self._send(Route("GET", f"/v1/incidents/{segment(id)}", "safe", "json"), options))

    def get_incident_report(self, id: str, *, format: str | None = None, **options: Unpack[RequestOptions]) -> str:
        """Get an incident's report (`GET /v1/incidents/{id}/report`)."""
        return cast(
            "str", self._send(Route("GET", f"/v1/incidents/{segment(id)}/report", "safe", "text", query={"format": format}), options)
        )

    def list_jobs(
        self,
        *,
        state: Literal["waiting", "running", "parked", "completed", "dead", "cancelled"] | None = None,
        queue: str | None = None,
        kind: str | None = None,
        reason: Literal[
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
        | None = None,
        concurrency_key: str | None = None,
        blocked: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.JobPage:
        """List jobs (`GET /v1/jobs`).

        Sorted by creation time, newest first. Finished jobs are included. A page ends early after about 1 MB."""
        return cast(
            "types.JobPage",
            self._send(
                Route(
                    "GET",
                    "/v1/jobs",
                    "safe",
                    "exact",
                    query={
                        "state": state,
                        "queue": queue,
                        "kind": kind,
                        "reason": reason,
                        "concurrency_key": concurrency_key,
                        "blocked": blocked,
                        "limit": limit,
                        "cursor": cursor,
                    },
                ),
                options,
            ),
        )

    def iterate_jobs(
        self,
        *,
        state: Literal["waiting", "running", "parked", "completed", "dead", "cancelled"] | None = None,
        queue: str | None = None,
        kind: str | None = None,
        reason: Literal[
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
        | None = None,
        concurrency_key: str | None = None,
        blocked: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> Iterator[types.Job]:
        """Iterate over the items of all pages of `list_jobs`."""
        while True:
            page = self.list_jobs(
                state=state,
                queue=queue,
                kind=kind,
                reason=reason,
                concurrency_key=concurrency_key,
                blocked=blocked,
                limit=limit,
                cursor=cursor,
                **options,
            )
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def enqueue_job(self, body: types.JobInput, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]) -> types.Enqueued:
        """Enqueue a job (`POST /v1/jobs`).

        An acknowledged job is never lost: it ends as completed, dead or cancelled. The trace of this request continues in the
        worker. With an `Idempotency-Key`, a retry returns the first response and does not enqueue a second job.

        The kind `image.import` belongs in the queue `images` and also needs the scope `catalog:write`. Internal kinds, such as
        `message.invalid`, get 403."""
        return cast(
            "types.Enqueued", self._send(Route("POST", "/v1/jobs", "keyed", "json", body=body, idempotency_key=idempotency_key), options)
        )

    def enqueue_job_batch(self, body: types.EnqueueBatch, **options: Unpack[RequestOptions]) -> types.EnqueueBatchResults:
        """Enqueue jobs for independent callers (`POST /v1/jobs/batch`).

        Handles up to 100 requests of `POST /v1/jobs` together, normally in one commit. Each has its own idempotency key, trace and
        response, and counts toward your rate limits like that request. The TypeScript and Python clients use this route by
        themselves for concurrent calls."""
        return cast("types.EnqueueBatchResults", self._send(Route("POST", "/v1/jobs/batch", "safe", "json", body=body), options))

    def enqueue_jobs(
        self, body: types.JobsInput, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.EnqueueResults:
        """Enqueue several jobs (`POST /v1/jobs/bulk`).

        Valid jobs are enqueued in one transaction, and an invalid job does not affect the others. If the status is not 200, no job
        was enqueued. With an `Idempotency-Key`, a retry returns the first response and enqueues nothing."""
        return cast(
            "types.EnqueueResults",
            self._send(Route("POST", "/v1/jobs/bulk", "keyed", "json", body=body, idempotency_key=idempotency_key), options),
        )

    def cancel_jobs(self, body: types.JobSelection, **options: Unpack[RequestOptions]) -> types.ChangedJobs:
        """Cancel several jobs (`POST /v1/jobs/cancel`).

        Cancels unfinished jobs in the same way as `POST /v1/jobs/{id}/cancel`. A filter must name a `queue`. Repeat the request with
        `next_cursor` until it is `null`."""
        return cast("types.ChangedJobs", self._send(Route("POST", "/v1/jobs/cancel", "never", "json", body=body), options))

    def complete_jobs(self, body: types.CompletionsInput, **options: Unpack[RequestOptions]) -> types.CompletionResults:
        """Complete several jobs (`POST /v1/jobs/complete`).

        Each job has its own result. A job with an expired lease or an invalid item does not affect the others. Repeating the request
        is safe.

        With `next`, the same commit claims further jobs. That claim never waits, and its refusal does not affect the results. It
        gets jobs only if this request has completed all of its valid items, so a repeated request claims nothing. If it gets too
        few, send an ordinary claim."""
        return cast("types.CompletionResults", self._send(Route("POST", "/v1/jobs/complete", "safe", "exact", body=body), options))

    def discard_jobs(self, body: types.JobSelection, **options: Unpack[RequestOptions]) -> types.ChangedJobs:
        """Discard several dead letters (`POST /v1/jobs/discard`).

        Discards dead letters in the same way as `POST /v1/jobs/{id}/discard`; the filter `{}` selects all of them. Repeat the
        request with `next_cursor` until it is `null`."""
        return cast("types.ChangedJobs", self._send(Route("POST", "/v1/jobs/discard", "never", "json", body=body), options))

    def retry_jobs(self, body: types.RetrySelection, **options: Unpack[RequestOptions]) -> types.ChangedJobs:
        """Retry several jobs (`POST /v1/jobs/retry`).

        Requeues dead letters, and lets waiting jobs run now. A filter selects dead letters by default; set its `state` to `waiting`
        to select jobs that are waiting for a retry. Repeat the request with `next_cursor` until it is `null`.

        The jobs in the response are retried one after another at the requested rate. If this server stops before it has finished,
        the remaining jobs stay as they are."""
        return cast("types.ChangedJobs", self._send(Route("POST", "/v1/jobs/retry", "never", "json", body=body), options))

    def get_job(self, id: str, *, wait_seconds: int | None = None, **options: Unpack[RequestOptions]) -> types.Job:
        """Get a job (`GET /v1/jobs/{id}`).

        With `jobs:enqueue`, you can read only jobs that were enqueued with the same credentials; with `jobs:admin`, you can read all
        jobs. Finished jobs and their results are kept for the configured retention time."""
        return cast(
            "types.Job", self._send(Route("GET", f"/v1/jobs/{segment(id)}", "safe", "exact", query={"wait_seconds": wait_seconds}), options)
        )

    def cancel_job(self, id: str, **options: Unpack[RequestOptions]) -> types.Job:
        """Cancel a job (`POST /v1/jobs/{id}/cancel`).

        A waiting job is cancelled immediately. For a running job, `cancel_requested` is set and the worker is told in the response
        to its next heartbeat. Repeating the request is safe. With `jobs:enqueue`, you can cancel only jobs that were enqueued with
        the same credentials."""
        return cast("types.Job", self._send(Route("POST", f"/v1/jobs/{segment(id)}/cancel", "safe", "json"), options))

    def complete_job(self, id: str, body: types.CompleteInput, **options: Unpack[RequestOptions]) -> types.CompletedJob:
        """Complete a job (`POST /v1/jobs/{id}/complete`).

        Requires the job's lease. Repeating the request is safe. 409 `lease-lost` means that the lease has expired or the job has
        ended in another way; nothing was changed."""
        return cast("types.CompletedJob", self._send(Route("POST", f"/v1/jobs/{segment(id)}/complete", "safe", "json", body=body), options))

    def discard_job(self, id: str, **options: Unpack[RequestOptions]) -> types.Job:
        """Discard a dead letter (`POST /v1/jobs/{id}/discard`).

        The job becomes `cancelled` and keeps its reason, so it no longer counts as a dead letter and cannot be retried. A unique key
        with the scope `remembered` still prevents duplicates. Repeating the request is safe."""
        return cast("types.Job", self._send(Route("POST", f"/v1/jobs/{segment(id)}/discard", "safe", "json"), options))

    def fail_job(self, id: str, body: types.FailInput, **options: Unpack[RequestOptions]) -> types.FailedJob:
        """Report a failed attempt (`POST /v1/jobs/{id}/fail`).

        Requires the job's lease. The retry policy and the reason decide whether the job is retried; the response contains the
        decision. 409 `lease-lost` means that the lease has expired or the job has ended; nothing was changed."""
        return cast("types.FailedJob", self._send(Route("POST", f"/v1/jobs/{segment(id)}/fail", "never", "json", body=body), options))

    def extend_job_lease(self, id: str, body: types.HeartbeatInput, **options: Unpack[RequestOptions]) -> types.HeartbeatResult:
        """Extend a job's lease (`POST /v1/jobs/{id}/heartbeat`).

        Requires the job's lease. Send a heartbeat well before the lease expires. A heartbeat after the attempt's timeout ends the
        attempt as a timeout and gets 409 `lease-lost`, unless it keeps the job's concurrency key with `keep_key`."""
        return cast(
            "types.HeartbeatResult", self._send(Route("POST", f"/v1/jobs/{segment(id)}/heartbeat", "safe", "json", body=body), options)
        )

    def retry_job(self, id: str, body: types.RetryInput | None = None, **options: Unpack[RequestOptions]) -> types.Job:
        """Run a job now (`POST /v1/jobs/{id}/retry`).

        A job that is scheduled or waiting for a retry becomes due now. A dead letter is requeued: it keeps its id, attempt count and
        trace, and its failures and quarantine are cleared. A job that was quarantined runs alone, with no other jobs on its worker.
        Only dead letters accept `edit`."""
        return cast("types.Job", self._send(Route("POST", f"/v1/jobs/{segment(id)}/retry", "never", "json", body=body), options))

    def list_keys(self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]) -> types.KeyPage:
        """List API keys (`GET /v1/keys`).

        Revoked and expired keys are included."""
        return cast(
            "types.KeyPage", self._send(Route("GET", "/v1/keys", "safe", "json", query={"limit": limit, "cursor": cursor}), options)
        )

    def iterate_keys(
        self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> Iterator[types.Key]:
        """Iterate over the items of all pages of `list_keys`."""
        while True:
            page = self.list_keys(limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def create_key(self, body: types.KeyInput, **options: Unpack[RequestOptions]) -> types.CreatedKey:
        """Create an API key (`POST /v1/keys`).

        The response contains the secret. You cannot read it again later, because only a keyed hash is stored. When you revoke the
        key that created it, you choose whether the new key stays valid.

        A person must have signed in within the last ten minutes. After they are removed or get another role or password, their keys
        and the descendants of those keys stay valid, but can no longer manage people or keys. If their role comes from a group,
        their keys never can."""
        return cast("types.CreatedKey", self._send(Route("POST", "/v1/keys", "never", "json", body=body), options))

    def get_current_key(self, **options: Unpack[RequestOptions]) -> types.CurrentKey:
        """Get your own API key's name and scopes (`GET /v1/keys/current`).

        A client can use them to hide actions that would be refused."""
        return cast("types.CurrentKey", self._send(Route("GET", "/v1/keys/current", "safe", "json"), options))

    def revoke_key(self, id: str, *, descendants: bool | None = None, **options: Unpack[RequestOptions]) -> types.ValidDescendants | None:
        """Revoke an API key (`DELETE /v1/keys/{id}`).

        This server rejects the key immediately, and all other servers do so within a second.

        If it has created keys that are still valid, you must choose what becomes of them. `descendants=true` revokes them too, even
        if the key itself is already revoked. With `descendants=false`, they stay valid, and the response lists them."""
        return cast(
            "types.ValidDescendants | None",
            self._send(Route("DELETE", f"/v1/keys/{segment(id)}", "never", "json", query={"descendants": descendants}), options),
        )

    def list_limits(self, *, details: bool | None = None, **options: Unpack[RequestOptions]) -> types.LimitList:
        """List all rate limits (`GET /v1/limits`).

        Limits from the configuration file are included. An API key that is restricted to certain limits sees only those."""
        return cast("types.LimitList", self._send(Route("GET", "/v1/limits", "safe", "json", query={"details": details}), options))

    def check_limits(
        self, body: types.CheckInput, *, enforce: str | None = None, idempotency_key: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.CheckResponse:
        """Check rate limits (`POST /v1/limits/check`).

        Takes tokens for all checks in the request, or for none. The status is 200 whether the request is allowed or denied. With
        `?enforce`, a denied request gets 429 instead, and every decision comes with the headers `RateLimit` and `RateLimit-Policy`.

        If you repeat a request with the same `Idempotency-Key` within 15 minutes, its postpaid costs are not charged again. Other
        costs would be charged each time, so a request that has one is rejected if it has an `Idempotency-Key`.

        Checking a limit whose `per` is not `check` also requires the scope `limits:admin`, because its buckets protect this API's
        routes."""
        return cast(
            "types.CheckResponse",
            self._send(
                Route("POST", "/v1/limits/check", "opt-in", "json", body=body, query={"enforce": enforce}, idempotency_key=idempotency_key),
                options,
            ),
        )

    def check_limits_in_bulk(self, body: types.BulkCheckInput, **options: Unpack[RequestOptions]) -> types.BulkCheckResults:
        """Check rate limits in bulk (`POST /v1/limits/check/bulk`).

        Decides up to 100 independent checks, such as those of different visitors. Each item has its own result, so a denied or
        invalid one does not affect the others. Each counts toward your own rate limits like a request of `POST /v1/limits/check`.

        Repeating the request takes the tokens again."""
        return cast("types.BulkCheckResults", self._send(Route("POST", "/v1/limits/check/bulk", "never", "json", body=body), options))

    def get_limit(self, name: str, *, details: bool | None = None, **options: Unpack[RequestOptions]) -> types.Limit:
        """Get a rate limit (`GET /v1/limits/{name}`)."""
        return cast(
            "types.Limit", self._send(Route("GET", f"/v1/limits/{segment(name)}", "safe", "json", query={"details": details}), options)
        )

    def put_limit(
        self, name: str, body: types.LimitInput, *, if_match: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Limit:
        """Create or update a rate limit (`PUT /v1/limits/{name}`).

        The change applies to this server immediately and to all other servers within two seconds. Buckets keep their tokens, up to
        the new burst. With `If-Match`, the limit is updated only if its `ETag` matches.

        Omitted fields keep their values. Only if `per` changes from or to `check` do `callers`, `routes`, `shared`, `fallback`,
        `servers` and `initial` return to their defaults.

        With `quota`, the limit allows `burst` tokens in each day or month instead of refilling at a rate. A new `burst` or new
        `plans` keep what was used.

        With `per`, the limit protects routes of this API. It then fails open, and never covers the routes that manage limits or
        those that an operator needs during an incident. An API key that is restricted to certain limits cannot change `per`,
        `callers`, `routes` or `shared`."""
        return cast(
            "types.Limit", self._send(Route("PUT", f"/v1/limits/{segment(name)}", "never", "json", body=body, if_match=if_match), options)
        )

    def delete_limit(self, name: str, *, if_match: str | None = None, **options: Unpack[RequestOptions]) -> None:
        """Delete a rate limit (`DELETE /v1/limits/{name}`).

        Its overrides are deleted too, and a new limit with the same name gets new buckets. With `If-Match`, the limit is deleted
        only if its `ETag` matches."""
        return cast("None", self._send(Route("DELETE", f"/v1/limits/{segment(name)}", "never", "json", if_match=if_match), options))

    def get_bucket(self, name: str, *, key: str, plan: str | None = None, **options: Unpack[RequestOptions]) -> types.LimitBucket:
        """Get a bucket (`GET /v1/limits/{name}/bucket`).

        Reading a bucket takes no tokens. You can also read the bucket for a key that has never been used."""
        return cast(
            "types.LimitBucket",
            self._send(Route("GET", f"/v1/limits/{segment(name)}/bucket", "safe", "json", query={"key": key, "plan": plan}), options),
        )

    def refund_tokens(
        self,
        name: str,
        body: types.RefundInput,
        *,
        key: str,
        plan: str | None = None,
        idempotency_key: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.LimitBucket:
        """Refund tokens to a bucket (`POST /v1/limits/{name}/bucket/refund`).

        The tokens pay the debt first, and then fill the bucket up to the burst. If a request is repeated with its `Idempotency-Key`
        within 15 minutes, it refunds nothing."""
        return cast(
            "types.LimitBucket",
            self._send(
                Route(
                    "POST",
                    f"/v1/limits/{segment(name)}/bucket/refund",
                    "keyed",
                    "json",
                    body=body,
                    query={"key": key, "plan": plan},
                    idempotency_key=idempotency_key,
                ),
                options,
            ),
        )

    def reset_bucket(self, name: str, *, key: str, **options: Unpack[RequestOptions]) -> types.LimitBucket:
        """Reset a bucket (`POST /v1/limits/{name}/bucket/reset`).

        Clears the bucket's debt and refills it. Other servers may keep denying the bucket key for up to a second."""
        return cast(
            "types.LimitBucket",
            self._send(Route("POST", f"/v1/limits/{segment(name)}/bucket/reset", "never", "json", query={"key": key}), options),
        )

    def list_denied_keys(self, name: str, **options: Unpack[RequestOptions]) -> types.DeniedKeyList:
        """List the bucket keys that a limit denies most (`GET /v1/limits/{name}/denials`).

        Each server counts its own denials in memory, so with several servers you get the share of the one that responds. For a limit
        in shadow mode, it counts the requests that would be denied."""
        return cast("types.DeniedKeyList", self._send(Route("GET", f"/v1/limits/{segment(name)}/denials", "safe", "json"), options))

    def put_override(self, name: str, body: types.OverrideInput, *, key: str, **options: Unpack[RequestOptions]) -> None:
        """Override a rate limit for one bucket key (`PUT /v1/limits/{name}/override`).

        The bucket keeps its debt, or as many of its tokens as fit into the new burst. The change applies to this server immediately
        and to all others within two seconds. Limits from the configuration file can have overrides too.

        For a quota, send only `burst`. What the bucket key has used in this period still counts."""
        return cast(
            "None",
            self._send(Route("PUT", f"/v1/limits/{segment(name)}/override", "never", "json", body=body, query={"key": key}), options),
        )

    def delete_override(self, name: str, *, key: str, **options: Unpack[RequestOptions]) -> None:
        """Delete a bucket key's override (`DELETE /v1/limits/{name}/override`).

        The limit's own rate and burst apply again."""
        return cast(
            "None", self._send(Route("DELETE", f"/v1/limits/{segment(name)}/override", "never", "json", query={"key": key}), options)
        )

    def list_overrides(self, name: str, **options: Unpack[RequestOptions]) -> types.OverrideList:
        """List a rate limit's overrides (`GET /v1/limits/{name}/overrides`)."""
        return cast("types.OverrideList", self._send(Route("GET", f"/v1/limits/{segment(name)}/overrides", "safe", "json"), options))

    def return_tokens(self, name: str, body: types.ReceiptInput, **options: Unpack[RequestOptions]) -> None:
        """Return the tokens of a check (`POST /v1/limits/{name}/return`).

        Gives back the tokens that a check with `"receipt": true` has taken, within a minute of that check. Repeating the request
        changes nothing. If a quota has reset since the check, the request succeeds, but the new period gets no tokens."""
        return cast("None", self._send(Route("POST", f"/v1/limits/{segment(name)}/return", "safe", "json", body=body), options))

    def list_quota_usage(
        self,
        name: str,
        *,
        period: Literal["current", "previous"] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.QuotaUsagePage:
        """List a quota's usage (`GET /v1/limits/{name}/usage`).

        To bill a period, list it as `previous` at any time during the next one. A cursor stays in its period, even if that ends
        while you read the pages.

        A limit that is not a quota has no usage, and gets 404."""
        return cast(
            "types.QuotaUsagePage",
            self._send(
                Route(
                    "GET", f"/v1/limits/{segment(name)}/usage", "safe", "json", query={"period": period, "limit": limit, "cursor": cursor}
                ),
                options,
            ),
        )

    def iterate_quota_usage(
        self,
        name: str,
        *,
        period: Literal["current", "previous"] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> Iterator[types.QuotaUsage]:
        """Iterate over the items of all pages of `list_quota_usage`."""
        while True:
            page = self.list_quota_usage(name, period=period, limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def list_locales(self, **options: Unpack[RequestOptions]) -> types.LocaleList:
        """List locales (`GET /v1/locales`).

        Everyone gets the public locales, and callers with `catalog:write` also the drafts."""
        return cast("types.LocaleList", self._send(Route("GET", "/v1/locales", "safe", "json"), options))

    def get_locale(self, tag: str, **options: Unpack[RequestOptions]) -> types.Locale:
        """Get a locale with its labels (`GET /v1/locales/{tag}`).

        This needs `catalog:write`, because labels can name goods that are not public yet. Pages and search results carry the labels
        that they use."""
        return cast("types.Locale", self._send(Route("GET", f"/v1/locales/{segment(tag)}", "safe", "json"), options))

    def put_locale(
        self, tag: str, body: types.LocaleInput | types.Locale, *, if_match: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Locale:
        """Create or update a locale (`PUT /v1/locales/{tag}`).

        Changing a locale requires `If-Match`, and cannot be undone. It sends `locale.updated`, and changes no product's version. A
        locale cannot be deleted; make it a `draft` instead."""
        return cast(
            "types.Locale", self._send(Route("PUT", f"/v1/locales/{segment(tag)}", "never", "json", body=body, if_match=if_match), options)
        )

    def list_locations(self, **options: Unpack[RequestOptions]) -> types.LocationList:
        """List locations (`GET /v1/locations`).

        The location `default` always exists."""
        return cast("types.LocationList", self._send(Route("GET", "/v1/locations", "safe", "json"), options))

    def get_location(self, code: str, **options: Unpack[RequestOptions]) -> types.Location:
        """Get a location (`GET /v1/locations/{code}`)."""
        return cast("types.Location", self._send(Route("GET", f"/v1/locations/{segment(code)}", "safe", "json"), options))

    def put_location(self, code: str, body: types.LocationInput, **options: Unpack[RequestOptions]) -> types.Location:
        """Create or update a location (`PUT /v1/locations/{code}`).

        A new priority applies to later reservations. Existing ones keep their allocations."""
        return cast("types.Location", self._send(Route("PUT", f"/v1/locations/{segment(code)}", "never", "json", body=body), options))

    def delete_location(self, code: str, **options: Unpack[RequestOptions]) -> None:
        """Delete an empty location (`DELETE /v1/locations/{code}`).

        It must have no units and no unshipped reservations. Its movements remain in the ledger. The location `default` cannot be
        deleted."""
        return cast("None", self._send(Route("DELETE", f"/v1/locations/{segment(code)}", "never", "json"), options))

    def list_markets(self, **options: Unpack[RequestOptions]) -> types.MarketList:
        """List markets (`GET /v1/markets`).

        Everyone gets the public markets. Private ones need `markets:read`, and drafts `catalog:write`. Editors always get the
        current list. For other callers it is cached like a product page, and so stays available during a database outage."""
        return cast("types.MarketList", self._send(Route("GET", "/v1/markets", "safe", "json"), options))

    def get_market(self, key: str, **options: Unpack[RequestOptions]) -> types.Market:
        """Get a market (`GET /v1/markets/{key}`)."""
        return cast("types.Market", self._send(Route("GET", f"/v1/markets/{segment(key)}", "safe", "json"), options))

    def put_market(
        self,
        key: str,
        body: types.MarketInput | types.Market,
        *,
        force: bool | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Market:
        """Create or update a market (`PUT /v1/markets/{key}`).

        Changing a market requires `If-Match`, and cannot be undone. It sends `market.updated`, and changes no product's version. A
        market cannot be deleted; make it a `draft` instead."""
        return cast(
            "types.Market",
            self._send(
                Route("PUT", f"/v1/markets/{segment(key)}", "never", "json", body=body, query={"force": force}, if_match=if_match), options
            ),
        )

    def list_mitigation_history(
        self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.GuardChangePage:
        """List the history of mitigations and switches (`GET /v1/mitigation-history`)."""
        return cast(
            "types.GuardChangePage",
            self._send(Route("GET", "/v1/mitigation-history", "safe", "json", query={"limit": limit, "cursor": cursor}), options),
        )

    def iterate_mitigation_history(
        self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> Iterator[types.GuardChange]:
        """Iterate over the items of all pages of `list_mitigation_history`."""
        while True:
            page = self.list_mitigation_history(limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def list_mitigations(self, **options: Unpack[RequestOptions]) -> types.MitigationList:
        """List mitigations and this server's load (`GET /v1/mitigations`).

        This endpoint works while the database is unavailable."""
        return cast("types.MitigationList", self._send(Route("GET", "/v1/mitigations", "safe", "json"), options))

    def put_mitigation(
        self, name: str, body: types.MitigationInput, *, dry_run: bool | None = None, **options: Unpack[RequestOptions]
    ) -> types.GuardResult:
        """Start or replace a mitigation (`PUT /v1/mitigations/{name}`).

        The mitigation takes effect on this server immediately, even if the database is unavailable. If the database is available,
        all other servers follow within one second. Repeating the request restarts the time to live."""
        return cast(
            "types.GuardResult",
            self._send(Route("PUT", f"/v1/mitigations/{segment(name)}", "never", "json", body=body, query={"dry_run": dry_run}), options),
        )

    def delete_mitigation(
        self, name: str, *, reason: str | None = None, author: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.GuardResult:
        """End a mitigation early (`DELETE /v1/mitigations/{name}`).

        As when it started, the change applies to this server immediately and reaches the other servers through the database."""
        return cast(
            "types.GuardResult",
            self._send(
                Route("DELETE", f"/v1/mitigations/{segment(name)}", "never", "json", query={"reason": reason, "author": author}), options
            ),
        )

    def link_oidc_account(self, body: types.OidcLinkInput, **options: Unpack[RequestOptions]) -> types.Person:
        """Link your account at the identity provider (`POST /v1/oidc/link`).

        You must have signed in within the last ten minutes. Your password keeps working. You get 403 if you have already linked an
        account, or if the provider does not confirm that this one has your email address."""
        return cast("types.Person", self._send(Route("POST", "/v1/oidc/link", "never", "json", body=body), options))

    def create_oidc_session(self, body: types.OidcSessionInput, **options: Unpack[RequestOptions]) -> types.Session:
        """Sign in with the identity provider's response (`POST /v1/oidc/session`).

        A response that is invalid, used or meant for another browser gets 403, and so does an account that is neither linked to a
        person nor in one of `oidc.groups`. The session of a group's member ends after one hour, and cannot be extended."""
        return cast("types.Session", self._send(Route("POST", "/v1/oidc/session", "never", "json", body=body), options))

    def start_oidc_sign_in(self, body: types.OidcStartInput, **options: Unpack[RequestOptions]) -> types.OidcStart:
        """Begin a sign-in at the identity provider (`POST /v1/oidc/start`).

        The response sets a cookie, with which only this browser can finish the sign-in, within 15 minutes. Without a provider, it is
        404."""
        return cast("types.OidcStart", self._send(Route("POST", "/v1/oidc/start", "never", "json", body=body), options))

    def get_overview(self, **options: Unpack[RequestOptions]) -> types.Overview:
        """Get this server's recent activity (`GET /v1/overview`).

        This endpoint works while the database is unavailable. Operator requests, probes, long polls and bulk transfers are not
        counted."""
        return cast("types.Overview", self._send(Route("GET", "/v1/overview", "safe", "json"), options))

    def set_password(self, body: types.PasswordInput, **options: Unpack[RequestOptions]) -> types.Session:
        """Set a password with a link (`POST /v1/password`).

        This uses up the link and starts a session. A link that is unknown, used or expired gets 404."""
        return cast("types.Session", self._send(Route("POST", "/v1/password", "never", "json", body=body), options))

    def look_up_password_link(self, body: types.PasswordLinkInput, **options: Unpack[RequestOptions]) -> types.PasswordLinkAccount:
        """Look up a link's account (`POST /v1/password/lookup`).

        The link stays valid. One that is unknown, used or expired gets 404. The token is in the body, because URLs end up in logs."""
        return cast("types.PasswordLinkAccount", self._send(Route("POST", "/v1/password/lookup", "never", "json", body=body), options))

    def list_people(self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]) -> types.PersonPage:
        """List people (`GET /v1/people`).

        Invited and removed people are included."""
        return cast(
            "types.PersonPage", self._send(Route("GET", "/v1/people", "safe", "json", query={"limit": limit, "cursor": cursor}), options)
        )

    def iterate_people(
        self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> Iterator[types.Person]:
        """Iterate over the items of all pages of `list_people`."""
        while True:
            page = self.list_people(limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def invite_person(self, body: types.PersonInput, **options: Unpack[RequestOptions]) -> types.PasswordLink:
        """Invite a person (`POST /v1/people`).

        The server sends no mail, so pass the link on yourself. It works once, within 24 hours. If it has expired unused, invite the
        person again: they keep their id, and get the new name and role.

        To invite or change a person, you need every scope of their role. An account does not expire, so tokens cannot manage people,
        and neither can API keys that expire or are restricted to certain queues or limits. A person must have signed in within the
        last ten minutes."""
        return cast("types.PasswordLink", self._send(Route("POST", "/v1/people", "never", "json", body=body), options))

    def get_person(self, id: str, **options: Unpack[RequestOptions]) -> types.PersonDetails:
        """Get a person and what they have set up (`GET /v1/people/{id}`)."""
        return cast("types.PersonDetails", self._send(Route("GET", f"/v1/people/{segment(id)}", "safe", "json"), options))

    def delete_person(self, id: str, **options: Unpack[RequestOptions]) -> types.PersonDetails:
        """Remove a person (`DELETE /v1/people/{id}`).

        All servers reject their sessions within a second, and their links stop working. The API keys, people, schedules and webhooks
        that they set up keep working, and the response lists them. Those API keys can no longer manage people or keys."""
        return cast("types.PersonDetails", self._send(Route("DELETE", f"/v1/people/{segment(id)}", "never", "json"), options))

    def update_person(self, id: str, body: types.PersonPatch, **options: Unpack[RequestOptions]) -> types.Person:
        """Change a person's name or role (`PATCH /v1/people/{id}`).

        A new role signs the person out on all servers within a second. It also ends their unused link, and those that they created
        for others. Their API keys can no longer manage people or keys. A role that comes from a group cannot be changed here, and
        gets 403."""
        return cast("types.Person", self._send(Route("PATCH", f"/v1/people/{segment(id)}", "never", "json", body=body), options))

    def create_password_link(self, id: str, **options: Unpack[RequestOptions]) -> types.PasswordLink:
        """Reset a password (`POST /v1/people/{id}/password-link`).

        This ends the person's password, sessions and previous link at once. The new link works once, within 24 hours. Only
        `stanchion people reset-password` can reset the last owner's password. The person's API keys can no longer manage people or
        keys.

        It also unlinks their account at the identity provider, unless their role comes from a group. The new link can link it again."""
        return cast("types.PasswordLink", self._send(Route("POST", f"/v1/people/{segment(id)}/password-link", "never", "json"), options))

    def list_products(
        self,
        *,
        limit: int | None = None,
        cursor: str | None = None,
        id: list[str] | Set[str] | None = None,
        slug: list[str] | Set[str] | None = None,
        sku: list[str] | Set[str] | None = None,
        category: list[str] | Set[str] | None = None,
        status: list[types.ProductStatus] | Set[types.ProductStatus] | None = None,
        sort: Literal["newest", "name", "-name", "popular"] | None = None,
        details: bool | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.ProductList:
        """List products (`GET /v1/products`).

        Repeat a filter to accept any of its values. A value that no product has is not an error. It matches nothing, and is named in
        `unmatched_filters`. To filter by text, attributes or price, use `GET /v1/search`.

        Pagination is stable: a product that does not change is returned exactly once, even if other products are written between two
        pages. With `sort=popular`, this holds until the order is recalculated, which happens every 10 minutes. A page ends early if
        its products are large. Callers without `catalog:write` see only active products, and their page may lack changes made in the
        last `cache.list_ms`, unless they send `Cache-Control: no-cache`."""
        return cast(
            "types.ProductList",
            self._send(
                Route(
                    "GET",
                    "/v1/products",
                    "safe",
                    "json",
                    query={
                        "limit": limit,
                        "cursor": cursor,
                        "id": id,
                        "slug": slug,
                        "sku": sku,
                        "category": category,
                        "status": status,
                        "sort": sort,
                        "details": details,
                    },
                ),
                options,
            ),
        )

    def iterate_products(
        self,
        *,
        limit: int | None = None,
        cursor: str | None = None,
        id: list[str] | Set[str] | None = None,
        slug: list[str] | Set[str] | None = None,
        sku: list[str] | Set[str] | None = None,
        category: list[str] | Set[str] | None = None,
        status: list[types.ProductStatus] | Set[types.ProductStatus] | None = None,
        sort: Literal["newest", "name", "-name", "popular"] | None = None,
        details: bool | None = None,
        **options: Unpack[RequestOptions],
    ) -> Iterator[types.ListedProduct]:
        """Iterate over the items of all pages of `list_products`."""
        while True:
            page = self.list_products(
                limit=limit,
                cursor=cursor,
                id=id,
                slug=slug,
                sku=sku,
                category=category,
                status=status,
                sort=sort,
                details=details,
                **options,
            )
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def create_product(
        self, body: types.ProductInput, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Product:
        """Create a product (`POST /v1/products`).

        List its variants in `variants`. A product with one variant can have that variant's fields at the top level instead, as in
        `{"name": "Lamp", "sku": "LAMP-1", "regular_price": 4900}`. Setting `stock` also requires the scope `stock:write`.

        With an `Idempotency-Key`, a retry returns the first response and does not create a second product."""
        return cast(
            "types.Product", self._send(Route("POST", "/v1/products", "keyed", "json", body=body, idempotency_key=idempotency_key), options)
        )

    def get_product(
        self,
        product: str,
        *,
        details: bool | None = None,
        market: str | None = None,
        locale: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.ProductPage:
        """Get a product (`GET /v1/products/{product}`).

        The response has everything for a product page: variants, options, images, availability and breadcrumbs. Only callers with
        `catalog:write` get products that are not active, disabled variants, and private fields such as `cost`.

        The response may come from the server's cache, which reflects every change of the product that this server has acknowledged.
        `availability` follows the stock within moments. Send `Cache-Control: no-cache` to see everything that any server has
        committed. While the database is unavailable, the response may be stale, unless you send `Cache-Control: stale-if-error=0`."""
        return cast(
            "types.ProductPage",
            self._send(
                Route(
                    "GET",
                    f"/v1/products/{segment(product)}",
                    "safe",
                    "json",
                    query={"details": details, "market": market, "locale": locale},
                ),
                options,
            ),
        )

    def put_product(
        self,
        product: str,
        body: types.ProductPatch | types.Product | types.ProductPage,
        *,
        force: bool | None = None,
        if_match: str,
        **options: Unpack[RequestOptions],
    ) -> types.Product:
        """Save a product that you have read (`PUT /v1/products/{product}`).

        Works like `PATCH`, with two differences. The body can be the response to a `GET`: read-only fields are ignored, and so is a
        `price` that you have not changed. And each field that it has is replaced as a whole, so an attribute that is missing from
        `attributes` is removed. Fields and variants that the body omits stay as they are, so saving a public page loses nothing
        private."""
        return cast(
            "types.Product",
            self._send(
                Route("PUT", f"/v1/products/{segment(product)}", "never", "json", body=body, query={"force": force}, if_match=if_match),
                options,
            ),
        )

    def delete_product(self, product: str, *, if_match: str, **options: Unpack[RequestOptions]) -> None:
        """Delete a product (`DELETE /v1/products/{product}`).

        Deletes it with all its variants and images. `If-Match` must name its current `version`, so that nobody deletes what they
        have not seen. The slug and the SKUs can be used again. The stock is written off, so a product that has units at any location
        also requires the scope `stock:write`. A product cannot be deleted while a variant is in a cart, in an unshipped order or in
        a bundle of another product.

        For 30 days, you can restore it by undoing the action with `POST /v1/actions`."""
        return cast("None", self._send(Route("DELETE", f"/v1/products/{segment(product)}", "never", "json", if_match=if_match), options))

    def update_product(
        self, product: str, body: types.ProductPatch, *, force: bool | None = None, if_match: str, **options: Unpack[RequestOptions]
    ) -> types.Product:
        """Update a product and its variants (`PATCH /v1/products/{product}`).

        Changes the product's own fields, adds, changes and removes variants, sets their stock, and deletes images, all or nothing.
        The body is a JSON Merge Patch (RFC 7396), except for `variants`: each item is a patch of the variant with its `id` or its
        `sku`, or else a new variant. Variants that it does not list stay as they are.

        `If-Match` fails only if the product's own fields have been edited since you read it, or a variant that you change or remove,
        or if a quantity that you change has been saved since. Removing a variant or changing a SKU counts as an edit of the product.
        Setting `stock`, or removing a variant that has units, also requires the scope `stock:write`. A person also needs it to turn
        off `track_stock`."""
        return cast(
            "types.Product",
            self._send(
                Route("PATCH", f"/v1/products/{segment(product)}", "never", "json", body=body, query={"force": force}, if_match=if_match),
                options,
            ),
        )

    def list_product_history(
        self, product: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.HistoryPage:
        """List a product's changes, newest first (`GET /v1/products/{product}/history`).

        It requires `catalog:write`, because it includes drafts and private fields. A deleted product keeps its history under its id,
        and an unknown id has none."""
        return cast(
            "types.HistoryPage",
            self._send(
                Route("GET", f"/v1/products/{segment(product)}/history", "safe", "json", query={"limit": limit, "cursor": cursor}), options
            ),
        )

    def iterate_product_history(
        self, product: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> Iterator[types.HistoryEntry]:
        """Iterate over the items of all pages of `list_product_history`."""
        while True:
            page = self.list_product_history(product, limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def create_image(
        self,
        product: str,
        body: bytes | str,
        *,
        alt: str | None = None,
        position: int | None = None,
        variant: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.AcceptedImage:
        """Upload a product image (`POST /v1/products/{product}/images`).

        Accepts JPEG, PNG, WebP and GIF, either as the request body or as the `file` parts of a form. The format is detected from the
        content; the file name and the declared media type are ignored. Renditions are created in the background, JPEG first. A form
        creates all its images or none. Uploading the same bytes again returns the existing image, and processes it again if it has
        failed.

        With the media type `application/json` and the body `{"url": "https://…"}`, the server downloads the image before it
        responds."""
        return cast(
            "types.AcceptedImage",
            self._send(
                Route(
                    "POST",
                    f"/v1/products/{segment(product)}/images",
                    "never",
                    "json",
                    file=body,
                    query={"alt": alt, "position": position, "variant": variant},
                ),
                options,
            ),
        )

    def list_related_products(
        self,
        product: str,
        *,
        limit: int | None = None,
        market: str | None = None,
        locale: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.RelatedProducts:
        """List related products (`GET /v1/products/{product}/related`).

        The list is empty if the product has no category, and while the search is unavailable, because a product page is useful
        without it."""
        return cast(
            "types.RelatedProducts",
            self._send(
                Route(
                    "GET",
                    f"/v1/products/{segment(product)}/related",
                    "safe",
                    "json",
                    query={"limit": limit, "market": market, "locale": locale},
                ),
                options,
            ),
        )

    def count_product_view(self, product: str, **options: Unpack[RequestOptions]) -> None:
        """Record a product view (`POST /v1/products/{product}/views`).

        Send this request when a customer opens a product page. `GET` requests are not counted, because crawlers and caches would
        distort the numbers. `sort=popular` sorts products by their views. The response is sent once the view is stored, and a retry
        can count a view twice. While the switch `read-only` is on, the request succeeds but is not counted."""
        return cast("None", self._send(Route("POST", f"/v1/products/{segment(product)}/views", "never", "json"), options))

    def list_queues(
        self, *, queue: str | None = None, drain_seconds: int | None = None, slots: int | None = None, **options: Unpack[RequestOptions]
    ) -> types.QueueList:
        """List queues (`GET /v1/queues`).

        Returns the number of jobs by priority, and the number of workers that an autoscaler should start. Every server reports on
        the whole database. Credentials that are limited to specific queues see only those queues."""
        return cast(
            "types.QueueList",
            self._send(
                Route("GET", "/v1/queues", "safe", "json", query={"queue": queue, "drain_seconds": drain_seconds, "slots": slots}), options
            ),
        )

    def claim_jobs(self, queue: str, body: types.ClaimInput, **options: Unpack[RequestOptions]) -> types.Claims:
        """Claim jobs (`POST /v1/queues/{queue}/claim`).

        Waits until a job is available or the wait time is over. Each priority gets its share of the returned jobs. Every job comes
        with a lease: extend it with heartbeats, and finish the job with `complete` or `fail`. These requests require the job's
        `attempt` and `lease`. Claiming from the server's own queues, `images`, `renditions` and `stanchion.events`, returns 403."""
        return cast("types.Claims", self._send(Route("POST", f"/v1/queues/{segment(queue)}/claim", "never", "exact", body=body), options))

    def put_queue_rate(self, queue: str, body: types.QueueRate, **options: Unpack[RequestOptions]) -> types.QueueRate:
        """Set the rate of a queue (`PUT /v1/queues/{queue}/rate`).

        All workers together then claim its jobs no faster, in their usual order and without using attempts. Retries take a token
        too. A new rate starts with its burst. A changed one keeps the number of used tokens, so repeating the request is safe. The
        server's own queues, such as `images`, get 403."""
        return cast("types.QueueRate", self._send(Route("PUT", f"/v1/queues/{segment(queue)}/rate", "never", "json", body=body), options))

    def delete_queue_rate(self, queue: str, **options: Unpack[RequestOptions]) -> None:
        """Remove the rate of a queue (`DELETE /v1/queues/{queue}/rate`).

        Its waiting jobs then start as fast as the workers can take them."""
        return cast("None", self._send(Route("DELETE", f"/v1/queues/{segment(queue)}/rate", "never", "json"), options))

    def get_best_sellers_report(
        self,
        *,
        days: int | None = None,
        to: str | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.BestSellersReport:
        """Report the best sellers (`GET /v1/reports/best-sellers`).

        Callers without `catalog:write` get only the sales of variants that are for sale."""
        return cast(
            "types.BestSellersReport",
            self._send(
                Route("GET", "/v1/reports/best-sellers", "safe", "json", query={"days": days, "to": to, "limit": limit, "cursor": cursor}),
                options,
            ),
        )

    def iterate_best_sellers_report(
        self,
        *,
        days: int | None = None,
        to: str | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> Iterator[types.BestSeller]:
        """Iterate over the items of all pages of `get_best_sellers_report`."""
        while True:
            page = self.get_best_sellers_report(days=days, to=to, limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def get_reorder_report(
        self, *, days: int | None = None, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.ReorderReport:
        """Report what to reorder (`GET /v1/reports/reorder`).

        It lists the tracked variants that are not archived, and whose stock will not last at their recent rate of sales. Callers
        without `catalog:write` get only variants that are for sale."""
        return cast(
            "types.ReorderReport",
            self._send(
                Route("GET", "/v1/reports/reorder", "safe", "json", query={"days": days, "limit": limit, "cursor": cursor}), options
            ),
        )

    def iterate_reorder_report(
        self, *, days: int | None = None, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> Iterator[types.Reorder]:
        """Iterate over the items of all pages of `get_reorder_report`."""
        while True:
            page = self.get_reorder_report(days=days, limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def get_sales_report(
        self, *, days: int | None = None, to: str | None = None, product: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.SalesReport:
        """Report the sales of each day (`GET /v1/reports/sales`).

        Sold means confirmed and not canceled, without the orders of an import. Reports can still change between releases."""
        return cast(
            "types.SalesReport",
            self._send(Route("GET", "/v1/reports/sales", "safe", "json", query={"days": days, "to": to, "product": product}), options),
        )

    def get_report_settings(self, **options: Unpack[RequestOptions]) -> types.ReportSettings:
        """Get the shop's time zone (`GET /v1/reports/settings`)."""
        return cast("types.ReportSettings", self._send(Route("GET", "/v1/reports/settings", "safe", "json"), options))

    def put_report_settings(self, body: types.ReportSettings, **options: Unpack[RequestOptions]) -> types.ReportSettings:
        """Set the shop's time zone (`PUT /v1/reports/settings`).

        Earlier sales move to their new days in the background, unless the retention has deleted their orders. Until then, reports
        have `pending_orders`."""
        return cast("types.ReportSettings", self._send(Route("PUT", "/v1/reports/settings", "never", "json", body=body), options))

    def get_stock_value_report(
        self, *, without_cost: bool | None = None, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.StockValueReport:
        """Report the stock's value at cost (`GET /v1/reports/stock-value`).

        It also needs `catalog:write`, like every cost. Units at locations that are not sellable have no value here."""
        return cast(
            "types.StockValueReport",
            self._send(
                Route(
                    "GET", "/v1/reports/stock-value", "safe", "json", query={"without_cost": without_cost, "limit": limit, "cursor": cursor}
                ),
                options,
            ),
        )

    def iterate_stock_value_report(
        self, *, without_cost: bool | None = None, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> Iterator[types.StockValue]:
        """Iterate over the items of all pages of `get_stock_value_report`."""
        while True:
            page = self.get_stock_value_report(without_cost=without_cost, limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def get_unsold_report(
        self, *, days: int | None = None, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.UnsoldReport:
        """Report what has not sold (`GET /v1/reports/unsold`).

        It leaves out variants that are younger than `days`, or that were sold out in that time. Bundles and untracked variants are
        listed while they are for sale. Callers without `catalog:write` get only variants that are for sale."""
        return cast(
            "types.UnsoldReport",
            self._send(Route("GET", "/v1/reports/unsold", "safe", "json", query={"days": days, "limit": limit, "cursor": cursor}), options),
        )

    def iterate_unsold_report(
        self, *, days: int | None = None, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> Iterator[types.UnsoldVariant]:
        """Iterate over the items of all pages of `get_unsold_report`."""
        while True:
            page = self.get_unsold_report(days=days, limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def list_reservations(
        self,
        *,
        sku: str | None = None,
        location: str | None = None,
        reference: str | None = None,
        q: str | None = None,
        state: types.ReservationState | None = None,
        short: bool | None = None,
        imported: bool | None = None,
        paid: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.ReservationPage:
        """List reservations (`GET /v1/reservations`).

        A page examines about 1,000 reservations or movements, so it can be short or empty although `next_cursor` is not `null`."""
        return cast(
            "types.ReservationPage",
            self._send(
                Route(
                    "GET",
                    "/v1/reservations",
                    "safe",
                    "json",
                    query={
                        "sku": sku,
                        "location": location,
                        "reference": reference,
                        "q": q,
                        "state": state,
                        "short": short,
                        "imported": imported,
                        "paid": paid,
                        "limit": limit,
                        "cursor": cursor,
                    },
                ),
                options,
            ),
        )

    def iterate_reservations(
        self,
        *,
        sku: str | None = None,
        location: str | None = None,
        reference: str | None = None,
        q: str | None = None,
        state: types.ReservationState | None = None,
        short: bool | None = None,
        imported: bool | None = None,
        paid: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> Iterator[types.Reservation]:
        """Iterate over the items of all pages of `list_reservations`."""
        while True:
            page = self.list_reservations(
                sku=sku,
                location=location,
                reference=reference,
                q=q,
                state=state,
                short=short,
                imported=imported,
                paid=paid,
                limit=limit,
                cursor=cursor,
                **options,
            )
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def create_reservation(
        self, body: types.ReservationInput, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Reservation:
        """Create a reservation (`POST /v1/reservations`).

        Reserves all lines or none. The units stay reserved until the reservation is confirmed or released, or expires at
        `expires_at`. With an `Idempotency-Key`, a retry returns the original status code, even if that was a refusal, and the
        reservation's current state."""
        return cast(
            "types.Reservation",
            self._send(Route("POST", "/v1/reservations", "keyed", "json", body=cart(body), idempotency_key=idempotency_key), options),
        )

    def get_reservation(self, id: str, **options: Unpack[RequestOptions]) -> types.Reservation:
        """Get a reservation (`GET /v1/reservations/{id}`).

        The state can stay `held` for a moment after `expires_at`."""
        return cast("types.Reservation", self._send(Route("GET", f"/v1/reservations/{segment(id)}", "safe", "json"), options))

    def update_reservation(
        self,
        id: str,
        body: types.ReservationPatch,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Reservation:
        """Update a reservation (`PATCH /v1/reservations/{id}`).

        Changes a cart, or reduces or moves an order. It reserves or releases only the difference from the current lines. After a
        409, the reservation is unchanged. With an `Idempotency-Key`, a retry returns the original status code and the reservation's
        current state. With `If-Match`, the reservation is changed only if its `ETag` matches, and retrying a successful request
        succeeds even without an idempotency key."""
        return cast(
            "types.Reservation",
            self._send(
                Route(
                    "PATCH",
                    f"/v1/reservations/{segment(id)}",
                    "keyed",
                    "json",
                    body=cart(body, is_order=True),
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    def confirm_reservation(
        self,
        id: str,
        body: types.ConfirmationInput | None = None,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Reservation:
        """Confirm a reservation (`POST /v1/reservations/{id}/confirm`).

        Call this after the payment. The units no longer expire, and stay on hand until you fulfill the reservation. An expired cart
        is confirmed if its variants are still for sale and available. After a 409 `insufficient-stock`, nothing is sold. Repeating
        the request is safe, even after the order has shipped. With `If-Match`, nothing is sold if the cart has changed since you
        read it; its expiry is no such change."""
        return cast(
            "types.Reservation",
            self._send(
                Route(
                    "POST",
                    f"/v1/reservations/{segment(id)}/confirm",
                    "keyed",
                    "json",
                    body=cart(body),
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    def expire_reservation(
        self, id: str, *, idempotency_key: str | None = None, if_match: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Reservation:
        """Give up a cart (`POST /v1/reservations/{id}/expire`).

        Lets a held cart expire now, so that its units go back on sale. A payment can still confirm it while they are available. In
        any other state, the reservation is returned unchanged, so this never cancels an order, and repeating it is safe. With
        `If-Match`, a held cart expires only if it has not changed since you read it."""
        return cast(
            "types.Reservation",
            self._send(
                Route(
                    "POST", f"/v1/reservations/{segment(id)}/expire", "keyed", "json", idempotency_key=idempotency_key, if_match=if_match
                ),
                options,
            ),
        )

    def fulfill_reservation(
        self,
        id: str,
        body: types.FulfillmentInput | None = None,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Reservation:
        """Fulfill a reservation (`POST /v1/reservations/{id}/fulfill`).

        Records a shipment, which lowers `on_hand` and `confirmed` together. The reservation stays `confirmed` until all its units
        have shipped. A held or expired cart is confirmed as a whole in the same step, so a till needs only this call. If a line of
        the body cannot ship, or nothing can, the response is 409 `insufficient-stock` and nothing changes. Each shipment needs an
        `Idempotency-Key` of its own."""
        return cast(
            "types.Reservation",
            self._send(
                Route(
                    "POST",
                    f"/v1/reservations/{segment(id)}/fulfill",
                    "keyed",
                    "json",
                    body=cart(body, is_order=True),
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    def list_reservation_movements(self, id: str, **options: Unpack[RequestOptions]) -> types.ReservationMovements:
        """List a reservation's stock movements (`GET /v1/reservations/{id}/movements`).

        Shows when its units were reserved, paid for, shipped and returned, and by whom. Untracked variants and returns that were not
        restocked have no movements. Those of a removed bundle, of a line that was removed before the confirmation, and those older
        than `stock.retention_days` are left out. The search examines up to 100,000 movements of the reservation's SKUs, starting at
        its creation, and returns up to 2,000."""
        return cast(
            "types.ReservationMovements", self._send(Route("GET", f"/v1/reservations/{segment(id)}/movements", "safe", "json"), options)
        )

    def release_reservation(
        self, id: str, *, idempotency_key: str | None = None, if_match: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Reservation:
        """Release a reservation (`POST /v1/reservations/{id}/release`).

        Ends a cart for good, or cancels the unshipped units of an order. It cannot be confirmed afterwards, so use this for a
        refund, and `/expire` for an abandoned checkout. Repeating the request is safe. A fulfilled reservation returns 409. With
        `If-Match`, nothing is released if the reservation has changed since you read it, so the `ETag` of a cart cannot cancel the
        order that it has become."""
        return cast(
            "types.Reservation",
            self._send(
                Route(
                    "POST", f"/v1/reservations/{segment(id)}/release", "keyed", "json", idempotency_key=idempotency_key, if_match=if_match
                ),
                options,
            ),
        )

    def return_reservation(
        self,
        id: str,
        body: types.ReturnInput,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Reservation:
        """Record a return (`POST /v1/reservations/{id}/returns`).

        A line cannot have more units than were shipped and have not come back yet. With an `Idempotency-Key`, a retry returns the
        first response and changes nothing."""
        return cast(
            "types.Reservation",
            self._send(
                Route(
                    "POST",
                    f"/v1/reservations/{segment(id)}/returns",
                    "keyed",
                    "json",
                    body=cart(body, is_order=True),
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    def unfulfill_reservation(
        self,
        id: str,
        body: types.UnfulfillmentInput | None = None,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Reservation:
        """Take back a shipment (`POST /v1/reservations/{id}/unfulfill`).

        Corrects shipments that never happened, the latest first. Their units are confirmed again, so none becomes available. They
        return to `on_hand` too, unless a count has found them in the meantime, in which case the SKU may be short. A released order
        returns 409. Each correction needs an `Idempotency-Key` of its own."""
        return cast(
            "types.Reservation",
            self._send(
                Route(
                    "POST",
                    f"/v1/reservations/{segment(id)}/unfulfill",
                    "keyed",
                    "json",
                    body=cart(body, is_order=True),
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    def list_schedules(self, **options: Unpack[RequestOptions]) -> types.ScheduleList:
        """List schedules (`GET /v1/schedules`).

        With `jobs:enqueue`, you see only schedules that were created with the same credentials; with `jobs:admin`, you see all of
        them."""
        return cast("types.ScheduleList", self._send(Route("GET", "/v1/schedules", "safe", "json"), options))

    def put_schedule(self, name: str, body: types.ScheduleDefinition, **options: Unpack[RequestOptions]) -> types.Schedule:
        """Create or update a schedule (`PUT /v1/schedules/{name}`).

        Enqueues a job each time the cron expression matches, only once however many servers are running. The job needs the same
        scopes as for `POST /v1/jobs`. Repeating the request is safe. Omitted fields keep their values, and so do those of `job`."""
        return cast("types.Schedule", self._send(Route("PUT", f"/v1/schedules/{segment(name)}", "never", "json", body=body), options))

    def delete_schedule(self, name: str, **options: Unpack[RequestOptions]) -> None:
        """Delete a schedule (`DELETE /v1/schedules/{name}`).

        Jobs that the schedule has already enqueued remain. With `jobs:enqueue`, you can delete only schedules that were created with
        the same credentials."""
        return cast("None", self._send(Route("DELETE", f"/v1/schedules/{segment(name)}", "never", "json"), options))

    def search_products(
        self,
        *,
        q: str | None = None,
        category: list[str] | Set[str] | None = None,
        slug: list[str] | Set[str] | None = None,
        sku: list[str] | Set[str] | None = None,
        status: list[types.ProductStatus] | Set[types.ProductStatus] | None = None,
        attribute: list[str] | Set[str] | None = None,
        price_min: int | None = None,
        price_max: int | None = None,
        in_stock: bool | None = None,
        has_image: bool | None = None,
        facet: list[str] | Set[str] | None = None,
        sort: Literal["name", "-name", "price", "-price", "newest", "relevance", "popular", "featured", "stock", "-stock"] | None = None,
        limit: int | None = None,
        offset: int | None = None,
        cursor: str | None = None,
        on_sale: bool | None = None,
        attribute_min: list[str] | Set[str] | None = None,
        attribute_max: list[str] | Set[str] | None = None,
        rule: str | None = None,
        market: str | None = None,
        locale: str | None = None,
        match: Literal["strong", "weak", "all"] | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.SearchPage:
        """Search the catalog (`GET /v1/search`).

        Returns active products with a total and facets. A product matches if a single variant meets all filters. Search does not
        need the database, and reflects each change within a second. For callers with `catalog:write`, the request waits until the
        index has all changes. They also find drafts, archived products and disabled variants if they send `status` or `sku`.

        A filter value that no active product has is not an error. It matches nothing, and is named in `unmatched_filters`."""
        return cast(
            "types.SearchPage",
            self._send(
                Route(
                    "GET",
                    "/v1/search",
                    "safe",
                    "json",
                    query={
                        "q": q,
                        "category": category,
                        "slug": slug,
                        "sku": sku,
                        "status": status,
                        "attribute": attribute,
                        "price_min": price_min,
                        "price_max": price_max,
                        "in_stock": in_stock,
                        "has_image": has_image,
                        "facet": facet,
                        "sort": sort,
                        "limit": limit,
                        "offset": offset,
                        "cursor": cursor,
                        "on_sale": on_sale,
                        "attribute_min": attribute_min,
                        "attribute_max": attribute_max,
                        "rule": rule,
                        "market": market,
                        "locale": locale,
                        "match": match,
                    },
                ),
                options,
            ),
        )

    def iterate_search(
        self,
        *,
        q: str | None = None,
        category: list[str] | Set[str] | None = None,
        slug: list[str] | Set[str] | None = None,
        sku: list[str] | Set[str] | None = None,
        status: list[types.ProductStatus] | Set[types.ProductStatus] | None = None,
        attribute: list[str] | Set[str] | None = None,
        price_min: int | None = None,
        price_max: int | None = None,
        in_stock: bool | None = None,
        has_image: bool | None = None,
        facet: list[str] | Set[str] | None = None,
        sort: Literal["name", "-name", "price", "-price", "newest", "relevance", "popular", "featured", "stock", "-stock"] | None = None,
        limit: int | None = None,
        offset: int | None = None,
        cursor: str | None = None,
        on_sale: bool | None = None,
        attribute_min: list[str] | Set[str] | None = None,
        attribute_max: list[str] | Set[str] | None = None,
        rule: str | None = None,
        market: str | None = None,
        locale: str | None = None,
        match: Literal["strong", "weak", "all"] | None = None,
        **options: Unpack[RequestOptions],
    ) -> Iterator[types.SearchItem]:
        """Iterate over the items of all pages of `search_products`."""
        while True:
            page = self.search_products(
                q=q,
                category=category,
                slug=slug,
                sku=sku,
                status=status,
                attribute=attribute,
                price_min=price_min,
                price_max=price_max,
                in_stock=in_stock,
                has_image=has_image,
                facet=facet,
                sort=sort,
                limit=limit,
                offset=offset,
                cursor=cursor,
                on_sale=on_sale,
                attribute_min=attribute_min,
                attribute_max=attribute_max,
                rule=rule,
                market=market,
                locale=locale,
                match=match,
                **options,
            )
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return
            offset = None

    def list_search_misses(self, *, locale: str | None = None, **options: Unpack[RequestOptions]) -> types.SearchMissList:
        """List the searches that found nothing or lost a word (`GET /v1/search/misses`).

        Searches by callers without `catalog:write` appear within about five seconds. Nothing about the caller is stored, and a text
        is deleted 30 days after its last miss."""
        return cast(
            "types.SearchMissList", self._send(Route("GET", "/v1/search/misses", "safe", "json", query={"locale": locale}), options)
        )

    def delete_search_miss(self, *, q: str, locale: str | None = None, **options: Unpack[RequestOptions]) -> None:
        """Dismiss a missed search (`DELETE /v1/search/misses`).

        The text is listed again if another search for it misses."""
        return cast("None", self._send(Route("DELETE", "/v1/search/misses", "never", "json", query={"q": q, "locale": locale}), options))

    def get_synonyms(self, *, locale: str | None = None, **options: Unpack[RequestOptions]) -> types.Synonyms:
        """Get the synonyms (`GET /v1/search/synonyms`)."""
        return cast("types.Synonyms", self._send(Route("GET", "/v1/search/synonyms", "safe", "json", query={"locale": locale}), options))

    def put_synonyms(
        self, body: types.Synonyms, *, locale: str | None = None, if_match: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Synonyms:
        """Replace the synonyms (`PUT /v1/search/synonyms`).

        A search for any phrase of a group also finds the others. The change reaches all servers within a second. Send `If-Match` to
        avoid overwriting someone else's edit."""
        return cast(
            "types.Synonyms",
            self._send(
                Route("PUT", "/v1/search/synonyms", "never", "json", body=body, query={"locale": locale}, if_match=if_match), options
            ),
        )

    def create_session(self, body: types.SessionInput, **options: Unpack[RequestOptions]) -> types.Session:
        """Sign in (`POST /v1/session`).

        This is how the console signs a person in; programs use API keys instead. The session ends after two hours unless it is
        extended. It replaces the session in the request's cookie, which ends. Wrong passwords are rate limited, and pages of other
        origins get 403. So does every attempt if `auth.passwords` is false."""
        return cast("types.Session", self._send(Route("POST", "/v1/session", "never", "json", body=body), options))

    def delete_session(self, **options: Unpack[RequestOptions]) -> None:
        """Sign out (`DELETE /v1/session`)."""
        return cast("None", self._send(Route("DELETE", "/v1/session", "never", "json"), options))

    def extend_session(self, **options: Unpack[RequestOptions]) -> None:
        """Extend your session (`POST /v1/session/extend`).

        The session then ends in two hours, but at most twelve hours after it began. Other requests do not extend it, because a
        screen that refreshes itself does not prove that someone is there. The session of a person whose role comes from a group is
        never extended."""
        return cast("None", self._send(Route("POST", "/v1/session/extend", "never", "json"), options))

    def use_sign_in_link(self, body: types.PasswordLinkInput, **options: Unpack[RequestOptions]) -> types.Session:
        """Sign in with a link (`POST /v1/session/link`).

        This uses up a link from `stanchion people sign-in-link`, and needs neither a password nor the identity provider. Any other
        link gets 404."""
        return cast("types.Session", self._send(Route("POST", "/v1/session/link", "never", "json", body=body), options))

    def get_sign_in_methods(self, **options: Unpack[RequestOptions]) -> types.SignInMethods:
        """Get the ways to sign in (`GET /v1/session/methods`)."""
        return cast("types.SignInMethods", self._send(Route("GET", "/v1/session/methods", "safe", "json"), options))

    def list_sessions(self, **options: Unpack[RequestOptions]) -> types.SessionList:
        """List your sessions (`GET /v1/sessions`)."""
        return cast("types.SessionList", self._send(Route("GET", "/v1/sessions", "safe", "json"), options))

    def revoke_session(self, id: str, **options: Unpack[RequestOptions]) -> None:
        """End one of your sessions (`DELETE /v1/sessions/{id}`).

        All servers reject it within a second. You must have signed in within the last ten minutes."""
        return cast("None", self._send(Route("DELETE", f"/v1/sessions/{segment(id)}", "never", "json"), options))

    def get_shop(self, **options: Unpack[RequestOptions]) -> types.Shop:
        """Get the shop's currency (`GET /v1/shop`)."""
        return cast("types.Shop", self._send(Route("GET", "/v1/shop", "safe", "json"), options))

    def put_shop(self, body: types.ShopInput, **options: Unpack[RequestOptions]) -> types.Shop:
        """Set the shop's currency (`PUT /v1/shop`).

        Prices and the markets' rates depend on this currency, so it cannot change while a product or a market exists."""
        return cast("types.Shop", self._send(Route("PUT", "/v1/shop", "never", "json", body=body), options))

    def list_sources(self, **options: Unpack[RequestOptions]) -> types.SourceList:
        """List the sources (`GET /v1/sources`).

        Each server has its own connection to a broker, so the response describes only this server. It works while the database is
        unavailable. To pause a source on all servers, disable the switch `source.NAME`."""
        return cast("types.SourceList", self._send(Route("GET", "/v1/sources", "safe", "json"), options))

    def list_stock(
        self,
        *,
        state: types.Availability | None = None,
        status: types.ProductStatus | None = None,
        short: bool | None = None,
        q: str | None = None,
        code: str | None = None,
        sku: list[str] | Set[str] | None = None,
        location: str | None = None,
        sort: Literal["sku", "name", "available", "-available", "product"] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.StockPage:
        """List stock levels (`GET /v1/stock`).

        A variant that has never received stock is sold out, and one that does not track its stock is always in stock. Callers
        without `catalog:write` find only variants that are for sale, unless they name them with `sku`. If you sort by units, a SKU
        whose stock changes between two pages can be skipped or repeated."""
        return cast(
            "types.StockPage",
            self._send(
                Route(
                    "GET",
                    "/v1/stock",
                    "safe",
                    "json",
                    query={
                        "state": state,
                        "status": status,
                        "short": short,
                        "q": q,
                        "code": code,
                        "sku": sku,
                        "location": location,
                        "sort": sort,
                        "limit": limit,
                        "cursor": cursor,
                    },
                ),
                options,
            ),
        )

    def iterate_stock(
        self,
        *,
        state: types.Availability | None = None,
        status: types.ProductStatus | None = None,
        short: bool | None = None,
        q: str | None = None,
        code: str | None = None,
        sku: list[str] | Set[str] | None = None,
        location: str | None = None,
        sort: Literal["sku", "name", "available", "-available", "product"] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> Iterator[types.Stock]:
        """Iterate over the items of all pages of `list_stock`."""
        while True:
            page = self.list_stock(
                state=state,
                status=status,
                short=short,
                q=q,
                code=code,
                sku=sku,
                location=location,
                sort=sort,
                limit=limit,
                cursor=cursor,
                **options,
            )
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def count_stock(self, body: bytes | str, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]) -> types.CountReport:
        """Set the stock levels of many SKUs (`POST /v1/stock-counts`).

        The body has one JSON object per line, with the `sku`, the counted units `on_hand` including those that are sold and not
        shipped, and optionally the `location`, the time `counted_at` and the `expected` previous value. Units that have arrived or
        left since `counted_at` are applied on top. A count is accepted even if more units are promised. Lines are applied in their
        order. The response is a stream: read it while sending the request. It has one line for each rejected line and each warning,
        and ends with a line that contains the `summary`.

        With an `Idempotency-Key`, lines without `counted_at` have the time of the first attempt. A retry therefore undoes nothing:
        it applies the lines that are still missing, and reports the others as `superseded`. The response then begins only after the
        first 256 KiB of the body, which must be the same in a retry."""
        return cast(
            "types.CountReport",
            self._send(Route("POST", "/v1/stock-counts", "keyed", "lines", file=body, idempotency_key=idempotency_key), options),
        )

    def get_stock_settings(self, **options: Unpack[RequestOptions]) -> types.StockSettings:
        """Get the default low-stock threshold and safety stock (`GET /v1/stock-settings`)."""
        return cast("types.StockSettings", self._send(Route("GET", "/v1/stock-settings", "safe", "json"), options))

    def put_stock_settings(self, body: types.StockSettings, **options: Unpack[RequestOptions]) -> types.StockSettings:
        """Set the default low-stock threshold and safety stock (`PUT /v1/stock-settings`).

        Each value applies to all new and existing SKUs that have none of their own. If applying it takes more than a second, the
        response has `applying` set, and the servers continue in the background. An event is sent for each SKU whose availability
        changes."""
        return cast("types.StockSettings", self._send(Route("PUT", "/v1/stock-settings", "never", "json", body=body), options))

    def get_stock(self, sku: str, **options: Unpack[RequestOptions]) -> types.Stock:
        """Get a SKU's stock level (`GET /v1/stock/{sku}`).

        The stock level of a variant without any stock movement is 0."""
        return cast("types.Stock", self._send(Route("GET", f"/v1/stock/{segment(sku)}", "safe", "json"), options))

    def update_stock(
        self, sku: str, body: types.StockPatch, *, if_match: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Stock:
        """Update a SKU's stock settings (`PATCH /v1/stock/{sku}`).

        You can set these before the SKU has received any units. Lowering the backorder limit always succeeds. Confirmed backorders
        stay, and the SKU is short if they exceed the new limit."""
        return cast(
            "types.Stock", self._send(Route("PATCH", f"/v1/stock/{segment(sku)}", "never", "json", body=body, if_match=if_match), options)
        )

    def adjust_stock(
        self,
        sku: str,
        body: types.AdjustmentInput,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Stock:
        """Adjust a SKU's stock level (`POST /v1/stock/{sku}/adjustments`).

        Adds received units, or writes off lost ones. A write-off succeeds even if the units are promised, and ends at 0. With
        `If-Match`, the stock is changed only if its `ETag` matches. With an `Idempotency-Key`, a retry returns the first response
        and changes nothing."""
        return cast(
            "types.Stock",
            self._send(
                Route(
                    "POST",
                    f"/v1/stock/{segment(sku)}/adjustments",
                    "keyed",
                    "json",
                    body=body,
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    def list_movements(
        self, sku: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.MovementPage:
        """List a SKU's stock movements (`GET /v1/stock/{sku}/movements`).

        The movements and the opening balances add up to the stock level. They remain after the variant is deleted, and an unknown
        SKU has none."""
        return cast(
            "types.MovementPage",
            self._send(
                Route("GET", f"/v1/stock/{segment(sku)}/movements", "safe", "json", query={"limit": limit, "cursor": cursor}), options
            ),
        )

    def iterate_movements(
        self, sku: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> Iterator[types.Movement]:
        """Iterate over the items of all pages of `list_movements`."""
        while True:
            page = self.list_movements(sku, limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def transfer_stock(
        self,
        sku: str,
        body: types.TransferInput,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Stock:
        """Transfer units to another location (`POST /v1/stock/{sku}/transfers`).

        Reservations keep their locations, so moving promised units leaves the first location short. Both movements are stored
        together or not at all. With an `Idempotency-Key`, a retry returns the first response and changes nothing."""
        return cast(
            "types.Stock",
            self._send(
                Route(
                    "POST",
                    f"/v1/stock/{segment(sku)}/transfers",
                    "keyed",
                    "json",
                    body=body,
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    def list_switches(self, **options: Unpack[RequestOptions]) -> types.SwitchList:
        """List the switches (`GET /v1/switches`).

        Each job queue has a switch named `queue.NAME`. The list includes the switches for the image queues, sources and webhooks,
        and every switch that has been set. This endpoint works while the database is unavailable."""
        return cast("types.SwitchList", self._send(Route("GET", "/v1/switches", "safe", "json"), options))

    def put_switch(self, name: str, body: types.SwitchInput, **options: Unpack[RequestOptions]) -> types.GuardResult:
        """Set a switch permanently (`PUT /v1/switches/{name}`).

        The value reaches the other servers in the same way as a mitigation. A mitigation that sets the same switch takes precedence
        until it ends."""
        return cast("types.GuardResult", self._send(Route("PUT", f"/v1/switches/{segment(name)}", "never", "json", body=body), options))

    def list_translations(
        self,
        *,
        locale: str,
        state: list[types.TranslationState] | Set[types.TranslationState] | None = None,
        type: list[types.TranslationType] | Set[types.TranslationType] | None = None,
        q: str | None = None,
        count: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.TranslationPage:
        """List the texts to translate (`GET /v1/translations`).

        Each row has an original text and its translation in one locale. Archived products are left out. A request reads at most
        5,000 products, so follow `next_cursor` even if a page is empty.

        With `format=csv`, the response is a file with all rows and an empty column `translation`. If the database fails during the
        download, the connection is closed."""
        return cast(
            "types.TranslationPage",
            self._send(
                Route(
                    "GET",
                    "/v1/translations",
                    "safe",
                    "json",
                    query={"locale": locale, "state": state, "type": type, "q": q, "count": count, "limit": limit, "cursor": cursor},
                ),
                options,
            ),
        )

    def iterate_translations(
        self,
        *,
        locale: str,
        state: list[types.TranslationState] | Set[types.TranslationState] | None = None,
        type: list[types.TranslationType] | Set[types.TranslationType] | None = None,
        q: str | None = None,
        count: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> Iterator[types.TranslationRow]:
        """Iterate over the items of all pages of `list_translations`."""
        while True:
            page = self.list_translations(locale=locale, state=state, type=type, q=q, count=count, limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def save_translations(self, body: types.TranslationsInput, **options: Unpack[RequestOptions]) -> types.TranslationReport:
        """Save translations (`POST /v1/translations`).

        Send rows from `GET /v1/translations` with a filled `translation`, as JSON or as up to 256 MiB of CSV. Each row is saved or
        rejected on its own, so check `rejected` in the response. A damaged file is refused as a whole.

        A row is rejected if someone has changed its translation since it was listed. If the original has changed, the row is saved,
        but remains outdated. Repeating a request is harmless."""
        return cast("types.TranslationReport", self._send(Route("POST", "/v1/translations", "safe", "json", body=body), options))

    def list_variants(
        self,
        *,
        sku: list[str] | Set[str] | None = None,
        barcode: list[str] | Set[str] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        details: bool | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.VariantList:
        """List variants (`GET /v1/variants`).

        Use it to find the variant of a SKU or a barcode. Callers without `catalog:write` see only variants that are for sale, and no
        private fields. The response always comes from the database."""
        return cast(
            "types.VariantList",
            self._send(
                Route(
                    "GET",
                    "/v1/variants",
                    "safe",
                    "json",
                    query={"sku": sku, "barcode": barcode, "limit": limit, "cursor": cursor, "details": details},
                ),
                options,
            ),
        )

    def iterate_variants(
        self,
        *,
        sku: list[str] | Set[str] | None = None,
        barcode: list[str] | Set[str] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        details: bool | None = None,
        **options: Unpack[RequestOptions],
    ) -> Iterator[types.VariantItem]:
        """Iterate over the items of all pages of `list_variants`."""
        while True:
            page = self.list_variants(sku=sku, barcode=barcode, limit=limit, cursor=cursor, details=details, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def get_variant(self, id: str, *, details: bool | None = None, **options: Unpack[RequestOptions]) -> types.VariantItem:
        """Get a variant (`GET /v1/variants/{id}`).

        Callers without `catalog:write` see only variants that are for sale, and no private fields. The response always comes from
        the database; a storefront should read the product, which is cached."""
        return cast(
            "types.VariantItem",
            self._send(Route("GET", f"/v1/variants/{segment(id)}", "safe", "json", query={"details": details}), options),
        )

    def put_variant(
        self,
        id: str,
        body: types.VariantPatch | types.Variant,
        *,
        details: bool | None = None,
        force: bool | None = None,
        if_match: str,
        **options: Unpack[RequestOptions],
    ) -> types.Variant:
        """Save a variant that you have read (`PUT /v1/variants/{id}`).

        Works like `PATCH`, but the body can be the response to a `GET`: read-only fields are ignored, and so is a `price` that you
        have not changed. Each field that the body has is replaced as a whole, and the others stay as they are."""
        return cast(
            "types.Variant",
            self._send(
                Route(
                    "PUT",
                    f"/v1/variants/{segment(id)}",
                    "never",
                    "json",
                    body=body,
                    query={"details": details, "force": force},
                    if_match=if_match,
                ),
                options,
            ),
        )

    def delete_variant(self, id: str, *, if_match: str, **options: Unpack[RequestOptions]) -> None:
        """Delete a variant (`DELETE /v1/variants/{id}`).

        Its stock is written off, so a variant that has units at any location also requires the scope `stock:write`. A variant cannot
        be deleted while it is in a cart, in an unshipped order or in a bundle, or if it is the last one of its product. A disabled
        variant cannot be deleted while it has an image that no other variant has, because shoppers would then see that image."""
        return cast("None", self._send(Route("DELETE", f"/v1/variants/{segment(id)}", "never", "json", if_match=if_match), options))

    def update_variant(
        self,
        id: str,
        body: types.VariantPatch,
        *,
        details: bool | None = None,
        force: bool | None = None,
        if_match: str,
        **options: Unpack[RequestOptions],
    ) -> types.Variant:
        """Update a variant (`PATCH /v1/variants/{id}`).

        The body is a JSON Merge Patch (RFC 7396): `null` removes a field, other values replace it. `If-Match` takes the `ETag` of
        the variant or of its product, and fails only if this variant has been edited since. So price updates conflict neither with
        those of other variants nor with a merchant who edits the product's text. Setting `stock` also requires the scope
        `stock:write`. A person also needs it to turn off `track_stock`."""
        return cast(
            "types.Variant",
            self._send(
                Route(
                    "PATCH",
                    f"/v1/variants/{segment(id)}",
                    "never",
                    "json",
                    body=body,
                    query={"details": details, "force": force},
                    if_match=if_match,
                ),
                options,
            ),
        )

    def list_price_changes(
        self, id: str, *, market: str | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.PriceHistory:
        """List the changes of a variant's price (`GET /v1/variants/{id}/prices`).

        Lists each change of the price that shoppers pay, whether an edit or the start or end of a sale has caused it. It requires
        `catalog:write`, because it includes the prices from before the product was published."""
        return cast(
            "types.PriceHistory",
            self._send(
                Route("GET", f"/v1/variants/{segment(id)}/prices", "safe", "json", query={"market": market, "cursor": cursor}), options
            ),
        )

    def iterate_price_changes(
        self, id: str, *, market: str | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> Iterator[types.PriceChange]:
        """Iterate over the items of all pages of `list_price_changes`."""
        while True:
            page = self.list_price_changes(id, market=market, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def list_webhooks(self, **options: Unpack[RequestOptions]) -> types.WebhookList:
        """List the webhooks (`GET /v1/webhooks`).

        Without `ops`, you see a webhook only if you have the scopes for its event types. To pause a webhook, disable the switch
        `webhook.NAME`. Its events then wait in the change feed."""
        return cast("types.WebhookList", self._send(Route("GET", "/v1/webhooks", "safe", "json"), options))

    def get_webhook(self, name: str, **options: Unpack[RequestOptions]) -> types.Webhook:
        """Get a webhook (`GET /v1/webhooks/{name}`).

        Without `ops`, you also need the scopes for the event types."""
        return cast("types.Webhook", self._send(Route("GET", f"/v1/webhooks/{segment(name)}", "safe", "json"), options))

    def put_webhook(self, name: str, body: types.WebhookInput, **options: Unpack[RequestOptions]) -> types.StoredWebhook:
        """Create or update a webhook (`PUT /v1/webhooks/{name}`).

        A new webhook gets all changes after this request. An existing one keeps its secret and its waiting events. The caller also
        needs the scopes of the old and the new event types: `catalog:read` for products and images, `catalog:write` for categories,
        `stock:read` for stock and reservations, `jobs:read` for `job.dead`, and `ops` for incidents. Repeating the request is safe;
        if the response with the secret was lost, rotate the secret.

        `job.completed` and `job.cancelled` cover the jobs that the first caller to add them can read: its own with `jobs:enqueue`,
        or all with `jobs:admin`, within its queues. From then on, only callers who can read those jobs can manage the webhook.

        Product events name the slugs of drafts only if the webhook was created with `catalog:write`. Changing the URL of such a
        webhook requires that scope too."""
        return cast("types.StoredWebhook", self._send(Route("PUT", f"/v1/webhooks/{segment(name)}", "never", "json", body=body), options))

    def delete_webhook(self, name: str, **options: Unpack[RequestOptions]) -> None:
        """Delete a webhook (`DELETE /v1/webhooks/{name}`).

        Its waiting events and its log are dropped. Without `ops`, you also need the scopes for the event types."""
        return cast("None", self._send(Route("DELETE", f"/v1/webhooks/{segment(name)}", "never", "json"), options))

    def list_webhook_attempts(self, name: str, **options: Unpack[RequestOptions]) -> types.DeliveryAttemptList:
        """List a webhook's recent delivery attempts (`GET /v1/webhooks/{name}/attempts`).

        An attempt appears within about a second. Deliveries to a broker are not logged. You also need the scopes for the webhook's
        event types."""
        return cast(
            "types.DeliveryAttemptList", self._send(Route("GET", f"/v1/webhooks/{segment(name)}/attempts", "safe", "json"), options)
        )

    def list_failed_events(
        self, name: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.FailedEventPage:
        """List a webhook's failed events (`GET /v1/webhooks/{name}/failed-events`).

        These events kept failing while others were delivered. They are retried for a week. Resume the webhook to send them again.
        Once the oldest has waited for 30 days, or there are more than 100,000, one `feed.gap` replaces them. You also need the
        scopes for the webhook's event types."""
        return cast(
            "types.FailedEventPage",
            self._send(
                Route("GET", f"/v1/webhooks/{segment(name)}/failed-events", "safe", "json", query={"limit": limit, "cursor": cursor}),
                options,
            ),
        )

    def iterate_failed_events(
        self, name: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> Iterator[types.FailedEvent]:
        """Iterate over the items of all pages of `list_failed_events`."""
        while True:
            page = self.list_failed_events(name, limit=limit, cursor=cursor, **options)
            yield from page["items"]
            if (cursor := page.get("next_cursor")) is None:
                return

    def replay_events(self, name: str, body: types.EventReplayInput, **options: Unpack[RequestOptions]) -> types.Webhook:
        """Replay events (`POST /v1/webhooks/{name}/replay`).

        Resends all events since a point in time, with their original ids. A few earlier events may be included, and events that are
        still waiting are never skipped. You also need the scopes for the event types, and `ops` if the webhook is defined in the
        configuration."""
        return cast("types.Webhook", self._send(Route("POST", f"/v1/webhooks/{segment(name)}/replay", "never", "json", body=body), options))

    def resume_webhook(self, name: str, **options: Unpack[RequestOptions]) -> types.Webhook:
        """Resume a webhook (`POST /v1/webhooks/{name}/resume`).

        Ends a pause that the receiver requested with `410` or `Retry-After`, and retries all failed events immediately, even those
        whose automatic retries have ended. It does not change any switch, so a pause set by an operator remains. Without `ops`, you
        also need the scopes for the event types."""
        return cast("types.Webhook", self._send(Route("POST", f"/v1/webhooks/{segment(name)}/resume", "never", "json"), options))

    def rotate_webhook_secret(
        self, name: str, body: types.RotationInput | None = None, **options: Unpack[RequestOptions]
    ) -> types.WebhookSecret:
        """Rotate a webhook's secret (`POST /v1/webhooks/{name}/rotate-secret`).

        During the overlap, each request is signed with both the new secret and the earlier ones, so the receiver can switch at any
        time. You also need the scopes for the event types."""
        return cast(
            "types.WebhookSecret",
            self._send(Route("POST", f"/v1/webhooks/{segment(name)}/rotate-secret", "never", "json", body=body), options),
        )

    def skip_events(self, name: str, **options: Unpack[RequestOptions]) -> types.Webhook:
        """Skip a webhook's waiting events (`POST /v1/webhooks/{name}/skip`).

        The waiting and failed events are dropped, and the subscriber gets one `feed.gap` instead, so that it can copy the data
        again. A paused webhook stays paused."""
        return cast("types.Webhook", self._send(Route("POST", f"/v1/webhooks/{segment(name)}/skip", "never", "json"), options))

    def test_webhook(self, name: str, **options: Unpack[RequestOptions]) -> types.DeliveryAttempt:
        """Send a test event (`POST /v1/webhooks/{name}/test`).

        Sends one `webhook.test` event and returns the result, even if the receiver fails. The event is not retried. You also need
        the scopes for the event types, and `ops` if the webhook is defined in the configuration."""
        return cast("types.DeliveryAttempt", self._send(Route("POST", f"/v1/webhooks/{segment(name)}/test", "never", "json"), options))

    def export_translations(
        self,
        *,
        locale: str,
        state: list[types.TranslationState] | Set[types.TranslationState] | None = None,
        type: list[types.TranslationType] | Set[types.TranslationType] | None = None,
        q: str | None = None,
        count: bool | None = None,
        format: Literal["csv"],
        **options: Unpack[RequestOptions],
    ) -> httpx.Response:
        """Download the translators' CSV (`GET /v1/translations`).

        Each row has an original text and its translation in one locale. Archived products are left out. A request reads at most
        5,000 products, so follow `next_cursor` even if a page is empty.

        With `format=csv`, the response is a file with all rows and an empty column `translation`. If the database fails during the
        download, the connection is closed."""
        return cast(
            "httpx.Response",
            self._send(
                Route(
                    "GET",
                    "/v1/translations",
                    "safe",
                    "stream",
                    query={"locale": locale, "state": state, "type": type, "q": q, "count": count, "format": format},
                ),
                options,
            ),
        )

    def import_translations(self, body: bytes | str, **options: Unpack[RequestOptions]) -> types.TranslationReport:
        """Upload the translators' CSV (`POST /v1/translations`).

        Send rows from `GET /v1/translations` with a filled `translation`, as JSON or as up to 256 MiB of CSV. Each row is saved or
        rejected on its own, so check `rejected` in the response. A damaged file is refused as a whole.

        A row is rejected if someone has changed its translation since it was listed. If the original has changed, the row is saved,
        but remains outdated. Repeating a request is harmless."""
        return cast("types.TranslationReport", self._send(Route("POST", "/v1/translations", "safe", "json", file=body), options))


class AsyncOperations(AsyncTransport):
    """One method for each operation of the API."""

    async def get_health(self, **options: Unpack[RequestOptions]) -> str:
        """Check that the process is alive (`GET /healthz`).

        The check does not include the database, because restarting this process would not fix a database problem."""
        return cast("str", await self._send(Route("GET", "/healthz", "safe", "text"), options))

    async def get_rendition(self, key: str, **options: Unpack[RequestOptions]) -> httpx.Response:
        """Download an image rendition (`GET /media/{key}`).

        The URL depends on the content, so the file can be cached forever. A single byte range is supported (RFC 9110 §14); a request
        for several ranges returns the whole file."""
        return cast("httpx.Response", await self._send(Route("GET", f"/media/{segment(key)}", "safe", "stream"), options))

    async def get_metrics(self, **options: Unpack[RequestOptions]) -> str:
        """Get metrics in the Prometheus text format (`GET /metrics`).

        If `server.metrics_listen` is set, this route is served only at that address, where it needs no credentials."""
        return cast("str", await self._send(Route("GET", "/metrics", "safe", "text"), options))

    async def get_openapi(self, **options: Unpack[RequestOptions]) -> Any:
        """Get this OpenAPI 3.1 document (`GET /openapi.json`)."""
        return cast("Any", await self._send(Route("GET", "/openapi.json", "safe", "json"), options))

    async def get_readiness(self, **options: Unpack[RequestOptions]) -> str:
        """Check that the server can handle requests (`GET /readyz`).

        The server is ready if the database responds, the schema is up to date, no damage has been found in the database, and the
        server is not shutting down. A server that is still building its search index waits for it only while another server has an
        index. During a database outage, the server stays ready as long as it can return cached products."""
        return cast("str", await self._send(Route("GET", "/readyz", "safe", "text"), options))

    async def list_actions(
        self,
        *,
        author: str | None = None,
        hide_edits: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.ActionPage:
        """List the actions of the last 90 days (`GET /v1/actions`).

        An action is one save, import, bulk change or undo. A save or an import that changes nothing is not listed."""
        return cast(
            "types.ActionPage",
            await self._send(
                Route(
                    "GET",
                    "/v1/actions",
                    "safe",
                    "json",
                    query={"author": author, "hide_edits": hide_edits, "limit": limit, "cursor": cursor},
                ),
                options,
            ),
        )

    async def iterate_actions(
        self,
        *,
        author: str | None = None,
        hide_edits: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> AsyncIterator[types.Action]:
        """Iterate over the items of all pages of `list_actions`."""
        while True:
            page = await self.list_actions(author=author, hide_edits=hide_edits, limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def start_action(
        self, body: types.ActionInput, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Action:
        """Start a bulk change or an undo (`POST /v1/actions`).

        The action runs in the background, survives a restart, and changes each product once. Poll its URL until `progress.finished`
        is true, and then list what it has skipped. To restore a deleted product, undo its deletion. `delete` skips products that
        have units, unless you also have the scope `stock:write`. The undo of an action that has changed stock must have `stock:
        true`, which requires that scope, or `stock: false`.

        The undo of a running import stops it, and waits for the batch that it is writing. An action stops with a
        `progress.cancel_reason` if its author loses the right to it.

        Send an `Idempotency-Key`, so that a retry does not raise the prices a second time."""
        return cast(
            "types.Action",
            await self._send(Route("POST", "/v1/actions", "keyed", "json", body=body, idempotency_key=idempotency_key), options),
        )

    async def preview_action(self, body: types.ActionInput, **options: Unpack[RequestOptions]) -> types.ActionPreview:
        """Preview a bulk change or an undo (`POST /v1/actions/preview`).

        Counts what would change, shows a sample, and warns of surprising prices and of stock that goes off sale. It writes nothing,
        and cannot foresee that a cart, an order or a bundle prevents a change."""
        return cast("types.ActionPreview", await self._send(Route("POST", "/v1/actions/preview", "safe", "json", body=body), options))

    async def get_action(self, id: str, **options: Unpack[RequestOptions]) -> types.Action:
        """Get an action and its progress (`GET /v1/actions/{id}`)."""
        return cast("types.Action", await self._send(Route("GET", f"/v1/actions/{segment(id)}", "safe", "json"), options))

    async def cancel_action(self, id: str, **options: Unpack[RequestOptions]) -> types.Action:
        """Cancel a bulk change or an undo (`POST /v1/actions/{id}/cancel`).

        After the response, the action changes no more products. Those that it has already changed stay so until you undo it. An
        action that has finished is returned as it is. This also works while the switch `read-only` is enabled."""
        return cast("types.Action", await self._send(Route("POST", f"/v1/actions/{segment(id)}/cancel", "safe", "json"), options))

    async def list_action_changes(
        self, id: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.HistoryPage:
        """List an action's changes (`GET /v1/actions/{id}/changes`).

        They are sorted by product id. `limit` counts products, and an import can change a product more than once."""
        return cast(
            "types.HistoryPage",
            await self._send(
                Route("GET", f"/v1/actions/{segment(id)}/changes", "safe", "json", query={"limit": limit, "cursor": cursor}), options
            ),
        )

    async def iterate_action_changes(
        self, id: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> AsyncIterator[types.HistoryEntry]:
        """Iterate over the items of all pages of `list_action_changes`."""
        while True:
            page = await self.list_action_changes(id, limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def list_skipped_changes(
        self, id: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.SkippedChangePage:
        """List the changes that a bulk change or an undo has skipped (`GET /v1/actions/{id}/skipped`).

        `limit` counts products, each of which can have several skipped fields. The list is final once the action has finished."""
        return cast(
            "types.SkippedChangePage",
            await self._send(
                Route("GET", f"/v1/actions/{segment(id)}/skipped", "safe", "json", query={"limit": limit, "cursor": cursor}), options
            ),
        )

    async def iterate_skipped_changes(
        self, id: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> AsyncIterator[types.SkippedChange]:
        """Iterate over the items of all pages of `list_skipped_changes`."""
        while True:
            page = await self.list_skipped_changes(id, limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def investigate_alerts(self, body: types.AlertNotification, **options: Unpack[RequestOptions]) -> types.AlertResults:
        """Investigate alerts (`POST /v1/alerts`).

        This is a webhook for Alertmanager. For each firing alert, the server investigates the alert's service in the telemetry that
        it holds. A repeated notification does not open a second incident."""
        return cast("types.AlertResults", await self._send(Route("POST", "/v1/alerts", "never", "json", body=body), options))

    async def list_audit_entries(
        self,
        *,
        action: str | None = None,
        actor: str | None = None,
        target: str | None = None,
        since: str | None = None,
        until: str | None = None,
        sort: Literal["newest", "oldest"] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.AuditEntryPage:
        """List the audit log (`GET /v1/audit-log`).

        To copy the log to another system, poll with `sort=oldest`, and pass the `id` of the last entry that you have stored as
        `cursor`. You then get each entry exactly once. The cursor never expires, and also works after a restore.

        Without `catalog:write`, the entries about markets have no target and no details, and a market as `target` gets 403."""
        return cast(
            "types.AuditEntryPage",
            await self._send(
                Route(
                    "GET",
                    "/v1/audit-log",
                    "safe",
                    "json",
                    query={
                        "action": action,
                        "actor": actor,
                        "target": target,
                        "since": since,
                        "until": until,
                        "sort": sort,
                        "limit": limit,
                        "cursor": cursor,
                    },
                ),
                options,
            ),
        )

    async def iterate_audit_entries(
        self,
        *,
        action: str | None = None,
        actor: str | None = None,
        target: str | None = None,
        since: str | None = None,
        until: str | None = None,
        sort: Literal["newest", "oldest"] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> AsyncIterator[types.AuditEntry]:
        """Iterate over the items of all pages of `list_audit_entries`."""
        while True:
            page = await self.list_audit_entries(
                action=action, actor=actor, target=target, since=since, until=until, sort=sort, limit=limit, cursor=cursor, **options
            )
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def get_availability(
        self,
        *,
        sku: list[str] | Set[str],
        quantity: list[int] | Set[int] | None = None,
        details: bool | None = None,
        location: str | None = None,
        market: str | None = None,
        locale: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.OfferList:
        """Get prices and availability, for example for a cart (`GET /v1/availability`).

        The response comes from the database, not from a cache, and the database's clock decides whether a sale applies. Callers
        without `catalog:write` see only variants that are for sale. Each `quantity` is checked on its own, so only a reservation
        shows whether there is enough for a bundle and for one of its components together."""
        return cast(
            "types.OfferList",
            await self._send(
                Route(
                    "GET",
                    "/v1/availability",
                    "safe",
                    "json",
                    query={"sku": sku, "quantity": quantity, "details": details, "location": location, "market": market, "locale": locale},
                ),
                options,
            ),
        )

    async def export_catalog(
        self,
        *,
        format: str | None = None,
        id: list[str] | Set[str] | None = None,
        complete: bool | None = None,
        **options: Unpack[RequestOptions],
    ) -> httpx.Response:
        """Export all products (`GET /v1/catalog/export`).

        The response has one product with its variants per line, sorted by id. An import with `replace=true` restores their fields.
        If the database fails during the export or a product is unreadable, the connection is closed, so that the client can detect
        an incomplete export. Only callers with `catalog:write` get drafts, disabled variants, `private_attributes`, `components`,
        `cost`, `markets` and sales that are not in effect.

        With `format=csv`, the response has one row per variant for spreadsheets. You can import it again with any subset of its
        columns. Callers with `stock:read` also get the units on hand as `exported_quantity`, and an empty column `quantity` for new
        values. The column `exported_at` keeps those values from being applied twice."""
        return cast(
            "httpx.Response",
            await self._send(
                Route("GET", "/v1/catalog/export", "safe", "stream", query={"format": format, "id": id, "complete": complete}), options
            ),
        )

    async def import_catalog(
        self,
        body: bytes | str,
        *,
        replace: bool | None = None,
        allow_duplicates: bool | None = None,
        currency: str | None = None,
        format: str | None = None,
        map: list[str] | Set[str] | None = None,
        complete: bool | None = None,
        withdraw: bool | None = None,
        set_stock: bool | None = None,
        force: bool | None = None,
        default_location: str | None = None,
        dry_run: bool | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.ImportReport:
        """Import products (`POST /v1/catalog/import`).

        The body is NDJSON, or up to 256 MiB of CSV: Stanchion's own format, or a product export from Shopify or WooCommerce. The
        format is detected from the first bytes. You can also send a Shopify inventory CSV, which requires the scope `stock:write`.
        Without that scope, a row fails if it would change the units or the backorder limit of an existing variant.

        Send the parts of a split export as the `file` parts of one form. If the columns of a file are not understood, or if a price
        or a quantity would be dropped, nothing is imported. The problem then lists the `columns`, with proposals for `map`.

        NDJSON has one product per line, of at most 16 MiB. A line whose `id`, `slug` or SKUs name a product is a JSON Merge Patch
        (RFC 7396): it changes only the fields and variants that it contains, so `{"sku": "A", "regular_price": 900}` changes one
        variant. Any other line creates a product. A line that names several products is rejected, and so is one with `stock`.

        The response is a stream: read it while sending the request. It has one line for each rejected line and ends with a line that
        contains the `summary`, which counts variants."""
        return cast(
            "types.ImportReport",
            await self._send(
                Route(
                    "POST",
                    "/v1/catalog/import",
                    "never",
                    "lines",
                    file=body,
                    query={
                        "replace": replace,
                        "allow_duplicates": allow_duplicates,
                        "currency": currency,
                        "format": format,
                        "map": map,
                        "complete": complete,
                        "withdraw": withdraw,
                        "set_stock": set_stock,
                        "force": force,
                        "default_location": default_location,
                        "dry_run": dry_run,
                    },
                ),
                options,
            ),
        )

    async def list_categories(
        self, *, details: bool | None = None, locale: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.CategoryList:
        """List categories, sorted by key (`GET /v1/categories`).

        Callers without `catalog:write` see only categories that have an active product, directly, by their rule or in a descendant,
        and only active products in `featured`."""
        return cast(
            "types.CategoryList",
            await self._send(Route("GET", "/v1/categories", "safe", "json", query={"details": details, "locale": locale}), options),
        )

    async def get_category(
        self, key: str, *, details: bool | None = None, locale: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Category:
        """Get a category (`GET /v1/categories/{key}`).

        You can pass the category's slug or one of its old slugs instead of its key. The response is not cached, so a storefront
        should list the categories instead."""
        return cast(
            "types.Category",
            await self._send(
                Route("GET", f"/v1/categories/{segment(key)}", "safe", "json", query={"details": details, "locale": locale}), options
            ),
        )

    async def put_category(
        self, key: str, body: types.CategoryInput, *, details: bool | None = None, **options: Unpack[RequestOptions]
    ) -> types.Category:
        """Create or update a category (`PUT /v1/categories/{key}`).

        Send `null` to reset a field. A new category `Men/Tops` gets the parent `Men`, which is created if it is missing."""
        return cast(
            "types.Category",
            await self._send(
                Route("PUT", f"/v1/categories/{segment(key)}", "never", "json", body=body, query={"details": details}), options
            ),
        )

    async def delete_category(self, key: str, **options: Unpack[RequestOptions]) -> None:
        """Delete an empty category (`DELETE /v1/categories/{key}`).

        It must have no subcategory, and no product may have it in its `categories`."""
        return cast("None", await self._send(Route("DELETE", f"/v1/categories/{segment(key)}", "never", "json"), options))

    async def update_category(
        self, key: str, body: types.CategoryInput, *, details: bool | None = None, **options: Unpack[RequestOptions]
    ) -> types.Category:
        """Update some fields of a category (`PATCH /v1/categories/{key}`).

        The body is a JSON Merge Patch (RFC 7396), except that `rule` is replaced as a whole. A new `parent` moves the category with
        its descendants, and changes no product."""
        return cast(
            "types.Category",
            await self._send(
                Route("PATCH", f"/v1/categories/{segment(key)}", "never", "json", body=body, query={"details": details}), options
            ),
        )

    async def list_changes(
        self,
        *,
        after: str,
        topic: list[types.Topic] | Set[types.Topic] | None = None,
        wait_seconds: int | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.ChangePage:
        """Get changes (`GET /v1/changes`).

        Waits until there is a change or the wait time is over. A client that keeps following `next_cursor` gets every committed
        change at least once. To copy the data, get a cursor with `after=now`, read the export, then read the changes since the
        cursor."""
        return cast(
            "types.ChangePage",
            await self._send(
                Route("GET", "/v1/changes", "safe", "json", query={"after": after, "topic": topic, "wait_seconds": wait_seconds}), options
            ),
        )

    async def get_drill(self, **options: Unpack[RequestOptions]) -> types.Drill:
        """Get the drill of a demo server (`GET /v1/drill`)."""
        return cast("types.Drill", await self._send(Route("GET", "/v1/drill", "safe", "json"), options))

    async def put_drill(self, body: types.DrillInput, **options: Unpack[RequestOptions]) -> None:
        """Inject a fault into a demo server (`PUT /v1/drill`).

        The server sends normal traffic to itself for 12 minutes. The fault starts once this traffic has run without a fault for 40
        seconds, and ends after five minutes. A second request replaces the fault and extends the traffic without a gap."""
        return cast("None", await self._send(Route("PUT", "/v1/drill", "never", "json", body=body), options))

    async def create_first_owner(self, body: types.FirstOwnerInput, **options: Unpack[RequestOptions]) -> types.Session:
        """Create the first owner (`POST /v1/first-owner`).

        This needs the link that `stanchion serve` prints to a terminal while the database has no people and no API keys, and starts
        a session. Only the process that has printed the link accepts it. Once there is a person or an API key, every link gets 404."""
        return cast("types.Session", await self._send(Route("POST", "/v1/first-owner", "never", "json", body=body), options))

    async def check_first_owner_link(self, body: types.PasswordLinkInput, **options: Unpack[RequestOptions]) -> None:
        """Check the link for the first owner (`POST /v1/first-owner/check`).

        The link stays valid. One that cannot create the first owner gets 404."""
        return cast("None", await self._send(Route("POST", "/v1/first-owner/check", "never", "json", body=body), options))

    async def get_image(self, id: str, **options: Unpack[RequestOptions]) -> types.Image:
        """Get a product image (`GET /v1/images/{id}`).

        Callers without `catalog:write` see only the images of public products, and none that shows only disabled variants.
        `renditions` grows while the image is being processed: JPEG renditions come first, then WebP. A failed image has the reason
        in `failure`."""
        return cast("types.Image", await self._send(Route("GET", f"/v1/images/{segment(id)}", "safe", "json"), options))

    async def delete_image(self, id: str, **options: Unpack[RequestOptions]) -> None:
        """Delete a product image (`DELETE /v1/images/{id}`).

        It also leaves the `image_ids` of all variants. The URLs of its renditions may keep working for a while. For 30 days, you can
        restore it by undoing the action with `POST /v1/actions`."""
        return cast("None", await self._send(Route("DELETE", f"/v1/images/{segment(id)}", "never", "json"), options))

    async def update_image(self, id: str, body: types.ImagePatch, **options: Unpack[RequestOptions]) -> types.Image:
        """Update an image's alternative text or position (`PATCH /v1/images/{id}`).

        The product gets a new version, unless nothing changes."""
        return cast("types.Image", await self._send(Route("PATCH", f"/v1/images/{segment(id)}", "never", "json", body=body), options))

    async def list_incidents(
        self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.IncidentPage:
        """List incidents (`GET /v1/incidents`).

        The database keeps the newest 1,000 incidents of all servers."""
        return cast(
            "types.IncidentPage",
            await self._send(Route("GET", "/v1/incidents", "safe", "json", query={"limit": limit, "cursor": cursor}), options),
        )

    async def iterate_incidents(
        self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> AsyncIterator[types.IncidentSummary]:
        """Iterate over the items of all pages of `list_incidents`."""
        while True:
            page = await self.list_incidents(limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def get_incident(self, id: str, **options: Unpack[RequestOptions]) -> types.Incident:
        """Get an incident with its evidence (`GET /v1/incidents/{id}`)."""
        return cast("types.Incident", await self._send(Route("GET", f"/v1/incidents/{segment(id)}", "safe", "json"), options))

    async def get_incident_report(self, id: str, *, format: str | None = None, **options: Unpack[RequestOptions]) -> str:
        """Get an incident's report (`GET /v1/incidents/{id}/report`)."""
        return cast(
            "str", await self._send(Route("GET", f"/v1/incidents/{segment(id)}/report", "safe", "text", query={"format": format}), options)
        )

    async def list_jobs(
        self,
        *,
        state: Literal["waiting", "running", "parked", "completed", "dead", "cancelled"] | None = None,
        queue: str | None = None,
        kind: str | None = None,
        reason: Literal[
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
        | None = None,
        concurrency_key: str | None = None,
        blocked: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.JobPage:
        """List jobs (`GET /v1/jobs`).

        Sorted by creation time, newest first. Finished jobs are included. A page ends early after about 1 MB."""
        return cast(
            "types.JobPage",
            await self._send(
                Route(
                    "GET",
                    "/v1/jobs",
                    "safe",
                    "exact",
                    query={
                        "state": state,
                        "queue": queue,
                        "kind": kind,
                        "reason": reason,
                        "concurrency_key": concurrency_key,
                        "blocked": blocked,
                        "limit": limit,
                        "cursor": cursor,
                    },
                ),
                options,
            ),
        )

    async def iterate_jobs(
        self,
        *,
        state: Literal["waiting", "running", "parked", "completed", "dead", "cancelled"] | None = None,
        queue: str | None = None,
        kind: str | None = None,
        reason: Literal[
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
        | None = None,
        concurrency_key: str | None = None,
        blocked: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> AsyncIterator[types.Job]:
        """Iterate over the items of all pages of `list_jobs`."""
        while True:
            page = await self.list_jobs(
                state=state,
                queue=queue,
                kind=kind,
                reason=reason,
                concurrency_key=concurrency_key,
                blocked=blocked,
                limit=limit,
                cursor=cursor,
                **options,
            )
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def enqueue_job(
        self, body: types.JobInput, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Enqueued:
        """Enqueue a job (`POST /v1/jobs`).

        An acknowledged job is never lost: it ends as completed, dead or cancelled. The trace of this request continues in the
        worker. With an `Idempotency-Key`, a retry returns the first response and does not enqueue a second job.

        The kind `image.import` belongs in the queue `images` and also needs the scope `catalog:write`. Internal kinds, such as
        `message.invalid`, get 403."""
        return cast(
            "types.Enqueued",
            await self._send(Route("POST", "/v1/jobs", "keyed", "json", body=body, idempotency_key=idempotency_key), options),
        )

    async def enqueue_job_batch(self, body: types.EnqueueBatch, **options: Unpack[RequestOptions]) -> types.EnqueueBatchResults:
        """Enqueue jobs for independent callers (`POST /v1/jobs/batch`).

        Handles up to 100 requests of `POST /v1/jobs` together, normally in one commit. Each has its own idempotency key, trace and
        response, and counts toward your rate limits like that request. The TypeScript and Python clients use this route by
        themselves for concurrent calls."""
        return cast("types.EnqueueBatchResults", await self._send(Route("POST", "/v1/jobs/batch", "safe", "json", body=body), options))

    async def enqueue_jobs(
        self, body: types.JobsInput, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.EnqueueResults:
        """Enqueue several jobs (`POST /v1/jobs/bulk`).

        Valid jobs are enqueued in one transaction, and an invalid job does not affect the others. If the status is not 200, no job
        was enqueued. With an `Idempotency-Key`, a retry returns the first response and enqueues nothing."""
        return cast(
            "types.EnqueueResults",
            await self._send(Route("POST", "/v1/jobs/bulk", "keyed", "json", body=body, idempotency_key=idempotency_key), options),
        )

    async def cancel_jobs(self, body: types.JobSelection, **options: Unpack[RequestOptions]) -> types.ChangedJobs:
        """Cancel several jobs (`POST /v1/jobs/cancel`).

        Cancels unfinished jobs in the same way as `POST /v1/jobs/{id}/cancel`. A filter must name a `queue`. Repeat the request with
        `next_cursor` until it is `null`."""
        return cast("types.ChangedJobs", await self._send(Route("POST", "/v1/jobs/cancel", "never", "json", body=body), options))

    async def complete_jobs(self, body: types.CompletionsInput, **options: Unpack[RequestOptions]) -> types.CompletionResults:
        """Complete several jobs (`POST /v1/jobs/complete`).

        Each job has its own result. A job with an expired lease or an invalid item does not affect the others. Repeating the request
        is safe.

        With `next`, the same commit claims further jobs. That claim never waits, and its refusal does not affect the results. It
        gets jobs only if this request has completed all of its valid items, so a repeated request claims nothing. If it gets too
        few, send an ordinary claim."""
        return cast("types.CompletionResults", await self._send(Route("POST", "/v1/jobs/complete", "safe", "exact", body=body), options))

    async def discard_jobs(self, body: types.JobSelection, **options: Unpack[RequestOptions]) -> types.ChangedJobs:
        """Discard several dead letters (`POST /v1/jobs/discard`).

        Discards dead letters in the same way as `POST /v1/jobs/{id}/discard`; the filter `{}` selects all of them. Repeat the
        request with `next_cursor` until it is `null`."""
        return cast("types.ChangedJobs", await self._send(Route("POST", "/v1/jobs/discard", "never", "json", body=body), options))

    async def retry_jobs(self, body: types.RetrySelection, **options: Unpack[RequestOptions]) -> types.ChangedJobs:
        """Retry several jobs (`POST /v1/jobs/retry`).

        Requeues dead letters, and lets waiting jobs run now. A filter selects dead letters by default; set its `state` to `waiting`
        to select jobs that are waiting for a retry. Repeat the request with `next_cursor` until it is `null`.

        The jobs in the response are retried one after another at the requested rate. If this server stops before it has finished,
        the remaining jobs stay as they are."""
        return cast("types.ChangedJobs", await self._send(Route("POST", "/v1/jobs/retry", "never", "json", body=body), options))

    async def get_job(self, id: str, *, wait_seconds: int | None = None, **options: Unpack[RequestOptions]) -> types.Job:
        """Get a job (`GET /v1/jobs/{id}`).

        With `jobs:enqueue`, you can read only jobs that were enqueued with the same credentials; with `jobs:admin`, you can read all
        jobs. Finished jobs and their results are kept for the configured retention time."""
        return cast(
            "types.Job",
            await self._send(Route("GET", f"/v1/jobs/{segment(id)}", "safe", "exact", query={"wait_seconds": wait_seconds}), options),
        )

    async def cancel_job(self, id: str, **options: Unpack[RequestOptions]) -> types.Job:
        """Cancel a job (`POST /v1/jobs/{id}/cancel`).

        A waiting job is cancelled immediately. For a running job, `cancel_requested` is set and the worker is told in the response
        to its next heartbeat. Repeating the request is safe. With `jobs:enqueue`, you can cancel only jobs that were enqueued with
        the same credentials."""
        return cast("types.Job", await self._send(Route("POST", f"/v1/jobs/{segment(id)}/cancel", "safe", "json"), options))

    async def complete_job(self, id: str, body: types.CompleteInput, **options: Unpack[RequestOptions]) -> types.CompletedJob:
        """Complete a job (`POST /v1/jobs/{id}/complete`).

        Requires the job's lease. Repeating the request is safe. 409 `lease-lost` means that the lease has expired or the job has
        ended in another way; nothing was changed."""
        return cast(
            "types.CompletedJob", await self._send(Route("POST", f"/v1/jobs/{segment(id)}/complete", "safe", "json", body=body), options)
        )

    async def discard_job(self, id: str, **options: Unpack[RequestOptions]) -> types.Job:
        """Discard a dead letter (`POST /v1/jobs/{id}/discard`).

        The job becomes `cancelled` and keeps its reason, so it no longer counts as a dead letter and cannot be retried. A unique key
        with the scope `remembered` still prevents duplicates. Repeating the request is safe."""
        return cast("types.Job", await self._send(Route("POST", f"/v1/jobs/{segment(id)}/discard", "safe", "json"), options))

    async def fail_job(self, id: str, body: types.FailInput, **options: Unpack[RequestOptions]) -> types.FailedJob:
        """Report a failed attempt (`POST /v1/jobs/{id}/fail`).

        Requires the job's lease. The retry policy and the reason decide whether the job is retried; the response contains the
        decision. 409 `lease-lost` means that the lease has expired or the job has ended; nothing was changed."""
        return cast("types.FailedJob", await self._send(Route("POST", f"/v1/jobs/{segment(id)}/fail", "never", "json", body=body), options))

    async def extend_job_lease(self, id: str, body: types.HeartbeatInput, **options: Unpack[RequestOptions]) -> types.HeartbeatResult:
        """Extend a job's lease (`POST /v1/jobs/{id}/heartbeat`).

        Requires the job's lease. Send a heartbeat well before the lease expires. A heartbeat after the attempt's timeout ends the
        attempt as a timeout and gets 409 `lease-lost`, unless it keeps the job's concurrency key with `keep_key`."""
        return cast(
            "types.HeartbeatResult",
            await self._send(Route("POST", f"/v1/jobs/{segment(id)}/heartbeat", "safe", "json", body=body), options),
        )

    async def retry_job(self, id: str, body: types.RetryInput | None = None, **options: Unpack[RequestOptions]) -> types.Job:
        """Run a job now (`POST /v1/jobs/{id}/retry`).

        A job that is scheduled or waiting for a retry becomes due now. A dead letter is requeued: it keeps its id, attempt count and
        trace, and its failures and quarantine are cleared. A job that was quarantined runs alone, with no other jobs on its worker.
        Only dead letters accept `edit`."""
        return cast("types.Job", await self._send(Route("POST", f"/v1/jobs/{segment(id)}/retry", "never", "json", body=body), options))

    async def list_keys(self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]) -> types.KeyPage:
        """List API keys (`GET /v1/keys`).

        Revoked and expired keys are included."""
        return cast(
            "types.KeyPage", await self._send(Route("GET", "/v1/keys", "safe", "json", query={"limit": limit, "cursor": cursor}), options)
        )

    async def iterate_keys(
        self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> AsyncIterator[types.Key]:
        """Iterate over the items of all pages of `list_keys`."""
        while True:
            page = await self.list_keys(limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def create_key(self, body: types.KeyInput, **options: Unpack[RequestOptions]) -> types.CreatedKey:
        """Create an API key (`POST /v1/keys`).

        The response contains the secret. You cannot read it again later, because only a keyed hash is stored. When you revoke the
        key that created it, you choose whether the new key stays valid.

        A person must have signed in within the last ten minutes. After they are removed or get another role or password, their keys
        and the descendants of those keys stay valid, but can no longer manage people or keys. If their role comes from a group,
        their keys never can."""
        return cast("types.CreatedKey", await self._send(Route("POST", "/v1/keys", "never", "json", body=body), options))

    async def get_current_key(self, **options: Unpack[RequestOptions]) -> types.CurrentKey:
        """Get your own API key's name and scopes (`GET /v1/keys/current`).

        A client can use them to hide actions that would be refused."""
        return cast("types.CurrentKey", await self._send(Route("GET", "/v1/keys/current", "safe", "json"), options))

    async def revoke_key(
        self, id: str, *, descendants: bool | None = None, **options: Unpack[RequestOptions]
    ) -> types.ValidDescendants | None:
        """Revoke an API key (`DELETE /v1/keys/{id}`).

        This server rejects the key immediately, and all other servers do so within a second.

        If it has created keys that are still valid, you must choose what becomes of them. `descendants=true` revokes them too, even
        if the key itself is already revoked. With `descendants=false`, they stay valid, and the response lists them."""
        return cast(
            "types.ValidDescendants | None",
            await self._send(Route("DELETE", f"/v1/keys/{segment(id)}", "never", "json", query={"descendants": descendants}), options),
        )

    async def list_limits(self, *, details: bool | None = None, **options: Unpack[RequestOptions]) -> types.LimitList:
        """List all rate limits (`GET /v1/limits`).

        Limits from the configuration file are included. An API key that is restricted to certain limits sees only those."""
        return cast("types.LimitList", await self._send(Route("GET", "/v1/limits", "safe", "json", query={"details": details}), options))

    async def check_limits(
        self, body: types.CheckInput, *, enforce: str | None = None, idempotency_key: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.CheckResponse:
        """Check rate limits (`POST /v1/limits/check`).

        Takes tokens for all checks in the request, or for none. The status is 200 whether the request is allowed or denied. With
        `?enforce`, a denied request gets 429 instead, and every decision comes with the headers `RateLimit` and `RateLimit-Policy`.

        If you repeat a request with the same `Idempotency-Key` within 15 minutes, its postpaid costs are not charged again. Other
        costs would be charged each time, so a request that has one is rejected if it has an `Idempotency-Key`.

        Checking a limit whose `per` is not `check` also requires the scope `limits:admin`, because its buckets protect this API's
        routes."""
        return cast(
            "types.CheckResponse",
            await self._send(
                Route("POST", "/v1/limits/check", "opt-in", "json", body=body, query={"enforce": enforce}, idempotency_key=idempotency_key),
                options,
            ),
        )

    async def check_limits_in_bulk(self, body: types.BulkCheckInput, **options: Unpack[RequestOptions]) -> types.BulkCheckResults:
        """Check rate limits in bulk (`POST /v1/limits/check/bulk`).

        Decides up to 100 independent checks, such as those of different visitors. Each item has its own result, so a denied or
        invalid one does not affect the others. Each counts toward your own rate limits like a request of `POST /v1/limits/check`.

        Repeating the request takes the tokens again."""
        return cast("types.BulkCheckResults", await self._send(Route("POST", "/v1/limits/check/bulk", "never", "json", body=body), options))

    async def get_limit(self, name: str, *, details: bool | None = None, **options: Unpack[RequestOptions]) -> types.Limit:
        """Get a rate limit (`GET /v1/limits/{name}`)."""
        return cast(
            "types.Limit",
            await self._send(Route("GET", f"/v1/limits/{segment(name)}", "safe", "json", query={"details": details}), options),
        )

    async def put_limit(
        self, name: str, body: types.LimitInput, *, if_match: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Limit:
        """Create or update a rate limit (`PUT /v1/limits/{name}`).

        The change applies to this server immediately and to all other servers within two seconds. Buckets keep their tokens, up to
        the new burst. With `If-Match`, the limit is updated only if its `ETag` matches.

        Omitted fields keep their values. Only if `per` changes from or to `check` do `callers`, `routes`, `shared`, `fallback`,
        `servers` and `initial` return to their defaults.

        With `quota`, the limit allows `burst` tokens in each day or month instead of refilling at a rate. A new `burst` or new
        `plans` keep what was used.

        With `per`, the limit protects routes of this API. It then fails open, and never covers the routes that manage limits or
        those that an operator needs during an incident. An API key that is restricted to certain limits cannot change `per`,
        `callers`, `routes` or `shared`."""
        return cast(
            "types.Limit",
            await self._send(Route("PUT", f"/v1/limits/{segment(name)}", "never", "json", body=body, if_match=if_match), options),
        )

    async def delete_limit(self, name: str, *, if_match: str | None = None, **options: Unpack[RequestOptions]) -> None:
        """Delete a rate limit (`DELETE /v1/limits/{name}`).

        Its overrides are deleted too, and a new limit with the same name gets new buckets. With `If-Match`, the limit is deleted
        only if its `ETag` matches."""
        return cast("None", await self._send(Route("DELETE", f"/v1/limits/{segment(name)}", "never", "json", if_match=if_match), options))

    async def get_bucket(self, name: str, *, key: str, plan: str | None = None, **options: Unpack[RequestOptions]) -> types.LimitBucket:
        """Get a bucket (`GET /v1/limits/{name}/bucket`).

        Reading a bucket takes no tokens. You can also read the bucket for a key that has never been used."""
        return cast(
            "types.LimitBucket",
            await self._send(Route("GET", f"/v1/limits/{segment(name)}/bucket", "safe", "json", query={"key": key, "plan": plan}), options),
        )

    async def refund_tokens(
        self,
        name: str,
        body: types.RefundInput,
        *,
        key: str,
        plan: str | None = None,
        idempotency_key: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.LimitBucket:
        """Refund tokens to a bucket (`POST /v1/limits/{name}/bucket/refund`).

        The tokens pay the debt first, and then fill the bucket up to the burst. If a request is repeated with its `Idempotency-Key`
        within 15 minutes, it refunds nothing."""
        return cast(
            "types.LimitBucket",
            await self._send(
                Route(
                    "POST",
                    f"/v1/limits/{segment(name)}/bucket/refund",
                    "keyed",
                    "json",
                    body=body,
                    query={"key": key, "plan": plan},
                    idempotency_key=idempotency_key,
                ),
                options,
            ),
        )

    async def reset_bucket(self, name: str, *, key: str, **options: Unpack[RequestOptions]) -> types.LimitBucket:
        """Reset a bucket (`POST /v1/limits/{name}/bucket/reset`).

        Clears the bucket's debt and refills it. Other servers may keep denying the bucket key for up to a second."""
        return cast(
            "types.LimitBucket",
            await self._send(Route("POST", f"/v1/limits/{segment(name)}/bucket/reset", "never", "json", query={"key": key}), options),
        )

    async def list_denied_keys(self, name: str, **options: Unpack[RequestOptions]) -> types.DeniedKeyList:
        """List the bucket keys that a limit denies most (`GET /v1/limits/{name}/denials`).

        Each server counts its own denials in memory, so with several servers you get the share of the one that responds. For a limit
        in shadow mode, it counts the requests that would be denied."""
        return cast("types.DeniedKeyList", await self._send(Route("GET", f"/v1/limits/{segment(name)}/denials", "safe", "json"), options))

    async def put_override(self, name: str, body: types.OverrideInput, *, key: str, **options: Unpack[RequestOptions]) -> None:
        """Override a rate limit for one bucket key (`PUT /v1/limits/{name}/override`).

        The bucket keeps its debt, or as many of its tokens as fit into the new burst. The change applies to this server immediately
        and to all others within two seconds. Limits from the configuration file can have overrides too.

        For a quota, send only `burst`. What the bucket key has used in this period still counts."""
        return cast(
            "None",
            await self._send(Route("PUT", f"/v1/limits/{segment(name)}/override", "never", "json", body=body, query={"key": key}), options),
        )

    async def delete_override(self, name: str, *, key: str, **options: Unpack[RequestOptions]) -> None:
        """Delete a bucket key's override (`DELETE /v1/limits/{name}/override`).

        The limit's own rate and burst apply again."""
        return cast(
            "None", await self._send(Route("DELETE", f"/v1/limits/{segment(name)}/override", "never", "json", query={"key": key}), options)
        )

    async def list_overrides(self, name: str, **options: Unpack[RequestOptions]) -> types.OverrideList:
        """List a rate limit's overrides (`GET /v1/limits/{name}/overrides`)."""
        return cast("types.OverrideList", await self._send(Route("GET", f"/v1/limits/{segment(name)}/overrides", "safe", "json"), options))

    async def return_tokens(self, name: str, body: types.ReceiptInput, **options: Unpack[RequestOptions]) -> None:
        """Return the tokens of a check (`POST /v1/limits/{name}/return`).

        Gives back the tokens that a check with `"receipt": true` has taken, within a minute of that check. Repeating the request
        changes nothing. If a quota has reset since the check, the request succeeds, but the new period gets no tokens."""
        return cast("None", await self._send(Route("POST", f"/v1/limits/{segment(name)}/return", "safe", "json", body=body), options))

    async def list_quota_usage(
        self,
        name: str,
        *,
        period: Literal["current", "previous"] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.QuotaUsagePage:
        """List a quota's usage (`GET /v1/limits/{name}/usage`).

        To bill a period, list it as `previous` at any time during the next one. A cursor stays in its period, even if that ends
        while you read the pages.

        A limit that is not a quota has no usage, and gets 404."""
        return cast(
            "types.QuotaUsagePage",
            await self._send(
                Route(
                    "GET", f"/v1/limits/{segment(name)}/usage", "safe", "json", query={"period": period, "limit": limit, "cursor": cursor}
                ),
                options,
            ),
        )

    async def iterate_quota_usage(
        self,
        name: str,
        *,
        period: Literal["current", "previous"] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> AsyncIterator[types.QuotaUsage]:
        """Iterate over the items of all pages of `list_quota_usage`."""
        while True:
            page = await self.list_quota_usage(name, period=period, limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def list_locales(self, **options: Unpack[RequestOptions]) -> types.LocaleList:
        """List locales (`GET /v1/locales`).

        Everyone gets the public locales, and callers with `catalog:write` also the drafts."""
        return cast("types.LocaleList", await self._send(Route("GET", "/v1/locales", "safe", "json"), options))

    async def get_locale(self, tag: str, **options: Unpack[RequestOptions]) -> types.Locale:
        """Get a locale with its labels (`GET /v1/locales/{tag}`).

        This needs `catalog:write`, because labels can name goods that are not public yet. Pages and search results carry the labels
        that they use."""
        return cast("types.Locale", await self._send(Route("GET", f"/v1/locales/{segment(tag)}", "safe", "json"), options))

    async def put_locale(
        self, tag: str, body: types.LocaleInput | types.Locale, *, if_match: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Locale:
        """Create or update a locale (`PUT /v1/locales/{tag}`).

        Changing a locale requires `If-Match`, and cannot be undone. It sends `locale.updated`, and changes no product's version. A
        locale cannot be deleted; make it a `draft` instead."""
        return cast(
            "types.Locale",
            await self._send(Route("PUT", f"/v1/locales/{segment(tag)}", "never", "json", body=body, if_match=if_match), options),
        )

    async def list_locations(self, **options: Unpack[RequestOptions]) -> types.LocationList:
        """List locations (`GET /v1/locations`).

        The location `default` always exists."""
        return cast("types.LocationList", await self._send(Route("GET", "/v1/locations", "safe", "json"), options))

    async def get_location(self, code: str, **options: Unpack[RequestOptions]) -> types.Location:
        """Get a location (`GET /v1/locations/{code}`)."""
        return cast("types.Location", await self._send(Route("GET", f"/v1/locations/{segment(code)}", "safe", "json"), options))

    async def put_location(self, code: str, body: types.LocationInput, **options: Unpack[RequestOptions]) -> types.Location:
        """Create or update a location (`PUT /v1/locations/{code}`).

        A new priority applies to later reservations. Existing ones keep their allocations."""
        return cast("types.Location", await self._send(Route("PUT", f"/v1/locations/{segment(code)}", "never", "json", body=body), options))

    async def delete_location(self, code: str, **options: Unpack[RequestOptions]) -> None:
        """Delete an empty location (`DELETE /v1/locations/{code}`).

        It must have no units and no unshipped reservations. Its movements remain in the ledger. The location `default` cannot be
        deleted."""
        return cast("None", await self._send(Route("DELETE", f"/v1/locations/{segment(code)}", "never", "json"), options))

    async def list_markets(self, **options: Unpack[RequestOptions]) -> types.MarketList:
        """List markets (`GET /v1/markets`).

        Everyone gets the public markets. Private ones need `markets:read`, and drafts `catalog:write`. Editors always get the
        current list. For other callers it is cached like a product page, and so stays available during a database outage."""
        return cast("types.MarketList", await self._send(Route("GET", "/v1/markets", "safe", "json"), options))

    async def get_market(self, key: str, **options: Unpack[RequestOptions]) -> types.Market:
        """Get a market (`GET /v1/markets/{key}`)."""
        return cast("types.Market", await self._send(Route("GET", f"/v1/markets/{segment(key)}", "safe", "json"), options))

    async def put_market(
        self,
        key: str,
        body: types.MarketInput | types.Market,
        *,
        force: bool | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Market:
        """Create or update a market (`PUT /v1/markets/{key}`).

        Changing a market requires `If-Match`, and cannot be undone. It sends `market.updated`, and changes no product's version. A
        market cannot be deleted; make it a `draft` instead."""
        return cast(
            "types.Market",
            await self._send(
                Route("PUT", f"/v1/markets/{segment(key)}", "never", "json", body=body, query={"force": force}, if_match=if_match), options
            ),
        )

    async def list_mitigation_history(
        self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.GuardChangePage:
        """List the history of mitigations and switches (`GET /v1/mitigation-history`)."""
        return cast(
            "types.GuardChangePage",
            await self._send(Route("GET", "/v1/mitigation-history", "safe", "json", query={"limit": limit, "cursor": cursor}), options),
        )

    async def iterate_mitigation_history(
        self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> AsyncIterator[types.GuardChange]:
        """Iterate over the items of all pages of `list_mitigation_history`."""
        while True:
            page = await self.list_mitigation_history(limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def list_mitigations(self, **options: Unpack[RequestOptions]) -> types.MitigationList:
        """List mitigations and this server's load (`GET /v1/mitigations`).

        This endpoint works while the database is unavailable."""
        return cast("types.MitigationList", await self._send(Route("GET", "/v1/mitigations", "safe", "json"), options))

    async def put_mitigation(
        self, name: str, body: types.MitigationInput, *, dry_run: bool | None = None, **options: Unpack[RequestOptions]
    ) -> types.GuardResult:
        """Start or replace a mitigation (`PUT /v1/mitigations/{name}`).

        The mitigation takes effect on this server immediately, even if the database is unavailable. If the database is available,
        all other servers follow within one second. Repeating the request restarts the time to live."""
        return cast(
            "types.GuardResult",
            await self._send(
                Route("PUT", f"/v1/mitigations/{segment(name)}", "never", "json", body=body, query={"dry_run": dry_run}), options
            ),
        )

    async def delete_mitigation(
        self, name: str, *, reason: str | None = None, author: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.GuardResult:
        """End a mitigation early (`DELETE /v1/mitigations/{name}`).

        As when it started, the change applies to this server immediately and reaches the other servers through the database."""
        return cast(
            "types.GuardResult",
            await self._send(
                Route("DELETE", f"/v1/mitigations/{segment(name)}", "never", "json", query={"reason": reason, "author": author}), options
            ),
        )

    async def link_oidc_account(self, body: types.OidcLinkInput, **options: Unpack[RequestOptions]) -> types.Person:
        """Link your account at the identity provider (`POST /v1/oidc/link`).

        You must have signed in within the last ten minutes. Your password keeps working. You get 403 if you have already linked an
        account, or if the provider does not confirm that this one has your email address."""
        return cast("types.Person", await self._send(Route("POST", "/v1/oidc/link", "never", "json", body=body), options))

    async def create_oidc_session(self, body: types.OidcSessionInput, **options: Unpack[RequestOptions]) -> types.Session:
        """Sign in with the identity provider's response (`POST /v1/oidc/session`).

        A response that is invalid, used or meant for another browser gets 403, and so does an account that is neither linked to a
        person nor in one of `oidc.groups`. The session of a group's member ends after one hour, and cannot be extended."""
        return cast("types.Session", await self._send(Route("POST", "/v1/oidc/session", "never", "json", body=body), options))

    async def start_oidc_sign_in(self, body: types.OidcStartInput, **options: Unpack[RequestOptions]) -> types.OidcStart:
        """Begin a sign-in at the identity provider (`POST /v1/oidc/start`).

        The response sets a cookie, with which only this browser can finish the sign-in, within 15 minutes. Without a provider, it is
        404."""
        return cast("types.OidcStart", await self._send(Route("POST", "/v1/oidc/start", "never", "json", body=body), options))

    async def get_overview(self, **options: Unpack[RequestOptions]) -> types.Overview:
        """Get this server's recent activity (`GET /v1/overview`).

        This endpoint works while the database is unavailable. Operator requests, probes, long polls and bulk transfers are not
        counted."""
        return cast("types.Overview", await self._send(Route("GET", "/v1/overview", "safe", "json"), options))

    async def set_password(self, body: types.PasswordInput, **options: Unpack[RequestOptions]) -> types.Session:
        """Set a password with a link (`POST /v1/password`).

        This uses up the link and starts a session. A link that is unknown, used or expired gets 404."""
        return cast("types.Session", await self._send(Route("POST", "/v1/password", "never", "json", body=body), options))

    async def look_up_password_link(self, body: types.PasswordLinkInput, **options: Unpack[RequestOptions]) -> types.PasswordLinkAccount:
        """Look up a link's account (`POST /v1/password/lookup`).

        The link stays valid. One that is unknown, used or expired gets 404. The token is in the body, because URLs end up in logs."""
        return cast(
            "types.PasswordLinkAccount", await self._send(Route("POST", "/v1/password/lookup", "never", "json", body=body), options)
        )

    async def list_people(
        self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.PersonPage:
        """List people (`GET /v1/people`).

        Invited and removed people are included."""
        return cast(
            "types.PersonPage",
            await self._send(Route("GET", "/v1/people", "safe", "json", query={"limit": limit, "cursor": cursor}), options),
        )

    async def iterate_people(
        self, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> AsyncIterator[types.Person]:
        """Iterate over the items of all pages of `list_people`."""
        while True:
            page = await self.list_people(limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def invite_person(self, body: types.PersonInput, **options: Unpack[RequestOptions]) -> types.PasswordLink:
        """Invite a person (`POST /v1/people`).

        The server sends no mail, so pass the link on yourself. It works once, within 24 hours. If it has expired unused, invite the
        person again: they keep their id, and get the new name and role.

        To invite or change a person, you need every scope of their role. An account does not expire, so tokens cannot manage people,
        and neither can API keys that expire or are restricted to certain queues or limits. A person must have signed in within the
        last ten minutes."""
        return cast("types.PasswordLink", await self._send(Route("POST", "/v1/people", "never", "json", body=body), options))

    async def get_person(self, id: str, **options: Unpack[RequestOptions]) -> types.PersonDetails:
        """Get a person and what they have set up (`GET /v1/people/{id}`)."""
        return cast("types.PersonDetails", await self._send(Route("GET", f"/v1/people/{segment(id)}", "safe", "json"), options))

    async def delete_person(self, id: str, **options: Unpack[RequestOptions]) -> types.PersonDetails:
        """Remove a person (`DELETE /v1/people/{id}`).

        All servers reject their sessions within a second, and their links stop working. The API keys, people, schedules and webhooks
        that they set up keep working, and the response lists them. Those API keys can no longer manage people or keys."""
        return cast("types.PersonDetails", await self._send(Route("DELETE", f"/v1/people/{segment(id)}", "never", "json"), options))

    async def update_person(self, id: str, body: types.PersonPatch, **options: Unpack[RequestOptions]) -> types.Person:
        """Change a person's name or role (`PATCH /v1/people/{id}`).

        A new role signs the person out on all servers within a second. It also ends their unused link, and those that they created
        for others. Their API keys can no longer manage people or keys. A role that comes from a group cannot be changed here, and
        gets 403."""
        return cast("types.Person", await self._send(Route("PATCH", f"/v1/people/{segment(id)}", "never", "json", body=body), options))

    async def create_password_link(self, id: str, **options: Unpack[RequestOptions]) -> types.PasswordLink:
        """Reset a password (`POST /v1/people/{id}/password-link`).

        This ends the person's password, sessions and previous link at once. The new link works once, within 24 hours. Only
        `stanchion people reset-password` can reset the last owner's password. The person's API keys can no longer manage people or
        keys.

        It also unlinks their account at the identity provider, unless their role comes from a group. The new link can link it again."""
        return cast(
            "types.PasswordLink", await self._send(Route("POST", f"/v1/people/{segment(id)}/password-link", "never", "json"), options)
        )

    async def list_products(
        self,
        *,
        limit: int | None = None,
        cursor: str | None = None,
        id: list[str] | Set[str] | None = None,
        slug: list[str] | Set[str] | None = None,
        sku: list[str] | Set[str] | None = None,
        category: list[str] | Set[str] | None = None,
        status: list[types.ProductStatus] | Set[types.ProductStatus] | None = None,
        sort: Literal["newest", "name", "-name", "popular"] | None = None,
        details: bool | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.ProductList:
        """List products (`GET /v1/products`).

        Repeat a filter to accept any of its values. A value that no product has is not an error. It matches nothing, and is named in
        `unmatched_filters`. To filter by text, attributes or price, use `GET /v1/search`.

        Pagination is stable: a product that does not change is returned exactly once, even if other products are written between two
        pages. With `sort=popular`, this holds until the order is recalculated, which happens every 10 minutes. A page ends early if
        its products are large. Callers without `catalog:write` see only active products, and their page may lack changes made in the
        last `cache.list_ms`, unless they send `Cache-Control: no-cache`."""
        return cast(
            "types.ProductList",
            await self._send(
                Route(
                    "GET",
                    "/v1/products",
                    "safe",
                    "json",
                    query={
                        "limit": limit,
                        "cursor": cursor,
                        "id": id,
                        "slug": slug,
                        "sku": sku,
                        "category": category,
                        "status": status,
                        "sort": sort,
                        "details": details,
                    },
                ),
                options,
            ),
        )

    async def iterate_products(
        self,
        *,
        limit: int | None = None,
        cursor: str | None = None,
        id: list[str] | Set[str] | None = None,
        slug: list[str] | Set[str] | None = None,
        sku: list[str] | Set[str] | None = None,
        category: list[str] | Set[str] | None = None,
        status: list[types.ProductStatus] | Set[types.ProductStatus] | None = None,
        sort: Literal["newest", "name", "-name", "popular"] | None = None,
        details: bool | None = None,
        **options: Unpack[RequestOptions],
    ) -> AsyncIterator[types.ListedProduct]:
        """Iterate over the items of all pages of `list_products`."""
        while True:
            page = await self.list_products(
                limit=limit,
                cursor=cursor,
                id=id,
                slug=slug,
                sku=sku,
                category=category,
                status=status,
                sort=sort,
                details=details,
                **options,
            )
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def create_product(
        self, body: types.ProductInput, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Product:
        """Create a product (`POST /v1/products`).

        List its variants in `variants`. A product with one variant can have that variant's fields at the top level instead, as in
        `{"name": "Lamp", "sku": "LAMP-1", "regular_price": 4900}`. Setting `stock` also requires the scope `stock:write`.

        With an `Idempotency-Key`, a retry returns the first response and does not create a second product."""
        return cast(
            "types.Product",
            await self._send(Route("POST", "/v1/products", "keyed", "json", body=body, idempotency_key=idempotency_key), options),
        )

    async def get_product(
        self,
        product: str,
        *,
        details: bool | None = None,
        market: str | None = None,
        locale: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.ProductPage:
        """Get a product (`GET /v1/products/{product}`).

        The response has everything for a product page: variants, options, images, availability and breadcrumbs. Only callers with
        `catalog:write` get products that are not active, disabled variants, and private fields such as `cost`.

        The response may come from the server's cache, which reflects every change of the product that this server has acknowledged.
        `availability` follows the stock within moments. Send `Cache-Control: no-cache` to see everything that any server has
        committed. While the database is unavailable, the response may be stale, unless you send `Cache-Control: stale-if-error=0`."""
        return cast(
            "types.ProductPage",
            await self._send(
                Route(
                    "GET",
                    f"/v1/products/{segment(product)}",
                    "safe",
                    "json",
                    query={"details": details, "market": market, "locale": locale},
                ),
                options,
            ),
        )

    async def put_product(
        self,
        product: str,
        body: types.ProductPatch | types.Product | types.ProductPage,
        *,
        force: bool | None = None,
        if_match: str,
        **options: Unpack[RequestOptions],
    ) -> types.Product:
        """Save a product that you have read (`PUT /v1/products/{product}`).

        Works like `PATCH`, with two differences. The body can be the response to a `GET`: read-only fields are ignored, and so is a
        `price` that you have not changed. And each field that it has is replaced as a whole, so an attribute that is missing from
        `attributes` is removed. Fields and variants that the body omits stay as they are, so saving a public page loses nothing
        private."""
        return cast(
            "types.Product",
            await self._send(
                Route("PUT", f"/v1/products/{segment(product)}", "never", "json", body=body, query={"force": force}, if_match=if_match),
                options,
            ),
        )

    async def delete_product(self, product: str, *, if_match: str, **options: Unpack[RequestOptions]) -> None:
        """Delete a product (`DELETE /v1/products/{product}`).

        Deletes it with all its variants and images. `If-Match` must name its current `version`, so that nobody deletes what they
        have not seen. The slug and the SKUs can be used again. The stock is written off, so a product that has units at any location
        also requires the scope `stock:write`. A product cannot be deleted while a variant is in a cart, in an unshipped order or in
        a bundle of another product.

        For 30 days, you can restore it by undoing the action with `POST /v1/actions`."""
        return cast(
            "None", await self._send(Route("DELETE", f"/v1/products/{segment(product)}", "never", "json", if_match=if_match), options)
        )

    async def update_product(
        self, product: str, body: types.ProductPatch, *, force: bool | None = None, if_match: str, **options: Unpack[RequestOptions]
    ) -> types.Product:
        """Update a product and its variants (`PATCH /v1/products/{product}`).

        Changes the product's own fields, adds, changes and removes variants, sets their stock, and deletes images, all or nothing.
        The body is a JSON Merge Patch (RFC 7396), except for `variants`: each item is a patch of the variant with its `id` or its
        `sku`, or else a new variant. Variants that it does not list stay as they are.

        `If-Match` fails only if the product's own fields have been edited since you read it, or a variant that you change or remove,
        or if a quantity that you change has been saved since. Removing a variant or changing a SKU counts as an edit of the product.
        Setting `stock`, or removing a variant that has units, also requires the scope `stock:write`. A person also needs it to turn
        off `track_stock`."""
        return cast(
            "types.Product",
            await self._send(
                Route("PATCH", f"/v1/products/{segment(product)}", "never", "json", body=body, query={"force": force}, if_match=if_match),
                options,
            ),
        )

    async def list_product_history(
        self, product: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.HistoryPage:
        """List a product's changes, newest first (`GET /v1/products/{product}/history`).

        It requires `catalog:write`, because it includes drafts and private fields. A deleted product keeps its history under its id,
        and an unknown id has none."""
        return cast(
            "types.HistoryPage",
            await self._send(
                Route("GET", f"/v1/products/{segment(product)}/history", "safe", "json", query={"limit": limit, "cursor": cursor}), options
            ),
        )

    async def iterate_product_history(
        self, product: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> AsyncIterator[types.HistoryEntry]:
        """Iterate over the items of all pages of `list_product_history`."""
        while True:
            page = await self.list_product_history(product, limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def create_image(
        self,
        product: str,
        body: bytes | str,
        *,
        alt: str | None = None,
        position: int | None = None,
        variant: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.AcceptedImage:
        """Upload a product image (`POST /v1/products/{product}/images`).

        Accepts JPEG, PNG, WebP and GIF, either as the request body or as the `file` parts of a form. The format is detected from the
        content; the file name and the declared media type are ignored. Renditions are created in the background, JPEG first. A form
        creates all its images or none. Uploading the same bytes again returns the existing image, and processes it again if it has
        failed.

        With the media type `application/json` and the body `{"url": "https://…"}`, the server downloads the image before it
        responds."""
        return cast(
            "types.AcceptedImage",
            await self._send(
                Route(
                    "POST",
                    f"/v1/products/{segment(product)}/images",
                    "never",
                    "json",
                    file=body,
                    query={"alt": alt, "position": position, "variant": variant},
                ),
                options,
            ),
        )

    async def list_related_products(
        self,
        product: str,
        *,
        limit: int | None = None,
        market: str | None = None,
        locale: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.RelatedProducts:
        """List related products (`GET /v1/products/{product}/related`).

        The list is empty if the product has no category, and while the search is unavailable, because a product page is useful
        without it."""
        return cast(
            "types.RelatedProducts",
            await self._send(
                Route(
                    "GET",
                    f"/v1/products/{segment(product)}/related",
                    "safe",
                    "json",
                    query={"limit": limit, "market": market, "locale": locale},
                ),
                options,
            ),
        )

    async def count_product_view(self, product: str, **options: Unpack[RequestOptions]) -> None:
        """Record a product view (`POST /v1/products/{product}/views`).

        Send this request when a customer opens a product page. `GET` requests are not counted, because crawlers and caches would
        distort the numbers. `sort=popular` sorts products by their views. The response is sent once the view is stored, and a retry
        can count a view twice. While the switch `read-only` is on, the request succeeds but is not counted."""
        return cast("None", await self._send(Route("POST", f"/v1/products/{segment(product)}/views", "never", "json"), options))

    async def list_queues(
        self, *, queue: str | None = None, drain_seconds: int | None = None, slots: int | None = None, **options: Unpack[RequestOptions]
    ) -> types.QueueList:
        """List queues (`GET /v1/queues`).

        Returns the number of jobs by priority, and the number of workers that an autoscaler should start. Every server reports on
        the whole database. Credentials that are limited to specific queues see only those queues."""
        return cast(
            "types.QueueList",
            await self._send(
                Route("GET", "/v1/queues", "safe", "json", query={"queue": queue, "drain_seconds": drain_seconds, "slots": slots}), options
            ),
        )

    async def claim_jobs(self, queue: str, body: types.ClaimInput, **options: Unpack[RequestOptions]) -> types.Claims:
        """Claim jobs (`POST /v1/queues/{queue}/claim`).

        Waits until a job is available or the wait time is over. Each priority gets its share of the returned jobs. Every job comes
        with a lease: extend it with heartbeats, and finish the job with `complete` or `fail`. These requests require the job's
        `attempt` and `lease`. Claiming from the server's own queues, `images`, `renditions` and `stanchion.events`, returns 403."""
        return cast(
            "types.Claims", await self._send(Route("POST", f"/v1/queues/{segment(queue)}/claim", "never", "exact", body=body), options)
        )

    async def put_queue_rate(self, queue: str, body: types.QueueRate, **options: Unpack[RequestOptions]) -> types.QueueRate:
        """Set the rate of a queue (`PUT /v1/queues/{queue}/rate`).

        All workers together then claim its jobs no faster, in their usual order and without using attempts. Retries take a token
        too. A new rate starts with its burst. A changed one keeps the number of used tokens, so repeating the request is safe. The
        server's own queues, such as `images`, get 403."""
        return cast(
            "types.QueueRate", await self._send(Route("PUT", f"/v1/queues/{segment(queue)}/rate", "never", "json", body=body), options)
        )

    async def delete_queue_rate(self, queue: str, **options: Unpack[RequestOptions]) -> None:
        """Remove the rate of a queue (`DELETE /v1/queues/{queue}/rate`).

        Its waiting jobs then start as fast as the workers can take them."""
        return cast("None", await self._send(Route("DELETE", f"/v1/queues/{segment(queue)}/rate", "never", "json"), options))

    async def get_best_sellers_report(
        self,
        *,
        days: int | None = None,
        to: str | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.BestSellersReport:
        """Report the best sellers (`GET /v1/reports/best-sellers`).

        Callers without `catalog:write` get only the sales of variants that are for sale."""
        return cast(
            "types.BestSellersReport",
            await self._send(
                Route("GET", "/v1/reports/best-sellers", "safe", "json", query={"days": days, "to": to, "limit": limit, "cursor": cursor}),
                options,
            ),
        )

    async def iterate_best_sellers_report(
        self,
        *,
        days: int | None = None,
        to: str | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> AsyncIterator[types.BestSeller]:
        """Iterate over the items of all pages of `get_best_sellers_report`."""
        while True:
            page = await self.get_best_sellers_report(days=days, to=to, limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def get_reorder_report(
        self, *, days: int | None = None, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.ReorderReport:
        """Report what to reorder (`GET /v1/reports/reorder`).

        It lists the tracked variants that are not archived, and whose stock will not last at their recent rate of sales. Callers
        without `catalog:write` get only variants that are for sale."""
        return cast(
            "types.ReorderReport",
            await self._send(
                Route("GET", "/v1/reports/reorder", "safe", "json", query={"days": days, "limit": limit, "cursor": cursor}), options
            ),
        )

    async def iterate_reorder_report(
        self, *, days: int | None = None, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> AsyncIterator[types.Reorder]:
        """Iterate over the items of all pages of `get_reorder_report`."""
        while True:
            page = await self.get_reorder_report(days=days, limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def get_sales_report(
        self, *, days: int | None = None, to: str | None = None, product: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.SalesReport:
        """Report the sales of each day (`GET /v1/reports/sales`).

        Sold means confirmed and not canceled, without the orders of an import. Reports can still change between releases."""
        return cast(
            "types.SalesReport",
            await self._send(
                Route("GET", "/v1/reports/sales", "safe", "json", query={"days": days, "to": to, "product": product}), options
            ),
        )

    async def get_report_settings(self, **options: Unpack[RequestOptions]) -> types.ReportSettings:
        """Get the shop's time zone (`GET /v1/reports/settings`)."""
        return cast("types.ReportSettings", await self._send(Route("GET", "/v1/reports/settings", "safe", "json"), options))

    async def put_report_settings(self, body: types.ReportSettings, **options: Unpack[RequestOptions]) -> types.ReportSettings:
        """Set the shop's time zone (`PUT /v1/reports/settings`).

        Earlier sales move to their new days in the background, unless the retention has deleted their orders. Until then, reports
        have `pending_orders`."""
        return cast("types.ReportSettings", await self._send(Route("PUT", "/v1/reports/settings", "never", "json", body=body), options))

    async def get_stock_value_report(
        self, *, without_cost: bool | None = None, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.StockValueReport:
        """Report the stock's value at cost (`GET /v1/reports/stock-value`).

        It also needs `catalog:write`, like every cost. Units at locations that are not sellable have no value here."""
        return cast(
            "types.StockValueReport",
            await self._send(
                Route(
                    "GET", "/v1/reports/stock-value", "safe", "json", query={"without_cost": without_cost, "limit": limit, "cursor": cursor}
                ),
                options,
            ),
        )

    async def iterate_stock_value_report(
        self, *, without_cost: bool | None = None, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> AsyncIterator[types.StockValue]:
        """Iterate over the items of all pages of `get_stock_value_report`."""
        while True:
            page = await self.get_stock_value_report(without_cost=without_cost, limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def get_unsold_report(
        self, *, days: int | None = None, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.UnsoldReport:
        """Report what has not sold (`GET /v1/reports/unsold`).

        It leaves out variants that are younger than `days`, or that were sold out in that time. Bundles and untracked variants are
        listed while they are for sale. Callers without `catalog:write` get only variants that are for sale."""
        return cast(
            "types.UnsoldReport",
            await self._send(
                Route("GET", "/v1/reports/unsold", "safe", "json", query={"days": days, "limit": limit, "cursor": cursor}), options
            ),
        )

    async def iterate_unsold_report(
        self, *, days: int | None = None, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> AsyncIterator[types.UnsoldVariant]:
        """Iterate over the items of all pages of `get_unsold_report`."""
        while True:
            page = await self.get_unsold_report(days=days, limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def list_reservations(
        self,
        *,
        sku: str | None = None,
        location: str | None = None,
        reference: str | None = None,
        q: str | None = None,
        state: types.ReservationState | None = None,
        short: bool | None = None,
        imported: bool | None = None,
        paid: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.ReservationPage:
        """List reservations (`GET /v1/reservations`).

        A page examines about 1,000 reservations or movements, so it can be short or empty although `next_cursor` is not `null`."""
        return cast(
            "types.ReservationPage",
            await self._send(
                Route(
                    "GET",
                    "/v1/reservations",
                    "safe",
                    "json",
                    query={
                        "sku": sku,
                        "location": location,
                        "reference": reference,
                        "q": q,
                        "state": state,
                        "short": short,
                        "imported": imported,
                        "paid": paid,
                        "limit": limit,
                        "cursor": cursor,
                    },
                ),
                options,
            ),
        )

    async def iterate_reservations(
        self,
        *,
        sku: str | None = None,
        location: str | None = None,
        reference: str | None = None,
        q: str | None = None,
        state: types.ReservationState | None = None,
        short: bool | None = None,
        imported: bool | None = None,
        paid: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> AsyncIterator[types.Reservation]:
        """Iterate over the items of all pages of `list_reservations`."""
        while True:
            page = await self.list_reservations(
                sku=sku,
                location=location,
                reference=reference,
                q=q,
                state=state,
                short=short,
                imported=imported,
                paid=paid,
                limit=limit,
                cursor=cursor,
                **options,
            )
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def create_reservation(
        self, body: types.ReservationInput, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Reservation:
        """Create a reservation (`POST /v1/reservations`).

        Reserves all lines or none. The units stay reserved until the reservation is confirmed or released, or expires at
        `expires_at`. With an `Idempotency-Key`, a retry returns the original status code, even if that was a refusal, and the
        reservation's current state."""
        return cast(
            "types.Reservation",
            await self._send(Route("POST", "/v1/reservations", "keyed", "json", body=cart(body), idempotency_key=idempotency_key), options),
        )

    async def get_reservation(self, id: str, **options: Unpack[RequestOptions]) -> types.Reservation:
        """Get a reservation (`GET /v1/reservations/{id}`).

        The state can stay `held` for a moment after `expires_at`."""
        return cast("types.Reservation", await self._send(Route("GET", f"/v1/reservations/{segment(id)}", "safe", "json"), options))

    async def update_reservation(
        self,
        id: str,
        body: types.ReservationPatch,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Reservation:
        """Update a reservation (`PATCH /v1/reservations/{id}`).

        Changes a cart, or reduces or moves an order. It reserves or releases only the difference from the current lines. After a
        409, the reservation is unchanged. With an `Idempotency-Key`, a retry returns the original status code and the reservation's
        current state. With `If-Match`, the reservation is changed only if its `ETag` matches, and retrying a successful request
        succeeds even without an idempotency key."""
        return cast(
            "types.Reservation",
            await self._send(
                Route(
                    "PATCH",
                    f"/v1/reservations/{segment(id)}",
                    "keyed",
                    "json",
                    body=cart(body, is_order=True),
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    async def confirm_reservation(
        self,
        id: str,
        body: types.ConfirmationInput | None = None,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Reservation:
        """Confirm a reservation (`POST /v1/reservations/{id}/confirm`).

        Call this after the payment. The units no longer expire, and stay on hand until you fulfill the reservation. An expired cart
        is confirmed if its variants are still for sale and available. After a 409 `insufficient-stock`, nothing is sold. Repeating
        the request is safe, even after the order has shipped. With `If-Match`, nothing is sold if the cart has changed since you
        read it; its expiry is no such change."""
        return cast(
            "types.Reservation",
            await self._send(
                Route(
                    "POST",
                    f"/v1/reservations/{segment(id)}/confirm",
                    "keyed",
                    "json",
                    body=cart(body),
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    async def expire_reservation(
        self, id: str, *, idempotency_key: str | None = None, if_match: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Reservation:
        """Give up a cart (`POST /v1/reservations/{id}/expire`).

        Lets a held cart expire now, so that its units go back on sale. A payment can still confirm it while they are available. In
        any other state, the reservation is returned unchanged, so this never cancels an order, and repeating it is safe. With
        `If-Match`, a held cart expires only if it has not changed since you read it."""
        return cast(
            "types.Reservation",
            await self._send(
                Route(
                    "POST", f"/v1/reservations/{segment(id)}/expire", "keyed", "json", idempotency_key=idempotency_key, if_match=if_match
                ),
                options,
            ),
        )

    async def fulfill_reservation(
        self,
        id: str,
        body: types.FulfillmentInput | None = None,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Reservation:
        """Fulfill a reservation (`POST /v1/reservations/{id}/fulfill`).

        Records a shipment, which lowers `on_hand` and `confirmed` together. The reservation stays `confirmed` until all its units
        have shipped. A held or expired cart is confirmed as a whole in the same step, so a till needs only this call. If a line of
        the body cannot ship, or nothing can, the response is 409 `insufficient-stock` and nothing changes. Each shipment needs an
        `Idempotency-Key` of its own."""
        return cast(
            "types.Reservation",
            await self._send(
                Route(
                    "POST",
                    f"/v1/reservations/{segment(id)}/fulfill",
                    "keyed",
                    "json",
                    body=cart(body, is_order=True),
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    async def list_reservation_movements(self, id: str, **options: Unpack[RequestOptions]) -> types.ReservationMovements:
        """List a reservation's stock movements (`GET /v1/reservations/{id}/movements`).

        Shows when its units were reserved, paid for, shipped and returned, and by whom. Untracked variants and returns that were not
        restocked have no movements. Those of a removed bundle, of a line that was removed before the confirmation, and those older
        than `stock.retention_days` are left out. The search examines up to 100,000 movements of the reservation's SKUs, starting at
        its creation, and returns up to 2,000."""
        return cast(
            "types.ReservationMovements",
            await self._send(Route("GET", f"/v1/reservations/{segment(id)}/movements", "safe", "json"), options),
        )

    async def release_reservation(
        self, id: str, *, idempotency_key: str | None = None, if_match: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Reservation:
        """Release a reservation (`POST /v1/reservations/{id}/release`).

        Ends a cart for good, or cancels the unshipped units of an order. It cannot be confirmed afterwards, so use this for a
        refund, and `/expire` for an abandoned checkout. Repeating the request is safe. A fulfilled reservation returns 409. With
        `If-Match`, nothing is released if the reservation has changed since you read it, so the `ETag` of a cart cannot cancel the
        order that it has become."""
        return cast(
            "types.Reservation",
            await self._send(
                Route(
                    "POST", f"/v1/reservations/{segment(id)}/release", "keyed", "json", idempotency_key=idempotency_key, if_match=if_match
                ),
                options,
            ),
        )

    async def return_reservation(
        self,
        id: str,
        body: types.ReturnInput,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Reservation:
        """Record a return (`POST /v1/reservations/{id}/returns`).

        A line cannot have more units than were shipped and have not come back yet. With an `Idempotency-Key`, a retry returns the
        first response and changes nothing."""
        return cast(
            "types.Reservation",
            await self._send(
                Route(
                    "POST",
                    f"/v1/reservations/{segment(id)}/returns",
                    "keyed",
                    "json",
                    body=cart(body, is_order=True),
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    async def unfulfill_reservation(
        self,
        id: str,
        body: types.UnfulfillmentInput | None = None,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Reservation:
        """Take back a shipment (`POST /v1/reservations/{id}/unfulfill`).

        Corrects shipments that never happened, the latest first. Their units are confirmed again, so none becomes available. They
        return to `on_hand` too, unless a count has found them in the meantime, in which case the SKU may be short. A released order
        returns 409. Each correction needs an `Idempotency-Key` of its own."""
        return cast(
            "types.Reservation",
            await self._send(
                Route(
                    "POST",
                    f"/v1/reservations/{segment(id)}/unfulfill",
                    "keyed",
                    "json",
                    body=cart(body, is_order=True),
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    async def list_schedules(self, **options: Unpack[RequestOptions]) -> types.ScheduleList:
        """List schedules (`GET /v1/schedules`).

        With `jobs:enqueue`, you see only schedules that were created with the same credentials; with `jobs:admin`, you see all of
        them."""
        return cast("types.ScheduleList", await self._send(Route("GET", "/v1/schedules", "safe", "json"), options))

    async def put_schedule(self, name: str, body: types.ScheduleDefinition, **options: Unpack[RequestOptions]) -> types.Schedule:
        """Create or update a schedule (`PUT /v1/schedules/{name}`).

        Enqueues a job each time the cron expression matches, only once however many servers are running. The job needs the same
        scopes as for `POST /v1/jobs`. Repeating the request is safe. Omitted fields keep their values, and so do those of `job`."""
        return cast("types.Schedule", await self._send(Route("PUT", f"/v1/schedules/{segment(name)}", "never", "json", body=body), options))

    async def delete_schedule(self, name: str, **options: Unpack[RequestOptions]) -> None:
        """Delete a schedule (`DELETE /v1/schedules/{name}`).

        Jobs that the schedule has already enqueued remain. With `jobs:enqueue`, you can delete only schedules that were created with
        the same credentials."""
        return cast("None", await self._send(Route("DELETE", f"/v1/schedules/{segment(name)}", "never", "json"), options))

    async def search_products(
        self,
        *,
        q: str | None = None,
        category: list[str] | Set[str] | None = None,
        slug: list[str] | Set[str] | None = None,
        sku: list[str] | Set[str] | None = None,
        status: list[types.ProductStatus] | Set[types.ProductStatus] | None = None,
        attribute: list[str] | Set[str] | None = None,
        price_min: int | None = None,
        price_max: int | None = None,
        in_stock: bool | None = None,
        has_image: bool | None = None,
        facet: list[str] | Set[str] | None = None,
        sort: Literal["name", "-name", "price", "-price", "newest", "relevance", "popular", "featured", "stock", "-stock"] | None = None,
        limit: int | None = None,
        offset: int | None = None,
        cursor: str | None = None,
        on_sale: bool | None = None,
        attribute_min: list[str] | Set[str] | None = None,
        attribute_max: list[str] | Set[str] | None = None,
        rule: str | None = None,
        market: str | None = None,
        locale: str | None = None,
        match: Literal["strong", "weak", "all"] | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.SearchPage:
        """Search the catalog (`GET /v1/search`).

        Returns active products with a total and facets. A product matches if a single variant meets all filters. Search does not
        need the database, and reflects each change within a second. For callers with `catalog:write`, the request waits until the
        index has all changes. They also find drafts, archived products and disabled variants if they send `status` or `sku`.

        A filter value that no active product has is not an error. It matches nothing, and is named in `unmatched_filters`."""
        return cast(
            "types.SearchPage",
            await self._send(
                Route(
                    "GET",
                    "/v1/search",
                    "safe",
                    "json",
                    query={
                        "q": q,
                        "category": category,
                        "slug": slug,
                        "sku": sku,
                        "status": status,
                        "attribute": attribute,
                        "price_min": price_min,
                        "price_max": price_max,
                        "in_stock": in_stock,
                        "has_image": has_image,
                        "facet": facet,
                        "sort": sort,
                        "limit": limit,
                        "offset": offset,
                        "cursor": cursor,
                        "on_sale": on_sale,
                        "attribute_min": attribute_min,
                        "attribute_max": attribute_max,
                        "rule": rule,
                        "market": market,
                        "locale": locale,
                        "match": match,
                    },
                ),
                options,
            ),
        )

    async def iterate_search(
        self,
        *,
        q: str | None = None,
        category: list[str] | Set[str] | None = None,
        slug: list[str] | Set[str] | None = None,
        sku: list[str] | Set[str] | None = None,
        status: list[types.ProductStatus] | Set[types.ProductStatus] | None = None,
        attribute: list[str] | Set[str] | None = None,
        price_min: int | None = None,
        price_max: int | None = None,
        in_stock: bool | None = None,
        has_image: bool | None = None,
        facet: list[str] | Set[str] | None = None,
        sort: Literal["name", "-name", "price", "-price", "newest", "relevance", "popular", "featured", "stock", "-stock"] | None = None,
        limit: int | None = None,
        offset: int | None = None,
        cursor: str | None = None,
        on_sale: bool | None = None,
        attribute_min: list[str] | Set[str] | None = None,
        attribute_max: list[str] | Set[str] | None = None,
        rule: str | None = None,
        market: str | None = None,
        locale: str | None = None,
        match: Literal["strong", "weak", "all"] | None = None,
        **options: Unpack[RequestOptions],
    ) -> AsyncIterator[types.SearchItem]:
        """Iterate over the items of all pages of `search_products`."""
        while True:
            page = await self.search_products(
                q=q,
                category=category,
                slug=slug,
                sku=sku,
                status=status,
                attribute=attribute,
                price_min=price_min,
                price_max=price_max,
                in_stock=in_stock,
                has_image=has_image,
                facet=facet,
                sort=sort,
                limit=limit,
                offset=offset,
                cursor=cursor,
                on_sale=on_sale,
                attribute_min=attribute_min,
                attribute_max=attribute_max,
                rule=rule,
                market=market,
                locale=locale,
                match=match,
                **options,
            )
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return
            offset = None

    async def list_search_misses(self, *, locale: str | None = None, **options: Unpack[RequestOptions]) -> types.SearchMissList:
        """List the searches that found nothing or lost a word (`GET /v1/search/misses`).

        Searches by callers without `catalog:write` appear within about five seconds. Nothing about the caller is stored, and a text
        is deleted 30 days after its last miss."""
        return cast(
            "types.SearchMissList", await self._send(Route("GET", "/v1/search/misses", "safe", "json", query={"locale": locale}), options)
        )

    async def delete_search_miss(self, *, q: str, locale: str | None = None, **options: Unpack[RequestOptions]) -> None:
        """Dismiss a missed search (`DELETE /v1/search/misses`).

        The text is listed again if another search for it misses."""
        return cast(
            "None", await self._send(Route("DELETE", "/v1/search/misses", "never", "json", query={"q": q, "locale": locale}), options)
        )

    async def get_synonyms(self, *, locale: str | None = None, **options: Unpack[RequestOptions]) -> types.Synonyms:
        """Get the synonyms (`GET /v1/search/synonyms`)."""
        return cast(
            "types.Synonyms", await self._send(Route("GET", "/v1/search/synonyms", "safe", "json", query={"locale": locale}), options)
        )

    async def put_synonyms(
        self, body: types.Synonyms, *, locale: str | None = None, if_match: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Synonyms:
        """Replace the synonyms (`PUT /v1/search/synonyms`).

        A search for any phrase of a group also finds the others. The change reaches all servers within a second. Send `If-Match` to
        avoid overwriting someone else's edit."""
        return cast(
            "types.Synonyms",
            await self._send(
                Route("PUT", "/v1/search/synonyms", "never", "json", body=body, query={"locale": locale}, if_match=if_match), options
            ),
        )

    async def create_session(self, body: types.SessionInput, **options: Unpack[RequestOptions]) -> types.Session:
        """Sign in (`POST /v1/session`).

        This is how the console signs a person in; programs use API keys instead. The session ends after two hours unless it is
        extended. It replaces the session in the request's cookie, which ends. Wrong passwords are rate limited, and pages of other
        origins get 403. So does every attempt if `auth.passwords` is false."""
        return cast("types.Session", await self._send(Route("POST", "/v1/session", "never", "json", body=body), options))

    async def delete_session(self, **options: Unpack[RequestOptions]) -> None:
        """Sign out (`DELETE /v1/session`)."""
        return cast("None", await self._send(Route("DELETE", "/v1/session", "never", "json"), options))

    async def extend_session(self, **options: Unpack[RequestOptions]) -> None:
        """Extend your session (`POST /v1/session/extend`).

        The session then ends in two hours, but at most twelve hours after it began. Other requests do not extend it, because a
        screen that refreshes itself does not prove that someone is there. The session of a person whose role comes from a group is
        never extended."""
        return cast("None", await self._send(Route("POST", "/v1/session/extend", "never", "json"), options))

    async def use_sign_in_link(self, body: types.PasswordLinkInput, **options: Unpack[RequestOptions]) -> types.Session:
        """Sign in with a link (`POST /v1/session/link`).

        This uses up a link from `stanchion people sign-in-link`, and needs neither a password nor the identity provider. Any other
        link gets 404."""
        return cast("types.Session", await self._send(Route("POST", "/v1/session/link", "never", "json", body=body), options))

    async def get_sign_in_methods(self, **options: Unpack[RequestOptions]) -> types.SignInMethods:
        """Get the ways to sign in (`GET /v1/session/methods`)."""
        return cast("types.SignInMethods", await self._send(Route("GET", "/v1/session/methods", "safe", "json"), options))

    async def list_sessions(self, **options: Unpack[RequestOptions]) -> types.SessionList:
        """List your sessions (`GET /v1/sessions`)."""
        return cast("types.SessionList", await self._send(Route("GET", "/v1/sessions", "safe", "json"), options))

    async def revoke_session(self, id: str, **options: Unpack[RequestOptions]) -> None:
        """End one of your sessions (`DELETE /v1/sessions/{id}`).

        All servers reject it within a second. You must have signed in within the last ten minutes."""
        return cast("None", await self._send(Route("DELETE", f"/v1/sessions/{segment(id)}", "never", "json"), options))

    async def get_shop(self, **options: Unpack[RequestOptions]) -> types.Shop:
        """Get the shop's currency (`GET /v1/shop`)."""
        return cast("types.Shop", await self._send(Route("GET", "/v1/shop", "safe", "json"), options))

    async def put_shop(self, body: types.ShopInput, **options: Unpack[RequestOptions]) -> types.Shop:
        """Set the shop's currency (`PUT /v1/shop`).

        Prices and the markets' rates depend on this currency, so it cannot change while a product or a market exists."""
        return cast("types.Shop", await self._send(Route("PUT", "/v1/shop", "never", "json", body=body), options))

    async def list_sources(self, **options: Unpack[RequestOptions]) -> types.SourceList:
        """List the sources (`GET /v1/sources`).

        Each server has its own connection to a broker, so the response describes only this server. It works while the database is
        unavailable. To pause a source on all servers, disable the switch `source.NAME`."""
        return cast("types.SourceList", await self._send(Route("GET", "/v1/sources", "safe", "json"), options))

    async def list_stock(
        self,
        *,
        state: types.Availability | None = None,
        status: types.ProductStatus | None = None,
        short: bool | None = None,
        q: str | None = None,
        code: str | None = None,
        sku: list[str] | Set[str] | None = None,
        location: str | None = None,
        sort: Literal["sku", "name", "available", "-available", "product"] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.StockPage:
        """List stock levels (`GET /v1/stock`).

        A variant that has never received stock is sold out, and one that does not track its stock is always in stock. Callers
        without `catalog:write` find only variants that are for sale, unless they name them with `sku`. If you sort by units, a SKU
        whose stock changes between two pages can be skipped or repeated."""
        return cast(
            "types.StockPage",
            await self._send(
                Route(
                    "GET",
                    "/v1/stock",
                    "safe",
                    "json",
                    query={
                        "state": state,
                        "status": status,
                        "short": short,
                        "q": q,
                        "code": code,
                        "sku": sku,
                        "location": location,
                        "sort": sort,
                        "limit": limit,
                        "cursor": cursor,
                    },
                ),
                options,
            ),
        )

    async def iterate_stock(
        self,
        *,
        state: types.Availability | None = None,
        status: types.ProductStatus | None = None,
        short: bool | None = None,
        q: str | None = None,
        code: str | None = None,
        sku: list[str] | Set[str] | None = None,
        location: str | None = None,
        sort: Literal["sku", "name", "available", "-available", "product"] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> AsyncIterator[types.Stock]:
        """Iterate over the items of all pages of `list_stock`."""
        while True:
            page = await self.list_stock(
                state=state,
                status=status,
                short=short,
                q=q,
                code=code,
                sku=sku,
                location=location,
                sort=sort,
                limit=limit,
                cursor=cursor,
                **options,
            )
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def count_stock(
        self, body: bytes | str, *, idempotency_key: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.CountReport:
        """Set the stock levels of many SKUs (`POST /v1/stock-counts`).

        The body has one JSON object per line, with the `sku`, the counted units `on_hand` including those that are sold and not
        shipped, and optionally the `location`, the time `counted_at` and the `expected` previous value. Units that have arrived or
        left since `counted_at` are applied on top. A count is accepted even if more units are promised. Lines are applied in their
        order. The response is a stream: read it while sending the request. It has one line for each rejected line and each warning,
        and ends with a line that contains the `summary`.

        With an `Idempotency-Key`, lines without `counted_at` have the time of the first attempt. A retry therefore undoes nothing:
        it applies the lines that are still missing, and reports the others as `superseded`. The response then begins only after the
        first 256 KiB of the body, which must be the same in a retry."""
        return cast(
            "types.CountReport",
            await self._send(Route("POST", "/v1/stock-counts", "keyed", "lines", file=body, idempotency_key=idempotency_key), options),
        )

    async def get_stock_settings(self, **options: Unpack[RequestOptions]) -> types.StockSettings:
        """Get the default low-stock threshold and safety stock (`GET /v1/stock-settings`)."""
        return cast("types.StockSettings", await self._send(Route("GET", "/v1/stock-settings", "safe", "json"), options))

    async def put_stock_settings(self, body: types.StockSettings, **options: Unpack[RequestOptions]) -> types.StockSettings:
        """Set the default low-stock threshold and safety stock (`PUT /v1/stock-settings`).

        Each value applies to all new and existing SKUs that have none of their own. If applying it takes more than a second, the
        response has `applying` set, and the servers continue in the background. An event is sent for each SKU whose availability
        changes."""
        return cast("types.StockSettings", await self._send(Route("PUT", "/v1/stock-settings", "never", "json", body=body), options))

    async def get_stock(self, sku: str, **options: Unpack[RequestOptions]) -> types.Stock:
        """Get a SKU's stock level (`GET /v1/stock/{sku}`).

        The stock level of a variant without any stock movement is 0."""
        return cast("types.Stock", await self._send(Route("GET", f"/v1/stock/{segment(sku)}", "safe", "json"), options))

    async def update_stock(
        self, sku: str, body: types.StockPatch, *, if_match: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.Stock:
        """Update a SKU's stock settings (`PATCH /v1/stock/{sku}`).

        You can set these before the SKU has received any units. Lowering the backorder limit always succeeds. Confirmed backorders
        stay, and the SKU is short if they exceed the new limit."""
        return cast(
            "types.Stock",
            await self._send(Route("PATCH", f"/v1/stock/{segment(sku)}", "never", "json", body=body, if_match=if_match), options),
        )

    async def adjust_stock(
        self,
        sku: str,
        body: types.AdjustmentInput,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Stock:
        """Adjust a SKU's stock level (`POST /v1/stock/{sku}/adjustments`).

        Adds received units, or writes off lost ones. A write-off succeeds even if the units are promised, and ends at 0. With
        `If-Match`, the stock is changed only if its `ETag` matches. With an `Idempotency-Key`, a retry returns the first response
        and changes nothing."""
        return cast(
            "types.Stock",
            await self._send(
                Route(
                    "POST",
                    f"/v1/stock/{segment(sku)}/adjustments",
                    "keyed",
                    "json",
                    body=body,
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    async def list_movements(
        self, sku: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.MovementPage:
        """List a SKU's stock movements (`GET /v1/stock/{sku}/movements`).

        The movements and the opening balances add up to the stock level. They remain after the variant is deleted, and an unknown
        SKU has none."""
        return cast(
            "types.MovementPage",
            await self._send(
                Route("GET", f"/v1/stock/{segment(sku)}/movements", "safe", "json", query={"limit": limit, "cursor": cursor}), options
            ),
        )

    async def iterate_movements(
        self, sku: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> AsyncIterator[types.Movement]:
        """Iterate over the items of all pages of `list_movements`."""
        while True:
            page = await self.list_movements(sku, limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def transfer_stock(
        self,
        sku: str,
        body: types.TransferInput,
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.Stock:
        """Transfer units to another location (`POST /v1/stock/{sku}/transfers`).

        Reservations keep their locations, so moving promised units leaves the first location short. Both movements are stored
        together or not at all. With an `Idempotency-Key`, a retry returns the first response and changes nothing."""
        return cast(
            "types.Stock",
            await self._send(
                Route(
                    "POST",
                    f"/v1/stock/{segment(sku)}/transfers",
                    "keyed",
                    "json",
                    body=body,
                    idempotency_key=idempotency_key,
                    if_match=if_match,
                ),
                options,
            ),
        )

    async def list_switches(self, **options: Unpack[RequestOptions]) -> types.SwitchList:
        """List the switches (`GET /v1/switches`).

        Each job queue has a switch named `queue.NAME`. The list includes the switches for the image queues, sources and webhooks,
        and every switch that has been set. This endpoint works while the database is unavailable."""
        return cast("types.SwitchList", await self._send(Route("GET", "/v1/switches", "safe", "json"), options))

    async def put_switch(self, name: str, body: types.SwitchInput, **options: Unpack[RequestOptions]) -> types.GuardResult:
        """Set a switch permanently (`PUT /v1/switches/{name}`).

        The value reaches the other servers in the same way as a mitigation. A mitigation that sets the same switch takes precedence
        until it ends."""
        return cast(
            "types.GuardResult", await self._send(Route("PUT", f"/v1/switches/{segment(name)}", "never", "json", body=body), options)
        )

    async def list_translations(
        self,
        *,
        locale: str,
        state: list[types.TranslationState] | Set[types.TranslationState] | None = None,
        type: list[types.TranslationType] | Set[types.TranslationType] | None = None,
        q: str | None = None,
        count: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.TranslationPage:
        """List the texts to translate (`GET /v1/translations`).

        Each row has an original text and its translation in one locale. Archived products are left out. A request reads at most
        5,000 products, so follow `next_cursor` even if a page is empty.

        With `format=csv`, the response is a file with all rows and an empty column `translation`. If the database fails during the
        download, the connection is closed."""
        return cast(
            "types.TranslationPage",
            await self._send(
                Route(
                    "GET",
                    "/v1/translations",
                    "safe",
                    "json",
                    query={"locale": locale, "state": state, "type": type, "q": q, "count": count, "limit": limit, "cursor": cursor},
                ),
                options,
            ),
        )

    async def iterate_translations(
        self,
        *,
        locale: str,
        state: list[types.TranslationState] | Set[types.TranslationState] | None = None,
        type: list[types.TranslationType] | Set[types.TranslationType] | None = None,
        q: str | None = None,
        count: bool | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        **options: Unpack[RequestOptions],
    ) -> AsyncIterator[types.TranslationRow]:
        """Iterate over the items of all pages of `list_translations`."""
        while True:
            page = await self.list_translations(
                locale=locale, state=state, type=type, q=q, count=count, limit=limit, cursor=cursor, **options
            )
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def save_translations(self, body: types.TranslationsInput, **options: Unpack[RequestOptions]) -> types.TranslationReport:
        """Save translations (`POST /v1/translations`).

        Send rows from `GET /v1/translations` with a filled `translation`, as JSON or as up to 256 MiB of CSV. Each row is saved or
        rejected on its own, so check `rejected` in the response. A damaged file is refused as a whole.

        A row is rejected if someone has changed its translation since it was listed. If the original has changed, the row is saved,
        but remains outdated. Repeating a request is harmless."""
        return cast("types.TranslationReport", await self._send(Route("POST", "/v1/translations", "safe", "json", body=body), options))

    async def list_variants(
        self,
        *,
        sku: list[str] | Set[str] | None = None,
        barcode: list[str] | Set[str] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        details: bool | None = None,
        **options: Unpack[RequestOptions],
    ) -> types.VariantList:
        """List variants (`GET /v1/variants`).

        Use it to find the variant of a SKU or a barcode. Callers without `catalog:write` see only variants that are for sale, and no
        private fields. The response always comes from the database."""
        return cast(
            "types.VariantList",
            await self._send(
                Route(
                    "GET",
                    "/v1/variants",
                    "safe",
                    "json",
                    query={"sku": sku, "barcode": barcode, "limit": limit, "cursor": cursor, "details": details},
                ),
                options,
            ),
        )

    async def iterate_variants(
        self,
        *,
        sku: list[str] | Set[str] | None = None,
        barcode: list[str] | Set[str] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        details: bool | None = None,
        **options: Unpack[RequestOptions],
    ) -> AsyncIterator[types.VariantItem]:
        """Iterate over the items of all pages of `list_variants`."""
        while True:
            page = await self.list_variants(sku=sku, barcode=barcode, limit=limit, cursor=cursor, details=details, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def get_variant(self, id: str, *, details: bool | None = None, **options: Unpack[RequestOptions]) -> types.VariantItem:
        """Get a variant (`GET /v1/variants/{id}`).

        Callers without `catalog:write` see only variants that are for sale, and no private fields. The response always comes from
        the database; a storefront should read the product, which is cached."""
        return cast(
            "types.VariantItem",
            await self._send(Route("GET", f"/v1/variants/{segment(id)}", "safe", "json", query={"details": details}), options),
        )

    async def put_variant(
        self,
        id: str,
        body: types.VariantPatch | types.Variant,
        *,
        details: bool | None = None,
        force: bool | None = None,
        if_match: str,
        **options: Unpack[RequestOptions],
    ) -> types.Variant:
        """Save a variant that you have read (`PUT /v1/variants/{id}`).

        Works like `PATCH`, but the body can be the response to a `GET`: read-only fields are ignored, and so is a `price` that you
        have not changed. Each field that the body has is replaced as a whole, and the others stay as they are."""
        return cast(
            "types.Variant",
            await self._send(
                Route(
                    "PUT",
                    f"/v1/variants/{segment(id)}",
                    "never",
                    "json",
                    body=body,
                    query={"details": details, "force": force},
                    if_match=if_match,
                ),
                options,
            ),
        )

    async def delete_variant(self, id: str, *, if_match: str, **options: Unpack[RequestOptions]) -> None:
        """Delete a variant (`DELETE /v1/variants/{id}`).

        Its stock is written off, so a variant that has units at any location also requires the scope `stock:write`. A variant cannot
        be deleted while it is in a cart, in an unshipped order or in a bundle, or if it is the last one of its product. A disabled
        variant cannot be deleted while it has an image that no other variant has, because shoppers would then see that image."""
        return cast("None", await self._send(Route("DELETE", f"/v1/variants/{segment(id)}", "never", "json", if_match=if_match), options))

    async def update_variant(
        self,
        id: str,
        body: types.VariantPatch,
        *,
        details: bool | None = None,
        force: bool | None = None,
        if_match: str,
        **options: Unpack[RequestOptions],
    ) -> types.Variant:
        """Update a variant (`PATCH /v1/variants/{id}`).

        The body is a JSON Merge Patch (RFC 7396): `null` removes a field, other values replace it. `If-Match` takes the `ETag` of
        the variant or of its product, and fails only if this variant has been edited since. So price updates conflict neither with
        those of other variants nor with a merchant who edits the product's text. Setting `stock` also requires the scope
        `stock:write`. A person also needs it to turn off `track_stock`."""
        return cast(
            "types.Variant",
            await self._send(
                Route(
                    "PATCH",
                    f"/v1/variants/{segment(id)}",
                    "never",
                    "json",
                    body=body,
                    query={"details": details, "force": force},
                    if_match=if_match,
                ),
                options,
            ),
        )

    async def list_price_changes(
        self, id: str, *, market: str | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.PriceHistory:
        """List the changes of a variant's price (`GET /v1/variants/{id}/prices`).

        Lists each change of the price that shoppers pay, whether an edit or the start or end of a sale has caused it. It requires
        `catalog:write`, because it includes the prices from before the product was published."""
        return cast(
            "types.PriceHistory",
            await self._send(
                Route("GET", f"/v1/variants/{segment(id)}/prices", "safe", "json", query={"market": market, "cursor": cursor}), options
            ),
        )

    async def iterate_price_changes(
        self, id: str, *, market: str | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> AsyncIterator[types.PriceChange]:
        """Iterate over the items of all pages of `list_price_changes`."""
        while True:
            page = await self.list_price_changes(id, market=market, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def list_webhooks(self, **options: Unpack[RequestOptions]) -> types.WebhookList:
        """List the webhooks (`GET /v1/webhooks`).

        Without `ops`, you see a webhook only if you have the scopes for its event types. To pause a webhook, disable the switch
        `webhook.NAME`. Its events then wait in the change feed."""
        return cast("types.WebhookList", await self._send(Route("GET", "/v1/webhooks", "safe", "json"), options))

    async def get_webhook(self, name: str, **options: Unpack[RequestOptions]) -> types.Webhook:
        """Get a webhook (`GET /v1/webhooks/{name}`).

        Without `ops`, you also need the scopes for the event types."""
        return cast("types.Webhook", await self._send(Route("GET", f"/v1/webhooks/{segment(name)}", "safe", "json"), options))

    async def put_webhook(self, name: str, body: types.WebhookInput, **options: Unpack[RequestOptions]) -> types.StoredWebhook:
        """Create or update a webhook (`PUT /v1/webhooks/{name}`).

        A new webhook gets all changes after this request. An existing one keeps its secret and its waiting events. The caller also
        needs the scopes of the old and the new event types: `catalog:read` for products and images, `catalog:write` for categories,
        `stock:read` for stock and reservations, `jobs:read` for `job.dead`, and `ops` for incidents. Repeating the request is safe;
        if the response with the secret was lost, rotate the secret.

        `job.completed` and `job.cancelled` cover the jobs that the first caller to add them can read: its own with `jobs:enqueue`,
        or all with `jobs:admin`, within its queues. From then on, only callers who can read those jobs can manage the webhook.

        Product events name the slugs of drafts only if the webhook was created with `catalog:write`. Changing the URL of such a
        webhook requires that scope too."""
        return cast(
            "types.StoredWebhook", await self._send(Route("PUT", f"/v1/webhooks/{segment(name)}", "never", "json", body=body), options)
        )

    async def delete_webhook(self, name: str, **options: Unpack[RequestOptions]) -> None:
        """Delete a webhook (`DELETE /v1/webhooks/{name}`).

        Its waiting events and its log are dropped. Without `ops`, you also need the scopes for the event types."""
        return cast("None", await self._send(Route("DELETE", f"/v1/webhooks/{segment(name)}", "never", "json"), options))

    async def list_webhook_attempts(self, name: str, **options: Unpack[RequestOptions]) -> types.DeliveryAttemptList:
        """List a webhook's recent delivery attempts (`GET /v1/webhooks/{name}/attempts`).

        An attempt appears within about a second. Deliveries to a broker are not logged. You also need the scopes for the webhook's
        event types."""
        return cast(
            "types.DeliveryAttemptList", await self._send(Route("GET", f"/v1/webhooks/{segment(name)}/attempts", "safe", "json"), options)
        )

    async def list_failed_events(
        self, name: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> types.FailedEventPage:
        """List a webhook's failed events (`GET /v1/webhooks/{name}/failed-events`).

        These events kept failing while others were delivered. They are retried for a week. Resume the webhook to send them again.
        Once the oldest has waited for 30 days, or there are more than 100,000, one `feed.gap` replaces them. You also need the
        scopes for the webhook's event types."""
        return cast(
            "types.FailedEventPage",
            await self._send(
                Route("GET", f"/v1/webhooks/{segment(name)}/failed-events", "safe", "json", query={"limit": limit, "cursor": cursor}),
                options,
            ),
        )

    async def iterate_failed_events(
        self, name: str, *, limit: int | None = None, cursor: str | None = None, **options: Unpack[RequestOptions]
    ) -> AsyncIterator[types.FailedEvent]:
        """Iterate over the items of all pages of `list_failed_events`."""
        while True:
            page = await self.list_failed_events(name, limit=limit, cursor=cursor, **options)
            for item in page["items"]:
                yield item
            if (cursor := page.get("next_cursor")) is None:
                return

    async def replay_events(self, name: str, body: types.EventReplayInput, **options: Unpack[RequestOptions]) -> types.Webhook:
        """Replay events (`POST /v1/webhooks/{name}/replay`).

        Resends all events since a point in time, with their original ids. A few earlier events may be included, and events that are
        still waiting are never skipped. You also need the scopes for the event types, and `ops` if the webhook is defined in the
        configuration."""
        return cast(
            "types.Webhook", await self._send(Route("POST", f"/v1/webhooks/{segment(name)}/replay", "never", "json", body=body), options)
        )

    async def resume_webhook(self, name: str, **options: Unpack[RequestOptions]) -> types.Webhook:
        """Resume a webhook (`POST /v1/webhooks/{name}/resume`).

        Ends a pause that the receiver requested with `410` or `Retry-After`, and retries all failed events immediately, even those
        whose automatic retries have ended. It does not change any switch, so a pause set by an operator remains. Without `ops`, you
        also need the scopes for the event types."""
        return cast("types.Webhook", await self._send(Route("POST", f"/v1/webhooks/{segment(name)}/resume", "never", "json"), options))

    async def rotate_webhook_secret(
        self, name: str, body: types.RotationInput | None = None, **options: Unpack[RequestOptions]
    ) -> types.WebhookSecret:
        """Rotate a webhook's secret (`POST /v1/webhooks/{name}/rotate-secret`).

        During the overlap, each request is signed with both the new secret and the earlier ones, so the receiver can switch at any
        time. You also need the scopes for the event types."""
        return cast(
            "types.WebhookSecret",
            await self._send(Route("POST", f"/v1/webhooks/{segment(name)}/rotate-secret", "never", "json", body=body), options),
        )

    async def skip_events(self, name: str, **options: Unpack[RequestOptions]) -> types.Webhook:
        """Skip a webhook's waiting events (`POST /v1/webhooks/{name}/skip`).

        The waiting and failed events are dropped, and the subscriber gets one `feed.gap` instead, so that it can copy the data
        again. A paused webhook stays paused."""
        return cast("types.Webhook", await self._send(Route("POST", f"/v1/webhooks/{segment(name)}/skip", "never", "json"), options))

    async def test_webhook(self, name: str, **options: Unpack[RequestOptions]) -> types.DeliveryAttempt:
        """Send a test event (`POST /v1/webhooks/{name}/test`).

        Sends one `webhook.test` event and returns the result, even if the receiver fails. The event is not retried. You also need
        the scopes for the event types, and `ops` if the webhook is defined in the configuration."""
        return cast(
            "types.DeliveryAttempt", await self._send(Route("POST", f"/v1/webhooks/{segment(name)}/test", "never", "json"), options)
        )

    async def export_translations(
        self,
        *,
        locale: str,
        state: list[types.TranslationState] | Set[types.TranslationState] | None = None,
        type: list[types.TranslationType] | Set[types.TranslationType] | None = None,
        q: str | None = None,
        count: bool | None = None,
        format: Literal["csv"],
        **options: Unpack[RequestOptions],
    ) -> httpx.Response:
        """Download the translators' CSV (`GET /v1/translations`).

        Each row has an original text and its translation in one locale. Archived products are left out. A request reads at most
        5,000 products, so follow `next_cursor` even if a page is empty.

        With `format=csv`, the response is a file with all rows and an empty column `translation`. If the database fails during the
        download, the connection is closed."""
        return cast(
            "httpx.Response",
            await self._send(
                Route(
                    "GET",
                    "/v1/translations",
                    "safe",
                    "stream",
                    query={"locale": locale, "state": state, "type": type, "q": q, "count": count, "format": format},
                ),
                options,
            ),
        )

    async def import_translations(self, body: bytes | str, **options: Unpack[RequestOptions]) -> types.TranslationReport:
        """Upload the translators' CSV (`POST /v1/translations`).

        Send rows from `GET /v1/translations` with a filled `translation`, as JSON or as up to 256 MiB of CSV. Each row is saved or
        rejected on its own, so check `rejected` in the response. A damaged file is refused as a whole.

        A row is rejected if someone has changed its translation since it was listed. If the original has changed, the row is saved,
        but remains outdated. Repeating a request is harmless."""
        return cast("types.TranslationReport", await self._send(Route("POST", "/v1/translations", "safe", "json", file=body), options))
