//! Endpoints of `/v1/webhooks`.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CACHE_CONTROL;
use axum::response::{IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use stanchion_guard::Name;
use stanchion_kernel::Timestamp;
use stanchion_web::audit::Actor;
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::extract::{Named, Optional, PageSize, Query, QueryParameters, Strict};
use stanchion_web::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use crate::problems::{ActionProblems, ChangeProblems, FindProblems, ReplayProblems};
use crate::registry::{MAX_OVERLAP, WebhookInput};
use crate::webhook::Webhook;
use crate::{Attempt, Events, FailedEvent, WebhookStatus};

const DEFAULT_OVERLAP: Duration = Duration::from_hours(24);

#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
#[expect(dead_code, reason = "the field is read by the derive")]
struct InPath {
    /// Name of the webhook
    #[param(pattern = "^[a-z][a-z0-9._-]{0,63}$", example = "storefront")]
    name: String,
}

/// Webhooks, by name.
#[derive(Serialize, ToSchema)]
pub(crate) struct WebhookList {
    items: Vec<WebhookStatus>,
}

/// A webhook that was created or updated.
#[derive(Serialize, ToSchema)]
pub(crate) struct StoredWebhook {
    webhook: WebhookStatus,
    /// The secret that signs the requests. It is shown only once, so it is `null` if the webhook
    /// keeps its secret.
    secret: Option<String>,
}

/// Rotation of a secret.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RotationInput {
    /// Time for which requests are also signed with the earlier secrets; default one day. Use 0
    /// after a leak.
    #[schema(minimum = 0, maximum = 604_800)]
    overlap_seconds: Option<u32>,
}

/// A new secret.
#[derive(Serialize, ToSchema)]
pub(crate) struct WebhookSecret {
    /// The secret that signs the requests. It is shown only once.
    secret: String,
}

/// Recent requests to a webhook.
#[derive(Serialize, ToSchema)]
pub(crate) struct DeliveryAttemptList {
    /// The last 50 successes and the last 50 failures, the newest first.
    items: Vec<Attempt>,
}

/// Page of failed events.
#[derive(Serialize, ToSchema)]
pub(crate) struct FailedEventPage {
    /// Events, sorted by id as text.
    items: Vec<FailedEvent>,
    /// `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct FailedEventsQuery {
    /// Maximum number of events; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page
    cursor: Option<String>,
}

impl QueryParameters for FailedEventsQuery {}

/// Start of a replay.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EventReplayInput {
    /// Time of the first change to send again. It must be within `feed.retention_seconds`.
    #[schema(value_type = String, format = DateTime)]
    since: Timestamp,
}

/// Returns a webhook as the database has it now, because another server may just have changed it.
async fn find(events: &Events, name: &str) -> Result<Arc<Webhook>, Problem> {
    events.registry.refresh().await?;
    let found = events.registry.get(name);
    found.ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))
}

/// Configured webhooks belong to the operators, so other callers can only read them.
fn require_operator_if_configured(webhook: &Webhook, caller: &Caller) -> Result<(), Problem> {
    if webhook.spec.is_configured() && !caller.scopes.allows(Scope::Ops) {
        Err(forbidden(Scope::Ops))
    } else {
        Ok(())
    }
}

fn with_secret(status: StatusCode, body: impl Serialize) -> Response {
    (status, [(CACHE_CONTROL, "no-store")], Json(body)).into_response()
}

/// List the webhooks
///
/// Without `ops`, you see a webhook only if you have the scopes for its event types. To pause a
/// webhook, disable the switch `webhook.NAME`. Its events then wait in the change feed.
#[utoipa::path(get, path = "/v1/webhooks", tag = "events",
    responses((status = 200, description = "The webhooks", body = WebhookList)))]
pub(crate) async fn list_webhooks(
    State(events): State<Arc<Events>>,
    caller: Caller,
) -> Result<Json<WebhookList>, Problem> {
    events.registry.refresh().await?;
    let mut items = Vec::new();
    for webhook in events.registry.all() {
        if webhook
            .spec
            .types
            .authorize_unless_operator(&caller)
            .is_ok()
        {
            items.extend(webhook.status(&events.services).await?);
        }
    }
    Ok(Json(WebhookList { items }))
}

async fn status(events: &Events, webhook: &Webhook) -> Result<WebhookStatus, Problem> {
    let status = webhook.status(&events.services).await?;
    status.ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))
}

/// Get a webhook
///
/// Without `ops`, you also need the scopes for the event types.
#[utoipa::path(get, path = "/v1/webhooks/{name}", tag = "events", params(InPath),
    responses((status = 200, description = "The webhook", body = WebhookStatus), FindProblems))]
pub(crate) async fn get_webhook(
    State(events): State<Arc<Events>>,
    caller: Caller,
    Named(name): Named<String>,
) -> Result<Json<WebhookStatus>, Problem> {
    let webhook = find(&events, &name).await?;
    webhook.spec.types.authorize_unless_operator(&caller)?;
    status(&events, &webhook).await.map(Json)
}

/// Create or update a webhook
///
/// A new webhook gets all changes after this request. An existing one keeps its secret and its
/// waiting events. The caller also needs the scopes of the old and the new event types:
/// `catalog:read` for products and images, `catalog:write` for categories, `stock:read` for stock
/// and reservations, `jobs:read` for `job.dead`, and `ops` for incidents. Repeating the request is
/// safe; if the response with the secret was lost, rotate the secret.
///
/// `job.completed` and `job.cancelled` cover the jobs that the first caller to add them can read:
/// its own with `jobs:enqueue`, or all with `jobs:admin`, within its queues. From then on, only
/// callers who can read those jobs can manage the webhook.
///
/// Product events name the slugs of drafts only if the webhook was created with `catalog:write`.
/// Changing the URL of such a webhook requires that scope too.
#[utoipa::path(put, path = "/v1/webhooks/{name}", tag = "events", params(InPath), request_body = WebhookInput,
    responses(
        (status = 201, description = "Created", body = StoredWebhook),
        (status = 200, description = "Updated", body = StoredWebhook),
        ChangeProblems,
    ))]
pub(crate) async fn put_webhook(
    State(events): State<Arc<Events>>,
    caller: Caller,
    Named(name): Named<Name>,
    Strict { value: input, .. }: Strict<WebhookInput>,
) -> Result<Response, Problem> {
    let (is_new, secret) = events.registry.put(&name, input, &caller).await?;
    tracing::info!(webhook = %name, by = caller.key(), "stored a webhook");
    let stored = find(&events, &name.to_string()).await?;
    let body = StoredWebhook {
        webhook: status(&events, &stored).await?,
        secret,
    };
    Ok(if is_new {
        with_secret(StatusCode::CREATED, body)
    } else {
        with_secret(StatusCode::OK, body)
    })
}

/// Delete a webhook
///
/// Its waiting events and its log are dropped. Without `ops`, you also need the scopes for the
/// event types.
#[utoipa::path(delete, path = "/v1/webhooks/{name}", tag = "events", params(InPath),
    responses((status = 204, description = "Deleted"), ActionProblems))]
pub(crate) async fn delete_webhook(
    State(events): State<Arc<Events>>,
    caller: Caller,
    Named(name): Named<Name>,
) -> Result<StatusCode, Problem> {
    events.registry.delete(&name.to_string(), &caller).await?;
    tracing::info!(webhook = %name, by = caller.key(), "deleted a webhook");
    let _repeated_within_a_second = events.registry.refresh().await;
    Ok(StatusCode::NO_CONTENT)
}

/// Rotate a webhook's secret
///
/// During the overlap, each request is signed with both the new secret and the earlier ones, so the
/// receiver can switch at any time. You also need the scopes for the event types.
#[utoipa::path(post, path = "/v1/webhooks/{name}/rotate-secret", tag = "events", params(InPath),
    request_body = Option<RotationInput>,
    responses((status = 200, description = "The new secret", body = WebhookSecret), ChangeProblems))]
pub(crate) async fn rotate_webhook_secret(
    State(events): State<Arc<Events>>,
    caller: Caller,
    Named(name): Named<Name>,
    Optional { value: input, .. }: Optional<RotationInput>,
) -> Result<Response, Problem> {
    let seconds = input.and_then(|input| input.overlap_seconds);
    let overlap = seconds.map_or(DEFAULT_OVERLAP, |seconds| {
        Duration::from_secs(seconds.into())
    });
    if overlap > MAX_OVERLAP {
        let why = format!("must be at most {}", MAX_OVERLAP.as_secs());
        return Err(Problem::invalid("/overlap_seconds", why));
    }
    let name = name.to_string();
    let secret = events.registry.rotate(&name, overlap, &caller).await?;
    tracing::info!(webhook = %name, by = caller.key(), "rotated the secret of a webhook");
    let _repeated_within_a_second = events.registry.refresh().await;
    Ok(with_secret(StatusCode::OK, WebhookSecret { secret }))
}

/// Send a test event
///
/// Sends one `webhook.test` event and returns the result, even if the receiver fails. The event is
/// not retried. You also need the scopes for the event types, and `ops` if the webhook is defined
/// in the configuration.
#[utoipa::path(post, path = "/v1/webhooks/{name}/test", tag = "events", params(InPath),
    responses((status = 200, description = "The attempt", body = Attempt), ActionProblems))]
pub(crate) async fn test_webhook(
    State(events): State<Arc<Events>>,
    caller: Caller,
    Named(name): Named<String>,
) -> Result<Json<Attempt>, Problem> {
    let webhook = find(&events, &name).await?;
    webhook.spec.types.authorize(&caller)?;
    require_operator_if_configured(&webhook, &caller)?;
    webhook.test(&events.services).await.map(Json)
}

/// List a webhook's recent delivery attempts
///
/// An attempt appears within about a second. Deliveries to a broker are not logged. You also need
/// the scopes for the webhook's event types.
#[utoipa::path(get, path = "/v1/webhooks/{name}/attempts", tag = "events", params(InPath),
    responses((status = 200, description = "The attempts", body = DeliveryAttemptList), FindProblems))]
pub(crate) async fn list_webhook_attempts(
    State(events): State<Arc<Events>>,
    caller: Caller,
    Named(name): Named<String>,
) -> Result<Json<DeliveryAttemptList>, Problem> {
    let webhook = find(&events, &name).await?;
    webhook.spec.types.authorize(&caller)?;
    let items = webhook.attempts().await?;
    Ok(Json(DeliveryAttemptList { items }))
}

/// List a webhook's failed events
///
/// These events kept failing while others were delivered. They are retried for a week. Resume the
/// webhook to send them again. Once the oldest has waited for 30 days, or there are more than
/// 100,000, one `feed.gap` replaces them. You also need the scopes for the webhook's event types.
#[utoipa::path(get, path = "/v1/webhooks/{name}/failed-events", tag = "events", params(InPath, FailedEventsQuery),
    responses((status = 200, description = "Page of results", body = FailedEventPage), FindProblems))]
pub(crate) async fn list_failed_events(
    State(events): State<Arc<Events>>,
    caller: Caller,
    Named(name): Named<String>,
    Query(query): Query<FailedEventsQuery>,
) -> Result<Json<FailedEventPage>, Problem> {
    let webhook = find(&events, &name).await?;
    webhook.spec.types.authorize(&caller)?;
    let limit = query.limit.get();
    let cursor = query.cursor.unwrap_or_default();
    let mut items = webhook.list_failed(cursor, limit + 1).await?;
    let has_more = items.len() > limit as usize;
    items.truncate(limit as usize);
    let last = items.last().filter(|_| has_more);
    let next_cursor = last.map(|event| event.event_id.clone());
    Ok(Json(FailedEventPage { items, next_cursor }))
}

/// Replay events
///
/// Resends all events since a point in time, with their original ids. A few earlier events may be
/// included, and events that are still waiting are never skipped. You also need the scopes for the
/// event types, and `ops` if the webhook is defined in the configuration.
#[utoipa::path(post, path = "/v1/webhooks/{name}/replay", tag = "events", params(InPath), request_body = EventReplayInput,
    responses((status = 200, description = "The webhook", body = WebhookStatus), ReplayProblems))]
pub(crate) async fn replay_events(
    State(events): State<Arc<Events>>,
    caller: Caller,
    Named(name): Named<String>,
    Strict { value: input, .. }: Strict<EventReplayInput>,
) -> Result<Json<WebhookStatus>, Problem> {
    let webhook = find(&events, &name).await?;
    webhook.spec.types.authorize(&caller)?;
    require_operator_if_configured(&webhook, &caller)?;
    webhook.replay(input.since, &caller).await?;
    tracing::info!(webhook = name, since = %input.since, by = caller.key(), "replaying events");
    status(&events, &webhook).await.map(Json)
}

/// Resume a webhook
///
/// Ends a pause that the receiver requested with `410` or `Retry-After`, and retries all failed
/// events immediately, even those whose automatic retries have ended. It does not change any
/// switch, so a pause set by an operator remains. Without `ops`, you also need the scopes for the
/// event types.
#[utoipa::path(post, path = "/v1/webhooks/{name}/resume", tag = "events", params(InPath),
    responses((status = 200, description = "The webhook", body = WebhookStatus), FindProblems))]
pub(crate) async fn resume_webhook(
    State(events): State<Arc<Events>>,
    caller: Caller,
    Named(name): Named<String>,
) -> Result<Json<WebhookStatus>, Problem> {
    let webhook = find(&events, &name).await?;
    webhook.spec.types.authorize_unless_operator(&caller)?;
    require_operator_if_configured(&webhook, &caller)?;
    crate::resume(&events.services.host, &name, Actor::from(&caller)).await?;
    tracing::info!(webhook = %name, by = caller.key(), "resumed a webhook");
    let resumed = find(&events, &name).await?;
    status(&events, &resumed).await.map(Json)
}

/// Skip a webhook's waiting events
///
/// The waiting and failed events are dropped, and the subscriber gets one `feed.gap` instead, so
/// that it can copy the data again. A paused webhook stays paused.
#[utoipa::path(post, path = "/v1/webhooks/{name}/skip", tag = "events", params(InPath),
    responses((status = 200, description = "The webhook", body = WebhookStatus), FindProblems))]
pub(crate) async fn skip_events(
    State(events): State<Arc<Events>>,
    caller: Caller,
    Named(name): Named<String>,
) -> Result<Json<WebhookStatus>, Problem> {
    let webhook = find(&events, &name).await?;
    webhook.skip(&caller).await?;
    webhook.drop_failed().await?;
    tracing::info!(webhook = %name, by = caller.key(), "skipped a webhook's waiting events");
    status(&events, &webhook).await.map(Json)
}
