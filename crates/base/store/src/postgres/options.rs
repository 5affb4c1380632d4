//! The settings of a connection and of its session.

use std::time::Duration;

use tokio_postgres::Config;
use tokio_postgres_rustls::MakeRustlsConnect;

use super::PgError;
use super::tls::Certificates;
use crate::{StoreConfig, StoreError};

/// Our writes wait for a lock, and then read what its holder has committed. At a stricter level
/// they would read an older snapshot, and could oversell without an error. So we never inherit the
/// level from the role or the database.
pub(super) const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED";
/// The same for statements without a transaction. It is the last option, so it overrides those of
/// the operator.
const DEFAULT_ISOLATION: &str = r" -c default_transaction_isolation=read\ committed";

/// Everything that is needed to connect to one host.
#[derive(Clone)]
pub(super) struct Options {
    /// The host with its port, or the directory of the socket.
    pub(super) name: String,
    pub(super) config: Config,
    pub(super) certificates: Certificates,
    /// Whether the server's certificate is checked.
    pub(super) is_verified: bool,
    /// Whether statements stay prepared.
    pub(super) keeps_statements: bool,
    /// The operator's timeout for one attempt to connect, including TLS and the login.
    pub(super) connect_timeout: Option<Duration>,
}

impl Options {
    /// Reads the certificates for a new connection, so that renewed files take effect without a
    /// restart.
    pub(super) fn tls(&self) -> Result<MakeRustlsConnect, PgError> {
        self.certificates
            .connector(self.is_verified)
            .map_err(|error| PgError::lost(error.to_string()))
    }

    /// Adds our settings to those of the operator.
    pub(super) fn apply(&mut self, config: &StoreConfig) -> Result<(), StoreError> {
        let mut options = self.config.get_options().unwrap_or_default().to_owned();
        // PostgreSQL accepts `-c name=`, `-cname=` and `--name=`, with `-` for `_`.
        let given = options.to_lowercase().replace('-', "_");
        for (name, value) in settings(config) {
            if [" ", "_c", "__"]
                .iter()
                .any(|start| given.contains(&format!("{start}{name}=")))
            {
                let reason =
                    format!("Stanchion sets `{name}`: remove it from `options` or PGOPTIONS");
                return Err(StoreError::Config(reason));
            }
            options.extend([" -c ", name, "=", &value]);
        }
        options.push_str(DEFAULT_ISOLATION);
        // A pooler rejects unknown settings, and the next transaction can have another server
        // connection.
        if !config.pooler {
            self.config.options(options.trim_start());
            self.keeps_statements = true;
        }
        Ok(())
    }
}

/// Returns the statements that begin a transaction. Behind a pooler, each transaction needs the
/// settings again, and can have a server that is read-only. `SHOW` takes no snapshot, so the
/// isolation level can still be changed afterward.
pub(super) fn begin(config: &StoreConfig) -> String {
    let mut sql = BEGIN.to_owned();
    if config.pooler {
        for (name, value) in settings(config) {
            sql.extend(["; SET LOCAL ", name, " = '", &value, "'"]);
        }
        sql.push_str("; SHOW transaction_read_only");
    }
    sql
}

fn settings(config: &StoreConfig) -> [(&'static str, String); 7] {
    let [statement, lock, idle] = [
        config.statement_timeout,
        config.lock_timeout.min(config.acquire_timeout),
        config.idle_transaction_timeout,
    ]
    .map(|limit| limit.as_millis().to_string());
    [
        ("statement_timeout", statement),
        ("lock_timeout", lock),
        ("idle_in_transaction_session_timeout", idle),
        ("timezone", "UTC".to_owned()),
        // Statements take milliseconds, so that parallel workers and JIT compilation would cost
        // more than they save.
        ("max_parallel_workers_per_gather", "0".to_owned()),
        ("jit", "off".to_owned()),
        // Every statement has an index. A prepared one keeps its plan, which must not depend on the
        // table being small at that time.
        ("enable_seqscan", "off".to_owned()),
    ]
}
