use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;
use stanchion_web::extract::{PageSize, Query, QueryParameters};
use stanchion_web::problem::Problem;
use utoipa::{IntoParams, ToSchema};

use super::representation::GuardChange;
use crate::Ops;

/// A page of the audit trail.
#[derive(Serialize, ToSchema)]
pub(crate) struct GuardChangePage {
    /// Changes, newest first.
    items: Vec<GuardChange>,
    /// `cursor` for the next page; `null` on the last page.
    next_cursor: Option<Uuid>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct HistoryQuery {
    /// Maximum number of changes; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page
    cursor: Option<Uuid>,
}

impl QueryParameters for HistoryQuery {}

/// List the history of mitigations and switches
#[utoipa::path(get, path = "/v1/mitigation-history", tag = "overload",
    params(HistoryQuery),
    responses((status = 200, description = "Page of results", body = GuardChangePage)))]
pub(crate) async fn list_mitigation_history(
    State(ops): State<Arc<Ops>>,
    Query(query): Query<HistoryQuery>,
) -> Result<Json<GuardChangePage>, Problem> {
    let limit = query.limit.get();
    let mut entries = ops
        .host
        .guard
        .mitigations
        .history(query.cursor, limit + 1)
        .await?;
    let has_more = entries.len() > limit as usize;
    entries.truncate(limit as usize);
    Ok(Json(GuardChangePage {
        next_cursor: entries.last().filter(|_| has_more).map(|entry| entry.id),
        items: entries.into_iter().map(GuardChange::from).collect(),
    }))
}
