use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use serde::Serialize;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_web::Problem;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Id;
use stanchion_web::people::ListedSession;
use utoipa::ToSchema;

use super::session::session_of;
use crate::Ops;
use crate::problems::{GrantProblems, NotFoundProblems, people_problem};

/// One of your sessions.
#[derive(Serialize, ToSchema)]
pub(crate) struct SessionSummary {
    /// Id with which you can end it. It is not the one for the `Authorization` header.
    id: Uuid,
    /// Whether it has sent this request.
    current: bool,
    /// IP address from which you signed in, if it is known.
    address: Option<String>,
    /// First 256 characters of the `User-Agent` with which you signed in, if it is known.
    user_agent: Option<String>,
    /// Time at which you signed in.
    #[schema(value_type = String, format = DateTime)]
    created_at: Timestamp,
    /// Time at which it ends unless it is extended.
    #[schema(value_type = String, format = DateTime)]
    expires_at: Timestamp,
}

impl From<ListedSession> for SessionSummary {
    fn from(session: ListedSession) -> Self {
        Self {
            id: session.public_id,
            current: session.is_current,
            address: session.address,
            user_agent: session.user_agent,
            created_at: session.created_at,
            expires_at: session.expires_at,
        }
    }
}

/// Your sessions.
#[derive(Serialize, ToSchema)]
pub(crate) struct SessionList {
    /// At most ten sessions, newest first.
    items: Vec<SessionSummary>,
}

/// List your sessions
#[utoipa::path(get, path = "/v1/sessions", tag = "people",
    responses((status = 200, description = "Your sessions", body = SessionList), NotFoundProblems))]
pub(crate) async fn list_sessions(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
) -> Result<Json<SessionList>, Problem> {
    let sessions = ops.people.sessions(session_of(&caller)?).await?;
    let items = sessions.into_iter().map(SessionSummary::from).collect();
    Ok(Json(SessionList { items }))
}

/// End one of your sessions
///
/// All servers reject it within a second. You must have signed in within the last ten minutes.
#[utoipa::path(delete, path = "/v1/sessions/{id}", tag = "people",
    params(("id" = Uuid, Path, description = "Id from the list of your sessions")),
    responses((status = 204, description = "Ended"), GrantProblems, NotFoundProblems))]
pub(crate) async fn revoke_session(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    Id(id): Id,
) -> Result<StatusCode, Problem> {
    ops.people
        .end_session(id, &caller)
        .await
        .map_err(people_problem)?;
    tracing::info!(by = caller.key(), "session ended");
    Ok(StatusCode::NO_CONTENT)
}
