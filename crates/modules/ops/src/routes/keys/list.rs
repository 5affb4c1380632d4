use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Serialize;
use stanchion_kernel::Uuid;
use stanchion_web::extract::{PageRequest, Parameters};
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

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

/// List API keys
///
/// Revoked and expired keys are included.
#[utoipa::path(get, path = "/v1/keys", tag = "keys",
    params(
        ("limit" = Option<u32>, Query, description = "Maximum number of keys; default 50", minimum = 1, maximum = 200),
        ("cursor" = Option<Uuid>, Query, description = "`next_cursor` of the previous page"),
    ),
    responses((status = 200, description = "Page of results", body = KeyPage)))]
pub(crate) async fn list_keys(
    State(ops): State<Arc<Ops>>,
    parameters: Parameters,
) -> Result<Json<KeyPage>, Problem> {
    let PageRequest {
        limit,
        cursor: before,
    } = parameters.page()?;
    let mut records = ops.auth.keys().list(before, limit + 1).await?;
    let more = records.len() > limit as usize;
    records.truncate(limit as usize);
    let next_cursor = records.last().filter(|_| more).map(|record| record.id);
    Ok(Json(KeyPage {
        items: records.into_iter().map(KeyView::from).collect(),
        next_cursor,
    }))
}
