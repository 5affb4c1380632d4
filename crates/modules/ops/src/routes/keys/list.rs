use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;
use stanchion_web::extract::{PageSize, Query, QueryParameters};
use stanchion_web::problem::Problem;
use utoipa::{IntoParams, ToSchema};

use super::view::KeyView;
use crate::Ops;

/// Page of API keys.
#[derive(Serialize, ToSchema)]
pub(crate) struct KeyPage {
    /// API keys, newest first.
    items: Vec<KeyView>,
    /// Value of `cursor` for the next page; `null` on the last page.
    next_cursor: Option<Uuid>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct KeysQuery {
    /// Maximum number of keys; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page
    cursor: Option<Uuid>,
}

impl QueryParameters for KeysQuery {}

/// List API keys
///
/// Revoked and expired keys are included.
#[utoipa::path(get, path = "/v1/keys", tag = "keys",
    params(KeysQuery),
    responses((status = 200, description = "Page of results", body = KeyPage)))]
pub(crate) async fn list_keys(
    State(ops): State<Arc<Ops>>,
    Query(query): Query<KeysQuery>,
) -> Result<Json<KeyPage>, Problem> {
    let limit = query.limit.get();
    let mut records = ops.auth.keys().list(query.cursor, limit + 1).await?;
    let more = records.len() > limit as usize;
    records.truncate(limit as usize);
    let next_cursor = records.last().filter(|_| more).map(|record| record.id);
    Ok(Json(KeyPage {
        items: KeyView::list(&ops.people, records).await?,
        next_cursor,
    }))
}
