//! Promises of the queue on both databases.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

/// Defines a test for each conformance case, on a fresh database that `$open` creates. `$mark` is
/// an attribute of each test.
macro_rules! conformance_tests {
    (#[$mark:meta] $open:path; $($module:ident :: $case:ident),* $(,)?) => {
        $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        #[$mark]
        async fn $case() {
            let (subject, _database) = $open().await;
            stanchion_jobs::conformance::run(stringify!($case), subject).await;
        })*
    };
}

mod databases;
mod faults;
mod faulty;
mod fleet;
mod own_transaction;
mod postgres;
mod postgres_snapshot;
mod processes;
mod properties;
mod rejected;
mod replication;
mod rescue;
mod simulation;
mod sqlite;
mod upgrade;
mod values;
mod worker;
