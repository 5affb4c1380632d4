use std::fs;
use std::time::Duration;

use tempfile::TempDir;
use tokio::net::TcpStream;

use crate::installed::find;
use crate::{Postgres, Process, Running, eventually, free_port};

const INSTALL: &str = "apt-get install -y --no-install-recommends pgbouncer";
const START: Duration = Duration::from_secs(10);

/// A private `PgBouncer` in transaction mode on a free loopback port. It ends when this value is
/// dropped or when the test process ends.
#[derive(Debug)]
pub struct PgBouncer {
    running: Running,
    port: u16,
    server_port: u16,
    _directory: TempDir,
}

impl PgBouncer {
    /// Whether the installed version tracks prepared statements, as `PgBouncer` does since 1.21.
    pub async fn tracks_statements() -> bool {
        let version = Process::new(find("pgbouncer", INSTALL))
            .arg("--version")
            .start();
        version.wait(START).await;
        let minor = version.stdout().split('.').nth(1).map(str::parse::<u32>);
        matches!(minor, Some(Ok(21..)))
    }

    /// Starts a pooler with at most `connections` connections to each database of `server`.
    ///
    /// # Panics
    /// If `PgBouncer` is not installed (the message contains the install command) or does not
    /// start.
    pub async fn start(server: &Postgres, connections: u32) -> Self {
        Self::in_front_of(server.port(), connections).await
    }

    /// Like [`PgBouncer::start`], for a loopback port such as that of a proxy.
    pub async fn in_front_of(server_port: u16, connections: u32) -> Self {
        let directory = TempDir::new().expect("a temporary directory can be made");
        let file = directory.path().join("pgbouncer.ini");
        let port = free_port();
        let mut settings = format!(
            "[databases]\n* = host=127.0.0.1 port={server_port} user=postgres\n[pgbouncer]\n\
             listen_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\nauth_type = any\n\
             pool_mode = transaction\ndefault_pool_size = {connections}\nmax_client_conn = 500\n\
             server_login_retry = 1\n"
        );
        if Self::tracks_statements().await {
            settings += "max_prepared_statements = 200\n";
        }
        fs::write(&file, settings).expect("the settings can be written");
        let mut process = Process::new(find("pgbouncer", INSTALL));
        if rustix::process::geteuid().is_root() {
            // It refuses to run as root.
            process = process.args(["-u", "postgres"]);
        }
        let running = process.arg(&file).start();
        let pooler = Self {
            running,
            port,
            server_port,
            _directory: directory,
        };
        eventually("PgBouncer accepts connections", START, || async {
            let ended = pooler.running.has_ended();
            let log = pooler.running.stderr();
            assert!(!ended, "PgBouncer has ended\n{log}");
            TcpStream::connect(("127.0.0.1", port)).await.is_ok()
        })
        .await;
        pooler
    }

    /// The port for clients.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Replaces the address of the server in a URL by the address of the pooler.
    pub fn url(&self, direct: &str) -> String {
        let server = self.server_port;
        let pooler = self.port;
        direct.replacen(&format!(":{server}/"), &format!(":{pooler}/"), 1)
    }
}
