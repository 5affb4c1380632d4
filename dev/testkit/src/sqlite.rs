use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use rusqlite::Connection;
use rusqlite::config::DbConfig;
use tempfile::TempDir;
use tokio::sync::OnceCell;

/// Contents of the templates that this process has created, by name.
static TEMPLATES: Mutex<BTreeMap<String, Arc<OnceCell<Vec<u8>>>>> = Mutex::new(BTreeMap::new());

/// The SQLite database of one test. Its first connection creates the file, and dropping this value
/// deletes it.
#[derive(Debug)]
pub struct SqliteFile(TempDir);

impl SqliteFile {
    /// Reserves a path in a new directory.
    ///
    /// # Panics
    /// If the directory cannot be created.
    pub fn temporary() -> Self {
        crate::environment::raise_open_files();
        Self(TempDir::new().expect("a temporary directory"))
    }

    /// Creates a file as a copy of `template`. The first call for a template in a process creates
    /// it: `migrate` gets the URL of an empty database and creates the tables.
    ///
    /// # Panics
    /// If `migrate` panics or the file cannot be written.
    pub async fn copy_of<Fut: Future<Output = ()>>(
        template: &str,
        migrate: impl FnOnce(String) -> Fut,
    ) -> Self {
        let cell = {
            let mut templates = TEMPLATES.lock().expect("no panic under this lock");
            Arc::clone(templates.entry(template.to_owned()).or_default())
        };
        let create = async || {
            let source = Self::temporary();
            migrate(source.url()).await;
            // The store closes its connections in the background, so the tables can still be in the
            // write-ahead log.
            let is_busy =
                source
                    .connect()
                    .query_one("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get(0));
            assert_eq!(is_busy, Ok(false), "`migrate` has left a transaction open");
            std::fs::read(source.path()).expect("a migrated file")
        };
        let bytes = cell.get_or_init(create).await;
        let copy = Self::temporary();
        std::fs::write(copy.path(), bytes).expect("a writable directory");
        copy
    }

    /// Path of the file.
    pub fn path(&self) -> PathBuf {
        self.0.path().join("test.db")
    }

    /// URL for a store.
    pub fn url(&self) -> String {
        format!("sqlite:{}", self.path().display())
    }

    /// Opens a connection, like another process.
    ///
    /// # Panics
    /// If the file cannot be opened.
    pub fn connect(&self) -> Connection {
        Connection::open(self.path()).expect("an open file")
    }

    /// Runs statements.
    ///
    /// # Panics
    /// If one of them fails.
    pub fn execute(&self, sql: &str) {
        self.connect().execute_batch(sql).expect(sql);
    }

    /// Returns the query plan of a statement, with one line for each step.
    ///
    /// # Panics
    /// If the statement is invalid.
    pub fn plan(&self, sql: &str) -> String {
        let connection = self.connect();
        // As on the connections of a store, the plan does not depend on parameters.
        let stable = connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true);
        stable.expect("a supported setting");
        let explain = format!("EXPLAIN QUERY PLAN {sql}");
        let mut explain = connection.prepare(&explain).expect(sql);
        let steps = explain.raw_query().mapped(|step| step.get::<_, String>(3));
        steps.map(|step| step.expect("a step") + "\n").collect()
    }
}
