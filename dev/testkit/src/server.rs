use std::ops::Deref;
use std::sync::LazyLock;
use std::time::Duration;

use serde_json::Value;

use crate::{ApiClient, Fetch as _, Process, Running, http_client};

/// Timeout for each step. It only ends a test that hangs, so it is long enough for 16 tests at once
/// on two busy cores.
const DEADLINE: Duration = Duration::from_mins(4);

/// Returns the path of the `stanchion` binary to test: the one in `STANCHION_TEST_BINARY`, or else
/// `built`, which Cargo has built.
///
/// `cargo xtask test --binary` sets the variable, to test the file of a release.
pub fn server_binary(built: &'static str) -> &'static str {
    static GIVEN: LazyLock<Option<String>> =
        LazyLock::new(|| std::env::var("STANCHION_TEST_BINARY").ok());
    GIVEN.as_deref().unwrap_or(built)
}

/// A running `stanchion serve`. It is killed when this value is dropped.
///
/// The methods panic with the process's output if it ends unexpectedly, or if a step takes more
/// than four minutes.
#[derive(Debug)]
pub struct Server {
    /// The process, for its output and for signals.
    pub running: Running,
    /// Client for the API. It starts without an API key.
    pub client: ApiClient,
}

impl Deref for Server {
    type Target = ApiClient;

    fn deref(&self) -> &ApiClient {
        &self.client
    }
}

impl Server {
    /// Starts `process`, which must run `stanchion serve`, and waits until it listens.
    ///
    /// The URL comes from the server's greeting, so the process may listen on port 0.
    ///
    /// # Panics
    /// If the process prints no greeting.
    pub async fn start(process: Process) -> Self {
        let running = process.start();
        running.wait_for_line("database   ", DEADLINE).await;
        // Only standard output, because a warning in the log can name a release of Stanchion too.
        let stdout = running.stdout();
        let greeting = stdout.lines().find(|line| line.contains("Stanchion "));
        let base = greeting.and_then(|line| line.rsplit(' ').next());
        let base = base.expect("a URL").replace("0.0.0.0", "127.0.0.1");
        let client = ApiClient::new(&base);
        Self { running, client }
    }

    /// Creates an API key with comma-separated `scopes`, and returns its secret. `process` is the
    /// binary with its database settings and no arguments.
    ///
    /// # Panics
    /// If the command fails.
    pub async fn create_key(process: Process, scopes: &str) -> String {
        let process = process.args(["key", "create", "--name", "t", "--json", "--scopes", scopes]);
        let running = process.start();
        wait_for_success(&running).await;
        let created: Value = serde_json::from_str(&running.stdout()).expect("JSON");
        created["key"].as_str().expect("a key").to_owned()
    }

    /// Host and port of the API.
    pub fn address(&self) -> &str {
        self.base.rsplit('/').next().unwrap_or_default()
    }

    /// Returns the admin key that a server with `--demo` prints.
    ///
    /// # Panics
    /// If the server prints none.
    pub async fn demo_key(&self) -> String {
        let line = self.logs("admin key").await;
        let mut words = line.split_whitespace();
        let key = words.find(|word| word.starts_with("stn_"));
        key.expect("a key").to_owned()
    }

    /// Returns the metrics, from their own listener or else from the API's port with the client's
    /// API key.
    ///
    /// # Panics
    /// If the request fails.
    pub async fn scrape(&self) -> String {
        let line = self.logs("  metrics    ").await;
        let url = line.split_whitespace().nth(1).expect("a URL");
        let request = http_client().get(url).bearer_auth(&self.key);
        let response = request.fetch().await;
        assert_eq!(response.status(), 200, "{url}");
        response.text().await.expect("a body")
    }

    /// Waits for a line of output that contains `text`, and returns it.
    pub async fn logs(&self, text: &str) -> String {
        self.running.wait_for_line(text, DEADLINE).await
    }

    /// Stops the server with SIGTERM and expects exit code 0.
    pub async fn terminate(&self) {
        self.running.terminate();
        wait_for_success(&self.running).await;
    }
}

async fn wait_for_success(running: &Running) {
    let status = running.wait(DEADLINE).await;
    let output = running.stdout() + &running.stderr();
    assert!(status.success(), "{status}\n{output}");
}
