use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use stanchion_kernel::Timestamp;
use stanchion_web::audit::{ActionFilter, Filter, StoredEntry};
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::extract::{PageSize, Query, QueryParameters};
use stanchion_web::problem::Problem;
use utoipa::{IntoParams, ToSchema};

use crate::Ops;

/// A change of access or of the system's protection, a sign-in, or a count of refused requests.
#[derive(Serialize, ToSchema)]
pub(crate) struct AuditEntry {
    /// Id of the entry. As `cursor`, it continues the list after this entry.
    id: String,
    /// Time of the change.
    #[schema(value_type = String, format = DateTime)]
    occurred_at: Timestamp,
    /// What has happened. Later releases can add actions.
    #[schema(example = "key.created")]
    action: String,
    /// Who has done it: `person:ID`, `key:ID`, `token:SUBJECT`, `command-line`, `investigator` or
    /// `server`.
    actor: String,
    /// The actor's name at that time.
    actor_name: Option<String>,
    /// The actor's IP address.
    address: Option<String>,
    /// What was changed, such as `person:ID` or `webhook:NAME`.
    target: Option<String>,
    /// The target's name at that time.
    target_name: Option<String>,
    /// Further facts, which depend on the action.
    #[schema(value_type = HashMap<String, Value>)]
    details: Map<String, Value>,
}

impl From<StoredEntry> for AuditEntry {
    fn from(entry: StoredEntry) -> Self {
        Self {
            id: entry.id.to_string(),
            occurred_at: entry.occurred_at,
            action: entry.action,
            actor: entry.actor,
            actor_name: entry.actor_name,
            address: entry.address,
            target: entry.target,
            target_name: entry.target_name,
            details: entry.details,
        }
    }
}

impl AuditEntry {
    /// Keeps only who has changed some market, and when. A hidden market's key can name a dealer,
    /// and its rate is their discount.
    fn hide_market(&mut self) {
        if is_market(self.target.as_deref()) {
            self.target = None;
            self.target_name = None;
            self.details.clear();
        }
    }
}

fn is_market(target: Option<&str>) -> bool {
    target.is_some_and(|target| target.starts_with("market:"))
}

/// Page of the audit log.
#[derive(Serialize, ToSchema)]
pub(crate) struct AuditEntryPage {
    /// The entries.
    items: Vec<AuditEntry>,
    /// `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
}

/// Order of the audit log, by when its entries were written.
#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum AuditSort {
    /// Newest first.
    #[default]
    Newest,
    /// Oldest first.
    Oldest,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct AuditQuery {
    /// Only this action, such as `key.created`, or those of one kind, such as `key.*`
    #[param(value_type = Option<String>)]
    action: Option<ActionFilter>,
    /// Only entries with this `actor`
    actor: Option<String>,
    /// Only entries with this `target`
    target: Option<String>,
    /// Only changes at or after this time
    #[param(value_type = Option<String>, format = DateTime)]
    since: Option<Timestamp>,
    /// Only changes before this time
    #[param(value_type = Option<String>, format = DateTime)]
    until: Option<Timestamp>,
    /// Sort order; default `newest`
    #[serde(default)]
    #[param(inline)]
    sort: AuditSort,
    /// Maximum number of entries; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page, or the `id` of the last entry that you have read
    #[param(value_type = Option<String>)]
    cursor: Option<i64>,
}

impl QueryParameters for AuditQuery {}

/// List the audit log
///
/// To copy the log to another system, poll with `sort=oldest`, and pass the `id` of the last entry
/// that you have stored as `cursor`. You then get each entry exactly once. The cursor never
/// expires, and also works after a restore.
///
/// Without `catalog:write`, the entries about markets have no target and no details, and a market
/// as `target` gets 403.
#[utoipa::path(get, path = "/v1/audit-log", tag = "people",
    params(AuditQuery),
    responses((status = 200, description = "Page of results", body = AuditEntryPage)))]
pub(crate) async fn list_audit_entries(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    Query(query): Query<AuditQuery>,
) -> Result<Json<AuditEntryPage>, Problem> {
    let can_read_all_markets = caller.scopes.allows(Scope::CatalogWrite);
    if !can_read_all_markets && is_market(query.target.as_deref()) {
        return Err(forbidden(Scope::CatalogWrite));
    }
    let limit = query.limit.get();
    let filter = Filter {
        is_oldest_first: query.sort == AuditSort::Oldest,
        cursor: query.cursor,
        action: query.action,
        actor: query.actor,
        target: query.target,
        since: query.since,
        until: query.until,
    };
    let mut entries = ops.host.audit_log.list(filter, limit + 1).await?;
    let has_more = entries.len() > limit as usize;
    entries.truncate(limit as usize);
    let last = entries.last().filter(|_| has_more);
    let next_cursor = last.map(|entry| entry.id.to_string());
    let mut items: Vec<_> = entries.into_iter().map(AuditEntry::from).collect();
    if !can_read_all_markets {
        items.iter_mut().for_each(AuditEntry::hide_market);
    }
    Ok(Json(AuditEntryPage { items, next_cursor }))
}
