//! The routes of sources and webhooks.

mod webhooks;

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Serialize;
use stanchion_guard::Class::{Control, Lists, Reads, Writes};
use stanchion_web::auth::Access::{Either, Key, Operator};
use stanchion_web::auth::Scope::{Ops, WebhooksAdmin};
use stanchion_web::{Route, RouteKind};
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::{Events, SourceStatus};

pub(crate) fn all() -> Vec<Route<Arc<Events>>> {
    let admin = Key(WebhooksAdmin);
    let either = Either(Ops, WebhooksAdmin);
    vec![
        Route::new(routes!(list_sources), Operator, Control),
        Route::new(routes!(webhooks::list_webhooks), either, Lists),
        Route::new(routes!(webhooks::get_webhook), either, Lists),
        Route::new(routes!(webhooks::put_webhook), admin, Writes),
        Route::new(routes!(webhooks::delete_webhook), either, Writes),
        Route::new(routes!(webhooks::rotate_webhook_secret), admin, Writes),
        Route::new(routes!(webhooks::test_webhook), admin, Writes).kind(RouteKind::LongPoll),
        Route::new(routes!(webhooks::list_webhook_attempts), admin, Reads),
        Route::new(routes!(webhooks::list_failed_events), admin, Lists),
        Route::new(routes!(webhooks::replay_events), admin, Lists),
        Route::new(routes!(webhooks::resume_webhook), either, Writes),
        Route::new(routes!(webhooks::skip_events), Operator, Control),
    ]
}

/// All sources in the configuration, by name.
#[derive(Serialize, ToSchema)]
pub(crate) struct SourceList {
    items: Vec<SourceStatus>,
}

/// List the sources
///
/// Each server has its own connection to a broker, so the response describes only this server. It
/// works while the database is unavailable. To pause a source on all servers, disable the switch
/// `source.NAME`.
#[utoipa::path(get, path = "/v1/sources", tag = "events",
    responses((status = 200, description = "The sources", body = SourceList)))]
pub(crate) async fn list_sources(State(events): State<Arc<Events>>) -> Json<SourceList> {
    Json(SourceList {
        items: events.sources(),
    })
}
