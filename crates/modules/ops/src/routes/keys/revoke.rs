use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use serde_json::json;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Id, Query, QueryParameters};
use stanchion_web::keys::Revocation;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use super::view::KeyView;
use crate::Ops;
use crate::problems::{OpsProblem, RevocationProblems, people_problem};

/// Keys that stay valid after a revocation.
#[derive(Serialize, ToSchema)]
pub(crate) struct ValidDescendants {
    /// Valid keys that the revoked key has created, directly or through other keys. At most 1,000
    /// are listed.
    valid_descendants: Vec<KeyView>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct RevokeQuery {
    /// Whether to revoke the keys that this key has created; required if any of them is valid
    descendants: Option<bool>,
}

impl QueryParameters for RevokeQuery {
    fn error_detail(name: &str) -> Option<String> {
        (name == "descendants").then(|| "descendants must be true or false".to_owned())
    }
}

/// Revoke an API key
///
/// This server rejects the key immediately, and all other servers do so within a second.
///
/// If it has created keys that are still valid, you must choose what becomes of them.
/// `descendants=true` revokes them too, even if the key itself is already revoked. With
/// `descendants=false`, they stay valid, and the response lists them.
#[utoipa::path(delete, path = "/v1/keys/{id}", tag = "keys",
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the key"),
        RevokeQuery,
    ),
    responses(
        (status = 200, description = "Revoked; some keys that it created are still valid", body = ValidDescendants),
        (status = 204, description = "Revoked; none of the keys that it created is still valid"),
        (status = 404, description = "The key does not exist or is already revoked (`not-found`)",
            body = stanchion_web::problem::ProblemSchema, content_type = "application/problem+json"),
        RevocationProblems,
    ))]
pub(crate) async fn revoke_key(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    Id(id): Id,
    Query(query): Query<RevokeQuery>,
) -> Result<Response, Problem> {
    ops.people
        .check_revoker(&caller)
        .await
        .map_err(people_problem)?;
    let keys = ops.auth.keys();
    let revocation = keys.revoke_as_chosen(id, query.descendants, Some(&caller));
    let (revoked, descendants) = match revocation.await? {
        Revocation::Done {
            revoked,
            valid_descendants,
        } => (revoked, valid_descendants),
        Revocation::NeedsChoice(descendants) => {
            let descendants = KeyView::list(&ops.people, descendants).await?;
            return Err(needs_choice(&descendants));
        }
    };
    if revoked == 0 {
        return Err(Problem::new(ProblemKind::NOT_FOUND));
    }
    tracing::info!(%id, revoked, by = caller.key(), "API key revoked");
    if descendants.is_empty() {
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    let valid_descendants = KeyView::list(&ops.people, descendants).await?;
    Ok(Json(ValidDescendants { valid_descendants }).into_response())
}

fn needs_choice(descendants: &[KeyView]) -> Problem {
    let detail = "nothing was revoked, because this key has created other keys; add `descendants=true` to revoke them too, \
                  as after a leak, or `descendants=false` to keep them valid";
    Problem::new(OpsProblem::KEY_HAS_DESCENDANTS)
        .detail(detail)
        .with("valid_descendants", json!(descendants))
}
