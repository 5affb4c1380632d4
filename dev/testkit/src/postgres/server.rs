//! A private server with its directory, port and supervisor.

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

use super::installation::Installation;
use super::supervisor::Supervisor;
use super::{PostgresOptions, shared_directory};
use crate::{Certificate, free_port};

#[derive(Debug)]
pub(super) struct Server {
    installation: Installation,
    directory: PathBuf,
    /// `None` if another process has started the server.
    supervisor: Option<Supervisor>,
    port: u16,
    tls: bool,
}

impl Server {
    fn without_data(tls: bool) -> Self {
        let installation = Installation::find();
        let directory = installation.make_directory();
        let supervisor = Supervisor::start(&installation, directory.clone());
        Self {
            installation,
            directory,
            supervisor: Some(supervisor),
            port: free_port(),
            tls,
        }
    }

    /// Starts a streaming standby of the server at a loopback port.
    pub(super) fn start_standby(primary_port: u16) -> Self {
        let mut server = Self::without_data(false);
        server.must(&format!("follow {primary_port}"));
        server.start_on_a_free_port();
        server
    }

    /// Creates a directory with a database cluster and starts the server on a free port.
    pub(super) fn start(options: &PostgresOptions) -> Self {
        let mut server = Self::without_data(options.tls);
        server.create_cluster(options.wal_segment_mb);
        server.configure(&options.lines());
        if options.tls {
            server.install_certificate(&Certificate::for_loopback());
        }
        server.start_on_a_free_port();
        server
    }

    /// Creates the data directory. Under `cargo xtask test`, it is a copy of a cluster that an
    /// earlier test has initialized, because `initdb` takes much longer.
    ///
    /// Copies have the same system identifier, so the store would take one for a standby of the
    /// other. The first server of each test therefore copies one cluster, its second server another
    /// one, and so on.
    fn create_cluster(&self, wal_segment_mb: u32) {
        static STARTED: AtomicU32 = AtomicU32::new(0);
        let initialize = format!("initialize {wal_segment_mb}");
        let Some(shared) = shared_directory() else {
            return self.must(&initialize);
        };
        let number = STARTED.fetch_add(1, Ordering::Relaxed);
        let original = shared.join(format!("cluster-{number}-{wal_segment_mb}"));
        let lock = fs::File::create(original.with_extension("lock"));
        let lock = lock.expect("the shared server's directory is writable");
        lock.lock().expect("the file can be locked");
        if original.exists() {
            drop(lock);
            self.must(&format!("restore {}", original.display()));
        } else {
            self.must(&initialize);
            self.must(&format!("save {}", original.display()));
        }
    }

    /// Uses the server that another process runs in `directory`.
    pub(super) fn attach(directory: PathBuf) -> Self {
        let status = fs::read_to_string(directory.join("data/postmaster.pid"));
        let port = status
            .ok()
            .and_then(|status| status.lines().nth(3)?.parse().ok());
        Self {
            installation: Installation::find(),
            directory,
            supervisor: None,
            port: port.expect("the shared PostgreSQL is running"),
            tls: false,
        }
    }

    fn supervisor(&self) -> &Supervisor {
        let supervisor = self.supervisor.as_ref();
        supervisor.expect("a test that controls PostgreSQL starts its own")
    }

    /// Starts the server. Another process can take the free port first, so that several ports are
    /// tried.
    fn start_on_a_free_port(&mut self) {
        for _ in 0..4 {
            self.configure(&format!("port = {}\n", self.port));
            match self.supervisor().run("start") {
                Ok(()) => return,
                Err(error) if error.contains("Address already in use") => self.port = free_port(),
                Err(error) => panic!("PostgreSQL does not start: {error}"),
            }
        }
        panic!("PostgreSQL does not start: four ports were in use");
    }

    /// Runs a command of the supervisor.
    ///
    /// # Panics
    /// If the command fails.
    pub(super) fn must(&self, command: &str) {
        if let Err(error) = self.supervisor().run(command) {
            panic!("PostgreSQL's supervisor failed to {error}");
        }
    }

    pub(super) fn directory(&self) -> &Path {
        &self.directory
    }

    pub(super) fn port(&self) -> u16 {
        self.port
    }

    pub(super) fn pid(&self) -> Option<u32> {
        let file = fs::read_to_string(self.data().join("postmaster.pid")).ok()?;
        file.lines().next()?.trim().parse().ok()
    }

    pub(super) fn authority(&self) -> PathBuf {
        self.directory().join("authority.pem")
    }

    pub(super) fn url(&self, database: &str) -> String {
        let query = if self.tls {
            let authority = self.authority();
            format!("?sslmode=verify-full&sslrootcert={}", authority.display())
        } else {
            "?sslmode=disable".to_owned()
        };
        format!(
            "postgres://postgres@127.0.0.1:{}/{database}{query}",
            self.port
        )
    }

    /// Returns the statements that restore a database, without the commands of `psql`.
    pub(super) fn dump(&self, database: &str) -> Result<String, String> {
        let output = crate::environment::command(self.installation.bin.join("pg_dump"))
            .args(["--inserts", "-h", "127.0.0.1", "-U", "postgres"])
            .args(["-p", &self.port.to_string(), "-d", database])
            .output()
            .map_err(|error| error.to_string())?;
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into_owned());
        }
        let dump = String::from_utf8_lossy(&output.stdout);
        let statements = dump.lines().filter(|line| !line.starts_with('\\'));
        Ok(statements.map(|line| format!("{line}\n")).collect())
    }

    /// Runs statements in one transaction. Returns one line for each row, with `|` between the
    /// columns.
    pub(super) fn psql(&self, database: &str, sql: &str) -> Result<String, String> {
        let output = crate::environment::command(self.installation.bin.join("psql"))
            .args(["-X", "-A", "-t", "-q", "-h", "127.0.0.1", "-U", "postgres"])
            .args(["-v", "ON_ERROR_STOP=1", "-d", database, "-c", sql])
            .args(["-p", &self.port.to_string()])
            // A paused server accepts the connection but does not respond.
            .env("PGCONNECT_TIMEOUT", "3")
            .output()
            .map_err(|error| error.to_string())?;
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into_owned());
        }
        Ok(String::from_utf8_lossy(&output.stdout)
            .trim_end()
            .to_owned())
    }

    fn data(&self) -> PathBuf {
        self.directory().join("data")
    }

    fn configure(&self, lines: &str) {
        fs::OpenOptions::new()
            .append(true)
            .open(self.data().join("postgresql.conf"))
            .and_then(|mut file| file.write_all(lines.as_bytes()))
            .expect("a new cluster has a postgresql.conf");
    }

    fn install_certificate(&self, certificate: &Certificate) {
        let key = self.data().join("server.key");
        let write = |path: &Path, text: &str| {
            fs::write(path, text).expect("the server's directory is writable");
        };
        write(&self.authority(), &certificate.authority);
        write(&self.data().join("server.crt"), &certificate.certificate);
        write(&key, &certificate.key);
        // Connections without TLS are rejected, so that a test cannot pass without TLS by mistake.
        write(
            &self.data().join("pg_hba.conf"),
            "hostssl all all 127.0.0.1/32 trust\n",
        );
        // The server rejects a key that other users can read.
        fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).expect("the key is ours");
        self.installation.give(&key);
        let reachable = fs::Permissions::from_mode(0o711);
        fs::set_permissions(self.directory(), reachable).expect("the directory is ours");
    }
}
