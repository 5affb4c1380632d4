//! The routes of sources and subscriptions.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Serialize;
use stanchion_guard::Class::Control;
use stanchion_web::auth::Access::Operator;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Named;
use stanchion_web::problem::{Problem, ProblemKind};
use stanchion_web::{Route, problem_sets};
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::{Events, SourceStatus, SubscriptionStatus};

pub(crate) fn all() -> Vec<Route<Arc<Events>>> {
    vec![
        Route::new(routes!(list_sources), Operator, Control),
        Route::new(routes!(list_subscriptions), Operator, Control),
        Route::new(routes!(skip_events), Operator, Control),
    ]
}

problem_sets! {
    pub(crate) struct;
    /// Problems of changing a subscription.
    SubscriptionProblems = [ProblemKind::NOT_FOUND];
}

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
pub(crate) async fn list_sources(State(events): State<Arc<Events>>) -> Json<SourceList> {
    Json(SourceList {
        items: events.sources(),
    })
}

/// List the subscriptions
///
/// To pause a subscription, disable the switch `subscription.NAME`. Its events then wait in the change feed.
#[utoipa::path(get, path = "/v1/subscriptions", tag = "events",
    responses((status = 200, description = "The subscriptions", body = SubscriptionList)))]
pub(crate) async fn list_subscriptions(
    State(events): State<Arc<Events>>,
) -> Result<Json<SubscriptionList>, Problem> {
    let items = events.subscriptions().await?;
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
    State(events): State<Arc<Events>>,
    caller: Caller,
    Named(name): Named<String>,
) -> Result<Json<SubscriptionStatus>, Problem> {
    let skipped = events.skip(&name).await?;
    let skipped = skipped.ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))?;
    tracing::info!(
        subscription = name,
        by = caller.key(),
        "moved a subscription to the present"
    );
    Ok(Json(skipped))
}
