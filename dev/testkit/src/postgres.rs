mod database;
mod installation;
mod pair;
mod plan;
mod proxy;
mod server;
mod supervisor;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::sync::OnceCell;

use self::server::Server;

pub use self::database::Database;
pub use self::pair::PostgresPair;
pub use self::plan::{Plan, full_scan};
pub use self::proxy::{Exchange, Paused, PostgresProxy};

/// SQL that gives later sessions of the current database unusual defaults, such as a stricter
/// isolation level.
pub const UNUSUAL_DEFAULTS: &str = include_str!("postgres/unusual_defaults.sql");

const PAGE_BYTES: u64 = 8192;

/// Options of a private PostgreSQL server.
#[derive(Clone, Debug)]
pub struct PostgresOptions {
    /// Whether commits are flushed to disk. Without it tests are faster, and a killed process still
    /// loses nothing.
    pub fsync: bool,
    /// Largest number of connections.
    pub max_connections: u32,
    /// Whether clients must use TLS. The certificate for `127.0.0.1` is signed by a new authority.
    pub tls: bool,
    /// Segment size of the write-ahead log in MB, a power of 2 from 1 to 1024.
    pub wal_segment_mb: u32,
    /// Further settings for `postgresql.conf`, as names and values. The last value of a name
    /// applies.
    pub settings: Vec<(String, String)>,
}

impl Default for PostgresOptions {
    fn default() -> Self {
        Self {
            fsync: false,
            max_connections: 200,
            tls: false,
            wal_segment_mb: 16,
            settings: Vec::new(),
        }
    }
}

impl PostgresOptions {
    fn lines(&self) -> String {
        let switch = |on| if on { "on" } else { "off" };
        let mut lines = format!(
            "listen_addresses = '127.0.0.1'\nunix_socket_directories = ''\nfsync = {fsync}\n\
             full_page_writes = {fsync}\nsynchronous_commit = on\nmax_connections = {connections}\n\
             ssl = {tls}\n",
            fsync = switch(self.fsync),
            connections = self.max_connections,
            tls = switch(self.tls),
        );
        for (name, value) in &self.settings {
            lines.push_str(&format!("{name} = '{}'\n", value.replace('\'', "''")));
        }
        lines
    }
}

/// Directory of the server that `cargo xtask test` has started for all tests.
fn shared_directory() -> Option<PathBuf> {
    std::env::var_os("STANCHION_TEST_POSTGRES").map(PathBuf::from)
}

/// A private PostgreSQL server on a free loopback port, with its own directory.
///
/// It ends when this value is dropped. If the test process is killed, a supervisor stops this
/// server and deletes its directory.
#[derive(Debug)]
pub struct Postgres {
    server: Arc<Server>,
}

impl Postgres {
    /// Returns the server that all tests share. A test that stops, kills or pauses a server must
    /// start its own.
    ///
    /// `cargo xtask test` runs each test in a process of its own, so it starts the server and names
    /// its directory in `STANCHION_TEST_POSTGRES`. Without this variable, the first call in a
    /// process starts a server.
    ///
    /// # Panics
    /// Like [`Postgres::start`].
    pub async fn shared() -> &'static Self {
        static SHARED: OnceCell<Postgres> = OnceCell::const_new();
        let open = async || match shared_directory() {
            Some(directory) => Self {
                server: Arc::new(Server::attach(directory)),
            },
            None => Self::start(PostgresOptions::default()).await,
        };
        SHARED.get_or_init(open).await
    }

    /// Starts a new server.
    ///
    /// # Panics
    /// If PostgreSQL is not installed (the message contains the install command) or does not start
    /// (the message contains its log).
    pub async fn start(options: PostgresOptions) -> Self {
        Self::launch(move || Server::start(&options)).await
    }

    async fn launch(start: impl FnOnce() -> Server + Send + 'static) -> Self {
        let started = tokio::task::spawn_blocking(move || Arc::new(start())).await;
        match started {
            Ok(server) => Self { server },
            Err(error) => std::panic::resume_unwind(error.into_panic()),
        }
    }

    /// Starts a server that writes each commit to the disk, for benchmarks and tests of crashes.
    ///
    /// # Panics
    /// Like [`Postgres::start`].
    pub async fn start_durable() -> Self {
        let options = PostgresOptions {
            fsync: true,
            ..PostgresOptions::default()
        };
        Self::start(options).await
    }

    /// Creates a database as a copy of `template`.
    ///
    /// The first call for a template creates it: `migrate` gets the URL of an empty database and
    /// creates the tables. The name of a template has lower-case letters, digits and `_`.
    ///
    /// # Panics
    /// If `migrate` panics or the server is down.
    pub async fn database<F, Fut>(&self, template: &str, migrate: F) -> Database
    where
        F: FnOnce(String) -> Fut,
        Fut: Future<Output = ()>,
    {
        database::instantiate(&self.server, template, migrate).await
    }

    /// Creates an empty database.
    ///
    /// # Panics
    /// If the server is down.
    pub async fn empty_database(&self) -> Database {
        database::copy(&self.server, "template0").await
    }

    /// URL of the database `postgres`.
    pub fn url(&self) -> String {
        self.server.url("postgres")
    }

    /// Loopback port of the server. [`Postgres::start_again`] does not change it.
    pub fn port(&self) -> u16 {
        self.server.port()
    }

    /// Process id of the postmaster; `None` while the server is stopped.
    pub fn pid(&self) -> Option<u32> {
        self.server.pid()
    }

    /// Directory with the data, logs and certificates. It is deleted with the server.
    pub fn directory(&self) -> &Path {
        self.server.directory()
    }

    /// File with the certificate of the authority, with [`PostgresOptions::tls`]. URLs contain its
    /// path.
    pub fn authority(&self) -> PathBuf {
        self.server.authority()
    }

    /// Runs SQL in the database `postgres` as the administrator. Returns one line for each row,
    /// with `|` between the columns.
    ///
    /// # Panics
    /// If the SQL fails.
    pub async fn psql(&self, sql: &str) -> String {
        database::psql(&self.server, "postgres", sql).await
    }

    /// Kills all processes of the server with SIGKILL.
    ///
    /// # Panics
    /// If the server is not running.
    pub async fn sigkill(&self) {
        self.command("crash").await;
    }

    /// Stops the server. Open transactions are rolled back.
    ///
    /// # Panics
    /// If the server is not running.
    pub async fn stop(&self) {
        self.command("stop").await;
    }

    /// Starts the server again with the same directory and port, and waits until it has recovered.
    ///
    /// # Panics
    /// If it does not start.
    pub async fn start_again(&self) {
        self.command("start").await;
    }

    /// Moves the databases to a new cluster with `pg_upgrade`, and starts it on the same port.
    ///
    /// # Panics
    /// If the server is not running, or its log segments do not have the default size.
    pub async fn upgrade(&self) {
        let wal_segment_mb = PostgresOptions::default().wal_segment_mb;
        self.stop().await;
        self.command(&format!("upgrade {wal_segment_mb}")).await;
        self.start_again().await;
    }

    /// Pauses all processes of the server. Connections stay open without responses.
    ///
    /// # Panics
    /// If the server is not running.
    pub async fn pause(&self) {
        self.command("pause").await;
    }

    /// Continues the server after [`Postgres::pause`].
    ///
    /// # Panics
    /// If the server is not running.
    pub async fn resume(&self) {
        self.command("resume").await;
    }

    /// Limits the size of the server's files, which simulates a full disk. Statements that need
    /// more space fail.
    ///
    /// The server keeps running if the limit is at least the size of a segment of the write-ahead
    /// log. A restart ends the limit.
    ///
    /// # Panics
    /// If the server is not running.
    pub async fn bound_files(&self, bytes: u64) {
        // The limit is within a page, so that a write is incomplete, like on a full disk. Otherwise
        // it would fail with another error.
        let bytes = bytes.next_multiple_of(PAGE_BYTES) + PAGE_BYTES / 2;
        self.command(&format!("bound {bytes}")).await;
    }

    /// Ends the limit of [`Postgres::bound_files`].
    ///
    /// # Panics
    /// If the server is not running.
    pub async fn unbound_files(&self) {
        self.command("bound unlimited").await;
    }

    async fn command(&self, command: &str) {
        let server = Arc::clone(&self.server);
        let command = command.to_owned();
        if let Err(error) = tokio::task::spawn_blocking(move || server.must(&command)).await {
            std::panic::resume_unwind(error.into_panic());
        }
    }
}
