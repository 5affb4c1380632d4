//! Tests that run once on SQLite and once on PostgreSQL.

use crate::{Database, Postgres, SqliteFile};

/// Defines the tests `sqlite::CASE` and `postgres::CASE` for each case, which is an `async fn` that
/// takes a [`Fixture`].
///
/// ```
/// use stanchion_testkit::{TestDatabase, on_both_databases};
///
/// on_both_databases! {
///     a_database_has_a_url
/// }
///
/// async fn a_database_has_a_url(database: TestDatabase) {
///     assert!(database.url().contains(':'));
/// }
/// # fn main() {}
/// ```
///
/// An attribute before a case, such as `#[ignore = "needs Redis"]`, applies to its test on SQLite.
#[macro_export]
macro_rules! on_both_databases {
    ($($(#[$mark:meta])? $case:ident)+) => {
        mod sqlite {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            $(#[$mark])?
            async fn $case() {
                super::$case($crate::fixture($crate::DatabaseKind::Sqlite).await).await;
            })+
        }

        mod postgres {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[ignore = "needs PostgreSQL"]
            async fn $case() {
                super::$case($crate::fixture($crate::DatabaseKind::Postgres).await).await;
            })+
        }
    };
}

/// One of the two databases that Stanchion runs on.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum DatabaseKind {
    /// A temporary file.
    Sqlite,
    /// A database of [`Postgres::shared`].
    Postgres,
}

/// The argument of a case of [`on_both_databases!`], such as a server with its database.
pub trait Fixture {
    /// Sets it up with a new database of this kind.
    fn on(kind: DatabaseKind) -> impl Future<Output = Self>;
}

/// Calls [`Fixture::on`]. With this function, the compiler can infer the fixture's type from the
/// case that takes it.
#[doc(hidden)]
pub async fn fixture<F: Fixture>(kind: DatabaseKind) -> F {
    F::on(kind).await
}

impl Fixture for DatabaseKind {
    async fn on(kind: DatabaseKind) -> Self {
        kind
    }
}

/// The database of one test, which is deleted when this value is dropped. As a [`Fixture`], it is
/// empty.
#[derive(Debug)]
pub enum TestDatabase {
    /// A temporary file.
    Sqlite(SqliteFile),
    /// A database of [`Postgres::shared`].
    Postgres(Database),
}

impl Fixture for TestDatabase {
    async fn on(kind: DatabaseKind) -> Self {
        match kind {
            DatabaseKind::Sqlite => Self::Sqlite(SqliteFile::temporary()),
            DatabaseKind::Postgres => {
                Self::Postgres(Postgres::shared().await.empty_database().await)
            }
        }
    }
}

impl TestDatabase {
    /// Copies the database `template`, which is much faster than migrating a new one. The first
    /// call for a template creates it with `migrate`, which gets the URL of an empty database.
    ///
    /// # Panics
    /// If `migrate` panics or the server is down.
    pub async fn copy_of<Fut: Future<Output = ()>>(
        kind: DatabaseKind,
        template: &str,
        migrate: impl FnOnce(String) -> Fut,
    ) -> Self {
        match kind {
            DatabaseKind::Sqlite => Self::Sqlite(SqliteFile::copy_of(template, migrate).await),
            DatabaseKind::Postgres => {
                Self::Postgres(Postgres::shared().await.database(template, migrate).await)
            }
        }
    }

    /// URL for a store.
    pub fn url(&self) -> String {
        match self {
            Self::Sqlite(file) => file.url(),
            Self::Postgres(database) => database.url().to_owned(),
        }
    }
}
