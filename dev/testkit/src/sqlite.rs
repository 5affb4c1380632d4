use std::path::PathBuf;

use rusqlite::Connection;
use rusqlite::config::DbConfig;
use tempfile::TempDir;

/// The SQLite database of one test. Its first connection creates the file, and dropping this value deletes it.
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
