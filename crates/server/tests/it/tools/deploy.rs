//! Files of `deploy/`, checked by the tools that read them, and the server that they start.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use reqwest::Client;
use serde_json::Value;
use stanchion::config;
use stanchion_testkit::{Certificate, Postgres, Process, TempDir, eventually};

use super::haproxy::configuration;
use super::run;
use crate::alerts::read;
use crate::process::{Arguments as _, succeed};
use crate::server::{Server, status};
use crate::site::Site;

const KUBERNETES: &str = "deploy/kubernetes/stanchion.yaml";
const SYSTEMD: &str = "deploy/systemd/stanchion.service";
/// Time of a stopping server outside of its delay and its drain timeout.
const MARGIN: Duration = Duration::from_secs(5);

/// Runs a tool on a file with this text. Returns whether it accepts the file without a warning, and its output.
fn check(command: &[&str], name: &str, text: &str) -> (bool, String) {
    let site = Site::new();
    site.write(name, text);
    let (succeeded, output) = run(Command::new(command[0])
        .args(&command[1..])
        .arg(site.path().join(name)));
    let warns = output.contains("ERROR") || output.contains("WARN") || output.contains("ignoring");
    (succeeded && !warns, output)
}

/// Checks that a tool accepts a file, and rejects it after one replacement.
fn accepts(command: &[&str], name: &str, text: &str, (from, to): (&str, &str)) {
    let (valid, output) = check(command, name, text);
    assert!(valid, "{output}");
    assert!(text.contains(from), "{from}");
    let (valid, output) = check(command, name, &text.replace(from, to));
    assert!(!valid, "{to}: {output}");
}

#[test]
#[ignore = "needs the tools that check deployment files"]
fn kubernetes_accepts_the_manifest() {
    let command = ["kubernetes-validate", "--strict"];
    let wrong = ("readinessProbe:", "readyProbe:");
    accepts(&command, "stanchion.yaml", &read(KUBERNETES), wrong);
}

#[test]
#[ignore = "needs the tools that check deployment files"]
fn systemd_accepts_the_unit() {
    // The binary in the systemd unit must exist.
    let unit = read(SYSTEMD).replace("/usr/local/bin/stanchion", env!("CARGO_BIN_EXE_stanchion"));
    let command = ["systemd-analyze", "verify", "--man=no"];
    accepts(
        &command,
        "stanchion.service",
        &unit,
        ("LimitNOFILE", "LimitFiles"),
    );
}

#[test]
#[ignore = "needs the tools that check deployment files"]
fn haproxy_accepts_its_configuration() {
    let directory = TempDir::new().expect("a directory");
    let certificate = Certificate::for_loopback();
    let text = configuration(directory.path(), &certificate, [80, 443], [8080, 8081]);
    let wrong = ("balance leastconn", "balance fastest");
    accepts(&["haproxy", "-c", "-f"], "haproxy.cfg", &text, wrong);
}

/// The document of this kind and name in the manifest.
fn resource(kind: &str, name: &str) -> Value {
    let manifest = read(KUBERNETES);
    let documents = manifest.split("\n---\n");
    let mut documents = documents.map(|text| serde_saphyr::from_str(text).expect("YAML"));
    let found = documents
        .find(|document: &Value| document["kind"] == kind && document["metadata"]["name"] == name);
    found.unwrap_or_else(|| panic!("no {kind} {name}"))
}

/// The variables of a container. Those of the secret are missing.
fn variables(container: &Value) -> Vec<(String, String)> {
    let text = |value: &Value| value.as_str().expect("a string").to_owned();
    let shared = resource("ConfigMap", "stanchion");
    let shared = shared["data"].as_object().expect("data").iter();
    let own = container["env"].as_array().into_iter().flatten();
    shared
        .map(|(name, value)| (name.clone(), text(value)))
        .chain(own.map(|variable| (text(&variable["name"]), text(&variable["value"]))))
        .collect()
}

/// The command of a container, with a local database and local images.
fn process(container: &Value, directory: &Path, database: &str, images: &Path) -> Process {
    let arguments = container["args"].as_array().expect("arguments").iter();
    Process::new(env!("CARGO_BIN_EXE_stanchion"))
        .cwd(directory)
        .args(arguments.map(|argument| argument.as_str().expect("a string")))
        .envs(variables(container))
        .env("STANCHION_SERVER__LISTEN", "127.0.0.1:0")
        .env("STANCHION_SERVER__METRICS_LISTEN", "127.0.0.1:0")
        .on_database(database)
        .env(
            "STANCHION_MEDIA__STORE",
            format!("file:{}", images.display()),
        )
}

#[tokio::test]
#[ignore = "needs the tools that check deployment files"]
async fn a_server_passes_the_probes_of_the_manifest_and_stops_in_time_on_postgres() {
    let postgres = Postgres::shared().await;
    let database = postgres.empty_database().await;
    let (directory, images) = (
        TempDir::new().expect("a directory"),
        TempDir::new().expect("a directory"),
    );
    let pod = resource("Deployment", "stanchion")["spec"]["template"]["spec"].take();
    let container = &pod["containers"][0];
    let process = |container| process(container, directory.path(), database.url(), images.path());
    succeed(process(&pod["initContainers"][0])).await;
    let server = Server::start(process(container)).await;
    let metrics = server.logs("/metrics").await;
    let metrics = metrics.rsplit(' ').next().expect("a URL");
    let client = Client::new();
    let probed = |probe: &str| {
        let request = &container[probe]["httpGet"];
        let base = match request["port"].as_str() {
            Some("metrics") => metrics.trim_end_matches("/metrics"),
            _ => &server.base,
        };
        let path = request["path"].as_str().expect("a path");
        status(client.get(format!("{base}{path}")))
    };
    for probe in ["startupProbe", "readinessProbe", "livenessProbe"] {
        let count = |key: &str| container[probe][key].as_u64().expect("a number");
        let allowed = Duration::from_secs(count("periodSeconds") * count("failureThreshold"));
        let passes = || async { probed(probe).await == 200 };
        eventually(probe, allowed, passes).await;
    }

    let grace = pod["terminationGracePeriodSeconds"]
        .as_u64()
        .expect("a number");
    server.running.terminate();
    let fails = || async { probed("readinessProbe").await != 200 };
    eventually("the readiness probe fails", Duration::from_secs(3), fails).await;
    let exit = server.running.wait(Duration::from_secs(grace)).await;
    assert!(exit.success(), "{}", server.running.stderr());
    let written = std::fs::read_dir(directory.path())
        .expect("a directory")
        .count();
    assert_eq!(
        written, 0,
        "the root directory of the container is read-only"
    );
}

#[test]
#[ignore = "needs the tools that check deployment files"]
fn every_orchestrator_waits_until_a_server_has_stopped() {
    let number = |text: &str, start: &str| {
        let line = text
            .lines()
            .find_map(|line| line.trim().strip_prefix(start));
        let line = line.unwrap_or_else(|| panic!("no {start}"));
        let seconds = line.trim_end_matches('s').parse();
        Duration::from_secs(seconds.expect("a number of seconds"))
    };
    let container =
        resource("Deployment", "stanchion")["spec"]["template"]["spec"]["containers"][0].take();
    let ours = variables(&container).into_iter();
    let ours = ours.filter(|(name, _)| name.starts_with("STANCHION_"));
    let config = config::parse("", ours).expect("a valid configuration");
    let stop = config.server.shutdown_delay_ms + config.server.drain_timeout_ms;
    let needed = Duration::from_millis(stop) + MARGIN;
    for (path, key) in [
        (KUBERNETES, "terminationGracePeriodSeconds: "),
        (SYSTEMD, "TimeoutStopSec="),
        ("deploy/compose.yml", "stop_grace_period: "),
    ] {
        let allowed = number(&read(path), key);
        assert!(allowed >= needed, "{path}: {allowed:?} < {needed:?}");
    }
}
