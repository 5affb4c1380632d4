//! The hosts of a URL, and the search for the primary among them.

use std::time::Duration;

use tokio_postgres::config::SslMode;

use super::options::Options;
use super::wire::Wire;
use super::{PgError, query_as};
use crate::StoreError;

/// Default timeout of the first connection and of each check. It is long, because a busy server is
/// slow to accept connections and must not count as unreachable.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Oldest supported major version of PostgreSQL.
const MIN_VERSION: i32 = 15;
const PROBE: &str = "SELECT current_setting('transaction_read_only')::boolean, current_setting('server_version_num')::integer,
    current_setting('server_encoding')";

/// The hosts of a URL.
#[derive(Clone)]
pub(super) struct Hosts {
    /// At least one host. New connections use the first one.
    pub(super) all: Vec<Options>,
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
    pub(super) fn current(&self) -> Options {
        self.all[0].clone()
    }

    /// Makes the first writable host the current one. It never moves to a standby, which may lack
    /// acknowledged writes.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] with the state of each host, or another error if the current one
    /// rejects the connection.
    pub(super) async fn select(&mut self) -> Result<Selected, StoreError> {
        self.search(false).await
    }

    /// Like [`Hosts::select`], for a process that starts. It has acknowledged no write, so it takes
    /// the first standby if there is no primary.
    pub(super) async fn select_at_start(&mut self) -> Result<Selected, StoreError> {
        self.search(true).await
    }

    async fn search(&mut self, may_move_to_standby: bool) -> Result<Selected, StoreError> {
        let mut current = None;
        let mut standby = None;
        let mut reasons = Vec::new();
        for (index, options) in self.all.iter().enumerate() {
            let server = &options.name;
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

/// Describes the protection of a new connection. `pg_stat_ssl` cannot tell, because it shows the
/// connection of a pooler.
pub(super) async fn encryption(options: Options) -> String {
    let server = &options.name;
    let mode = options.config.get_ssl_mode();
    let mut required = options.clone();
    required.config.ssl_mode(SslMode::Require);
    let state = match (probe(&options).await, mode) {
        (Err(error), _) => &format!("fails: {error}"),
        _ if options.is_verified => "is encrypted and verified",
        (_, SslMode::Require) => "is encrypted, but NOT verified",
        (_, SslMode::Prefer) if probe(&required).await.is_ok() => {
            "is encrypted, but NOT verified, and can fall back to clear text"
        }
        _ => "is NOT encrypted and NOT verified",
    };
    format!("the connection to {server} {state}")
}

/// Makes a new connection and returns whether it is read-only; `None` if the statement gets no
/// response in time. An unsupported server is an error.
async fn probe(options: &Options) -> Result<Option<bool>, StoreError> {
    let connect_timeout = options.connect_timeout.unwrap_or(TIMEOUT);
    let mut wire = tokio::time::timeout(connect_timeout, Wire::connect(options, options.tls()?))
        .await
        .map_err(|_| PgError::timed_out())?
        .map_err(|error| PgError::of_driver(&error))?;
    // A pooler can accept connections without its server. If all its connections are in use, there
    // is no response in time.
    let read = query_as(PROBE).unprepared().fetch_one(&mut wire);
    let Ok(row) = tokio::time::timeout(TIMEOUT, read).await else {
        return Ok(None);
    };
    let (is_read_only, version, encoding): (bool, i32, String) = row?;
    check_supported(version, &encoding)?;
    Ok(Some(is_read_only))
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
