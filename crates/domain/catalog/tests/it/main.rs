//! The catalog on both databases.
#![expect(clippy::unwrap_used, reason = "an unexpected error fails the test")]

/// Defines a test for each conformance case, on a fresh database that `$open` creates. `$mark` is
/// an attribute of each test.
macro_rules! conformance_tests {
    (#[$mark:meta] $open:path; $($module:ident :: $case:ident),* $(,)?) => {
        $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        #[$mark]
        async fn $case() {
            let (subject, _database) = $open().await;
            stanchion_catalog::conformance::run(stringify!($case), subject).await;
        })*
    };
}

mod databases;
mod migrations;
mod postgres;
mod sqlite;
