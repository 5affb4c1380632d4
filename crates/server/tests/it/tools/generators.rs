//! Clients that are generated from the OpenAPI document without options, and the Java example of `docs/clients.md`.

use std::path::PathBuf;
use std::time::Duration;

use stanchion_testkit::{Process, TempDir, assert_lacks, in_repository};

use crate::process::{directory_with_database, new_key, stanchion};
use crate::server::{Server, serve};

/// Timeout for a step. The first build downloads libraries.
const BUILD: Duration = Duration::from_mins(10);
/// Makes short runs of Java faster.
const JAVA_OPTIONS: &str = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC";
/// Output of the example.
const EXPECTED: &str = "created TENT-1\npatched 12900 EUR\nlisted 1\nlisted 0\nreserved held\nsold confirmed\nshipped fulfilled\n";

/// A directory with the document of a running server.
struct Project {
    server: Server,
    key: String,
    directory: TempDir,
}

fn installed(variable: &str) -> PathBuf {
    let path = std::env::var_os(variable);
    path.expect("`cargo xtask test --all -p stanchion` installs the generators")
        .into()
}

fn command(line: &str) -> Process {
    let mut words = line.split(' ');
    // Go and Maven download libraries, for which they need the proxy and the certificates of this machine.
    let process = Process::new(words.next().expect("a command"));
    process.envs(std::env::vars_os()).args(words)
}

/// Imports each module of a Python package, which also finds undefined names in signatures.
fn import_all(directory: &str, package: &str) -> Process {
    let script = format!(
        "import pkgutil, {package} as p\nfor m in pkgutil.walk_packages(p.__path__, '{package}.'): __import__(m.name)"
    );
    command("python -c")
        .arg(script)
        .env("PYTHONPATH", directory)
}

impl Project {
    async fn new() -> Self {
        let directory = directory_with_database().await;
        let key = new_key(stanchion(directory.path()), "catalog:write,stock:write").await;
        let server = Server::start(serve(directory.path())).await;
        let document = server.text("/openapi.json").await;
        std::fs::write(directory.path().join("openapi.json"), document).expect("a file");
        Self {
            server,
            key,
            directory,
        }
    }

    /// Creates a project with a client from OpenAPI Generator.
    async fn generated(language: &str) -> Self {
        let project = Self::new().await;
        let generator = command("java -jar").arg(installed("STANCHION_OPENAPI_GENERATOR_JAR"));
        project
            .run(generator.args(["generate", "-i", "openapi.json", "-g", language]))
            .await;
        project
    }

    /// Runs a process, expects success and returns its standard output and its standard error.
    async fn run(&self, process: Process) -> (String, String) {
        let process = process
            .cwd(self.directory.path())
            .env("JAVA_TOOL_OPTIONS", JAVA_OPTIONS);
        let running = process.start();
        let status = running.wait(BUILD).await;
        let output = running.stdout();
        let errors = running.stderr();
        assert!(status.success(), "{output}{errors}");
        (output, errors)
    }

    async fn run_example(&self, process: Process) {
        let process = process.env("BASE", &self.server.base).env("KEY", &self.key);
        assert_eq!(self.run(process).await.0, EXPECTED);
        let page = self.server.json("/v1/products?sku=TENT-1").await;
        let attributes = serde_json::json!({"color": "moss", "sleeping places": 2, "kg": 2.5, "vented": true, "poles": ["long", 1]});
        assert_eq!(page["items"][0]["attributes"], attributes);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the client generators"]
async fn slow_the_client_of_openapi_python_client_is_complete() {
    let project = Project::new().await;
    let (output, errors) = project
        .run(command(
            "openapi-python-client generate --path openapi.json",
        ))
        .await;
    // The generator succeeds also if it omits a schema or an operation.
    let report = output + &errors;
    assert_lacks(&report, "Unable to");
    assert_lacks(&report, "not be generated");
    project
        .run(import_all("stanchion-client", "stanchion_client"))
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the client generators"]
async fn slow_the_python_client_of_openapi_generator_can_be_imported() {
    let project = Project::generated("python").await;
    project.run(import_all(".", "openapi_client")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the client generators"]
async fn slow_the_java_client_sells_a_product() {
    let project = Project::generated("java").await;
    project
        .run(command(
            "mvn --quiet --batch-mode compile dependency:copy-dependencies",
        ))
        .await;
    let process = command("java -cp target/classes:target/dependency/*");
    let example = in_repository("docs/examples/clients/Shop.java");
    project.run_example(process.arg(example)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the client generators"]
async fn slow_the_go_client_compiles() {
    let project = Project::generated("go").await;
    project.run(command("go build .")).await;
}
