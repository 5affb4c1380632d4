use std::time::Duration;

use super::server::Server;
use super::{Postgres, PostgresOptions};
use crate::{Proxy, eventually};

const DEADLINE: Duration = Duration::from_mins(1);

/// A PostgreSQL primary with a streaming standby. Its methods panic like those of [`Postgres`].
#[derive(Debug)]
pub struct PostgresPair {
    /// The server that starts as the primary.
    pub primary: Postgres,
    /// The server that starts as the standby. Once it is promoted, its commits wait for no other
    /// server.
    pub standby: Postgres,
    /// The standby's connection to the primary.
    pub link: Proxy,
}

impl PostgresPair {
    /// Starts a pair whose commits do not wait for the standby.
    pub async fn asynchronous() -> Self {
        let mut options = PostgresOptions::default();
        for (name, value) in [
            ("wal_retrieve_retry_interval", "100ms"),
            ("autovacuum", "off"),
        ] {
            options.settings.push((name.to_owned(), value.to_owned()));
        }
        let primary = Postgres::start(options).await;
        let link = Proxy::start(("127.0.0.1", primary.port()));
        let port = link.addr().port();
        let standby = Postgres::launch(move || Server::start_standby(port)).await;
        let pair = Self {
            primary,
            standby,
            link,
        };
        pair.wait_for_standby("state = 'streaming'").await;
        pair
    }

    /// Starts a pair whose commits wait for the standby.
    pub async fn synchronous() -> Self {
        let pair = Self::asynchronous().await;
        let require_standby = "ALTER SYSTEM SET synchronous_standby_names = '*'";
        pair.primary.psql(require_standby).await;
        pair.primary.psql("SELECT pg_reload_conf()").await;
        pair.wait_for_standby("sync_state = 'sync'").await;
        pair
    }

    /// URL of the database `postgres`, with both hosts.
    pub fn url(&self) -> String {
        let primary = self.primary.port();
        let standby = self.standby.port();
        format!("postgres://postgres@127.0.0.1:{primary},127.0.0.1:{standby}/postgres")
    }

    /// Waits until the standby has all commits, and then cuts its link.
    pub async fn isolate_standby(&self) {
        let end = self.primary.psql("SELECT pg_current_wal_lsn()").await;
        self.wait_for_standby(&format!("flush_lsn >= '{end}'"))
            .await;
        self.link.cut();
    }

    /// Waits until a commit waits for the standby, and ends all such sessions. Their transactions
    /// become visible on the primary.
    pub async fn terminate_waiting_commits(&self) {
        let terminate = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
        let has_ended = async || !self.primary.psql(terminate).await.is_empty();
        eventually("a commit waits for the standby", DEADLINE, has_ended).await;
    }

    /// Shuts the primary down and promotes the standby. This loses nothing, unless the link is cut.
    pub async fn switch_over(&self) {
        self.primary.stop().await;
        assert_eq!(self.standby.psql("SELECT pg_promote()").await, "t");
    }

    async fn wait_for_standby(&self, condition: &str) {
        let count = format!("SELECT count(*) FROM pg_stat_replication WHERE {condition}");
        let is_met = async || self.primary.psql(&count).await == "1";
        eventually(condition, DEADLINE, is_met).await;
    }
}
