//! The webhook for Alertmanager.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_incident::ingest::prometheus::service_of_job;
use stanchion_incident::{Alert, AlertOutcome};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_web::describe::ContentProblems;
use stanchion_web::extract::Strict;
use utoipa::ToSchema;

use crate::Ops;

/// Largest number of services that one notification investigates.
const MAX_SERVICES: usize = 16;
/// The shipped alert on open incidents, which must not open further ones.
const OWN_ALERT: &str = "IncidentOpen";

/// An Alertmanager notification in format version 4. Other fields are ignored.
#[derive(Deserialize, ToSchema)]
pub(crate) struct AlertNotification {
    /// Alerts of one group.
    alerts: Vec<AlertInput>,
}

/// An alert.
#[derive(Deserialize, ToSchema)]
pub(crate) struct AlertInput {
    /// `firing` or `resolved`. Only firing alerts are investigated.
    status: String,
    /// Labels. The service is taken from `service_name`, `service` or `job`, and defaults to this
    /// server's service.
    labels: BTreeMap<String, String>,
    /// Time at which the alert began to fire.
    #[serde(rename = "startsAt")]
    #[schema(value_type = String, format = DateTime)]
    starts_at: Timestamp,
}

/// Results of a notification.
#[derive(Serialize, ToSchema)]
pub(crate) struct AlertResults {
    /// One result for each of up to 16 services with firing alerts.
    items: Vec<AlertResult>,
    /// Number of further services, which were not investigated.
    skipped: usize,
}

/// Result for the newest alert of a service.
#[derive(Serialize, ToSchema)]
pub(crate) struct AlertResult {
    /// Service; `null` if the alert names none.
    service: Option<String>,
    /// Outcome.
    outcome: AlertOutcome,
    /// Incident that covers the alert; `null` if there is none.
    incident: Option<Uuid>,
}

/// Investigate alerts
///
/// This is a webhook for Alertmanager. For each firing alert, the server investigates the alert's
/// service in the telemetry that it holds. A repeated notification does not open a second incident.
#[utoipa::path(post, path = "/v1/alerts", tag = "incidents", request_body = AlertNotification,
    responses((status = 200, description = "The result for each service", body = AlertResults), ContentProblems))]
pub(crate) async fn investigate_alerts(
    State(ops): State<Arc<Ops>>,
    input: Strict<AlertNotification>,
) -> Json<AlertResults> {
    let mut inputs = input.value.alerts;
    inputs.sort_by_key(|input| input.starts_at);
    let mut newest = BTreeMap::new();
    for AlertInput {
        status,
        labels,
        starts_at,
    } in inputs
    {
        let name = labels
            .get("alertname")
            .map_or("without a name", String::as_str);
        let service = ["service_name", "service", "job"]
            .iter()
            .find_map(|label| labels.get(*label));
        let service = service.map(|label| service_of_job(label));
        if status == "firing" && name != OWN_ALERT {
            newest.insert(
                service.clone(),
                Alert {
                    name: name.into(),
                    service,
                    start: starts_at.as_micros(),
                },
            );
        }
    }
    let skipped = newest.len().saturating_sub(MAX_SERVICES);
    let mut items = Vec::new();
    for alert in newest.into_values().take(MAX_SERVICES) {
        let name = alert.name.clone();
        let service = alert.service.as_deref().map(str::to_owned);
        let (outcome, incident) = ops.incidents.alert(alert).await;
        // Alertmanager discards the response.
        tracing::info!(
            alert = &*name,
            service,
            outcome = serde_json::json!(outcome).as_str(),
            incident = incident.map(tracing::field::display),
            skipped,
            "an alert was received"
        );
        items.push(AlertResult {
            service,
            outcome,
            incident,
        });
    }
    Json(AlertResults { items, skipped })
}
