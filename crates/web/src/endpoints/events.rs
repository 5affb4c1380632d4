use axum::Json;
use axum::extract::State;
use serde::Serialize;
use stanchion_events::{SourceStatus, SubscriptionStatus};
use utoipa::ToSchema;

use crate::app::App;
use crate::auth::Caller;
use crate::describe::SubscriptionProblems;
use crate::extract::Named;
use crate::problem::{Problem, ProblemKind};

/// All sources in the configuration, by name.
#[derive(Serialize, ToSchema)]
pub(crate) struct SourceList {
    items: Vec<SourceStatus>,
}

/// All subscriptions in the configuration, by name.
#[derive(Serialize, ToSchema)]
pub(crate) struct SubscriptionList {
    items: Vec<SubscriptionStatus>,
}

/// List the sources
///
/// Each server has its own connection to a broker, so the response describes this server. It does not need the database. To pause a
/// source on all servers, disable the switch `source.NAME`.
#[utoipa::path(get, path = "/v1/sources", tag = "events",
    responses((status = 200, description = "The sources", body = SourceList)))]
pub(crate) async fn list_sources(State(app): State<App>) -> Json<SourceList> {
    Json(SourceList {
        items: app.events.sources(),
    })
}

/// List the subscriptions
///
/// To pause a subscription, disable the switch `subscription.NAME`. Its events then wait in the change feed.
#[utoipa::path(get, path = "/v1/subscriptions", tag = "events",
    responses((status = 200, description = "The subscriptions", body = SubscriptionList)))]
pub(crate) async fn list_subscriptions(
    State(app): State<App>,
) -> Result<Json<SubscriptionList>, Problem> {
    let items = app.events.subscriptions().await?;
    Ok(Json(SubscriptionList { items }))
}

/// Move a subscription to the present
///
/// The waiting events are dropped, and the subscriber gets one `feed.gap` instead, so that it can copy the data again. A paused
/// subscription stays paused.
#[utoipa::path(post, path = "/v1/subscriptions/{name}/skip", tag = "events",
    params(("name" = String, Path, description = "Name of the subscription", example = "storefront")),
    responses((status = 200, description = "The subscription", body = SubscriptionStatus), SubscriptionProblems))]
pub(crate) async fn skip_events(
    State(app): State<App>,
    caller: Caller,
    Named(name): Named<String>,
) -> Result<Json<SubscriptionStatus>, Problem> {
    let skipped = app.events.skip(&name).await?;
    let skipped = skipped.ok_or_else(|| Problem::new(ProblemKind::NotFound))?;
    tracing::info!(
        subscription = name,
        by = caller.key(),
        "moved a subscription to the present"
    );
    Ok(Json(skipped))
}
