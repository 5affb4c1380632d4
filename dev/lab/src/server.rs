use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use stanchion_testkit::Process;
use tempfile::TempDir;

use crate::connection::request;
use crate::tool;

/// The released binary.
pub(crate) struct Binary {
    path: PathBuf,
    /// A command that runs the binary, such as a profiler; usually empty.
    wrapper: Vec<String>,
    /// Temporary directory with an image store and a search index for each database.
    images: Arc<TempDir>,
}

/// A running server. It ends when this value is dropped.
pub(crate) struct Server {
    process: stanchion_testkit::Server,
    /// Keeps the directory until the server has ended.
    _images: Arc<TempDir>,
}

impl Deref for Server {
    type Target = stanchion_testkit::Server;

    fn deref(&self) -> &Self::Target {
        &self.process
    }
}

/// Timeout for the start of a server, which includes the first build of its search index.
const START: Duration = Duration::from_mins(5);
const COMMAND: Duration = Duration::from_mins(15);
/// Name of the ELF section that BOLT adds to a binary.
const BOLT_SECTION: &[u8] = b".note.bolt_info";

impl Binary {
    /// Builds the binary as for a release, with all features. `LAB_SERVER_BINARY` names a binary to
    /// use instead.
    pub(crate) fn build() -> anyhow::Result<Self> {
        let arguments = ["--package", "stanchion", "--features", "full"];
        Self::at(&executable("LAB_SERVER_BINARY", "stanchion", &arguments)?)
    }

    /// Uses an existing binary.
    pub(crate) fn at(path: &Path) -> anyhow::Result<Self> {
        let path = path
            .canonicalize()
            .with_context(|| format!("cannot find {}", path.display()))?;
        let images = Arc::new(TempDir::new()?);
        Ok(Self {
            path,
            wrapper: Vec::new(),
            images,
        })
    }

    /// Returns the binary's version, and whether BOLT has optimized it.
    pub(crate) fn describe(&self) -> anyhow::Result<String> {
        let output = tool::text(Command::new(&self.path).arg("--version"), "stanchion")?;
        let version = output.lines().next().context("the binary has no version")?;
        let bytes = std::fs::read(&self.path)?;
        let has_bolt = bytes
            .windows(BOLT_SECTION.len())
            .any(|window| window == BOLT_SECTION);
        let layout = if has_bolt { "with" } else { "without" };
        Ok(format!("{version}, {layout} BOLT"))
    }

    /// Lets another command run the binary from now on.
    pub(crate) fn under(self, wrapper: Vec<String>) -> Self {
        Self { wrapper, ..self }
    }

    /// Creates a command that uses `database` and temporary directories for its images and its
    /// search index. All other settings that affect the speed have their defaults.
    pub(crate) fn command(&self, database: &str, arguments: &[&str]) -> Process {
        // An image store belongs to one database.
        let directory = database.replace(|letter: char| !letter.is_ascii_alphanumeric(), "-");
        let index = self.images.path().join(format!("search-{directory}"));
        let images = self.images.path().join(directory);
        let process = match self.wrapper.split_first() {
            Some((tool, options)) => Process::new(tool).args(options).arg(&self.path),
            None => Process::new(&self.path),
        };
        process
            .args(arguments)
            .env("STANCHION_DATABASE__URL", database)
            .env("STANCHION_DATABASE__AUTO_MIGRATE", "true")
            .env("STANCHION_SEARCH__DIRECTORY", index)
            .env(
                "STANCHION_MEDIA__STORE",
                format!("file:{}", images.display()),
            )
    }

    /// Runs a command to its end, and returns its standard output.
    pub(crate) async fn run(&self, database: &str, arguments: &[&str]) -> anyhow::Result<String> {
        let running = self.command(database, arguments).start();
        let status = running.wait(COMMAND).await;
        ensure!(status.success(), "{}", running.stderr());
        Ok(running.stdout())
    }

    pub(crate) async fn serve(&self, database: &str, more: &[&str]) -> anyhow::Result<Server> {
        self.serve_with(database, more, &[]).await
    }

    /// Starts a server with further environment variables, and waits until it is ready and can
    /// search.
    pub(crate) async fn serve_with(
        &self,
        database: &str,
        more: &[&str],
        variables: &[(&str, &str)],
    ) -> anyhow::Result<Server> {
        let port = stanchion_testkit::free_port();
        let listen = format!("127.0.0.1:{port}");
        let arguments = [&["serve", "--listen", &listen], more].concat();
        let command = self.command(database, &arguments);
        let command = command
            .env("STANCHION_SERVER__METRICS_LISTEN", "127.0.0.1:0")
            .envs(variables.iter().copied());
        let process = stanchion_testkit::Server::start(command).await;
        wait_until_up(&listen, "/readyz").await?;
        // A server is ready before it has its search index, whose build would disturb every
        // measurement.
        let has_index = async {
            while get(&listen, "/v1/search?limit=1")
                .await?
                .starts_with("HTTP/1.0 503")
            {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            anyhow::Ok(())
        };
        tokio::time::timeout(START, has_index)
            .await
            .context("the server has no search index")??;
        Ok(Server {
            process,
            _images: Arc::clone(&self.images),
        })
    }

    /// Imports the products of a file into a new database.
    pub(crate) async fn import(&self, database: &str, file: &Path) -> anyhow::Result<()> {
        let arguments = ["import", "--create", &file.to_string_lossy()];
        self.run(database, &arguments).await.map(drop)
    }

    /// Creates an API key with these scopes and returns its secret.
    pub(crate) async fn create_key(&self, database: &str, scopes: &str) -> anyhow::Result<String> {
        let command = self.command(database, &[]);
        Ok(stanchion_testkit::Server::create_key(command, scopes).await)
    }
}

impl Server {
    pub(crate) fn pid(&self) -> u32 {
        self.running.pid()
    }

    pub(crate) fn sigkill(&self) {
        self.running.sigkill();
    }

    /// Kills the server and waits for its end, so that its files are unlocked.
    pub(crate) async fn end(self) {
        self.sigkill();
        self.running.wait(START).await;
    }

    /// Values of metrics by their names with labels; 0 for a metric that does not exist yet.
    pub(crate) async fn metrics<const N: usize>(&self, names: [&str; N]) -> [f64; N] {
        let text = self.scrape().await;
        let value = |name: &str| {
            let mut lines = text.lines();
            let value = lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
            value
                .and_then(|value| value.parse().ok())
                .unwrap_or_default()
        };
        names.map(value)
    }

    /// Sends JSON with an API key, like [`Server::send`].
    pub(crate) async fn call(
        &self,
        method: &str,
        path: &str,
        key: &str,
        body: &str,
    ) -> anyhow::Result<String> {
        self.send(request(method, path, key, body)).await
    }

    /// Sends a request on a new connection, and returns the body of its successful response.
    pub(crate) async fn send(&self, request: Vec<u8>) -> anyhow::Result<String> {
        // With HTTP/1.0, the body of the response is not sent in chunks.
        let request = String::from_utf8(request)?.replacen("HTTP/1.1", "HTTP/1.0", 1);
        let response = ask(self.address(), &request).await?;
        let start = request.lines().next().unwrap_or_default();
        ensure!(response.starts_with("HTTP/1.0 2"), "{start}: {response}");
        let (_, body) = response.split_once("\r\n\r\n").context("no body")?;
        Ok(body.to_owned())
    }
}

/// Returns the path in the environment variable `variable`. Without one, it builds the binary
/// `name` with `--release` and further arguments for cargo.
pub(crate) fn executable(
    variable: &str,
    name: &str,
    arguments: &[&str],
) -> anyhow::Result<PathBuf> {
    if let Some(path) = std::env::var_os(variable) {
        return std::fs::canonicalize(path).with_context(|| format!("cannot find {variable}"));
    }
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let mut build = Command::new(cargo);
    // Build scripts depend on these variables of our own package and would run again each time.
    for (inherited, _) in std::env::vars_os() {
        let text = inherited.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            build.env_remove(&inherited);
        }
    }
    let built = build
        .args(["build", "--release", "--bin", name, "--message-format=json"])
        .args(arguments)
        .stderr(std::process::Stdio::inherit())
        .output()?;
    ensure!(built.status.success(), "cannot build {name}");
    let text = String::from_utf8(built.stdout)?;
    let path = text.lines().rev().find_map(|line| {
        let message: serde_json::Value = serde_json::from_str(line).ok()?;
        (message["target"]["name"] == name)
            .then(|| message["executable"].as_str().map(PathBuf::from))
            .flatten()
    });
    path.context("the output of cargo contains no executable")
}

/// Waits until the server responds to a request for `path` with status 200.
pub(crate) async fn wait_until_up(address: &str, path: &str) -> anyhow::Result<()> {
    let up = async {
        loop {
            if let Ok(response) = get(address, path).await
                && response.split(' ').nth(1) == Some("200")
            {
                return;
            }
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    tokio::time::timeout(START, up)
        .await
        .context("the server does not respond")
}

/// Sends a GET request on a new connection and returns the response with its headers.
///
/// The request uses HTTP/1.0, so that the body is not sent in chunks.
pub(crate) async fn get(address: &str, path: &str) -> anyhow::Result<String> {
    let request = format!("GET {path} HTTP/1.0\r\nhost: lab\r\nconnection: close\r\n\r\n");
    ask(address, &request).await
}

/// Returns the body of the response to a GET request.
pub(crate) async fn get_body(address: &str, path: &str) -> anyhow::Result<String> {
    let response = get(address, path).await?;
    let (head, body) = response.split_once("\r\n\r\n").context("no response")?;
    let status = head.lines().next().unwrap_or_default();
    ensure!(status.contains(" 200 "), "{path}: {status}");
    Ok(body.to_owned())
}

/// Sends a request on a new connection, and reads the response until the connection closes.
async fn ask(address: &str, request: &str) -> anyhow::Result<String> {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let mut stream = tokio::net::TcpStream::connect(address).await?;
    stream.write_all(request.as_bytes()).await?;
    let mut response = Vec::new();
    stream.read_to_end(&mut response).await?;
    Ok(String::from_utf8(response)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn each_database_has_its_own_temporary_directory_for_images() {
        let binary = Binary {
            path: "printenv".into(),
            wrapper: Vec::new(),
            images: Arc::new(TempDir::new().unwrap()),
        };
        let mut stores = Vec::new();
        for database in ["sqlite:a.db", "sqlite:b.db", "sqlite:a.db"] {
            let running = binary
                .command(database, &["STANCHION_MEDIA__STORE"])
                .start();
            running.wait(COMMAND).await;
            stores.push(running.stdout());
        }
        let directory = format!("file:{}/", binary.images.path().display());
        assert!(stores.iter().all(|store| store.starts_with(&directory)));
        assert_ne!(stores[0], stores[1]);
        assert_eq!(stores[0], stores[2]);
    }
}
