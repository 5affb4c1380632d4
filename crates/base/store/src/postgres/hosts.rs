//! The hosts of a URL, and the search for the primary among them.

use std::time::Duration;

use sqlx::postgres::{PgConnectOptions, PgConnection, PgSslMode};
use sqlx::{Connection as _, Executor as _, Row as _};

use super::timeouts;
use crate::StoreError;

/// Timeout of the first connection and of each check. It is long, because a busy server is slow to accept connections and must not count as unreachable.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Oldest supported major version of PostgreSQL.
const MIN_VERSION: i32 = 15;

/// The hosts of a URL.
#[derive(Clone, Debug)]
pub(super) struct Hosts {
    /// At least one host. New connections use the first one.
    pub(super) all: Vec<PgConnectOptions>,
    /// Whether a read-only host counts as unreachable.
    pub(super) needs_writable: bool,
}

/// Result of [`Hosts::select`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Selected {
    Unchanged,
    /// No host is writable, and the current one can be read.
    ReadOnly,
    Moved,
}

impl Hosts {
    pub(super) fn current(&self) -> PgConnectOptions {
        self.all[0].clone()
    }

    /// Makes the first writable host the current one. It never moves to a standby, which may lack acknowledged writes.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] with the state of each host, or another error if the current one rejects the connection.
    pub(super) async fn select(&mut self) -> Result<Selected, StoreError> {
        self.search(false).await
    }

    /// Like [`Hosts::select`], for a process that starts. It has acknowledged no write, so it takes the first standby if there is no
    /// primary.
    pub(super) async fn select_at_start(&mut self) -> Result<Selected, StoreError> {
        self.search(true).await
    }

    async fn search(&mut self, may_move_to_standby: bool) -> Result<Selected, StoreError> {
        let mut current = None;
        let mut standby = None;
        let mut reasons = Vec::new();
        for (index, options) in self.all.iter().enumerate() {
            let server = name(options);
            let is_read_only = probe(options).await;
            match &is_read_only {
                Ok(Some(false)) if index == 0 => return Ok(Selected::Unchanged),
                Ok(Some(false)) => {
                    self.all.rotate_left(index);
                    return Ok(Selected::Moved);
                }
                Ok(Some(true)) => {
                    standby.get_or_insert(index);
                    reasons.push(format!("{server} is read-only"));
                }
                Ok(None) => reasons.push(format!("{server} does not respond")),
                Err(StoreError::Unavailable(reason)) => {
                    reasons.push(format!("cannot connect to {server}: {reason}"));
                }
                Err(error) => reasons.push(format!("{server}: {error}")),
            }
            current.get_or_insert(is_read_only);
        }
        match (current, standby.filter(|_| !self.needs_writable)) {
            (Some(Ok(None)), _) => Ok(Selected::Unchanged),
            (Some(Err(error)), _) if !matches!(error, StoreError::Unavailable(_)) => Err(error),
            (_, Some(index)) if index == 0 || may_move_to_standby => {
                self.all.rotate_left(index);
                Ok(Selected::ReadOnly)
            }
            _ => Err(StoreError::Unavailable(reasons.join("; "))),
        }
    }
}

/// Describes the protection of a new connection. `pg_stat_ssl` cannot tell, because it shows the connection of a pooler.
pub(super) async fn encryption(options: PgConnectOptions) -> String {
    let server = name(&options);
    let mode = options.get_ssl_mode();
    let state = match (probe(&options).await, mode) {
        (Err(error), _) => &format!("fails: {error}"),
        (_, PgSslMode::VerifyFull) => "is encrypted and verified",
        (_, PgSslMode::Require) => "is encrypted, but NOT verified",
        (_, PgSslMode::Prefer) if probe(&options.ssl_mode(PgSslMode::Require)).await.is_ok() => {
            "is encrypted, but NOT verified, and can fall back to clear text"
        }
        _ => "is NOT encrypted and NOT verified",
    };
    format!("the connection to {server} {state}")
}

/// Makes a new connection and returns whether it is read-only; `None` if the statement gets no response in time. An unsupported
/// server is an error.
async fn probe(options: &PgConnectOptions) -> Result<Option<bool>, StoreError> {
    let connect = tokio::time::timeout(TIMEOUT, PgConnection::connect_with(options));
    let mut connection = connect.await.map_err(|_| timeouts::timed_out())??;
    // A pooler can accept connections without its server. If all its connections are in use, there is no response in time.
    let response = connection.fetch_one("SELECT current_setting('transaction_read_only')::boolean, current_setting('server_version_num')::integer, current_setting('server_encoding')");
    let row = tokio::time::timeout(TIMEOUT, response)
        .await
        .ok()
        .transpose()?;
    connection.close().await?;
    let Some(row) = row else { return Ok(None) };
    check_supported(row.try_get(1)?, row.try_get(2)?)?;
    Ok(Some(row.try_get(0)?))
}

/// Checks the settings `server_version_num` and `server_encoding`.
fn check_supported(version: i32, encoding: &str) -> Result<(), StoreError> {
    let major = version / 10_000;
    let reason = if major < MIN_VERSION {
        format!("PostgreSQL {major} is not supported: upgrade to version {MIN_VERSION} or later")
    } else if encoding != "UTF8" {
        format!(
            "the encoding {encoding} is not supported: create the database with `ENCODING 'UTF8' TEMPLATE template0`"
        )
    } else {
        return Ok(());
    };
    Err(StoreError::Config(reason))
}

pub(super) fn name(options: &PgConnectOptions) -> String {
    match options.get_socket() {
        Some(socket) => socket.display().to_string(),
        None => format!("{}:{}", options.get_host(), options.get_port()),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn versions_before_15_are_rejected() {
        let error = super::check_supported(140_019, "UTF8").unwrap_err();
        assert!(
            error.to_string().contains("PostgreSQL 14 is not"),
            "{error}"
        );
        super::check_supported(150_000, "UTF8").unwrap();
    }
}
