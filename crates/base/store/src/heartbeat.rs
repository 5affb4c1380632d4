//! Heartbeats, by which a server learns whether any other one offers a service.

use std::time::Duration;

use crate::query::Query;
use crate::{Store, StoreError};

impl Store {
    /// Announces that this server offers `service`. The announcement expires after `lifetime`, so
    /// repeat the call before then.
    pub async fn send_heartbeat(
        &self,
        service: &str,
        lifetime: Duration,
    ) -> Result<(), StoreError> {
        let sql =
            "INSERT INTO stanchion_store.heartbeats (service, expires_at) VALUES ($1, now() + $2)
            ON CONFLICT (service) DO UPDATE SET expires_at = excluded.expires_at";
        let send = Query::new("heartbeat_send", sql).bind(service.to_owned());
        send.bind_duration(lifetime).execute(self).await
    }

    /// Withdraws all announcements before they expire. Call it only if no server is running.
    pub async fn clear_heartbeats(&self) -> Result<(), StoreError> {
        let clear = Query::new("heartbeat_clear", "DELETE FROM stanchion_store.heartbeats");
        clear.execute(self).await
    }

    /// Whether the last heartbeat for `service` is still within its lifetime.
    pub async fn has_heartbeat(&self, service: &str) -> Result<bool, StoreError> {
        let sql = "SELECT service FROM stanchion_store.heartbeats WHERE service = $1 AND expires_at > now()";
        let find = Query::new("heartbeat_find", sql).bind(service.to_owned());
        Ok(!find.read(self, |_| Ok(())).await?.is_empty())
    }
}
