//! Imports and exports on both databases, and the readers of shop files.
#![expect(clippy::unwrap_used, reason = "an unexpected error fails the test")]

/// Runs each of these functions on a new catalog in SQLite and in PostgreSQL.
macro_rules! on_both_databases {
    ($($case:ident)*) => {
        mod sqlite {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn $case() {
                let (subject, _file) = crate::subject::Subject::sqlite().await;
                super::$case(subject).await;
            })*
        }

        mod postgres {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[ignore = "needs PostgreSQL"]
            async fn $case() {
                let (subject, _database) = crate::subject::Subject::postgres().await;
                super::$case(subject).await;
            })*
        }
    };
}

mod advice;
mod concurrency;
mod imports;
mod later_files;
mod real_products;
mod sheets;
mod shop_files;
mod subject;
