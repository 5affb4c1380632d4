//! Faults of the workers, of their database and of the connections between them.

use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

use rusqlite::TransactionBehavior;
use stanchion_jobs::JobRow;
use stanchion_kernel::Clock;
use stanchion_testkit::{Database, Direction, Postgres, Proxy, eventually, hold};

use super::LONG;
use super::observer::Observer;
use super::process::LEASE;
use super::workers::{Workers, name_prefix};

/// A fault; the number is that of a worker.
#[derive(Clone, Copy, Debug)]
pub(super) enum Fault {
    Killed(usize),
    /// The process is paused for longer than its leases.
    Paused(usize),
    /// PostgreSQL is shut down and started again.
    Restarted,
    /// All processes of PostgreSQL are killed.
    Crashed,
    /// The connections of the worker are closed, and new ones are refused.
    Cut(usize),
    /// The connections of the worker stay open, but bytes in this direction are lost.
    Lost(usize, Direction),
    /// The files of the database cannot grow.
    Full,
}

impl Fault {
    /// Returns the affected worker; `None` if all are affected.
    fn worker(self) -> Option<usize> {
        match self {
            Self::Killed(worker)
            | Self::Paused(worker)
            | Self::Cut(worker)
            | Self::Lost(worker, _) => Some(worker),
            Self::Restarted | Self::Crashed | Self::Full => None,
        }
    }
}

/// Duration of an outage: longer than a lease and all timeouts.
const OUTAGE: Duration = Duration::from_secs(3);

pub(super) enum Storage {
    Postgres {
        server: Postgres,
        database: Database,
        /// Proxies between the workers and the server, one for each worker.
        proxies: Vec<Proxy>,
    },
    Sqlite {
        file: PathBuf,
        max_bytes: u64,
    },
}

/// Workers with their database.
pub(super) struct Setup {
    pub(super) observer: Observer,
    pub(super) workers: Workers,
    pub(super) storage: Storage,
}

impl Setup {
    /// Injects a fault while jobs are running. Then waits until these attempts have ended and the
    /// workers run other jobs.
    pub(super) async fn inject(&self, fault: Fault) {
        let clock = Clock::system();
        let running = self.wait_for_jobs(fault).await;
        self.apply(fault).await;
        let over = clock.monotonic();
        let has_recovered = || async {
            self.observer.have_ended(&running).await && self.observer.is_stable().await
        };
        eventually("the workers run other jobs", LONG, has_recovered).await;
        let recovery = clock.monotonic().saturating_sub(over);
        eprintln!(
            "{fault:?}: {} jobs, recovered in {recovery:.1?}",
            running.len()
        );
    }

    /// Waits until the affected workers run jobs, none of which is suspected. Returns all running
    /// jobs.
    async fn wait_for_jobs(&self, fault: Fault) -> Vec<JobRow> {
        let found = Mutex::new(Vec::new());
        let is_ready = || async {
            if !self.observer.is_stable().await {
                return false;
            }
            let running = self.observer.running().await.unwrap_or_default();
            let is_affected = |job| fault.worker().is_none_or(|worker| is_held_by(worker, job));
            let is_ready = running.iter().any(is_affected);
            *found.lock().unwrap() = running;
            is_ready
        };
        eventually("jobs are running", LONG, is_ready).await;
        found.into_inner().unwrap()
    }

    async fn apply(&self, fault: Fault) {
        match (fault, &self.storage) {
            (Fault::Killed(worker), _) => {
                self.pause(worker).await;
                self.workers.process(worker).sigkill();
            }
            (Fault::Paused(worker), _) => self.pause_beyond_lease(worker).await,
            (Fault::Restarted, Storage::Postgres { server, .. }) => {
                server.stop().await;
                server.start_again().await;
            }
            (Fault::Crashed, Storage::Postgres { server, .. }) => {
                server.sigkill().await;
                server.start_again().await;
            }
            (Fault::Cut(worker), Storage::Postgres { proxies, .. }) => {
                self.pause(worker).await;
                proxies[worker].cut();
                self.workers.process(worker).resume();
                hold("a worker cannot connect", OUTAGE).await;
                proxies[worker].heal();
            }
            (Fault::Lost(worker, direction), Storage::Postgres { proxies, .. }) => {
                let proxy = &proxies[worker];
                self.pause(worker).await;
                proxy.drop_bytes(direction);
                self.workers.process(worker).resume();
                let has_dropped = || async { proxy.dropped_bytes(direction) > 0 };
                eventually("bytes are lost", LONG, has_dropped).await;
                hold("a worker gets no responses", OUTAGE).await;
                proxy.heal();
            }
            (
                Fault::Full,
                Storage::Postgres {
                    server, database, ..
                },
            ) => {
                server.bound_files(bloat(database).await + ROOM).await;
                self.wait_for_full_disk("could not extend file").await;
                server.unbound_files().await;
                database.psql(ENABLE_VACUUM).await;
            }
            (Fault::Full, Storage::Sqlite { file, max_bytes }) => {
                change_ballast(file, Some(*max_bytes)).await;
                self.wait_for_full_disk("no space left").await;
                change_ballast(file, None).await;
            }
            (fault, Storage::Sqlite { .. }) => panic!("{fault:?} is not possible on SQLite"),
        }
    }

    /// Pauses a worker until others have ended its jobs. When it resumes, it must not change them.
    async fn pause_beyond_lease(&self, worker: usize) {
        let held = self.pause_between_transactions(worker).await;
        let paused = self.workers.process(worker);
        let have_ended = || async {
            let rows = self.rows(&held).await;
            self.observer.have_ended(&held).await && rows.iter().all(|job| job.state.is_final())
        };
        eventually("others end the jobs of a paused worker", LONG, have_ended).await;
        let before = self.rows(&held).await;
        paused.resume();
        // A poisonous job may kill the process. Jobs of the new process count too.
        let is_working = || async {
            let running = self.observer.running().await.unwrap_or_default();
            running.iter().any(|job| is_held_by(worker, job))
        };
        eventually("the worker runs jobs again", LONG, is_working).await;
        let after = self.rows(&held).await;
        assert_eq!(after, before, "a worker changed jobs that it had lost");
    }

    /// Pauses a worker while it holds jobs, and returns these jobs. None of them runs alone,
    /// because the pause would then look like a crash by a poisonous job.
    async fn pause(&self, worker: usize) -> Vec<JobRow> {
        let found = Mutex::new(Vec::new());
        let is_paused = || async {
            let process = self.workers.process(worker);
            if !process.try_pause().await {
                return false;
            }
            let mut held = self.observer.running().await.expect("a database");
            held.retain(|job| is_held_by(worker, job));
            let is_right = !held.is_empty() && held.iter().all(|job| !job.alone);
            if !is_right {
                process.resume();
            }
            *found.lock().unwrap() = held;
            is_right
        };
        eventually("the worker is paused with jobs", LONG, is_paused).await;
        found.into_inner().unwrap()
    }

    /// Pauses a worker with jobs, but outside of a transaction, which would block all others on
    /// SQLite.
    async fn pause_between_transactions(&self, worker: usize) -> Vec<JobRow> {
        for _ in 0..100 {
            let held = self.pause(worker).await;
            let before = self.observer.last_completion().await.expect("a database");
            hold("a worker is paused", LEASE / 8).await;
            let now = self.observer.last_completion().await.expect("a database");
            if now > before {
                return held;
            }
            self.workers.process(worker).resume();
            // On a busy machine, an immediate second pause would stop the worker before it has run,
            // in the same transaction.
            let has_continued =
                || async { self.observer.last_completion().await.expect("a database") > now };
            eventually("jobs are completed again", LONG, has_continued).await;
        }
        panic!("no other worker completes jobs while worker {worker} is paused");
    }

    async fn rows(&self, jobs: &[JobRow]) -> Vec<JobRow> {
        let mut rows = Vec::with_capacity(jobs.len());
        for one in jobs {
            rows.push(self.observer.job(one.id).await.expect("the job exists"));
        }
        rows
    }

    /// Waits until a worker has printed this error of the database, and then for an outage.
    async fn wait_for_full_disk(&self, error: &str) {
        let is_full = || async { self.workers.have_printed(error) };
        eventually("the disk is full", LONG, is_full).await;
        hold("the disk is full", OUTAGE).await;
    }
}

fn is_held_by(worker: usize, job: &JobRow) -> bool {
    let name = job.worker.as_deref().unwrap_or_default();
    name.starts_with(&name_prefix(worker))
}

/// Number of bytes by which files may still grow.
const ROOM: u64 = 256 << 10;
/// Difference between the largest file and the history, and the size of the history. A segment of
/// the write-ahead log counts as a file.
const SIZES: &str = "SELECT greatest(1048576, max(pg_relation_size(oid))) - pg_relation_size('stanchion_jobs.history'),
    pg_relation_size('stanchion_jobs.history') FROM pg_class WHERE relkind IN ('r', 'i', 't')";
const MAX_ROUNDS: usize = 20;
const DISABLE_VACUUM: &str = "ALTER TABLE stanchion_jobs.history SET (autovacuum_enabled = off)";
const ENABLE_VACUUM: &str = "ALTER TABLE stanchion_jobs.history RESET (autovacuum_enabled)";
/// Adds a dead copy of each row to the history.
const COPY: &str = "UPDATE stanchion_jobs.history SET kind = kind;";

/// Makes the history the largest file of the database, so that it reaches the limit first. Every
/// completion needs space there. Returns its size.
async fn bloat(database: &Database) -> u64 {
    database.psql(DISABLE_VACUUM).await;
    for round in 1..=MAX_ROUNDS {
        let sizes = database.psql(SIZES).await;
        let (missing, size) = sizes.split_once('|').expect("two columns");
        if missing == "0" {
            return size.parse().expect("a number");
        }
        // On a busy machine the history has few rows, so each round adds more copies.
        let copies = COPY.repeat(round * round);
        database.psql(&format!("BEGIN; {copies} ROLLBACK")).await;
    }
    panic!("the history does not become the largest file");
}

const CREATE_BALLAST: &str = "CREATE TABLE ballast (bytes BLOB)";
const ADD_MEGABYTE: &str = "INSERT INTO ballast VALUES (zeroblob(1048576))";
const DROP_BALLAST: &str = "DROP TABLE ballast";

/// Fills the file of a database with this many bytes, or frees them again.
async fn change_ballast(file: &Path, bytes: Option<u64>) {
    let file = file.to_owned();
    let change = move || -> rusqlite::Result<()> {
        let mut connection = rusqlite::Connection::open(file)?;
        connection.busy_timeout(LONG)?;
        let Some(bytes) = bytes else {
            return connection.execute_batch(DROP_BALLAST);
        };
        let tx = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
        tx.execute_batch(CREATE_BALLAST)?;
        for _ in 0..=bytes / (1 << 20) {
            tx.execute_batch(ADD_MEGABYTE)?;
        }
        tx.commit()
    };
    let changed = tokio::task::spawn_blocking(change).await;
    changed.unwrap().unwrap();
}
