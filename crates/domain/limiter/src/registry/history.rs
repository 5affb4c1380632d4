//! Histories of limits. A server records a version before it uses it, unless the database is a standby.

use std::collections::HashMap;

use stanchion_kernel::Timestamp;
use stanchion_store::{Backend, Store, StoreError};

use super::{postgres, sqlite};
use crate::{Limit, LimitHistory};

/// Records new and changed limits, and returns all with their histories. Each limit comes with the start of its version.
pub(super) async fn attach(
    store: &Store,
    limits: Vec<(Limit, Timestamp)>,
) -> Result<Vec<Limit>, StoreError> {
    let known = match store.backend() {
        Backend::Sqlite(sqlite) => sqlite::histories(sqlite).await?,
        Backend::Postgres(postgres) => postgres::histories(postgres).await?,
    };
    let mut known: HashMap<_, _> = known.into_iter().collect();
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
            let old = text.clone();
            let recorded = match store.backend() {
                Backend::Sqlite(sqlite) => sqlite::put_history(sqlite, name, new, old).await,
                Backend::Postgres(postgres) => {
                    postgres::put_history(postgres, name, new, old).await
                }
            };
            match recorded {
                // Without the version, a backend grants no additional tokens. The reload after the promotion records it.
                Err(StoreError::ReadOnly(_)) => {}
                recorded => text = Some(recorded?),
            }
        }
        attached.push(limit.with_history(text.as_deref().and_then(LimitHistory::parse)));
    }
    Ok(attached)
}
