//! Histories of limits. A server records a version before it uses it, unless the database is a
//! standby.

use std::collections::HashMap;

use stanchion_kernel::Timestamp;
use stanchion_store::query::Query;
use stanchion_store::{Store, StoreError};

use crate::{Limit, LimitHistory};

/// Records new and changed limits, and returns all with their histories. Each limit comes with the
/// start of its version.
pub(super) async fn attach(
    store: &Store,
    limits: Vec<(Limit, Timestamp)>,
) -> Result<Vec<Limit>, StoreError> {
    let list = "SELECT name, history FROM stanchion_limiter.histories";
    let known = Query::new("limit_histories", list)
        .read(store, |row| Ok((row.get("name")?, row.get("history")?)));
    let mut known: HashMap<String, String> = known.await?.into_iter().collect();
    let mut attached = Vec::with_capacity(limits.len());
    for (limit, since) in limits {
        let name = limit.name().to_string();
        let mut text = known.remove(&name);
        let new = match &text {
            Some(text) => {
                LimitHistory::parse(text).and_then(|old| old.changed(since, limit.shape()))
            }
            None => Some(LimitHistory::new(since, limit.shape())),
        };
        if let Some(new) = new.map(|new| new.to_string()) {
            match record(store, name, new, text.clone()).await {
                // Without the version, a backend grants no additional tokens. The reload after the
                // promotion records it.
                Err(StoreError::ReadOnly(_)) => {}
                recorded => text = recorded?,
            }
        }
        attached.push(limit.with_history(text.as_deref().and_then(LimitHistory::parse)));
    }
    Ok(attached)
}

/// Replaces the history `old`, unless another server has written the row since it was read. Returns
/// the stored history.
async fn record(
    store: &Store,
    name: String,
    new: String,
    old: Option<String>,
) -> Result<Option<String>, StoreError> {
    let sql = "INSERT INTO stanchion_limiter.histories AS known (name, history) VALUES ($1, $2)
        ON CONFLICT (name) DO UPDATE SET history = CASE WHEN known.history = $3 THEN excluded.history ELSE known.history END
        RETURNING history";
    let put = Query::new("limit_put_history", sql)
        .bind(name)
        .bind(new)
        .bind(old);
    Ok(put.write(store, |row| row.get("history")).await?.pop())
}
