//! Clients that are generated from the OpenAPI document, and the Java examples of
//! `docs/clients.md`.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::json;
use stanchion_testkit::{Process, Running, assert_contains, assert_lacks, id_of, in_repository};

use crate::deployment::Deployment;
use crate::site::Site;

/// Timeout for a step. The first build downloads libraries.
const BUILD: Duration = Duration::from_mins(10);
/// Makes short runs of Java faster.
const JAVA_OPTIONS: &str = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC";
/// Options of the generator, as `docs/clients.md` gives them.
const CONFIGURED: &[&str] = &["-c", "openapi-generator.yaml"];
/// Settings for `Updates.java`. Its webhook is local, and a worker would change its product by
/// rendering the image.
const UPDATE_SETTINGS: &[(&str, &str)] = &[
    ("STANCHION_EVENTS__ALLOWED_NETWORKS", "127.0.0.0/8"),
    ("STANCHION_JOBS__EMBEDDED_WORKER", "false"),
    ("STANCHION_LIMITER__ENABLED", "true"),
];
/// Output of `Shop.java`.
const EXPECTED: &str = "created TENT-1\npatched 12900 EUR\nlisted 1\nlisted 0\nreserved held\nsold confirmed\nshipped fulfilled\n";

/// A directory with the document of a running server.
struct Project {
    server: Deployment,
}

fn installed(variable: &str) -> PathBuf {
    let path = std::env::var_os(variable);
    path.expect("`cargo xtask test --all -p stanchion` installs the generators")
        .into()
}

fn command(line: &str) -> Process {
    let mut words = line.split(' ');
    // Go and Maven download libraries, for which they need the proxy and the certificates of this
    // machine.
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
    /// Creates a project whose server has these environment variables.
    async fn new(settings: &[(&str, &str)]) -> Self {
        let site = Site::on_sqlite().await;
        let command = site.command(&[]).envs(settings.iter().copied());
        let server = Deployment::run(command, site).await;
        let document = server.text("/openapi.json").await;
        server.site.write("openapi.json", document);
        let configuration = in_repository("docs/examples/clients/openapi-generator.yaml");
        let copy = server.site.path().join("openapi-generator.yaml");
        std::fs::copy(configuration, copy).expect("a file");
        Self { server }
    }

    /// Runs OpenAPI Generator.
    async fn generate(&self, language: &str, options: &[&str]) {
        let generator = command("java -jar")
            .arg(installed("STANCHION_OPENAPI_GENERATOR_JAR"))
            .args(["generate", "-i", "openapi.json", "-g", language]);
        self.run(generator.args(options)).await;
    }

    /// Gives the routes one more optional parameter, as a later release may, so that no Java source
    /// depends on their number.
    async fn build_java_client(&self, options: &[&str]) {
        let list = r#""parameters": ["#;
        let added = r#"{"name": "added_later", "in": "query", "schema": {"type": "string"}},"#;
        let document = self.server.text("/openapi.json").await;
        assert_contains(&document, list);
        let document = document.replace(list, &format!("{list}{added}"));
        self.server.site.write("openapi.json", document);
        let options = [options, &["-p", "useSingleRequestParameter=true"]].concat();
        self.generate("java", &options).await;
        let maven = command("mvn --quiet --batch-mode compile dependency:copy-dependencies");
        self.run(maven).await;
    }

    /// Prepares the process for a Java source file of the repository that uses the client.
    fn java(&self, source: &str) -> Process {
        command("java -cp target/classes:target/dependency/*")
            .arg(in_repository(source))
            .env("BASE", &self.server.base)
            .env("KEY", &self.server.key)
    }

    fn start(&self, process: Process) -> Running {
        process
            .cwd(self.server.site.path())
            .env("JAVA_TOOL_OPTIONS", JAVA_OPTIONS)
            .start()
    }

    /// Runs a process, expects success and returns its standard output and its standard error.
    async fn run(&self, process: Process) -> (String, String) {
        let running = self.start(process);
        let status = running.wait(BUILD).await;
        let output = running.stdout();
        let errors = running.stderr();
        assert!(status.success(), "{output}{errors}");
        (output, errors)
    }

    /// Runs `Updates.java`, and checks that it has tried every `PUT` and `PATCH` of the document.
    async fn check_updates(&self, arguments: &[&str]) {
        let process = self.java("crates/server/tests/it/tools/generators/Updates.java");
        let image = in_repository("docs/examples/tutorial/mug.png");
        let (output, _errors) = self.run(process.env("IMAGE", image).args(arguments)).await;
        let checked: BTreeSet<_> = output.lines().collect();
        let document = self.server.json("/openapi.json").await;
        let paths = document["paths"].as_object().expect("paths").values();
        let mut updates: BTreeSet<_> = paths
            .flat_map(|path| [&path["put"], &path["patch"]])
            .filter_map(|operation| operation["operationId"].as_str())
            .collect();
        // Only the demo has drills.
        updates.remove("put_drill");
        assert_eq!(checked, updates, "Updates.java must try every update");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the client generators"]
async fn slow_the_client_of_openapi_python_client_is_complete() {
    let project = Project::new(&[]).await;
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
    let project = Project::new(&[]).await;
    project.generate("python", &[]).await;
    project.run(import_all(".", "openapi_client")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the client generators"]
async fn slow_the_java_examples_sell_a_product_and_run_jobs() {
    // Longer than the default timeout of the client, so that the worker must set its own.
    let project = Project::new(&[("STANCHION_JOBS__CLAIM_WAIT_MS", "11000")]).await;
    let server = &project.server;
    project.build_java_client(CONFIGURED).await;

    let shop = project.java("docs/examples/clients/Shop.java");
    assert_eq!(project.run(shop).await.0, EXPECTED);
    let page = server.json("/v1/products?sku=TENT-1").await;
    let attributes = json!({"color": "moss", "sleeping places": 2, "kg": 2.5, "vented": true, "poles": ["long", 1]});
    assert_eq!(page["items"][0]["attributes"], attributes);

    let worker = project.start(project.java("docs/examples/clients/Worker.java"));
    let first = worker.wait_for_line("claim", BUILD).await;
    assert_eq!(first, "claimed 0 jobs");
    // A `double` cannot hold this number.
    let customer = 9_007_199_254_740_993_u64;
    let job = json!({"kind": "mail.welcome", "queue": "mail", "args": {"customer": customer}});
    let job = server.post("/v1/jobs", job).await;
    let job = server.job_in_state(id_of(&job), "completed").await;
    assert_eq!(job["result"], json!({"welcomed": customer}));
    let job =
        json!({"kind": "mail.welcome", "queue": "mail", "args": {}, "policy": {"max_attempts": 1}});
    let job = server.post("/v1/jobs", job).await;
    server.job_in_state(id_of(&job), "dead").await;
    assert_lacks(&worker.stdout(), "cannot");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the client generators"]
async fn slow_the_java_client_changes_only_given_fields_and_accepts_additions() {
    let project = Project::new(UPDATE_SETTINGS).await;
    project.build_java_client(CONFIGURED).await;
    project.check_updates(&["--newer-server"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the client generators"]
async fn slow_a_java_client_without_our_configuration_changes_only_given_fields() {
    let project = Project::new(UPDATE_SETTINGS).await;
    project.build_java_client(&[]).await;
    project.check_updates(&[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the client generators"]
async fn slow_the_go_client_compiles() {
    let project = Project::new(&[]).await;
    project.generate("go", CONFIGURED).await;
    project.run(command("go build .")).await;
}
