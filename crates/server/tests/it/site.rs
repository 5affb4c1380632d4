//! The directory and the database of a test, and the commands that use them.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use rusqlite::Connection;
use stanchion_testkit::{
    Database, DatabaseKind, Fixture, PgBouncer, Postgres, Process, SqliteFile, TempDir,
};

use crate::process::{Arguments as _, fail, stanchion, succeed};

/// Name of the migrated database that sites copy.
const TEMPLATE: &str = "binary";

/// A working directory with a database. Both are deleted on drop.
pub(crate) struct Site {
    directory: TempDir,
    pooler: Option<PgBouncer>,
    postgres: Option<Database>,
}

impl Fixture for Site {
    async fn on(kind: DatabaseKind) -> Self {
        match kind {
            DatabaseKind::Sqlite => Self::on_sqlite().await,
            DatabaseKind::Postgres => Self::on_postgres().await,
        }
    }
}

/// Creates the tables of the template.
async fn migrate(url: String) {
    succeed(Site::new().command(&["migrate"]).on_database(url)).await;
}

impl Site {
    /// Creates an empty directory. Its database is `shop.db`, which does not exist yet.
    pub(crate) fn new() -> Self {
        Self {
            directory: TempDir::new().expect("a directory"),
            pooler: None,
            postgres: None,
        }
    }

    /// Creates a directory with a migrated `shop.db`.
    pub(crate) async fn on_sqlite() -> Self {
        Self::with_copy_of(&SqliteFile::copy_of(TEMPLATE, migrate).await)
    }

    /// Creates a directory whose `shop.db` is a copy of `file`.
    pub(crate) fn with_copy_of(file: &SqliteFile) -> Self {
        let site = Self::new();
        let path = site.path().join("shop.db");
        fs::copy(file.path(), &path).expect("a copy");
        // A server warns of a database that other users can read.
        fs::set_permissions(path, Permissions::from_mode(0o600)).expect("our own file");
        site
    }

    /// Creates a directory and a migrated database on the shared PostgreSQL.
    pub(crate) async fn on_postgres() -> Self {
        Self {
            postgres: Some(Postgres::shared().await.database(TEMPLATE, migrate).await),
            ..Self::new()
        }
    }

    /// Creates a directory and a database without tables on the shared PostgreSQL.
    pub(crate) async fn on_empty_postgres() -> Self {
        Self {
            postgres: Some(Postgres::shared().await.empty_database().await),
            ..Self::new()
        }
    }

    /// Makes further commands reach PostgreSQL through a pooler with few connections.
    pub(crate) async fn behind_a_pooler(mut self) -> Self {
        self.pooler = Some(PgBouncer::start(Postgres::shared().await, 4).await);
        self
    }

    pub(crate) fn path(&self) -> &Path {
        self.directory.path()
    }

    pub(crate) fn postgres(&self) -> &Database {
        self.postgres.as_ref().expect("a site on PostgreSQL")
    }

    /// URL of the database, for a store in the test's own process.
    pub(crate) fn url(&self) -> String {
        match &self.postgres {
            Some(database) => database.url().to_owned(),
            None => format!("sqlite:{}", self.path().join("shop.db").display()),
        }
    }

    /// Opens `shop.db`, like another application.
    pub(crate) fn connect(&self) -> Connection {
        Connection::open(self.path().join("shop.db")).expect("a database")
    }

    /// Runs statements like another application. They name tables as in PostgreSQL, such as
    /// `stanchion_catalog.products`.
    pub(crate) async fn execute(&self, sql: &str) {
        if let Some(database) = &self.postgres {
            database.psql(sql).await;
            return;
        }
        let words = sql.split(' ').map(|word| {
            if word.starts_with("stanchion_") {
                word.replace('.', "_")
            } else {
                word.to_owned()
            }
        });
        let sql = words.collect::<Vec<_>>().join(" ");
        self.connect().execute_batch(&sql).expect(&sql);
    }

    pub(crate) fn is_sqlite(&self) -> bool {
        self.postgres.is_none()
    }

    pub(crate) fn write(&self, name: &str, contents: impl AsRef<[u8]>) {
        fs::write(self.path().join(name), contents).expect(name);
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.path().join(name).exists()
    }

    /// Returns the binary with these arguments.
    pub(crate) fn command(&self, arguments: &[&str]) -> Process {
        let process = stanchion(self.path()).args(arguments);
        match (&self.postgres, &self.pooler) {
            (Some(database), Some(pooler)) => process
                .on_database(pooler.url(database.url()))
                .env("STANCHION_DATABASE__POOLER", "transaction"),
            (Some(database), None) => process.on_database(database.url()),
            (None, _) => process,
        }
    }

    /// Returns the binary with this configuration file, and creates the directory `inbox` for it. A
    /// timeout must be set as a variable, because the generous one overrides the file.
    pub(crate) fn configured(&self, config: &str) -> Process {
        self.write("stanchion.toml", config);
        fs::create_dir_all(self.path().join("inbox")).expect("a directory");
        self.command(&[]).env("STANCHION_CONFIG", "stanchion.toml")
    }

    /// Returns `serve` on a free port.
    pub(crate) fn serve(&self) -> Process {
        self.command(&[]).serving()
    }

    /// Runs a command, expects success and returns its standard output.
    pub(crate) async fn succeed(&self, arguments: &[&str]) -> String {
        succeed(self.command(arguments)).await
    }

    /// Runs a command, expects exit code 1 and returns its standard error.
    pub(crate) async fn fail(&self, arguments: &[&str]) -> String {
        fail(self.command(arguments)).await
    }
}
