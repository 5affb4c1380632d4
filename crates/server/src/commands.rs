//! The commands, with one file each.

pub(crate) mod audit;
pub(crate) mod backup;
pub(crate) mod cache;
mod check;
pub(crate) mod completions;
pub(crate) mod drill;
pub(crate) mod events;
pub(crate) mod export;
pub(crate) mod health;
pub(crate) mod import;
pub(crate) mod investigate;
pub(crate) mod jobs;
pub(crate) mod key;
pub(crate) mod media;
pub(crate) mod migrate;
pub(crate) mod mitigate;
mod open_files;
mod pacing;
pub(crate) mod people;
mod progress;
pub(crate) mod restore;
pub(crate) mod serve;
mod servers;
pub(crate) mod signals;
mod table;
pub(crate) mod work;

use std::io::Write;
use std::path::PathBuf;
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::Duration;

use serde::Serialize;
use stanchion_catalog::Catalog;
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_stock::Stock;
use stanchion_store::{Barrier, Store, StoreError};
use stanchion_web::Host;
use tokio_util::sync::CancellationToken;

use crate::config::Config;

/// Configuration and sources of time, randomness and ids, which all commands use.
#[derive(Debug)]
pub(crate) struct Session {
    pub(crate) config: Config,
    /// Path of the configuration file.
    pub(crate) config_file: Option<PathBuf>,
    pub(crate) clock: Clock,
    pub(crate) entropy: Entropy,
    pub(crate) ids: Ids,
    /// Databases to close at the end.
    stores: Mutex<Vec<Store>>,
    /// Set by a command that writes.
    barrier: Mutex<Barrier>,
    host: OnceLock<Host>,
}

/// Timeout for closing a database. It is longer than the default timeouts of statements and
/// transactions.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(15);

impl Session {
    pub(crate) fn new(config: Config, config_file: Option<PathBuf>) -> Self {
        let clock = Clock::system();
        let entropy = Entropy::system();
        let ids = Ids::new(clock.clone(), entropy.clone());
        Self {
            config,
            config_file,
            clock,
            entropy,
            ids,
            stores: Mutex::default(),
            barrier: Mutex::default(),
            host: OnceLock::new(),
        }
    }

    /// Opens the catalog for a command that only reads.
    pub(crate) fn catalog(&self, store: &Store) -> Catalog {
        Catalog::new(store, self.ids.clone())
    }

    pub(crate) fn stock(&self, store: &Store) -> Stock {
        let ids = self.ids.clone();
        let clock = self.clock.clone();
        let entropy = self.entropy.clone();
        Stock::new(store, ids, clock, entropy, self.config.stock.config())
    }

    /// Opens the shared parts of a command that obeys the switches. They are closed at its end,
    /// also after a signal, so that servers do not wait for its confirmations.
    pub(crate) async fn host(&self, store: Store, command: &str) -> Result<Host, StoreError> {
        let role = format!("{command}-{}", std::process::id());
        let host = Host::open(store, self.config.host(role), CancellationToken::new()).await?;
        Ok(self.host.get_or_init(|| host).clone())
    }

    /// Closes a database at the end of the command, also after an error.
    pub(crate) fn close_at_end(&self, store: &Store) {
        let mut stores = self.stores.lock().unwrap_or_else(PoisonError::into_inner);
        stores.push(store.clone());
    }

    /// Makes the command wait for the synchronous standby at its end. Call it before the command
    /// reads what it will change.
    pub(crate) fn replicate_at_end(&self, store: &Store) {
        *self.barrier.lock().unwrap_or_else(PoisonError::into_inner) = store.barrier();
    }

    /// Returns a command's result once it would survive a failover. An error waits too, because it
    /// may say that the work is already done.
    pub(crate) async fn acknowledge<T>(&self, result: anyhow::Result<T>) -> anyhow::Result<T> {
        let barrier = {
            let mut barrier = self.barrier.lock().unwrap_or_else(PoisonError::into_inner);
            std::mem::take(&mut *barrier)
        };
        // A standby may lack the job that was to be canceled, for example.
        if let Err(read_only) = barrier.check_refusal() {
            return Err(match result {
                Ok(_) => read_only.into(),
                Err(error) => error.context(read_only),
            });
        }
        let Err(unconfirmed) = barrier.wait().await else {
            return result;
        };
        let error = result.err().unwrap_or_else(|| unconfirmed.into());
        Err(error.context(
            "the database's standby has not confirmed this result, so a failover may undo it",
        ))
    }

    /// Closes the host and all databases.
    pub(crate) async fn end(&self) {
        if let Some(host) = self.host.get() {
            host.close().await;
        }
        let stores = {
            let mut stores = self.stores.lock().unwrap_or_else(PoisonError::into_inner);
            std::mem::take(&mut *stores)
        };
        for store in stores {
            if tokio::time::timeout(CLOSE_TIMEOUT, store.close())
                .await
                .is_err()
            {
                tracing::warn!(
                    "the database was not closed in time; its log contains the newest changes"
                );
            }
        }
    }
}

/// Removes control characters, so that a stored text cannot control the terminal.
fn printable(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).collect()
}

/// Prints text on standard output.
fn print(text: impl std::fmt::Display) -> std::io::Result<()> {
    let mut out = std::io::stdout().lock();
    writeln!(out, "{text}")?;
    out.flush()
}

/// Prints a value as one line of JSON on standard output.
fn print_json(value: &impl Serialize) -> anyhow::Result<()> {
    Ok(print(serde_json::to_string(value)?)?)
}
