//! Files of `deploy/`, checked by the tools that read them, and the server that they start.

use std::net::IpAddr;
use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};
use stanchion::config;
use stanchion_testkit::{
    Certificate, Process, TempDir, assert_contains, eventually, http_builder, http_client,
};

use super::haproxy::configuration;
use super::run;
use crate::alerts::read;
use crate::process::{DEADLINE, binary_path, succeed, terminate};
use crate::server::{Server, status};
use crate::site::Site;

const KUBERNETES: &str = "deploy/kubernetes/stanchion.yaml";
const SYSTEMD: &str = "deploy/systemd/stanchion.service";
/// Time of a stopping server outside of its delay and its drain timeout.
const MARGIN: Duration = Duration::from_secs(5);

/// Runs a tool on a file with this text. Returns whether it accepts the file without a warning, and
/// its output.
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
fn systemd_accepts_the_units() {
    for (name, wrong) in [
        ("stanchion.service", ("LimitNOFILE", "LimitFiles")),
        ("stanchion-backup.service", ("=oneshot", "=once")),
        ("stanchion-backup.timer", ("OnCalendar=", "OnCalendar=x")),
    ] {
        // The binary in a unit must exist.
        let unit = read(&format!("deploy/systemd/{name}"));
        let unit = unit.replace("/usr/local/bin/stanchion", binary_path());
        let command = ["systemd-analyze", "verify", "--man=no"];
        accepts(&command, name, &unit, wrong);
    }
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

/// The variables of a container.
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

/// A database and local directories in place of a cluster. The empty directory `root` is the
/// working directory of all containers.
async fn cluster() -> Site {
    let site = Site::on_empty_postgres().await;
    std::fs::create_dir(site.path().join("root")).expect("a directory");
    site.write("database-url", site.postgres().url());
    site.write("auth-secret", "0123456789abcdef".repeat(4));
    let pod = pod("stanchion");
    succeed(process(&pod["initContainers"][0], &site)).await;
    site
}

fn pod(deployment: &str) -> Value {
    resource("Deployment", deployment)["spec"]["template"]["spec"].take()
}

/// The command of a container, with free ports, and with its secrets and buckets in the directory
/// of `site`.
fn process(container: &Value, site: &Site) -> Process {
    let mut mounts = container["volumeMounts"].as_array().expect("mounts").iter();
    let secrets = mounts.find(|mount| mount["name"] == "secrets");
    let secrets = secrets.and_then(|mount| mount["mountPath"].as_str());
    let directory = site.path().display().to_string();
    let local = |text: &str| {
        if text.starts_with("0.0.0.0:") {
            "127.0.0.1:0".to_owned()
        } else {
            text.replace("/tmp/", &format!("{directory}/"))
                .replace(secrets.expect("a mount of the secrets"), &directory)
                .replace("s3://", &format!("file:{directory}/"))
                .replace("/usr/local/bin/stanchion", binary_path())
        }
    };
    let arguments = container["args"].as_array().expect("arguments").iter();
    let variables = variables(container).into_iter();
    Process::new(container["command"][0].as_str().unwrap_or(binary_path()))
        .cwd(site.path().join("root"))
        .args(arguments.map(|argument| local(argument.as_str().expect("a string"))))
        .envs(variables.map(|(name, value)| (name, local(&value))))
}

/// Returns the status of a probe. `metrics` is a line that ends with the URL of the metrics, and
/// `api` is the URL of the API.
async fn probe(probe: &Value, metrics: &str, api: &str) -> u16 {
    let metrics = metrics.rsplit(' ').next().expect("a URL");
    let base = match probe["httpGet"]["port"].as_str() {
        Some("metrics") => metrics.trim_end_matches("/metrics"),
        _ => api,
    };
    let path = probe["httpGet"]["path"].as_str().expect("a path");
    status(http_client().get(format!("{base}{path}"))).await
}

#[tokio::test]
#[ignore = "needs the tools that check deployment files"]
async fn the_worker_of_the_manifest_is_ready_only_while_it_can_claim_jobs_on_postgres() {
    let site = cluster().await;
    let pod = pod("stanchion-worker");
    let container = &pod["containers"][0];
    let worker = process(container, &site).start();
    let metrics = worker.wait_for_line("/metrics", DEADLINE).await;
    let database = site.postgres();
    let name = site.postgres().name();
    for (read_only, expected) in [("off", 200), ("on", 503), ("off", 200)] {
        let change = format!(
            "BEGIN READ WRITE; ALTER DATABASE {name} SET default_transaction_read_only = {read_only}; COMMIT; \
             SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{name}' AND pid <> pg_backend_pid()"
        );
        database.psql(&change).await;
        let is_so = async || probe(&container["readinessProbe"], &metrics, "").await == expected;
        eventually("the readiness follows the database", DEADLINE, is_so).await;
        for name in ["startupProbe", "livenessProbe"] {
            assert_eq!(probe(&container[name], &metrics, "").await, 200);
        }
    }
    terminate(&worker).await;
}

#[tokio::test]
#[ignore = "needs the tools that check deployment files"]
async fn the_cron_job_of_the_manifest_makes_a_backup_on_postgres() {
    let site = cluster().await;
    let job = resource("CronJob", "stanchion-backup");
    let container = &job["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"][0];
    assert_contains(&succeed(process(container, &site)).await, "backed up");
}

#[tokio::test]
#[ignore = "needs the tools that check deployment files"]
async fn shoppers_behind_the_ingress_have_separate_limits_on_postgres() {
    let site = cluster().await;
    let pod = pod("stanchion");
    let policy = resource("NetworkPolicy", "stanchion")["spec"]["ingress"].take();
    let ingress = json!({ "matchLabels": { "kubernetes.io/metadata.name": "ingress" } });
    assert_eq!(policy[0]["from"], json!([{ "namespaceSelector": ingress }]));
    // Loopback has no address of the pod network, so 127.0.0.2 is a further ingress.
    let name = "STANCHION_SERVER__TRUSTED_PROXIES";
    let pods = resource("ConfigMap", "stanchion")["data"][name].take();
    let limit = "[{ name = 'one', rate = '1/h', burst = 1, per = 'client', initial = 'full' }]";
    let process = process(&pod["containers"][0], &site)
        .env(name, format!("{},127.0.0.2/32", pods.as_str().expect(name)))
        .env("STANCHION_LIMITER__LIMITS", limit);
    let server = Server::start(process).await;
    for (peer, forwarded, expected) in [
        (2, "203.0.113.1", 200),
        (2, "203.0.113.2, 10.244.0.9", 200),
        (2, "203.0.113.3, 203.0.113.2", 429),
        (1, "203.0.113.4", 200),
        (1, "203.0.113.5", 429),
    ] {
        let client = http_builder().local_address(IpAddr::from([127, 0, 0, peer]));
        let client = client.build().expect("a client");
        let request = client.get(format!("{}/v1/products", server.base));
        let request = request.header("x-forwarded-for", forwarded);
        assert_eq!(status(request).await, expected, "{forwarded}");
    }
}

#[tokio::test]
#[ignore = "needs the tools that check deployment files"]
async fn a_server_passes_the_probes_of_the_manifest_and_stops_in_time_on_postgres() {
    let site = cluster().await;
    let pod = pod("stanchion");
    let container = &pod["containers"][0];
    let server = Server::start(process(container, &site)).await;
    let metrics = server.logs("/metrics").await;
    let probed = |name: &str| probe(&container[name], &metrics, &server.base);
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
    let written = std::fs::read_dir(site.path().join("root"))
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
    let ours = variables(&pod("stanchion")["containers"][0]).into_iter();
    let ours = ours.filter(|(name, _)| name.starts_with("STANCHION_SERVER__"));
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
