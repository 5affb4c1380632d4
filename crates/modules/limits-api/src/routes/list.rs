use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Serialize;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::representation::LimitView;
use crate::LimitsApi;

/// List of rate limits.
#[derive(Serialize, ToSchema)]
pub(crate) struct LimitList {
    /// Limits from the configuration file, then at most 1,000 stored limits, sorted by name.
    items: Vec<LimitView>,
}

/// List all rate limits
///
/// Limits from the configuration file are included.
#[utoipa::path(get, path = "/v1/limits", tag = "limits",
    responses((status = 200, description = "The limits", body = LimitList)))]
pub(crate) async fn list_limits(
    State(api): State<Arc<LimitsApi>>,
) -> Result<Json<LimitList>, Problem> {
    let fixed = api.registry.fixed().iter().map(LimitView::fixed);
    let stored = api.registry.list().await?;
    let stored = stored
        .iter()
        .filter(|stored| !api.registry.is_fixed(stored.limit.name()));
    let items = fixed.chain(stored.map(LimitView::stored)).collect();
    Ok(Json(LimitList { items }))
}
