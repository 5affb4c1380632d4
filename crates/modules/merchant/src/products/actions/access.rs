//! Stops an action whose author has lost the right to it.
//!
//! A thief starts ten bulk changes with a stolen API key, and the owner revokes that key. The
//! actions have outlived their requests, so each batch first looks their author up again.
//!
//! A person who only signs out keeps their rights. So does the subject of a token, because only its
//! issuer could tell otherwise.

use stanchion_catalog::history::{Run, Task};
use stanchion_kernel::Uuid;
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError};
use stanchion_web::auth::{Scope, ScopeSet};
use stanchion_web::people::Role;

const KEY: &str =
    "SELECT revoked_at IS NULL AS is_kept, coalesce(expires_at > now(), true) AS is_current
    FROM stanchion_web.keys WHERE id = $1";
const ROLE: &str = "SELECT role FROM stanchion_web.people WHERE id = $1 AND removed_at IS NULL";

/// Returns a sentence that says why a run must stop; `None` if it may continue.
pub(super) async fn reason_to_stop(
    store: &Store,
    run: &Run,
) -> Result<Option<&'static str>, StoreError> {
    let author = run.action.author.id.split_once(':');
    match author.map(|(kind, id)| (kind, id.parse::<Uuid>())) {
        Some(("key", Ok(id))) => check_key(store, id).await,
        Some(("person", Ok(id))) => check_person(store, id, &run.task).await,
        _ => Ok(None),
    }
}

/// The scopes of an API key never change, so only its validity matters.
async fn check_key(store: &Store, id: Uuid) -> Result<Option<&'static str>, StoreError> {
    let read = |row: &Row<'_>| Ok((row.get("is_kept")?, row.get("is_current")?));
    let query = Query::new("action_author", KEY).bind(id);
    Ok(match query.read(store, read).await?.pop() {
        Some((true, true)) => None,
        Some((true, false)) => Some("The API key that started it has expired."),
        Some((false, _)) | None => Some("The API key that started it was revoked."),
    })
}

async fn check_person(
    store: &Store,
    id: Uuid,
    task: &Task,
) -> Result<Option<&'static str>, StoreError> {
    let query = Query::new("action_author", ROLE).bind(id);
    let mut roles = query.read(store, |row| row.lossy_text("role")).await?;
    let Some(role) = roles.pop() else {
        return Ok(Some("The person who started it was removed."));
    };
    // A damaged role has no scopes.
    let scopes = role.parse().map(Role::scopes).unwrap_or_default();
    let scopes: ScopeSet = scopes.iter().copied().collect();
    Ok(if !scopes.allows(Scope::CatalogWrite) {
        Some("The person who started it may no longer change the catalog.")
    } else if task.may_change_stock() && !scopes.allows(Scope::StockWrite) {
        Some("The person who started it may no longer change the stock.")
    } else {
        None
    })
}
