//! Incidents and their reports.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::{CONTENT_SECURITY_POLICY, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use stanchion_incident::{BurnRate, Incident, IncidentCause, IncidentStatus, report};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_web::extract::{Id, PageSize, Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind, ProblemSchema};
use utoipa::{IntoParams, ToSchema};

use crate::Ops;

/// Policy of a report, which has inline styles and no scripts.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'";

/// A page of incidents.
#[derive(Serialize, ToSchema)]
pub(crate) struct IncidentPage {
    /// Incidents, newest first.
    items: Vec<IncidentSummary>,
    /// `cursor` for the next page; `null` on the last page.
    next_cursor: Option<Uuid>,
    /// `false` if the database is unavailable. The page then contains only recent incidents of this
    /// server.
    complete: bool,
    /// Three burn rates for each service whose telemetry this server has. Its own service is first.
    burn_rates: Vec<BurnRate>,
}

/// An incident without its evidence.
#[derive(Serialize, ToSchema)]
pub(crate) struct IncidentSummary {
    /// Id.
    id: Uuid,
    /// State.
    status: IncidentStatus,
    /// Summary in one line.
    title: String,
    /// Start of the shift.
    #[schema(value_type = String, format = DateTime)]
    onset: Timestamp,
    /// Most likely cause; `null` for "none of these".
    cause: Option<IncidentCause>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct IncidentsQuery {
    /// Maximum number of incidents; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page
    cursor: Option<Uuid>,
}

impl QueryParameters for IncidentsQuery {}

/// List incidents
///
/// The database keeps the newest 1,000 incidents of all servers.
#[utoipa::path(get, path = "/v1/incidents", tag = "incidents",
    params(IncidentsQuery),
    responses((status = 200, description = "Page of results", body = IncidentPage)))]
pub(crate) async fn list_incidents(
    State(ops): State<Arc<Ops>>,
    Query(query): Query<IncidentsQuery>,
) -> Result<Json<IncidentPage>, Problem> {
    let list = ops
        .incidents
        .list(query.cursor.unwrap_or(Uuid::max()), query.limit.get())
        .await;
    let summary = |incident: Incident| IncidentSummary {
        id: incident.id,
        status: incident.status,
        title: incident.title,
        onset: incident.onset,
        cause: incident.cause,
    };
    Ok(Json(IncidentPage {
        items: list.items.into_iter().map(summary).collect(),
        next_cursor: list.next,
        complete: list.error.is_none(),
        burn_rates: ops.incidents.burn_rates(),
    }))
}

/// Get an incident with its evidence
#[utoipa::path(get, path = "/v1/incidents/{id}", tag = "incidents",
    params(("id" = Uuid, Path, description = "Id of the incident")),
    responses(
        (status = 200, description = "The incident", body = Incident),
        (status = 404, description = "No incident has this id (`not-found`)", body = ProblemSchema, content_type = "application/problem+json"),
    ))]
pub(crate) async fn get_incident(
    State(ops): State<Arc<Ops>>,
    Id(id): Id,
) -> Result<Json<Incident>, Problem> {
    let missing = || Problem::new(ProblemKind::NOT_FOUND).detail("no incident has this id");
    Ok(Json(ops.incidents.get(id).await?.ok_or_else(missing)?))
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum ReportFormat {
    #[default]
    Markdown,
    Html,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReportQuery {
    /// `markdown` (default), or `html` with charts
    #[serde(default)]
    #[param(value_type = Option<String>, pattern = "^(markdown|html)$")]
    format: ReportFormat,
}

impl QueryParameters for ReportQuery {
    fn error_detail(name: &str) -> Option<String> {
        (name == "format").then(|| "format must be `markdown` or `html`".to_owned())
    }
}

/// Get an incident's report
#[utoipa::path(get, path = "/v1/incidents/{id}/report", tag = "incidents",
    params(
        ("id" = Uuid, Path, description = "Id of the incident"),
        ReportQuery,
    ),
    responses(
        (status = 200, description = "The report", content((String = "text/markdown"), (String = "text/html"))),
        (status = 404, description = "No incident has this id (`not-found`)", body = ProblemSchema, content_type = "application/problem+json"),
    ))]
pub(crate) async fn get_incident_report(
    ops: State<Arc<Ops>>,
    id: Id,
    Query(query): Query<ReportQuery>,
) -> Result<Response, Problem> {
    let (media_type, render): (_, fn(&Incident) -> String) = match query.format {
        ReportFormat::Markdown => ("text/markdown; charset=utf-8", report::markdown),
        ReportFormat::Html => ("text/html; charset=utf-8", report::html),
    };
    let Json(incident) = get_incident(ops, id).await?;
    Ok((
        [
            (CONTENT_TYPE, media_type),
            (CONTENT_SECURITY_POLICY, POLICY),
        ],
        render(&incident),
    )
        .into_response())
}
