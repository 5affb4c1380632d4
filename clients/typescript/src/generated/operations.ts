// Generated from docs/openapi.json by `cargo xtask openapi`. Do not edit.

import { cart, paginate, segment, Transport } from "../transport.js";
import type { Conditional, FileBody, Idempotent, RequestOptions } from "../transport.js";
import type * as schema from "./schema.js";

type Query<Id extends keyof schema.operations> = NonNullable<schema.operations[Id]["parameters"]["query"]>;

/** One method for each operation of the API. */
export class Operations extends Transport {
  /**
   * Check that the process is alive (`GET /healthz`).
   *
   * The check does not include the database, because restarting this process would not fix a database problem.
   */
  getHealth(options?: RequestOptions): Promise<string> {
    return this.send({ method: "GET", path: `/healthz`, retry: "safe", returns: "text" }, options);
  }

  /**
   * Download an image rendition (`GET /media/{key}`).
   *
   * The URL depends on the content, so the file can be cached forever. A single byte range is supported (RFC 9110 §14); a request for
   * several ranges returns the whole file.
   */
  getRendition(key: string, options?: RequestOptions): Promise<Response> {
    return this.send({ method: "GET", path: `/media/${segment(key)}`, retry: "safe", returns: "stream" }, options);
  }

  /**
   * Get metrics in the Prometheus text format (`GET /metrics`).
   *
   * If `server.metrics_listen` is set, this route is served only at that address, where it needs no credentials.
   */
  getMetrics(options?: RequestOptions): Promise<string> {
    return this.send({ method: "GET", path: `/metrics`, retry: "safe", returns: "text" }, options);
  }

  /**
   * Get this OpenAPI 3.1 document (`GET /openapi.json`).
   */
  getOpenapi(options?: RequestOptions): Promise<unknown> {
    return this.send({ method: "GET", path: `/openapi.json`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Check that the server can handle requests (`GET /readyz`).
   *
   * The server is ready if the database responds, the schema is up to date, no damage has been found in the database, and the server
   * is not shutting down. A server that is still building its search index waits for it only while another server has an index. During
   * a database outage, the server stays ready as long as it can return cached products.
   */
  getReadiness(options?: RequestOptions): Promise<string> {
    return this.send({ method: "GET", path: `/readyz`, retry: "safe", returns: "text" }, options);
  }

  /**
   * List the actions of the last 90 days (`GET /v1/actions`).
   *
   * An action is one save, import, bulk change or undo. A save or an import that changes nothing is not listed.
   */
  listActions(options?: RequestOptions & Query<"list_actions">): Promise<schema.ActionPage> {
    return this.send(
      { method: "GET", path: `/v1/actions`, retry: "safe", returns: "json", options: ["author", "hide_edits", "limit", "cursor"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listActions}. */
  iterateActions(options?: RequestOptions & Query<"list_actions">): AsyncGenerator<schema.Action, void> {
    return paginate((next) => this.listActions({ ...options, ...next }));
  }

  /**
   * Start a bulk change or an undo (`POST /v1/actions`).
   *
   * The action runs in the background, survives a restart, and changes each product once. Poll its URL until `progress.finished` is
   * true, and then list what it has skipped. To restore a deleted product, undo its deletion. `delete` skips products that have units,
   * unless you also have the scope `stock:write`. The undo of an action that has changed stock must have `stock: true`, which requires
   * that scope, or `stock: false`.
   *
   * The undo of a running import stops it, and waits for the batch that it is writing. An action stops with a `progress.cancel_reason`
   * if its author loses the right to it.
   *
   * Send an `Idempotency-Key`, so that a retry does not raise the prices a second time.
   */
  startAction(body: schema.ActionInput, options?: RequestOptions & Idempotent): Promise<schema.Action> {
    return this.send({ method: "POST", path: `/v1/actions`, retry: "keyed", returns: "json", body }, options);
  }

  /**
   * Preview a bulk change or an undo (`POST /v1/actions/preview`).
   *
   * Counts what would change, shows a sample, and warns of surprising prices and of stock that goes off sale. It writes nothing, and
   * cannot foresee that a cart, an order or a bundle prevents a change.
   */
  previewAction(body: schema.ActionInput, options?: RequestOptions): Promise<schema.ActionPreview> {
    return this.send({ method: "POST", path: `/v1/actions/preview`, retry: "safe", returns: "json", body }, options);
  }

  /**
   * Get an action and its progress (`GET /v1/actions/{id}`).
   */
  getAction(id: string, options?: RequestOptions): Promise<schema.Action> {
    return this.send({ method: "GET", path: `/v1/actions/${segment(id)}`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Cancel a bulk change or an undo (`POST /v1/actions/{id}/cancel`).
   *
   * After the response, the action changes no more products. Those that it has already changed stay so until you undo it. An action
   * that has finished is returned as it is. This also works while the switch `read-only` is enabled.
   */
  cancelAction(id: string, options?: RequestOptions): Promise<schema.Action> {
    return this.send({ method: "POST", path: `/v1/actions/${segment(id)}/cancel`, retry: "safe", returns: "json" }, options);
  }

  /**
   * List an action's changes (`GET /v1/actions/{id}/changes`).
   *
   * They are sorted by product id. `limit` counts products, and an import can change a product more than once.
   */
  listActionChanges(id: string, options?: RequestOptions & Query<"list_action_changes">): Promise<schema.HistoryPage> {
    return this.send(
      { method: "GET", path: `/v1/actions/${segment(id)}/changes`, retry: "safe", returns: "json", options: ["limit", "cursor"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listActionChanges}. */
  iterateActionChanges(id: string, options?: RequestOptions & Query<"list_action_changes">): AsyncGenerator<schema.HistoryEntry, void> {
    return paginate((next) => this.listActionChanges(id, { ...options, ...next }));
  }

  /**
   * List the changes that a bulk change or an undo has skipped (`GET /v1/actions/{id}/skipped`).
   *
   * `limit` counts products, each of which can have several skipped fields. The list is final once the action has finished.
   */
  listSkippedChanges(id: string, options?: RequestOptions & Query<"list_skipped_changes">): Promise<schema.SkippedChangePage> {
    return this.send(
      { method: "GET", path: `/v1/actions/${segment(id)}/skipped`, retry: "safe", returns: "json", options: ["limit", "cursor"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listSkippedChanges}. */
  iterateSkippedChanges(id: string, options?: RequestOptions & Query<"list_skipped_changes">): AsyncGenerator<schema.SkippedChange, void> {
    return paginate((next) => this.listSkippedChanges(id, { ...options, ...next }));
  }

  /**
   * Investigate alerts (`POST /v1/alerts`).
   *
   * This is a webhook for Alertmanager. For each firing alert, the server investigates the alert's service in the telemetry that it
   * holds. A repeated notification does not open a second incident.
   */
  investigateAlerts(body: schema.AlertNotification, options?: RequestOptions): Promise<schema.AlertResults> {
    return this.send({ method: "POST", path: `/v1/alerts`, retry: "never", returns: "json", body }, options);
  }

  /**
   * List the audit log (`GET /v1/audit-log`).
   *
   * To copy the log to another system, poll with `sort=oldest`, and pass the `id` of the last entry that you have stored as `cursor`.
   * You then get each entry exactly once. The cursor never expires, and also works after a restore.
   *
   * Without `catalog:write`, the entries about markets have no target and no details, and a market as `target` gets 403.
   */
  listAuditEntries(options?: RequestOptions & Query<"list_audit_entries">): Promise<schema.AuditEntryPage> {
    return this.send(
      {
        method: "GET",
        path: `/v1/audit-log`,
        retry: "safe",
        returns: "json",
        options: ["action", "actor", "target", "since", "until", "sort", "limit", "cursor"],
      },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listAuditEntries}. */
  iterateAuditEntries(options?: RequestOptions & Query<"list_audit_entries">): AsyncGenerator<schema.AuditEntry, void> {
    return paginate((next) => this.listAuditEntries({ ...options, ...next }));
  }

  /**
   * Get prices and availability, for example for a cart (`GET /v1/availability`).
   *
   * The response comes from the database, not from a cache, and the database's clock decides whether a sale applies. Callers without
   * `catalog:write` see only variants that are for sale. Each `quantity` is checked on its own, so only a reservation shows whether
   * there is enough for a bundle and for one of its components together.
   */
  getAvailability(options: RequestOptions & Query<"get_availability">): Promise<schema.OfferList> {
    return this.send(
      {
        method: "GET",
        path: `/v1/availability`,
        retry: "safe",
        returns: "json",
        options: ["sku", "quantity", "details", "location", "market", "locale"],
      },
      options,
    );
  }

  /**
   * Export all products (`GET /v1/catalog/export`).
   *
   * The response has one product with its variants per line, sorted by id. An import with `replace=true` restores their fields. If the
   * database fails during the export or a product is unreadable, the connection is closed, so that the client can detect an incomplete
   * export. Only callers with `catalog:write` get drafts, disabled variants, `private_attributes`, `components`, `cost`, `markets` and
   * sales that are not in effect.
   *
   * With `format=csv`, the response has one row per variant for spreadsheets. You can import it again with any subset of its columns.
   * Callers with `stock:read` also get the units on hand as `exported_quantity`, and an empty column `quantity` for new values. The
   * column `exported_at` keeps those values from being applied twice.
   */
  exportCatalog(options?: RequestOptions & Query<"export_catalog">): Promise<Response> {
    return this.send(
      { method: "GET", path: `/v1/catalog/export`, retry: "safe", returns: "stream", options: ["format", "id", "complete"] },
      options,
    );
  }

  /**
   * Import products (`POST /v1/catalog/import`).
   *
   * The body is NDJSON, or up to 256 MiB of CSV: Stanchion's own format, or a product export from Shopify or WooCommerce. The format
   * is detected from the first bytes. You can also send a Shopify inventory CSV, which requires the scope `stock:write`. Without that
   * scope, a row fails if it would change the units or the backorder limit of an existing variant.
   *
   * Send the parts of a split export as the `file` parts of one form. If the columns of a file are not understood, or if a price or a
   * quantity would be dropped, nothing is imported. The problem then lists the `columns`, with proposals for `map`.
   *
   * NDJSON has one product per line, of at most 16 MiB. A line whose `id`, `slug` or SKUs name a product is a JSON Merge Patch (RFC
   * 7396): it changes only the fields and variants that it contains, so `{"sku": "A", "regular_price": 900}` changes one variant. Any
   * other line creates a product. A line that names several products is rejected, and so is one with `stock`.
   *
   * The response is a stream: read it while sending the request. It has one line for each rejected line and ends with a line that
   * contains the `summary`, which counts variants.
   */
  importCatalog(body: FileBody, options?: RequestOptions & Query<"import_catalog">): Promise<schema.ImportReport> {
    return this.send(
      {
        method: "POST",
        path: `/v1/catalog/import`,
        retry: "never",
        returns: "lines",
        file: body,
        options: [
          "replace",
          "allow_duplicates",
          "currency",
          "format",
          "map",
          "complete",
          "withdraw",
          "set_stock",
          "force",
          "default_location",
          "dry_run",
        ],
      },
      options,
    );
  }

  /**
   * List categories, sorted by key (`GET /v1/categories`).
   *
   * Callers without `catalog:write` see only categories that have an active product, directly, by their rule or in a descendant, and
   * only active products in `featured`.
   */
  listCategories(options?: RequestOptions & Query<"list_categories">): Promise<schema.CategoryList> {
    return this.send({ method: "GET", path: `/v1/categories`, retry: "safe", returns: "json", options: ["details", "locale"] }, options);
  }

  /**
   * Get a category (`GET /v1/categories/{key}`).
   *
   * You can pass the category's slug or one of its old slugs instead of its key. The response is not cached, so a storefront should
   * list the categories instead.
   */
  getCategory(key: string, options?: RequestOptions & Query<"get_category">): Promise<schema.Category> {
    return this.send(
      { method: "GET", path: `/v1/categories/${segment(key)}`, retry: "safe", returns: "json", options: ["details", "locale"] },
      options,
    );
  }

  /**
   * Create or update a category (`PUT /v1/categories/{key}`).
   *
   * Send `null` to reset a field. A new category `Men/Tops` gets the parent `Men`, which is created if it is missing.
   */
  putCategory(key: string, body: schema.CategoryInput, options?: RequestOptions & Query<"put_category">): Promise<schema.Category> {
    return this.send(
      { method: "PUT", path: `/v1/categories/${segment(key)}`, retry: "never", returns: "json", body, options: ["details"] },
      options,
    );
  }

  /**
   * Delete an empty category (`DELETE /v1/categories/{key}`).
   *
   * It must have no subcategory, and no product may have it in its `categories`.
   */
  deleteCategory(key: string, options?: RequestOptions): Promise<void> {
    return this.send({ method: "DELETE", path: `/v1/categories/${segment(key)}`, retry: "never", returns: "json" }, options);
  }

  /**
   * Update some fields of a category (`PATCH /v1/categories/{key}`).
   *
   * The body is a JSON Merge Patch (RFC 7396), except that `rule` is replaced as a whole. A new `parent` moves the category with its
   * descendants, and changes no product.
   */
  updateCategory(key: string, body: schema.CategoryInput, options?: RequestOptions & Query<"update_category">): Promise<schema.Category> {
    return this.send(
      { method: "PATCH", path: `/v1/categories/${segment(key)}`, retry: "never", returns: "json", body, options: ["details"] },
      options,
    );
  }

  /**
   * Get changes (`GET /v1/changes`).
   *
   * Waits until there is a change or the wait time is over. A client that keeps following `next_cursor` gets every committed change at
   * least once. To copy the data, get a cursor with `after=now`, read the export, then read the changes since the cursor.
   */
  listChanges(options: RequestOptions & Query<"list_changes">): Promise<schema.ChangePage> {
    return this.send(
      { method: "GET", path: `/v1/changes`, retry: "safe", returns: "json", options: ["after", "topic", "wait_seconds"] },
      options,
    );
  }

  /**
   * Get the drill of a demo server (`GET /v1/drill`).
   */
  getDrill(options?: RequestOptions): Promise<schema.Drill> {
    return this.send({ method: "GET", path: `/v1/drill`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Inject a fault into a demo server (`PUT /v1/drill`).
   *
   * The server sends normal traffic to itself for 12 minutes. The fault starts once this traffic has run without a fault for 40
   * seconds, and ends after five minutes. A second request replaces the fault and extends the traffic without a gap.
   */
  putDrill(body: schema.DrillInput, options?: RequestOptions): Promise<void> {
    return this.send({ method: "PUT", path: `/v1/drill`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Create the first owner (`POST /v1/first-owner`).
   *
   * This needs the link that `stanchion serve` prints to a terminal while the database has no people and no API keys, and starts a
   * session. Only the process that has printed the link accepts it. Once there is a person or an API key, every link gets 404.
   */
  createFirstOwner(body: schema.FirstOwnerInput, options?: RequestOptions): Promise<schema.Session> {
    return this.send({ method: "POST", path: `/v1/first-owner`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Check the link for the first owner (`POST /v1/first-owner/check`).
   *
   * The link stays valid. One that cannot create the first owner gets 404.
   */
  checkFirstOwnerLink(body: schema.PasswordLinkInput, options?: RequestOptions): Promise<void> {
    return this.send({ method: "POST", path: `/v1/first-owner/check`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Get a product image (`GET /v1/images/{id}`).
   *
   * Callers without `catalog:write` see only the images of public products, and none that shows only disabled variants. `renditions`
   * grows while the image is being processed: JPEG renditions come first, then WebP. A failed image has the reason in `failure`.
   */
  getImage(id: string, options?: RequestOptions): Promise<schema.Image> {
    return this.send({ method: "GET", path: `/v1/images/${segment(id)}`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Delete a product image (`DELETE /v1/images/{id}`).
   *
   * It also leaves the `image_ids` of all variants. The URLs of its renditions may keep working for a while. For 30 days, you can
   * restore it by undoing the action with `POST /v1/actions`.
   */
  deleteImage(id: string, options?: RequestOptions): Promise<void> {
    return this.send({ method: "DELETE", path: `/v1/images/${segment(id)}`, retry: "never", returns: "json" }, options);
  }

  /**
   * Update an image's alternative text or position (`PATCH /v1/images/{id}`).
   *
   * The product gets a new version, unless nothing changes.
   */
  updateImage(id: string, body: schema.ImagePatch, options?: RequestOptions): Promise<schema.Image> {
    return this.send({ method: "PATCH", path: `/v1/images/${segment(id)}`, retry: "never", returns: "json", body }, options);
  }

  /**
   * List incidents (`GET /v1/incidents`).
   *
   * The database keeps the newest 1,000 incidents of all servers.
   */
  listIncidents(options?: RequestOptions & Query<"list_incidents">): Promise<schema.IncidentPage> {
    return this.send({ method: "GET", path: `/v1/incidents`, retry: "safe", returns: "json", options: ["limit", "cursor"] }, options);
  }

  /** Iterates over the items of all pages of {@link listIncidents}. */
  iterateIncidents(options?: RequestOptions & Query<"list_incidents">): AsyncGenerator<schema.IncidentSummary, void> {
    return paginate((next) => this.listIncidents({ ...options, ...next }));
  }

  /**
   * Get an incident with its evidence (`GET /v1/incidents/{id}`).
   */
  getIncident(id: string, options?: RequestOptions): Promise<schema.Incident> {
    return this.send({ method: "GET", path: `/v1/incidents/${segment(id)}`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Get an incident's report (`GET /v1/incidents/{id}/report`).
   */
  getIncidentReport(id: string, options?: RequestOptions & Query<"get_incident_report">): Promise<string> {
    return this.send(
      { method: "GET", path: `/v1/incidents/${segment(id)}/report`, retry: "safe", returns: "text", options: ["format"] },
      options,
    );
  }

  /**
   * List jobs (`GET /v1/jobs`).
   *
   * Sorted by creation time, newest first. Finished jobs are included. A page ends early after about 1 MB.
   */
  listJobs(options?: RequestOptions & Query<"list_jobs">): Promise<schema.JobPage> {
    return this.send(
      {
        method: "GET",
        path: `/v1/jobs`,
        retry: "safe",
        returns: "exact",
        options: ["state", "queue", "kind", "reason", "concurrency_key", "blocked", "limit", "cursor"],
      },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listJobs}. */
  iterateJobs(options?: RequestOptions & Query<"list_jobs">): AsyncGenerator<schema.Job, void> {
    return paginate((next) => this.listJobs({ ...options, ...next }));
  }

  /**
   * Enqueue a job (`POST /v1/jobs`).
   *
   * An acknowledged job is never lost: it ends as completed, dead or cancelled. The trace of this request continues in the worker.
   * With an `Idempotency-Key`, a retry returns the first response and does not enqueue a second job.
   *
   * The kind `image.import` belongs in the queue `images` and also needs the scope `catalog:write`. Internal kinds, such as
   * `message.invalid`, get 403.
   */
  enqueueJob(body: schema.JobInput, options?: RequestOptions & Idempotent): Promise<schema.Enqueued> {
    return this.send({ method: "POST", path: `/v1/jobs`, retry: "keyed", returns: "json", body }, options);
  }

  /**
   * Enqueue jobs for independent callers (`POST /v1/jobs/batch`).
   *
   * Handles up to 100 requests of `POST /v1/jobs` together, normally in one commit. Each has its own idempotency key, trace and
   * response, and counts toward your rate limits like that request. The TypeScript and Python clients use this route by themselves for
   * concurrent calls.
   */
  enqueueJobBatch(body: schema.EnqueueBatch, options?: RequestOptions): Promise<schema.EnqueueBatchResults> {
    return this.send({ method: "POST", path: `/v1/jobs/batch`, retry: "safe", returns: "json", body }, options);
  }

  /**
   * Enqueue several jobs (`POST /v1/jobs/bulk`).
   *
   * Valid jobs are enqueued in one transaction, and an invalid job does not affect the others. If the status is not 200, no job was
   * enqueued. With an `Idempotency-Key`, a retry returns the first response and enqueues nothing.
   */
  enqueueJobs(body: schema.JobsInput, options?: RequestOptions & Idempotent): Promise<schema.EnqueueResults> {
    return this.send({ method: "POST", path: `/v1/jobs/bulk`, retry: "keyed", returns: "json", body }, options);
  }

  /**
   * Cancel several jobs (`POST /v1/jobs/cancel`).
   *
   * Cancels unfinished jobs in the same way as `POST /v1/jobs/{id}/cancel`. A filter must name a `queue`. Repeat the request with
   * `next_cursor` until it is `null`.
   */
  cancelJobs(body: schema.JobSelection, options?: RequestOptions): Promise<schema.ChangedJobs> {
    return this.send({ method: "POST", path: `/v1/jobs/cancel`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Complete several jobs (`POST /v1/jobs/complete`).
   *
   * Each job has its own result. A job with an expired lease or an invalid item does not affect the others. Repeating the request is
   * safe.
   *
   * With `next`, the same commit claims further jobs. That claim never waits, and its refusal does not affect the results. It gets
   * jobs only if this request has completed all of its valid items, so a repeated request claims nothing. If it gets too few, send an
   * ordinary claim.
   */
  completeJobs(body: schema.CompletionsInput, options?: RequestOptions): Promise<schema.CompletionResults> {
    return this.send({ method: "POST", path: `/v1/jobs/complete`, retry: "safe", returns: "exact", body }, options);
  }

  /**
   * Discard several dead letters (`POST /v1/jobs/discard`).
   *
   * Discards dead letters in the same way as `POST /v1/jobs/{id}/discard`; the filter `{}` selects all of them. Repeat the request
   * with `next_cursor` until it is `null`.
   */
  discardJobs(body: schema.JobSelection, options?: RequestOptions): Promise<schema.ChangedJobs> {
    return this.send({ method: "POST", path: `/v1/jobs/discard`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Retry several jobs (`POST /v1/jobs/retry`).
   *
   * Requeues dead letters, and lets waiting jobs run now. A filter selects dead letters by default; set its `state` to `waiting` to
   * select jobs that are waiting for a retry. Repeat the request with `next_cursor` until it is `null`.
   *
   * The jobs in the response are retried one after another at the requested rate. If this server stops before it has finished, the
   * remaining jobs stay as they are.
   */
  retryJobs(body: schema.RetrySelection, options?: RequestOptions): Promise<schema.ChangedJobs> {
    return this.send({ method: "POST", path: `/v1/jobs/retry`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Get a job (`GET /v1/jobs/{id}`).
   *
   * With `jobs:enqueue`, you can read only jobs that were enqueued with the same credentials; with `jobs:admin`, you can read all
   * jobs. Finished jobs and their results are kept for the configured retention time.
   */
  getJob(id: string, options?: RequestOptions & Query<"get_job">): Promise<schema.Job> {
    return this.send(
      { method: "GET", path: `/v1/jobs/${segment(id)}`, retry: "safe", returns: "exact", options: ["wait_seconds"] },
      options,
    );
  }

  /**
   * Cancel a job (`POST /v1/jobs/{id}/cancel`).
   *
   * A waiting job is cancelled immediately. For a running job, `cancel_requested` is set and the worker is told in the response to its
   * next heartbeat. Repeating the request is safe. With `jobs:enqueue`, you can cancel only jobs that were enqueued with the same
   * credentials.
   */
  cancelJob(id: string, options?: RequestOptions): Promise<schema.Job> {
    return this.send({ method: "POST", path: `/v1/jobs/${segment(id)}/cancel`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Complete a job (`POST /v1/jobs/{id}/complete`).
   *
   * Requires the job's lease. Repeating the request is safe. 409 `lease-lost` means that the lease has expired or the job has ended in
   * another way; nothing was changed.
   */
  completeJob(id: string, body: schema.CompleteInput, options?: RequestOptions): Promise<schema.CompletedJob> {
    return this.send({ method: "POST", path: `/v1/jobs/${segment(id)}/complete`, retry: "safe", returns: "json", body }, options);
  }

  /**
   * Discard a dead letter (`POST /v1/jobs/{id}/discard`).
   *
   * The job becomes `cancelled` and keeps its reason, so it no longer counts as a dead letter and cannot be retried. A unique key with
   * the scope `remembered` still prevents duplicates. Repeating the request is safe.
   */
  discardJob(id: string, options?: RequestOptions): Promise<schema.Job> {
    return this.send({ method: "POST", path: `/v1/jobs/${segment(id)}/discard`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Report a failed attempt (`POST /v1/jobs/{id}/fail`).
   *
   * Requires the job's lease. The retry policy and the reason decide whether the job is retried; the response contains the decision.
   * 409 `lease-lost` means that the lease has expired or the job has ended; nothing was changed.
   */
  failJob(id: string, body: schema.FailInput, options?: RequestOptions): Promise<schema.FailedJob> {
    return this.send({ method: "POST", path: `/v1/jobs/${segment(id)}/fail`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Extend a job's lease (`POST /v1/jobs/{id}/heartbeat`).
   *
   * Requires the job's lease. Send a heartbeat well before the lease expires. A heartbeat after the attempt's timeout ends the attempt
   * as a timeout and gets 409 `lease-lost`, unless it keeps the job's concurrency key with `keep_key`.
   */
  extendJobLease(id: string, body: schema.HeartbeatInput, options?: RequestOptions): Promise<schema.HeartbeatResult> {
    return this.send({ method: "POST", path: `/v1/jobs/${segment(id)}/heartbeat`, retry: "safe", returns: "json", body }, options);
  }

  /**
   * Run a job now (`POST /v1/jobs/{id}/retry`).
   *
   * A job that is scheduled or waiting for a retry becomes due now. A dead letter is requeued: it keeps its id, attempt count and
   * trace, and its failures and quarantine are cleared. A job that was quarantined runs alone, with no other jobs on its worker. Only
   * dead letters accept `edit`.
   */
  retryJob(id: string, body?: schema.RetryInput, options?: RequestOptions): Promise<schema.Job> {
    return this.send({ method: "POST", path: `/v1/jobs/${segment(id)}/retry`, retry: "never", returns: "json", body }, options);
  }

  /**
   * List API keys (`GET /v1/keys`).
   *
   * Revoked and expired keys are included.
   */
  listKeys(options?: RequestOptions & Query<"list_keys">): Promise<schema.KeyPage> {
    return this.send({ method: "GET", path: `/v1/keys`, retry: "safe", returns: "json", options: ["limit", "cursor"] }, options);
  }

  /** Iterates over the items of all pages of {@link listKeys}. */
  iterateKeys(options?: RequestOptions & Query<"list_keys">): AsyncGenerator<schema.Key, void> {
    return paginate((next) => this.listKeys({ ...options, ...next }));
  }

  /**
   * Create an API key (`POST /v1/keys`).
   *
   * The response contains the secret. You cannot read it again later, because only a keyed hash is stored. When you revoke the key
   * that created it, you choose whether the new key stays valid.
   *
   * A person must have signed in within the last ten minutes. After they are removed or get another role or password, their keys and
   * the descendants of those keys stay valid, but can no longer manage people or keys. If their role comes from a group, their keys
   * never can.
   */
  createKey(body: schema.KeyInput, options?: RequestOptions): Promise<schema.CreatedKey> {
    return this.send({ method: "POST", path: `/v1/keys`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Get your own API key's name and scopes (`GET /v1/keys/current`).
   *
   * A client can use them to hide actions that would be refused.
   */
  getCurrentKey(options?: RequestOptions): Promise<schema.CurrentKey> {
    return this.send({ method: "GET", path: `/v1/keys/current`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Revoke an API key (`DELETE /v1/keys/{id}`).
   *
   * This server rejects the key immediately, and all other servers do so within a second.
   *
   * If it has created keys that are still valid, you must choose what becomes of them. `descendants=true` revokes them too, even if
   * the key itself is already revoked. With `descendants=false`, they stay valid, and the response lists them.
   */
  revokeKey(id: string, options?: RequestOptions & Query<"revoke_key">): Promise<schema.ValidDescendants | undefined> {
    return this.send(
      { method: "DELETE", path: `/v1/keys/${segment(id)}`, retry: "never", returns: "json", options: ["descendants"] },
      options,
    );
  }

  /**
   * List all rate limits (`GET /v1/limits`).
   *
   * Limits from the configuration file are included. An API key that is restricted to certain limits sees only those.
   */
  listLimits(options?: RequestOptions & Query<"list_limits">): Promise<schema.LimitList> {
    return this.send({ method: "GET", path: `/v1/limits`, retry: "safe", returns: "json", options: ["details"] }, options);
  }

  /**
   * Check rate limits (`POST /v1/limits/check`).
   *
   * Takes tokens for all checks in the request, or for none. The status is 200 whether the request is allowed or denied. With
   * `?enforce`, a denied request gets 429 instead, and every decision comes with the headers `RateLimit` and `RateLimit-Policy`.
   *
   * If you repeat a request with the same `Idempotency-Key` within 15 minutes, its postpaid costs are not charged again. Other costs
   * would be charged each time, so a request that has one is rejected if it has an `Idempotency-Key`.
   *
   * Checking a limit whose `per` is not `check` also requires the scope `limits:admin`, because its buckets protect this API's routes.
   */
  checkLimits(body: schema.CheckInput, options?: RequestOptions & Query<"check_limits"> & Idempotent): Promise<schema.CheckResponse> {
    return this.send({ method: "POST", path: `/v1/limits/check`, retry: "opt-in", returns: "json", body, options: ["enforce"] }, options);
  }

  /**
   * Check rate limits in bulk (`POST /v1/limits/check/bulk`).
   *
   * Decides up to 100 independent checks, such as those of different visitors. Each item has its own result, so a denied or invalid
   * one does not affect the others. Each counts toward your own rate limits like a request of `POST /v1/limits/check`.
   *
   * Repeating the request takes the tokens again.
   */
  checkLimitsInBulk(body: schema.BulkCheckInput, options?: RequestOptions): Promise<schema.BulkCheckResults> {
    return this.send({ method: "POST", path: `/v1/limits/check/bulk`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Get a rate limit (`GET /v1/limits/{name}`).
   */
  getLimit(name: string, options?: RequestOptions & Query<"get_limit">): Promise<schema.Limit> {
    return this.send({ method: "GET", path: `/v1/limits/${segment(name)}`, retry: "safe", returns: "json", options: ["details"] }, options);
  }

  /**
   * Create or update a rate limit (`PUT /v1/limits/{name}`).
   *
   * The change applies to this server immediately and to all other servers within two seconds. Buckets keep their tokens, up to the
   * new burst. With `If-Match`, the limit is updated only if its `ETag` matches.
   *
   * Omitted fields keep their values. Only if `per` changes from or to `check` do `callers`, `routes`, `shared`, `fallback`, `servers`
   * and `initial` return to their defaults.
   *
   * With `quota`, the limit allows `burst` tokens in each day or month instead of refilling at a rate. A new `burst` or new `plans`
   * keep what was used.
   *
   * With `per`, the limit protects routes of this API. It then fails open, and never covers the routes that manage limits or those
   * that an operator needs during an incident. An API key that is restricted to certain limits cannot change `per`, `callers`,
   * `routes` or `shared`.
   */
  putLimit(name: string, body: schema.LimitInput, options?: RequestOptions & Partial<Conditional>): Promise<schema.Limit> {
    return this.send(
      { method: "PUT", path: `/v1/limits/${segment(name)}`, retry: "never", returns: "json", body, options: ["ifMatch"] },
      options,
    );
  }

  /**
   * Delete a rate limit (`DELETE /v1/limits/{name}`).
   *
   * Its overrides are deleted too, and a new limit with the same name gets new buckets. With `If-Match`, the limit is deleted only if
   * its `ETag` matches.
   */
  deleteLimit(name: string, options?: RequestOptions & Partial<Conditional>): Promise<void> {
    return this.send(
      { method: "DELETE", path: `/v1/limits/${segment(name)}`, retry: "never", returns: "json", options: ["ifMatch"] },
      options,
    );
  }

  /**
   * Get a bucket (`GET /v1/limits/{name}/bucket`).
   *
   * Reading a bucket takes no tokens. You can also read the bucket for a key that has never been used.
   */
  getBucket(name: string, options: RequestOptions & Query<"get_bucket">): Promise<schema.LimitBucket> {
    return this.send(
      { method: "GET", path: `/v1/limits/${segment(name)}/bucket`, retry: "safe", returns: "json", options: ["key", "plan"] },
      options,
    );
  }

  /**
   * Refund tokens to a bucket (`POST /v1/limits/{name}/bucket/refund`).
   *
   * The tokens pay the debt first, and then fill the bucket up to the burst. If a request is repeated with its `Idempotency-Key`
   * within 15 minutes, it refunds nothing.
   */
  refundTokens(
    name: string,
    body: schema.RefundInput,
    options: RequestOptions & Query<"refund_tokens"> & Idempotent,
  ): Promise<schema.LimitBucket> {
    return this.send(
      {
        method: "POST",
        path: `/v1/limits/${segment(name)}/bucket/refund`,
        retry: "keyed",
        returns: "json",
        body,
        options: ["key", "plan"],
      },
      options,
    );
  }

  /**
   * Reset a bucket (`POST /v1/limits/{name}/bucket/reset`).
   *
   * Clears the bucket's debt and refills it. Other servers may keep denying the bucket key for up to a second.
   */
  resetBucket(name: string, options: RequestOptions & Query<"reset_bucket">): Promise<schema.LimitBucket> {
    return this.send(
      { method: "POST", path: `/v1/limits/${segment(name)}/bucket/reset`, retry: "never", returns: "json", options: ["key"] },
      options,
    );
  }

  /**
   * List the bucket keys that a limit denies most (`GET /v1/limits/{name}/denials`).
   *
   * Each server counts its own denials in memory, so with several servers you get the share of the one that responds. For a limit in
   * shadow mode, it counts the requests that would be denied.
   */
  listDeniedKeys(name: string, options?: RequestOptions): Promise<schema.DeniedKeyList> {
    return this.send({ method: "GET", path: `/v1/limits/${segment(name)}/denials`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Override a rate limit for one bucket key (`PUT /v1/limits/{name}/override`).
   *
   * The bucket keeps its debt, or as many of its tokens as fit into the new burst. The change applies to this server immediately and
   * to all others within two seconds. Limits from the configuration file can have overrides too.
   *
   * For a quota, send only `burst`. What the bucket key has used in this period still counts.
   */
  putOverride(name: string, body: schema.OverrideInput, options: RequestOptions & Query<"put_override">): Promise<void> {
    return this.send(
      { method: "PUT", path: `/v1/limits/${segment(name)}/override`, retry: "never", returns: "json", body, options: ["key"] },
      options,
    );
  }

  /**
   * Delete a bucket key's override (`DELETE /v1/limits/{name}/override`).
   *
   * The limit's own rate and burst apply again.
   */
  deleteOverride(name: string, options: RequestOptions & Query<"delete_override">): Promise<void> {
    return this.send(
      { method: "DELETE", path: `/v1/limits/${segment(name)}/override`, retry: "never", returns: "json", options: ["key"] },
      options,
    );
  }

  /**
   * List a rate limit's overrides (`GET /v1/limits/{name}/overrides`).
   */
  listOverrides(name: string, options?: RequestOptions): Promise<schema.OverrideList> {
    return this.send({ method: "GET", path: `/v1/limits/${segment(name)}/overrides`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Return the tokens of a check (`POST /v1/limits/{name}/return`).
   *
   * Gives back the tokens that a check with `"receipt": true` has taken, within a minute of that check. Repeating the request changes
   * nothing. If a quota has reset since the check, the request succeeds, but the new period gets no tokens.
   */
  returnTokens(name: string, body: schema.ReceiptInput, options?: RequestOptions): Promise<void> {
    return this.send({ method: "POST", path: `/v1/limits/${segment(name)}/return`, retry: "safe", returns: "json", body }, options);
  }

  /**
   * List a quota's usage (`GET /v1/limits/{name}/usage`).
   *
   * To bill a period, list it as `previous` at any time during the next one. A cursor stays in its period, even if that ends while you
   * read the pages.
   *
   * A limit that is not a quota has no usage, and gets 404.
   */
  listQuotaUsage(name: string, options?: RequestOptions & Query<"list_quota_usage">): Promise<schema.QuotaUsagePage> {
    return this.send(
      { method: "GET", path: `/v1/limits/${segment(name)}/usage`, retry: "safe", returns: "json", options: ["period", "limit", "cursor"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listQuotaUsage}. */
  iterateQuotaUsage(name: string, options?: RequestOptions & Query<"list_quota_usage">): AsyncGenerator<schema.QuotaUsage, void> {
    return paginate((next) => this.listQuotaUsage(name, { ...options, ...next }));
  }

  /**
   * List locales (`GET /v1/locales`).
   *
   * Everyone gets the public locales, and callers with `catalog:write` also the drafts.
   */
  listLocales(options?: RequestOptions): Promise<schema.LocaleList> {
    return this.send({ method: "GET", path: `/v1/locales`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Get a locale with its labels (`GET /v1/locales/{tag}`).
   *
   * This needs `catalog:write`, because labels can name goods that are not public yet. Pages and search results carry the labels that
   * they use.
   */
  getLocale(tag: string, options?: RequestOptions): Promise<schema.Locale> {
    return this.send({ method: "GET", path: `/v1/locales/${segment(tag)}`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Create or update a locale (`PUT /v1/locales/{tag}`).
   *
   * Changing a locale requires `If-Match`, and cannot be undone. It sends `locale.updated`, and changes no product's version. A locale
   * cannot be deleted; make it a `draft` instead.
   */
  putLocale(tag: string, body: schema.LocaleInput, options?: RequestOptions & Partial<Conditional>): Promise<schema.Locale> {
    return this.send(
      { method: "PUT", path: `/v1/locales/${segment(tag)}`, retry: "never", returns: "json", body, options: ["ifMatch"] },
      options,
    );
  }

  /**
   * List locations (`GET /v1/locations`).
   *
   * The location `default` always exists.
   */
  listLocations(options?: RequestOptions): Promise<schema.LocationList> {
    return this.send({ method: "GET", path: `/v1/locations`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Get a location (`GET /v1/locations/{code}`).
   */
  getLocation(code: string, options?: RequestOptions): Promise<schema.Location> {
    return this.send({ method: "GET", path: `/v1/locations/${segment(code)}`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Create or update a location (`PUT /v1/locations/{code}`).
   *
   * A new priority applies to later reservations. Existing ones keep their allocations.
   */
  putLocation(code: string, body: schema.LocationInput, options?: RequestOptions): Promise<schema.Location> {
    return this.send({ method: "PUT", path: `/v1/locations/${segment(code)}`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Delete an empty location (`DELETE /v1/locations/{code}`).
   *
   * It must have no units and no unshipped reservations. Its movements remain in the ledger. The location `default` cannot be deleted.
   */
  deleteLocation(code: string, options?: RequestOptions): Promise<void> {
    return this.send({ method: "DELETE", path: `/v1/locations/${segment(code)}`, retry: "never", returns: "json" }, options);
  }

  /**
   * List markets (`GET /v1/markets`).
   *
   * Everyone gets the public markets. Private ones need `markets:read`, and drafts `catalog:write`. Editors always get the current
   * list. For other callers it is cached like a product page, and so stays available during a database outage.
   */
  listMarkets(options?: RequestOptions): Promise<schema.MarketList> {
    return this.send({ method: "GET", path: `/v1/markets`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Get a market (`GET /v1/markets/{key}`).
   */
  getMarket(key: string, options?: RequestOptions): Promise<schema.Market> {
    return this.send({ method: "GET", path: `/v1/markets/${segment(key)}`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Create or update a market (`PUT /v1/markets/{key}`).
   *
   * Changing a market requires `If-Match`, and cannot be undone. It sends `market.updated`, and changes no product's version. A market
   * cannot be deleted; make it a `draft` instead.
   */
  putMarket(
    key: string,
    body: schema.MarketInput,
    options?: RequestOptions & Query<"put_market"> & Partial<Conditional>,
  ): Promise<schema.Market> {
    return this.send(
      { method: "PUT", path: `/v1/markets/${segment(key)}`, retry: "never", returns: "json", body, options: ["force", "ifMatch"] },
      options,
    );
  }

  /**
   * List the history of mitigations and switches (`GET /v1/mitigation-history`).
   */
  listMitigationHistory(options?: RequestOptions & Query<"list_mitigation_history">): Promise<schema.GuardChangePage> {
    return this.send(
      { method: "GET", path: `/v1/mitigation-history`, retry: "safe", returns: "json", options: ["limit", "cursor"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listMitigationHistory}. */
  iterateMitigationHistory(options?: RequestOptions & Query<"list_mitigation_history">): AsyncGenerator<schema.GuardChange, void> {
    return paginate((next) => this.listMitigationHistory({ ...options, ...next }));
  }

  /**
   * List mitigations and this server's load (`GET /v1/mitigations`).
   *
   * This endpoint works while the database is unavailable.
   */
  listMitigations(options?: RequestOptions): Promise<schema.MitigationList> {
    return this.send({ method: "GET", path: `/v1/mitigations`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Start or replace a mitigation (`PUT /v1/mitigations/{name}`).
   *
   * The mitigation takes effect on this server immediately, even if the database is unavailable. If the database is available, all
   * other servers follow within one second. Repeating the request restarts the time to live.
   */
  putMitigation(
    name: string,
    body: schema.MitigationInput,
    options?: RequestOptions & Query<"put_mitigation">,
  ): Promise<schema.GuardResult> {
    return this.send(
      { method: "PUT", path: `/v1/mitigations/${segment(name)}`, retry: "never", returns: "json", body, options: ["dry_run"] },
      options,
    );
  }

  /**
   * End a mitigation early (`DELETE /v1/mitigations/{name}`).
   *
   * As when it started, the change applies to this server immediately and reaches the other servers through the database.
   */
  deleteMitigation(name: string, options?: RequestOptions & Query<"delete_mitigation">): Promise<schema.GuardResult> {
    return this.send(
      { method: "DELETE", path: `/v1/mitigations/${segment(name)}`, retry: "never", returns: "json", options: ["reason", "author"] },
      options,
    );
  }

  /**
   * Link your account at the identity provider (`POST /v1/oidc/link`).
   *
   * You must have signed in within the last ten minutes. Your password keeps working. You get 403 if you have already linked an
   * account, or if the provider does not confirm that this one has your email address.
   */
  linkOidcAccount(body: schema.OidcLinkInput, options?: RequestOptions): Promise<schema.Person> {
    return this.send({ method: "POST", path: `/v1/oidc/link`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Sign in with the identity provider's response (`POST /v1/oidc/session`).
   *
   * A response that is invalid, used or meant for another browser gets 403, and so does an account that is neither linked to a person
   * nor in one of `oidc.groups`. The session of a group's member ends after one hour, and cannot be extended.
   */
  createOidcSession(body: schema.OidcSessionInput, options?: RequestOptions): Promise<schema.Session> {
    return this.send({ method: "POST", path: `/v1/oidc/session`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Begin a sign-in at the identity provider (`POST /v1/oidc/start`).
   *
   * The response sets a cookie, with which only this browser can finish the sign-in, within 15 minutes. Without a provider, it is 404.
   */
  startOidcSignIn(body: schema.OidcStartInput, options?: RequestOptions): Promise<schema.OidcStart> {
    return this.send({ method: "POST", path: `/v1/oidc/start`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Get this server's recent activity (`GET /v1/overview`).
   *
   * This endpoint works while the database is unavailable. Operator requests, probes, long polls and bulk transfers are not counted.
   */
  getOverview(options?: RequestOptions): Promise<schema.Overview> {
    return this.send({ method: "GET", path: `/v1/overview`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Set a password with a link (`POST /v1/password`).
   *
   * This uses up the link and starts a session. A link that is unknown, used or expired gets 404.
   */
  setPassword(body: schema.PasswordInput, options?: RequestOptions): Promise<schema.Session> {
    return this.send({ method: "POST", path: `/v1/password`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Look up a link's account (`POST /v1/password/lookup`).
   *
   * The link stays valid. One that is unknown, used or expired gets 404. The token is in the body, because URLs end up in logs.
   */
  lookUpPasswordLink(body: schema.PasswordLinkInput, options?: RequestOptions): Promise<schema.PasswordLinkAccount> {
    return this.send({ method: "POST", path: `/v1/password/lookup`, retry: "never", returns: "json", body }, options);
  }

  /**
   * List people (`GET /v1/people`).
   *
   * Invited and removed people are included.
   */
  listPeople(options?: RequestOptions & Query<"list_people">): Promise<schema.PersonPage> {
    return this.send({ method: "GET", path: `/v1/people`, retry: "safe", returns: "json", options: ["limit", "cursor"] }, options);
  }

  /** Iterates over the items of all pages of {@link listPeople}. */
  iteratePeople(options?: RequestOptions & Query<"list_people">): AsyncGenerator<schema.Person, void> {
    return paginate((next) => this.listPeople({ ...options, ...next }));
  }

  /**
   * Invite a person (`POST /v1/people`).
   *
   * The server sends no mail, so pass the link on yourself. It works once, within 24 hours. If it has expired unused, invite the
   * person again: they keep their id, and get the new name and role.
   *
   * To invite or change a person, you need every scope of their role. An account does not expire, so tokens cannot manage people, and
   * neither can API keys that expire or are restricted to certain queues or limits. A person must have signed in within the last ten
   * minutes.
   */
  invitePerson(body: schema.PersonInput, options?: RequestOptions): Promise<schema.PasswordLink> {
    return this.send({ method: "POST", path: `/v1/people`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Get a person and what they have set up (`GET /v1/people/{id}`).
   */
  getPerson(id: string, options?: RequestOptions): Promise<schema.PersonDetails> {
    return this.send({ method: "GET", path: `/v1/people/${segment(id)}`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Remove a person (`DELETE /v1/people/{id}`).
   *
   * All servers reject their sessions within a second, and their links stop working. The API keys, people, schedules and webhooks that
   * they set up keep working, and the response lists them. Those API keys can no longer manage people or keys.
   */
  deletePerson(id: string, options?: RequestOptions): Promise<schema.PersonDetails> {
    return this.send({ method: "DELETE", path: `/v1/people/${segment(id)}`, retry: "never", returns: "json" }, options);
  }

  /**
   * Change a person's name or role (`PATCH /v1/people/{id}`).
   *
   * A new role signs the person out on all servers within a second. It also ends their unused link, and those that they created for
   * others. Their API keys can no longer manage people or keys. A role that comes from a group cannot be changed here, and gets 403.
   */
  updatePerson(id: string, body: schema.PersonPatch, options?: RequestOptions): Promise<schema.Person> {
    return this.send({ method: "PATCH", path: `/v1/people/${segment(id)}`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Reset a password (`POST /v1/people/{id}/password-link`).
   *
   * This ends the person's password, sessions and previous link at once. The new link works once, within 24 hours. Only `stanchion
   * people reset-password` can reset the last owner's password. The person's API keys can no longer manage people or keys.
   *
   * It also unlinks their account at the identity provider, unless their role comes from a group. The new link can link it again.
   */
  createPasswordLink(id: string, options?: RequestOptions): Promise<schema.PasswordLink> {
    return this.send({ method: "POST", path: `/v1/people/${segment(id)}/password-link`, retry: "never", returns: "json" }, options);
  }

  /**
   * List products (`GET /v1/products`).
   *
   * Repeat a filter to accept any of its values. A value that no product has is not an error. It matches nothing, and is named in
   * `unmatched_filters`. To filter by text, attributes or price, use `GET /v1/search`.
   *
   * Pagination is stable: a product that does not change is returned exactly once, even if other products are written between two
   * pages. With `sort=popular`, this holds until the order is recalculated, which happens every 10 minutes. A page ends early if its
   * products are large. Callers without `catalog:write` see only active products, and their page may lack changes made in the last
   * `cache.list_ms`, unless they send `Cache-Control: no-cache`.
   */
  listProducts(options?: RequestOptions & Query<"list_products">): Promise<schema.ProductList> {
    return this.send(
      {
        method: "GET",
        path: `/v1/products`,
        retry: "safe",
        returns: "json",
        options: ["limit", "cursor", "id", "slug", "sku", "category", "status", "sort", "details"],
      },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listProducts}. */
  iterateProducts(options?: RequestOptions & Query<"list_products">): AsyncGenerator<schema.ListedProduct, void> {
    return paginate((next) => this.listProducts({ ...options, ...next }));
  }

  /**
   * Create a product (`POST /v1/products`).
   *
   * List its variants in `variants`. A product with one variant can have that variant's fields at the top level instead, as in
   * `{"name": "Lamp", "sku": "LAMP-1", "regular_price": 4900}`. Setting `stock` also requires the scope `stock:write`.
   *
   * With an `Idempotency-Key`, a retry returns the first response and does not create a second product.
   */
  createProduct(body: schema.ProductInput, options?: RequestOptions & Idempotent): Promise<schema.Product> {
    return this.send({ method: "POST", path: `/v1/products`, retry: "keyed", returns: "json", body }, options);
  }

  /**
   * Get a product (`GET /v1/products/{product}`).
   *
   * The response has everything for a product page: variants, options, images, availability and breadcrumbs. Only callers with
   * `catalog:write` get products that are not active, disabled variants, and private fields such as `cost`.
   *
   * The response may come from the server's cache, which reflects every change of the product that this server has acknowledged.
   * `availability` follows the stock within moments. Send `Cache-Control: no-cache` to see everything that any server has committed.
   * While the database is unavailable, the response may be stale, unless you send `Cache-Control: stale-if-error=0`.
   */
  getProduct(product: string, options?: RequestOptions & Query<"get_product">): Promise<schema.ProductPage> {
    return this.send(
      { method: "GET", path: `/v1/products/${segment(product)}`, retry: "safe", returns: "json", options: ["details", "market", "locale"] },
      options,
    );
  }

  /**
   * Save a product that you have read (`PUT /v1/products/{product}`).
   *
   * Works like `PATCH`, with two differences. The body can be the response to a `GET`: read-only fields are ignored, and so is a
   * `price` that you have not changed. And each field that it has is replaced as a whole, so an attribute that is missing from
   * `attributes` is removed. Fields and variants that the body omits stay as they are, so saving a public page loses nothing private.
   */
  putProduct(
    product: string,
    body: schema.ProductPatch,
    options: RequestOptions & Query<"put_product"> & Conditional,
  ): Promise<schema.Product> {
    return this.send(
      { method: "PUT", path: `/v1/products/${segment(product)}`, retry: "never", returns: "json", body, options: ["force", "ifMatch"] },
      options,
    );
  }

  /**
   * Delete a product (`DELETE /v1/products/{product}`).
   *
   * Deletes it with all its variants and images. `If-Match` must name its current `version`, so that nobody deletes what they have not
   * seen. The slug and the SKUs can be used again. The stock is written off, so a product that has units at any location also requires
   * the scope `stock:write`. A product cannot be deleted while a variant is in a cart, in an unshipped order or in a bundle of another
   * product.
   *
   * For 30 days, you can restore it by undoing the action with `POST /v1/actions`.
   */
  deleteProduct(product: string, options: RequestOptions & Conditional): Promise<void> {
    return this.send(
      { method: "DELETE", path: `/v1/products/${segment(product)}`, retry: "never", returns: "json", options: ["ifMatch"] },
      options,
    );
  }

  /**
   * Update a product and its variants (`PATCH /v1/products/{product}`).
   *
   * Changes the product's own fields, adds, changes and removes variants, sets their stock, and deletes images, all or nothing. The
   * body is a JSON Merge Patch (RFC 7396), except for `variants`: each item is a patch of the variant with its `id` or its `sku`, or
   * else a new variant. Variants that it does not list stay as they are.
   *
   * `If-Match` fails only if the product's own fields have been edited since you read it, or a variant that you change or remove, or
   * if a quantity that you change has been saved since. Removing a variant or changing a SKU counts as an edit of the product. Setting
   * `stock`, or removing a variant that has units, also requires the scope `stock:write`. A person also needs it to turn off
   * `track_stock`.
   */
  updateProduct(
    product: string,
    body: schema.ProductPatch,
    options: RequestOptions & Query<"update_product"> & Conditional,
  ): Promise<schema.Product> {
    return this.send(
      { method: "PATCH", path: `/v1/products/${segment(product)}`, retry: "never", returns: "json", body, options: ["force", "ifMatch"] },
      options,
    );
  }

  /**
   * List a product's changes, newest first (`GET /v1/products/{product}/history`).
   *
   * It requires `catalog:write`, because it includes drafts and private fields. A deleted product keeps its history under its id, and
   * an unknown id has none.
   */
  listProductHistory(product: string, options?: RequestOptions & Query<"list_product_history">): Promise<schema.HistoryPage> {
    return this.send(
      { method: "GET", path: `/v1/products/${segment(product)}/history`, retry: "safe", returns: "json", options: ["limit", "cursor"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listProductHistory}. */
  iterateProductHistory(
    product: string,
    options?: RequestOptions & Query<"list_product_history">,
  ): AsyncGenerator<schema.HistoryEntry, void> {
    return paginate((next) => this.listProductHistory(product, { ...options, ...next }));
  }

  /**
   * Upload a product image (`POST /v1/products/{product}/images`).
   *
   * Accepts JPEG, PNG, WebP and GIF, either as the request body or as the `file` parts of a form. The format is detected from the
   * content; the file name and the declared media type are ignored. Renditions are created in the background, JPEG first. A form
   * creates all its images or none. Uploading the same bytes again returns the existing image, and processes it again if it has
   * failed.
   *
   * With the media type `application/json` and the body `{"url": "https://…"}`, the server downloads the image before it responds.
   */
  createImage(product: string, body: FileBody, options?: RequestOptions & Query<"create_image">): Promise<schema.AcceptedImage> {
    return this.send(
      {
        method: "POST",
        path: `/v1/products/${segment(product)}/images`,
        retry: "never",
        returns: "json",
        file: body,
        options: ["alt", "position", "variant"],
      },
      options,
    );
  }

  /**
   * List related products (`GET /v1/products/{product}/related`).
   *
   * The list is empty if the product has no category, and while the search is unavailable, because a product page is useful without
   * it.
   */
  listRelatedProducts(product: string, options?: RequestOptions & Query<"list_related_products">): Promise<schema.RelatedProducts> {
    return this.send(
      {
        method: "GET",
        path: `/v1/products/${segment(product)}/related`,
        retry: "safe",
        returns: "json",
        options: ["limit", "market", "locale"],
      },
      options,
    );
  }

  /**
   * Record a product view (`POST /v1/products/{product}/views`).
   *
   * Send this request when a customer opens a product page. `GET` requests are not counted, because crawlers and caches would distort
   * the numbers. `sort=popular` sorts products by their views. The response is sent once the view is stored, and a retry can count a
   * view twice. While the switch `read-only` is on, the request succeeds but is not counted.
   */
  countProductView(product: string, options?: RequestOptions): Promise<void> {
    return this.send({ method: "POST", path: `/v1/products/${segment(product)}/views`, retry: "never", returns: "json" }, options);
  }

  /**
   * List queues (`GET /v1/queues`).
   *
   * Returns the number of jobs by priority, and the number of workers that an autoscaler should start. Every server reports on the
   * whole database. Credentials that are limited to specific queues see only those queues.
   */
  listQueues(options?: RequestOptions & Query<"list_queues">): Promise<schema.QueueList> {
    return this.send(
      { method: "GET", path: `/v1/queues`, retry: "safe", returns: "json", options: ["queue", "drain_seconds", "slots"] },
      options,
    );
  }

  /**
   * Claim jobs (`POST /v1/queues/{queue}/claim`).
   *
   * Waits until a job is available or the wait time is over. Each priority gets its share of the returned jobs. Every job comes with a
   * lease: extend it with heartbeats, and finish the job with `complete` or `fail`. These requests require the job's `attempt` and
   * `lease`. Claiming from the server's own queues, `images`, `renditions` and `stanchion.events`, returns 403.
   */
  claimJobs(queue: string, body: schema.ClaimInput, options?: RequestOptions): Promise<schema.Claims> {
    return this.send({ method: "POST", path: `/v1/queues/${segment(queue)}/claim`, retry: "never", returns: "exact", body }, options);
  }

  /**
   * Set the rate of a queue (`PUT /v1/queues/{queue}/rate`).
   *
   * All workers together then claim its jobs no faster, in their usual order and without using attempts. Retries take a token too. A
   * new rate starts with its burst. A changed one keeps the number of used tokens, so repeating the request is safe. The server's own
   * queues, such as `images`, get 403.
   */
  putQueueRate(queue: string, body: schema.QueueRate, options?: RequestOptions): Promise<schema.QueueRate> {
    return this.send({ method: "PUT", path: `/v1/queues/${segment(queue)}/rate`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Remove the rate of a queue (`DELETE /v1/queues/{queue}/rate`).
   *
   * Its waiting jobs then start as fast as the workers can take them.
   */
  deleteQueueRate(queue: string, options?: RequestOptions): Promise<void> {
    return this.send({ method: "DELETE", path: `/v1/queues/${segment(queue)}/rate`, retry: "never", returns: "json" }, options);
  }

  /**
   * Report the best sellers (`GET /v1/reports/best-sellers`).
   *
   * Callers without `catalog:write` get only the sales of variants that are for sale.
   */
  getBestSellersReport(options?: RequestOptions & Query<"get_best_sellers_report">): Promise<schema.BestSellersReport> {
    return this.send(
      { method: "GET", path: `/v1/reports/best-sellers`, retry: "safe", returns: "json", options: ["days", "to", "limit", "cursor"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link getBestSellersReport}. */
  iterateBestSellersReport(options?: RequestOptions & Query<"get_best_sellers_report">): AsyncGenerator<schema.BestSeller, void> {
    return paginate((next) => this.getBestSellersReport({ ...options, ...next }));
  }

  /**
   * Report what to reorder (`GET /v1/reports/reorder`).
   *
   * It lists the tracked variants that are not archived, and whose stock will not last at their recent rate of sales. Callers without
   * `catalog:write` get only variants that are for sale.
   */
  getReorderReport(options?: RequestOptions & Query<"get_reorder_report">): Promise<schema.ReorderReport> {
    return this.send(
      { method: "GET", path: `/v1/reports/reorder`, retry: "safe", returns: "json", options: ["days", "limit", "cursor"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link getReorderReport}. */
  iterateReorderReport(options?: RequestOptions & Query<"get_reorder_report">): AsyncGenerator<schema.Reorder, void> {
    return paginate((next) => this.getReorderReport({ ...options, ...next }));
  }

  /**
   * Report the sales of each day (`GET /v1/reports/sales`).
   *
   * Sold means confirmed and not canceled, without the orders of an import. Reports can still change between releases.
   */
  getSalesReport(options?: RequestOptions & Query<"get_sales_report">): Promise<schema.SalesReport> {
    return this.send(
      { method: "GET", path: `/v1/reports/sales`, retry: "safe", returns: "json", options: ["days", "to", "product"] },
      options,
    );
  }

  /**
   * Get the shop's time zone (`GET /v1/reports/settings`).
   */
  getReportSettings(options?: RequestOptions): Promise<schema.ReportSettings> {
    return this.send({ method: "GET", path: `/v1/reports/settings`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Set the shop's time zone (`PUT /v1/reports/settings`).
   *
   * Earlier sales move to their new days in the background, unless the retention has deleted their orders. Until then, reports have
   * `pending_orders`.
   */
  putReportSettings(body: schema.ReportSettings, options?: RequestOptions): Promise<schema.ReportSettings> {
    return this.send({ method: "PUT", path: `/v1/reports/settings`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Report the stock's value at cost (`GET /v1/reports/stock-value`).
   *
   * It also needs `catalog:write`, like every cost. Units at locations that are not sellable have no value here.
   */
  getStockValueReport(options?: RequestOptions & Query<"get_stock_value_report">): Promise<schema.StockValueReport> {
    return this.send(
      { method: "GET", path: `/v1/reports/stock-value`, retry: "safe", returns: "json", options: ["without_cost", "limit", "cursor"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link getStockValueReport}. */
  iterateStockValueReport(options?: RequestOptions & Query<"get_stock_value_report">): AsyncGenerator<schema.StockValue, void> {
    return paginate((next) => this.getStockValueReport({ ...options, ...next }));
  }

  /**
   * Report what has not sold (`GET /v1/reports/unsold`).
   *
   * It leaves out variants that are younger than `days`, or that were sold out in that time. Bundles and untracked variants are listed
   * while they are for sale. Callers without `catalog:write` get only variants that are for sale.
   */
  getUnsoldReport(options?: RequestOptions & Query<"get_unsold_report">): Promise<schema.UnsoldReport> {
    return this.send(
      { method: "GET", path: `/v1/reports/unsold`, retry: "safe", returns: "json", options: ["days", "limit", "cursor"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link getUnsoldReport}. */
  iterateUnsoldReport(options?: RequestOptions & Query<"get_unsold_report">): AsyncGenerator<schema.UnsoldVariant, void> {
    return paginate((next) => this.getUnsoldReport({ ...options, ...next }));
  }

  /**
   * List reservations (`GET /v1/reservations`).
   *
   * A page examines about 1,000 reservations or movements, so it can be short or empty although `next_cursor` is not `null`.
   */
  listReservations(options?: RequestOptions & Query<"list_reservations">): Promise<schema.ReservationPage> {
    return this.send(
      {
        method: "GET",
        path: `/v1/reservations`,
        retry: "safe",
        returns: "json",
        options: ["sku", "location", "reference", "q", "state", "short", "imported", "paid", "limit", "cursor"],
      },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listReservations}. */
  iterateReservations(options?: RequestOptions & Query<"list_reservations">): AsyncGenerator<schema.Reservation, void> {
    return paginate((next) => this.listReservations({ ...options, ...next }));
  }

  /**
   * Create a reservation (`POST /v1/reservations`).
   *
   * Reserves all lines or none. The units stay reserved until the reservation is confirmed or released, or expires at `expires_at`.
   * With an `Idempotency-Key`, a retry returns the original status code, even if that was a refusal, and the reservation's current
   * state.
   */
  createReservation(body: schema.ReservationInput, options?: RequestOptions & Idempotent): Promise<schema.Reservation> {
    return this.send({ method: "POST", path: `/v1/reservations`, retry: "keyed", returns: "json", body: cart(body) }, options);
  }

  /**
   * Get a reservation (`GET /v1/reservations/{id}`).
   *
   * The state can stay `held` for a moment after `expires_at`.
   */
  getReservation(id: string, options?: RequestOptions): Promise<schema.Reservation> {
    return this.send({ method: "GET", path: `/v1/reservations/${segment(id)}`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Update a reservation (`PATCH /v1/reservations/{id}`).
   *
   * Changes a cart, or reduces or moves an order. It reserves or releases only the difference from the current lines. After a 409, the
   * reservation is unchanged. With an `Idempotency-Key`, a retry returns the original status code and the reservation's current state.
   * With `If-Match`, the reservation is changed only if its `ETag` matches, and retrying a successful request succeeds even without an
   * idempotency key.
   */
  updateReservation(
    id: string,
    body: schema.ReservationPatch,
    options?: RequestOptions & Idempotent & Partial<Conditional>,
  ): Promise<schema.Reservation> {
    return this.send(
      {
        method: "PATCH",
        path: `/v1/reservations/${segment(id)}`,
        retry: "keyed",
        returns: "json",
        body: cart(body, { isOrder: true }),
        options: ["ifMatch"],
      },
      options,
    );
  }

  /**
   * Confirm a reservation (`POST /v1/reservations/{id}/confirm`).
   *
   * Call this after the payment. The units no longer expire, and stay on hand until you fulfill the reservation. An expired cart is
   * confirmed if its variants are still for sale and available. After a 409 `insufficient-stock`, nothing is sold. Repeating the
   * request is safe, even after the order has shipped. With `If-Match`, nothing is sold if the cart has changed since you read it; its
   * expiry is no such change.
   */
  confirmReservation(
    id: string,
    body?: schema.ConfirmationInput,
    options?: RequestOptions & Idempotent & Partial<Conditional>,
  ): Promise<schema.Reservation> {
    return this.send(
      {
        method: "POST",
        path: `/v1/reservations/${segment(id)}/confirm`,
        retry: "keyed",
        returns: "json",
        body: cart(body),
        options: ["ifMatch"],
      },
      options,
    );
  }

  /**
   * Give up a cart (`POST /v1/reservations/{id}/expire`).
   *
   * Lets a held cart expire now, so that its units go back on sale. A payment can still confirm it while they are available. In any
   * other state, the reservation is returned unchanged, so this never cancels an order, and repeating it is safe. With `If-Match`, a
   * held cart expires only if it has not changed since you read it.
   */
  expireReservation(id: string, options?: RequestOptions & Idempotent & Partial<Conditional>): Promise<schema.Reservation> {
    return this.send(
      { method: "POST", path: `/v1/reservations/${segment(id)}/expire`, retry: "keyed", returns: "json", options: ["ifMatch"] },
      options,
    );
  }

  /**
   * Fulfill a reservation (`POST /v1/reservations/{id}/fulfill`).
   *
   * Records a shipment, which lowers `on_hand` and `confirmed` together. The reservation stays `confirmed` until all its units have
   * shipped. A held or expired cart is confirmed as a whole in the same step, so a till needs only this call. If a line of the body
   * cannot ship, or nothing can, the response is 409 `insufficient-stock` and nothing changes. Each shipment needs an
   * `Idempotency-Key` of its own.
   */
  fulfillReservation(
    id: string,
    body?: schema.FulfillmentInput,
    options?: RequestOptions & Idempotent & Partial<Conditional>,
  ): Promise<schema.Reservation> {
    return this.send(
      {
        method: "POST",
        path: `/v1/reservations/${segment(id)}/fulfill`,
        retry: "keyed",
        returns: "json",
        body: cart(body, { isOrder: true }),
        options: ["ifMatch"],
      },
      options,
    );
  }

  /**
   * List a reservation's stock movements (`GET /v1/reservations/{id}/movements`).
   *
   * Shows when its units were reserved, paid for, shipped and returned, and by whom. Untracked variants and returns that were not
   * restocked have no movements. Those of a removed bundle, of a line that was removed before the confirmation, and those older than
   * `stock.retention_days` are left out. The search examines up to 100,000 movements of the reservation's SKUs, starting at its
   * creation, and returns up to 2,000.
   */
  listReservationMovements(id: string, options?: RequestOptions): Promise<schema.ReservationMovements> {
    return this.send({ method: "GET", path: `/v1/reservations/${segment(id)}/movements`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Release a reservation (`POST /v1/reservations/{id}/release`).
   *
   * Ends a cart for good, or cancels the unshipped units of an order. It cannot be confirmed afterwards, so use this for a refund, and
   * `/expire` for an abandoned checkout. Repeating the request is safe. A fulfilled reservation returns 409. With `If-Match`, nothing
   * is released if the reservation has changed since you read it, so the `ETag` of a cart cannot cancel the order that it has become.
   */
  releaseReservation(id: string, options?: RequestOptions & Idempotent & Partial<Conditional>): Promise<schema.Reservation> {
    return this.send(
      { method: "POST", path: `/v1/reservations/${segment(id)}/release`, retry: "keyed", returns: "json", options: ["ifMatch"] },
      options,
    );
  }

  /**
   * Record a return (`POST /v1/reservations/{id}/returns`).
   *
   * A line cannot have more units than were shipped and have not come back yet. With an `Idempotency-Key`, a retry returns the first
   * response and changes nothing.
   */
  returnReservation(
    id: string,
    body: schema.ReturnInput,
    options?: RequestOptions & Idempotent & Partial<Conditional>,
  ): Promise<schema.Reservation> {
    return this.send(
      {
        method: "POST",
        path: `/v1/reservations/${segment(id)}/returns`,
        retry: "keyed",
        returns: "json",
        body: cart(body, { isOrder: true }),
        options: ["ifMatch"],
      },
      options,
    );
  }

  /**
   * Take back a shipment (`POST /v1/reservations/{id}/unfulfill`).
   *
   * Corrects shipments that never happened, the latest first. Their units are confirmed again, so none becomes available. They return
   * to `on_hand` too, unless a count has found them in the meantime, in which case the SKU may be short. A released order returns 409.
   * Each correction needs an `Idempotency-Key` of its own.
   */
  unfulfillReservation(
    id: string,
    body?: schema.UnfulfillmentInput,
    options?: RequestOptions & Idempotent & Partial<Conditional>,
  ): Promise<schema.Reservation> {
    return this.send(
      {
        method: "POST",
        path: `/v1/reservations/${segment(id)}/unfulfill`,
        retry: "keyed",
        returns: "json",
        body: cart(body, { isOrder: true }),
        options: ["ifMatch"],
      },
      options,
    );
  }

  /**
   * List schedules (`GET /v1/schedules`).
   *
   * With `jobs:enqueue`, you see only schedules that were created with the same credentials; with `jobs:admin`, you see all of them.
   */
  listSchedules(options?: RequestOptions): Promise<schema.ScheduleList> {
    return this.send({ method: "GET", path: `/v1/schedules`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Create or update a schedule (`PUT /v1/schedules/{name}`).
   *
   * Enqueues a job each time the cron expression matches, only once however many servers are running. The job needs the same scopes as
   * for `POST /v1/jobs`. Repeating the request is safe. Omitted fields keep their values, and so do those of `job`.
   */
  putSchedule(name: string, body: schema.ScheduleDefinition, options?: RequestOptions): Promise<schema.Schedule> {
    return this.send({ method: "PUT", path: `/v1/schedules/${segment(name)}`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Delete a schedule (`DELETE /v1/schedules/{name}`).
   *
   * Jobs that the schedule has already enqueued remain. With `jobs:enqueue`, you can delete only schedules that were created with the
   * same credentials.
   */
  deleteSchedule(name: string, options?: RequestOptions): Promise<void> {
    return this.send({ method: "DELETE", path: `/v1/schedules/${segment(name)}`, retry: "never", returns: "json" }, options);
  }

  /**
   * Search the catalog (`GET /v1/search`).
   *
   * Returns active products with a total and facets. A product matches if a single variant meets all filters. Search does not need the
   * database, and reflects each change within a second. For callers with `catalog:write`, the request waits until the index has all
   * changes. They also find drafts, archived products and disabled variants if they send `status` or `sku`.
   *
   * A filter value that no active product has is not an error. It matches nothing, and is named in `unmatched_filters`.
   */
  searchProducts(options?: RequestOptions & Query<"search_products">): Promise<schema.SearchPage> {
    return this.send(
      {
        method: "GET",
        path: `/v1/search`,
        retry: "safe",
        returns: "json",
        options: [
          "q",
          "category",
          "slug",
          "sku",
          "status",
          "attribute",
          "price_min",
          "price_max",
          "in_stock",
          "has_image",
          "facet",
          "sort",
          "limit",
          "offset",
          "cursor",
          "on_sale",
          "attribute_min",
          "attribute_max",
          "rule",
          "market",
          "locale",
          "match",
        ],
      },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link searchProducts}. */
  iterateSearch(options?: RequestOptions & Query<"search_products">): AsyncGenerator<schema.SearchItem, void> {
    return paginate((next) => this.searchProducts({ ...options, ...next }));
  }

  /**
   * List the searches that found nothing or lost a word (`GET /v1/search/misses`).
   *
   * Searches by callers without `catalog:write` appear within about five seconds. Nothing about the caller is stored, and a text is
   * deleted 30 days after its last miss.
   */
  listSearchMisses(options?: RequestOptions & Query<"list_search_misses">): Promise<schema.SearchMissList> {
    return this.send({ method: "GET", path: `/v1/search/misses`, retry: "safe", returns: "json", options: ["locale"] }, options);
  }

  /**
   * Dismiss a missed search (`DELETE /v1/search/misses`).
   *
   * The text is listed again if another search for it misses.
   */
  deleteSearchMiss(options: RequestOptions & Query<"delete_search_miss">): Promise<void> {
    return this.send({ method: "DELETE", path: `/v1/search/misses`, retry: "never", returns: "json", options: ["q", "locale"] }, options);
  }

  /**
   * Get the synonyms (`GET /v1/search/synonyms`).
   */
  getSynonyms(options?: RequestOptions & Query<"get_synonyms">): Promise<schema.Synonyms> {
    return this.send({ method: "GET", path: `/v1/search/synonyms`, retry: "safe", returns: "json", options: ["locale"] }, options);
  }

  /**
   * Replace the synonyms (`PUT /v1/search/synonyms`).
   *
   * A search for any phrase of a group also finds the others. The change reaches all servers within a second. Send `If-Match` to avoid
   * overwriting someone else's edit.
   */
  putSynonyms(body: schema.Synonyms, options?: RequestOptions & Query<"put_synonyms"> & Partial<Conditional>): Promise<schema.Synonyms> {
    return this.send(
      { method: "PUT", path: `/v1/search/synonyms`, retry: "never", returns: "json", body, options: ["locale", "ifMatch"] },
      options,
    );
  }

  /**
   * Sign in (`POST /v1/session`).
   *
   * This is how the console signs a person in; programs use API keys instead. The session ends after two hours unless it is extended.
   * It replaces the session in the request's cookie, which ends. Wrong passwords are rate limited, and pages of other origins get 403.
   * So does every attempt if `auth.passwords` is false.
   */
  createSession(body: schema.SessionInput, options?: RequestOptions): Promise<schema.Session> {
    return this.send({ method: "POST", path: `/v1/session`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Sign out (`DELETE /v1/session`).
   */
  deleteSession(options?: RequestOptions): Promise<void> {
    return this.send({ method: "DELETE", path: `/v1/session`, retry: "never", returns: "json" }, options);
  }

  /**
   * Extend your session (`POST /v1/session/extend`).
   *
   * The session then ends in two hours, but at most twelve hours after it began. Other requests do not extend it, because a screen
   * that refreshes itself does not prove that someone is there. The session of a person whose role comes from a group is never
   * extended.
   */
  extendSession(options?: RequestOptions): Promise<void> {
    return this.send({ method: "POST", path: `/v1/session/extend`, retry: "never", returns: "json" }, options);
  }

  /**
   * Sign in with a link (`POST /v1/session/link`).
   *
   * This uses up a link from `stanchion people sign-in-link`, and needs neither a password nor the identity provider. Any other link
   * gets 404.
   */
  useSignInLink(body: schema.PasswordLinkInput, options?: RequestOptions): Promise<schema.Session> {
    return this.send({ method: "POST", path: `/v1/session/link`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Get the ways to sign in (`GET /v1/session/methods`).
   */
  getSignInMethods(options?: RequestOptions): Promise<schema.SignInMethods> {
    return this.send({ method: "GET", path: `/v1/session/methods`, retry: "safe", returns: "json" }, options);
  }

  /**
   * List your sessions (`GET /v1/sessions`).
   */
  listSessions(options?: RequestOptions): Promise<schema.SessionList> {
    return this.send({ method: "GET", path: `/v1/sessions`, retry: "safe", returns: "json" }, options);
  }

  /**
   * End one of your sessions (`DELETE /v1/sessions/{id}`).
   *
   * All servers reject it within a second. You must have signed in within the last ten minutes.
   */
  revokeSession(id: string, options?: RequestOptions): Promise<void> {
    return this.send({ method: "DELETE", path: `/v1/sessions/${segment(id)}`, retry: "never", returns: "json" }, options);
  }

  /**
   * Get the shop's currency (`GET /v1/shop`).
   */
  getShop(options?: RequestOptions): Promise<schema.Shop> {
    return this.send({ method: "GET", path: `/v1/shop`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Set the shop's currency (`PUT /v1/shop`).
   *
   * Prices and the markets' rates depend on this currency, so it cannot change while a product or a market exists.
   */
  putShop(body: schema.ShopInput, options?: RequestOptions): Promise<schema.Shop> {
    return this.send({ method: "PUT", path: `/v1/shop`, retry: "never", returns: "json", body }, options);
  }

  /**
   * List the sources (`GET /v1/sources`).
   *
   * Each server has its own connection to a broker, so the response describes only this server. It works while the database is
   * unavailable. To pause a source on all servers, disable the switch `source.NAME`.
   */
  listSources(options?: RequestOptions): Promise<schema.SourceList> {
    return this.send({ method: "GET", path: `/v1/sources`, retry: "safe", returns: "json" }, options);
  }

  /**
   * List stock levels (`GET /v1/stock`).
   *
   * A variant that has never received stock is sold out, and one that does not track its stock is always in stock. Callers without
   * `catalog:write` find only variants that are for sale, unless they name them with `sku`. If you sort by units, a SKU whose stock
   * changes between two pages can be skipped or repeated.
   */
  listStock(options?: RequestOptions & Query<"list_stock">): Promise<schema.StockPage> {
    return this.send(
      {
        method: "GET",
        path: `/v1/stock`,
        retry: "safe",
        returns: "json",
        options: ["state", "status", "short", "q", "code", "sku", "location", "sort", "limit", "cursor"],
      },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listStock}. */
  iterateStock(options?: RequestOptions & Query<"list_stock">): AsyncGenerator<schema.Stock, void> {
    return paginate((next) => this.listStock({ ...options, ...next }));
  }

  /**
   * Set the stock levels of many SKUs (`POST /v1/stock-counts`).
   *
   * The body has one JSON object per line, with the `sku`, the counted units `on_hand` including those that are sold and not shipped,
   * and optionally the `location`, the time `counted_at` and the `expected` previous value. Units that have arrived or left since
   * `counted_at` are applied on top. A count is accepted even if more units are promised. Lines are applied in their order. The
   * response is a stream: read it while sending the request. It has one line for each rejected line and each warning, and ends with a
   * line that contains the `summary`.
   *
   * With an `Idempotency-Key`, lines without `counted_at` have the time of the first attempt. A retry therefore undoes nothing: it
   * applies the lines that are still missing, and reports the others as `superseded`. The response then begins only after the first
   * 256 KiB of the body, which must be the same in a retry.
   */
  countStock(body: FileBody, options?: RequestOptions & Idempotent): Promise<schema.CountReport> {
    return this.send({ method: "POST", path: `/v1/stock-counts`, retry: "keyed", returns: "lines", file: body }, options);
  }

  /**
   * Get the default low-stock threshold and safety stock (`GET /v1/stock-settings`).
   */
  getStockSettings(options?: RequestOptions): Promise<schema.StockSettings> {
    return this.send({ method: "GET", path: `/v1/stock-settings`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Set the default low-stock threshold and safety stock (`PUT /v1/stock-settings`).
   *
   * Each value applies to all new and existing SKUs that have none of their own. If applying it takes more than a second, the response
   * has `applying` set, and the servers continue in the background. An event is sent for each SKU whose availability changes.
   */
  putStockSettings(body: schema.StockSettings, options?: RequestOptions): Promise<schema.StockSettings> {
    return this.send({ method: "PUT", path: `/v1/stock-settings`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Get a SKU's stock level (`GET /v1/stock/{sku}`).
   *
   * The stock level of a variant without any stock movement is 0.
   */
  getStock(sku: string, options?: RequestOptions): Promise<schema.Stock> {
    return this.send({ method: "GET", path: `/v1/stock/${segment(sku)}`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Update a SKU's stock settings (`PATCH /v1/stock/{sku}`).
   *
   * You can set these before the SKU has received any units. Lowering the backorder limit always succeeds. Confirmed backorders stay,
   * and the SKU is short if they exceed the new limit.
   */
  updateStock(sku: string, body: schema.StockPatch, options?: RequestOptions & Partial<Conditional>): Promise<schema.Stock> {
    return this.send(
      { method: "PATCH", path: `/v1/stock/${segment(sku)}`, retry: "never", returns: "json", body, options: ["ifMatch"] },
      options,
    );
  }

  /**
   * Adjust a SKU's stock level (`POST /v1/stock/{sku}/adjustments`).
   *
   * Adds received units, or writes off lost ones. A write-off succeeds even if the units are promised, and ends at 0. With `If-Match`,
   * the stock is changed only if its `ETag` matches. With an `Idempotency-Key`, a retry returns the first response and changes
   * nothing.
   */
  adjustStock(
    sku: string,
    body: schema.AdjustmentInput,
    options?: RequestOptions & Idempotent & Partial<Conditional>,
  ): Promise<schema.Stock> {
    return this.send(
      { method: "POST", path: `/v1/stock/${segment(sku)}/adjustments`, retry: "keyed", returns: "json", body, options: ["ifMatch"] },
      options,
    );
  }

  /**
   * List a SKU's stock movements (`GET /v1/stock/{sku}/movements`).
   *
   * The movements and the opening balances add up to the stock level. They remain after the variant is deleted, and an unknown SKU has
   * none.
   */
  listMovements(sku: string, options?: RequestOptions & Query<"list_movements">): Promise<schema.MovementPage> {
    return this.send(
      { method: "GET", path: `/v1/stock/${segment(sku)}/movements`, retry: "safe", returns: "json", options: ["limit", "cursor"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listMovements}. */
  iterateMovements(sku: string, options?: RequestOptions & Query<"list_movements">): AsyncGenerator<schema.Movement, void> {
    return paginate((next) => this.listMovements(sku, { ...options, ...next }));
  }

  /**
   * Transfer units to another location (`POST /v1/stock/{sku}/transfers`).
   *
   * Reservations keep their locations, so moving promised units leaves the first location short. Both movements are stored together or
   * not at all. With an `Idempotency-Key`, a retry returns the first response and changes nothing.
   */
  transferStock(
    sku: string,
    body: schema.TransferInput,
    options?: RequestOptions & Idempotent & Partial<Conditional>,
  ): Promise<schema.Stock> {
    return this.send(
      { method: "POST", path: `/v1/stock/${segment(sku)}/transfers`, retry: "keyed", returns: "json", body, options: ["ifMatch"] },
      options,
    );
  }

  /**
   * List the switches (`GET /v1/switches`).
   *
   * Each job queue has a switch named `queue.NAME`. The list includes the switches for the image queues, sources and webhooks, and
   * every switch that has been set. This endpoint works while the database is unavailable.
   */
  listSwitches(options?: RequestOptions): Promise<schema.SwitchList> {
    return this.send({ method: "GET", path: `/v1/switches`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Set a switch permanently (`PUT /v1/switches/{name}`).
   *
   * The value reaches the other servers in the same way as a mitigation. A mitigation that sets the same switch takes precedence until
   * it ends.
   */
  putSwitch(name: string, body: schema.SwitchInput, options?: RequestOptions): Promise<schema.GuardResult> {
    return this.send({ method: "PUT", path: `/v1/switches/${segment(name)}`, retry: "never", returns: "json", body }, options);
  }

  /**
   * List the texts to translate (`GET /v1/translations`).
   *
   * Each row has an original text and its translation in one locale. Archived products are left out. A request reads at most 5,000
   * products, so follow `next_cursor` even if a page is empty.
   *
   * With `format=csv`, the response is a file with all rows and an empty column `translation`. If the database fails during the
   * download, the connection is closed.
   */
  listTranslations(options: RequestOptions & Query<"list_translations">): Promise<schema.TranslationPage> {
    return this.send(
      {
        method: "GET",
        path: `/v1/translations`,
        retry: "safe",
        returns: "json",
        options: ["locale", "state", "type", "q", "count", "limit", "cursor"],
      },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listTranslations}. */
  iterateTranslations(options: RequestOptions & Query<"list_translations">): AsyncGenerator<schema.TranslationRow, void> {
    return paginate((next) => this.listTranslations({ ...options, ...next }));
  }

  /**
   * Save translations (`POST /v1/translations`).
   *
   * Send rows from `GET /v1/translations` with a filled `translation`, as JSON or as up to 256 MiB of CSV. Each row is saved or
   * rejected on its own, so check `rejected` in the response. A damaged file is refused as a whole.
   *
   * A row is rejected if someone has changed its translation since it was listed. If the original has changed, the row is saved, but
   * remains outdated. Repeating a request is harmless.
   */
  saveTranslations(body: schema.TranslationsInput, options?: RequestOptions): Promise<schema.TranslationReport> {
    return this.send({ method: "POST", path: `/v1/translations`, retry: "safe", returns: "json", body }, options);
  }

  /**
   * List variants (`GET /v1/variants`).
   *
   * Use it to find the variant of a SKU or a barcode. Callers without `catalog:write` see only variants that are for sale, and no
   * private fields. The response always comes from the database.
   */
  listVariants(options?: RequestOptions & Query<"list_variants">): Promise<schema.VariantList> {
    return this.send(
      { method: "GET", path: `/v1/variants`, retry: "safe", returns: "json", options: ["sku", "barcode", "limit", "cursor", "details"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listVariants}. */
  iterateVariants(options?: RequestOptions & Query<"list_variants">): AsyncGenerator<schema.VariantItem, void> {
    return paginate((next) => this.listVariants({ ...options, ...next }));
  }

  /**
   * Get a variant (`GET /v1/variants/{id}`).
   *
   * Callers without `catalog:write` see only variants that are for sale, and no private fields. The response always comes from the
   * database; a storefront should read the product, which is cached.
   */
  getVariant(id: string, options?: RequestOptions & Query<"get_variant">): Promise<schema.VariantItem> {
    return this.send({ method: "GET", path: `/v1/variants/${segment(id)}`, retry: "safe", returns: "json", options: ["details"] }, options);
  }

  /**
   * Save a variant that you have read (`PUT /v1/variants/{id}`).
   *
   * Works like `PATCH`, but the body can be the response to a `GET`: read-only fields are ignored, and so is a `price` that you have
   * not changed. Each field that the body has is replaced as a whole, and the others stay as they are.
   */
  putVariant(id: string, body: schema.VariantPatch, options: RequestOptions & Query<"put_variant"> & Conditional): Promise<schema.Variant> {
    return this.send(
      {
        method: "PUT",
        path: `/v1/variants/${segment(id)}`,
        retry: "never",
        returns: "json",
        body,
        options: ["details", "force", "ifMatch"],
      },
      options,
    );
  }

  /**
   * Delete a variant (`DELETE /v1/variants/{id}`).
   *
   * Its stock is written off, so a variant that has units at any location also requires the scope `stock:write`. A variant cannot be
   * deleted while it is in a cart, in an unshipped order or in a bundle, or if it is the last one of its product. A disabled variant
   * cannot be deleted while it has an image that no other variant has, because shoppers would then see that image.
   */
  deleteVariant(id: string, options: RequestOptions & Conditional): Promise<void> {
    return this.send(
      { method: "DELETE", path: `/v1/variants/${segment(id)}`, retry: "never", returns: "json", options: ["ifMatch"] },
      options,
    );
  }

  /**
   * Update a variant (`PATCH /v1/variants/{id}`).
   *
   * The body is a JSON Merge Patch (RFC 7396): `null` removes a field, other values replace it. `If-Match` takes the `ETag` of the
   * variant or of its product, and fails only if this variant has been edited since. So price updates conflict neither with those of
   * other variants nor with a merchant who edits the product's text. Setting `stock` also requires the scope `stock:write`. A person
   * also needs it to turn off `track_stock`.
   */
  updateVariant(
    id: string,
    body: schema.VariantPatch,
    options: RequestOptions & Query<"update_variant"> & Conditional,
  ): Promise<schema.Variant> {
    return this.send(
      {
        method: "PATCH",
        path: `/v1/variants/${segment(id)}`,
        retry: "never",
        returns: "json",
        body,
        options: ["details", "force", "ifMatch"],
      },
      options,
    );
  }

  /**
   * List the changes of a variant's price (`GET /v1/variants/{id}/prices`).
   *
   * Lists each change of the price that shoppers pay, whether an edit or the start or end of a sale has caused it. It requires
   * `catalog:write`, because it includes the prices from before the product was published.
   */
  listPriceChanges(id: string, options?: RequestOptions & Query<"list_price_changes">): Promise<schema.PriceHistory> {
    return this.send(
      { method: "GET", path: `/v1/variants/${segment(id)}/prices`, retry: "safe", returns: "json", options: ["market", "cursor"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listPriceChanges}. */
  iteratePriceChanges(id: string, options?: RequestOptions & Query<"list_price_changes">): AsyncGenerator<schema.PriceChange, void> {
    return paginate((next) => this.listPriceChanges(id, { ...options, ...next }));
  }

  /**
   * List the webhooks (`GET /v1/webhooks`).
   *
   * Without `ops`, you see a webhook only if you have the scopes for its event types. To pause a webhook, disable the switch
   * `webhook.NAME`. Its events then wait in the change feed.
   */
  listWebhooks(options?: RequestOptions): Promise<schema.WebhookList> {
    return this.send({ method: "GET", path: `/v1/webhooks`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Get a webhook (`GET /v1/webhooks/{name}`).
   *
   * Without `ops`, you also need the scopes for the event types.
   */
  getWebhook(name: string, options?: RequestOptions): Promise<schema.Webhook> {
    return this.send({ method: "GET", path: `/v1/webhooks/${segment(name)}`, retry: "safe", returns: "json" }, options);
  }

  /**
   * Create or update a webhook (`PUT /v1/webhooks/{name}`).
   *
   * A new webhook gets all changes after this request. An existing one keeps its secret and its waiting events. The caller also needs
   * the scopes of the old and the new event types: `catalog:read` for products and images, `catalog:write` for categories,
   * `stock:read` for stock and reservations, `jobs:read` for `job.dead`, and `ops` for incidents. Repeating the request is safe; if
   * the response with the secret was lost, rotate the secret.
   *
   * `job.completed` and `job.cancelled` cover the jobs that the first caller to add them can read: its own with `jobs:enqueue`, or all
   * with `jobs:admin`, within its queues. From then on, only callers who can read those jobs can manage the webhook.
   *
   * Product events name the slugs of drafts only if the webhook was created with `catalog:write`. Changing the URL of such a webhook
   * requires that scope too.
   */
  putWebhook(name: string, body: schema.WebhookInput, options?: RequestOptions): Promise<schema.StoredWebhook> {
    return this.send({ method: "PUT", path: `/v1/webhooks/${segment(name)}`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Delete a webhook (`DELETE /v1/webhooks/{name}`).
   *
   * Its waiting events and its log are dropped. Without `ops`, you also need the scopes for the event types.
   */
  deleteWebhook(name: string, options?: RequestOptions): Promise<void> {
    return this.send({ method: "DELETE", path: `/v1/webhooks/${segment(name)}`, retry: "never", returns: "json" }, options);
  }

  /**
   * List a webhook's recent delivery attempts (`GET /v1/webhooks/{name}/attempts`).
   *
   * An attempt appears within about a second. Deliveries to a broker are not logged. You also need the scopes for the webhook's event
   * types.
   */
  listWebhookAttempts(name: string, options?: RequestOptions): Promise<schema.DeliveryAttemptList> {
    return this.send({ method: "GET", path: `/v1/webhooks/${segment(name)}/attempts`, retry: "safe", returns: "json" }, options);
  }

  /**
   * List a webhook's failed events (`GET /v1/webhooks/{name}/failed-events`).
   *
   * These events kept failing while others were delivered. They are retried for a week. Resume the webhook to send them again. Once
   * the oldest has waited for 30 days, or there are more than 100,000, one `feed.gap` replaces them. You also need the scopes for the
   * webhook's event types.
   */
  listFailedEvents(name: string, options?: RequestOptions & Query<"list_failed_events">): Promise<schema.FailedEventPage> {
    return this.send(
      { method: "GET", path: `/v1/webhooks/${segment(name)}/failed-events`, retry: "safe", returns: "json", options: ["limit", "cursor"] },
      options,
    );
  }

  /** Iterates over the items of all pages of {@link listFailedEvents}. */
  iterateFailedEvents(name: string, options?: RequestOptions & Query<"list_failed_events">): AsyncGenerator<schema.FailedEvent, void> {
    return paginate((next) => this.listFailedEvents(name, { ...options, ...next }));
  }

  /**
   * Replay events (`POST /v1/webhooks/{name}/replay`).
   *
   * Resends all events since a point in time, with their original ids. A few earlier events may be included, and events that are still
   * waiting are never skipped. You also need the scopes for the event types, and `ops` if the webhook is defined in the configuration.
   */
  replayEvents(name: string, body: schema.EventReplayInput, options?: RequestOptions): Promise<schema.Webhook> {
    return this.send({ method: "POST", path: `/v1/webhooks/${segment(name)}/replay`, retry: "never", returns: "json", body }, options);
  }

  /**
   * Resume a webhook (`POST /v1/webhooks/{name}/resume`).
   *
   * Ends a pause that the receiver requested with `410` or `Retry-After`, and retries all failed events immediately, even those whose
   * automatic retries have ended. It does not change any switch, so a pause set by an operator remains. Without `ops`, you also need
   * the scopes for the event types.
   */
  resumeWebhook(name: string, options?: RequestOptions): Promise<schema.Webhook> {
    return this.send({ method: "POST", path: `/v1/webhooks/${segment(name)}/resume`, retry: "never", returns: "json" }, options);
  }

  /**
   * Rotate a webhook's secret (`POST /v1/webhooks/{name}/rotate-secret`).
   *
   * During the overlap, each request is signed with both the new secret and the earlier ones, so the receiver can switch at any time.
   * You also need the scopes for the event types.
   */
  rotateWebhookSecret(name: string, body?: schema.RotationInput, options?: RequestOptions): Promise<schema.WebhookSecret> {
    return this.send(
      { method: "POST", path: `/v1/webhooks/${segment(name)}/rotate-secret`, retry: "never", returns: "json", body },
      options,
    );
  }

  /**
   * Skip a webhook's waiting events (`POST /v1/webhooks/{name}/skip`).
   *
   * The waiting and failed events are dropped, and the subscriber gets one `feed.gap` instead, so that it can copy the data again. A
   * paused webhook stays paused.
   */
  skipEvents(name: string, options?: RequestOptions): Promise<schema.Webhook> {
    return this.send({ method: "POST", path: `/v1/webhooks/${segment(name)}/skip`, retry: "never", returns: "json" }, options);
  }

  /**
   * Send a test event (`POST /v1/webhooks/{name}/test`).
   *
   * Sends one `webhook.test` event and returns the result, even if the receiver fails. The event is not retried. You also need the
   * scopes for the event types, and `ops` if the webhook is defined in the configuration.
   */
  testWebhook(name: string, options?: RequestOptions): Promise<schema.DeliveryAttempt> {
    return this.send({ method: "POST", path: `/v1/webhooks/${segment(name)}/test`, retry: "never", returns: "json" }, options);
  }

  /**
   * Download the translators' CSV (`GET /v1/translations`).
   *
   * Each row has an original text and its translation in one locale. Archived products are left out. A request reads at most 5,000
   * products, so follow `next_cursor` even if a page is empty.
   *
   * With `format=csv`, the response is a file with all rows and an empty column `translation`. If the database fails during the
   * download, the connection is closed.
   */
  exportTranslations(options: RequestOptions & Query<"export_translations">): Promise<Response> {
    return this.send(
      {
        method: "GET",
        path: `/v1/translations`,
        retry: "safe",
        returns: "stream",
        options: ["locale", "state", "type", "q", "count", "format"],
      },
      options,
    );
  }

  /**
   * Upload the translators' CSV (`POST /v1/translations`).
   *
   * Send rows from `GET /v1/translations` with a filled `translation`, as JSON or as up to 256 MiB of CSV. Each row is saved or
   * rejected on its own, so check `rejected` in the response. A damaged file is refused as a whole.
   *
   * A row is rejected if someone has changed its translation since it was listed. If the original has changed, the row is saved, but
   * remains outdated. Repeating a request is harmless.
   */
  importTranslations(body: FileBody, options?: RequestOptions): Promise<schema.TranslationReport> {
    return this.send({ method: "POST", path: `/v1/translations`, retry: "safe", returns: "json", file: body }, options);
  }
}
