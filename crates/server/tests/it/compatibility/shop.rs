//! An installation of the sample shop, which binaries of different releases can serve.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::json;
use stanchion_testkit::{Process, in_repository};

use super::receiver;
use super::script::{self, Variables};
use crate::process::{Arguments as _, binary_path, configured, new_key, succeed};
use crate::server::Server;
use crate::site::Site;

pub(super) struct SampleShop {
    pub(super) site: Site,
    /// The binary that runs commands.
    pub(super) binary: PathBuf,
    /// Directory with the configuration and the scripts.
    scripts: PathBuf,
    /// URL of the webhooks' destination.
    pub(super) receiver: String,
}

impl SampleShop {
    pub(super) async fn new(site: Site, binary: &Path, scripts: PathBuf) -> Self {
        Self {
            site,
            binary: binary.to_owned(),
            scripts,
            receiver: receiver::start().await,
        }
    }

    /// Returns the shop with the binary and the scripts of this commit.
    pub(super) async fn current(site: Site) -> Self {
        Self::new(site, Path::new(binary_path()), current_scripts()).await
    }

    pub(super) fn database(&self) -> &'static str {
        if self.site.is_sqlite() {
            "sqlite"
        } else {
            "postgres"
        }
    }

    pub(super) fn command(&self) -> Process {
        self.command_of(&self.binary)
    }

    pub(super) fn command_of(&self, binary: &Path) -> Process {
        let process = configured(Process::new(binary), self.site.path())
            .env("STANCHION_CONFIG", self.scripts.join("stanchion.toml"));
        if self.site.is_sqlite() {
            process
        } else {
            process.on_database(self.site.postgres().url())
        }
    }

    /// Creates the tables, and returns an API key that never expires.
    pub(super) async fn install(&self) -> String {
        succeed(self.command().arg("migrate")).await;
        let scopes = read_text(&self.scripts.join("scopes.txt"));
        new_key(self.command(), &scopes.trim().replace('\n', ",")).await
    }

    /// Adds data and unfinished work whose names end with `round`, and returns the variables for
    /// `finish.txt`.
    pub(super) async fn fill(&self, server: &Server, round: u8) -> Variables {
        let event = json!({"type": "category.updated", "subject": format!("camping-{round}")});
        let mut variables = Variables::from([
            ("n".to_owned(), round.to_string()),
            ("waiting_event".to_owned(), event.to_string()),
        ]);
        self.run("fill.txt", server, &mut variables).await;
        variables
    }

    pub(super) async fn run(&self, name: &str, server: &Server, variables: &mut Variables) {
        script::run(&self.scripts.join(name), self, server, variables).await;
    }

    /// Runs a query with one column of text.
    pub(super) async fn query(&self, sql: &str) -> Vec<String> {
        if !self.site.is_sqlite() {
            let rows = self.site.postgres().psql(sql).await;
            return rows.lines().map(str::to_owned).collect();
        }
        let connection = self.site.connect();
        let mut statement = connection.prepare(sql).expect(sql);
        let rows = statement.query_map([], |row| row.get::<_, String>(0));
        rows.expect(sql).map(|row| row.expect(sql)).collect()
    }

    pub(super) async fn tables(&self) -> Vec<String> {
        let sql = if self.site.is_sqlite() {
            "SELECT name FROM sqlite_schema WHERE type = 'table' AND name LIKE 'stanchion%'"
        } else {
            "SELECT schemaname || '.' || tablename FROM pg_tables WHERE schemaname LIKE 'stanchion%'"
        };
        let tables = self.query(sql).await;
        assert!(!tables.is_empty());
        tables
    }

    /// Returns the checksums of the applied migrations, by their table and number.
    pub(super) async fn migrations(&self) -> BTreeMap<String, String> {
        let mut checksums = BTreeMap::new();
        let tables = self.tables().await;
        for table in tables.iter().filter(|table| table.ends_with("migrations")) {
            let sql = format!("SELECT version || ' ' || checksum FROM {table}");
            for row in self.query(&sql).await {
                let (version, checksum) = script::split_word(&row);
                checksums.insert(format!("{table} {version}"), checksum.to_owned());
            }
        }
        assert!(!checksums.is_empty());
        checksums
    }
}

pub(super) fn current_scripts() -> PathBuf {
    in_repository("compatibility/shop")
}

/// Starts a server, and waits until it is ready.
pub(super) async fn serve(command: Process, api_key: &str) -> Server {
    let server = Server::start(command.serving()).await.using(api_key);
    server.wait_for_status("/readyz", 200).await;
    server
}

/// Stops a server, and checks its log. A background task that fails shows nowhere else.
pub(super) async fn stop(server: &Server) {
    server.terminate().await;
    let log = server.running.stderr();
    for symptom in ["ERROR", "column", "cached plan"] {
        assert!(!log.contains(symptom), "the log has `{symptom}`:\n{log}");
    }
}

pub(super) fn read_text(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Copies a file, or a directory with all its contents.
pub(super) fn copy(from: &Path, to: &Path) {
    if from.is_dir() {
        fs::create_dir_all(to).expect("a directory");
        for entry in fs::read_dir(from).expect("a directory") {
            let name = entry.expect("an entry").file_name();
            copy(&from.join(&name), &to.join(&name));
        }
    } else if let Err(error) = fs::copy(from, to) {
        panic!("cannot copy {}: {error}", from.display());
    }
}
