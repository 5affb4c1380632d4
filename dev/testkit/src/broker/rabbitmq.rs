use std::env;
use std::path::{Path, PathBuf};

use super::{Broker, DEADLINE, listens};
use crate::installed::{find_in, path, tools};
use crate::{Process, Running, eventually};

const INSTALL: &str =
    "micromamba create -p \"$STANCHION_TOOLS/rabbitmq\" -c conda-forge 'rabbitmq-server=4.*'";
/// Flags of the Erlang VM: no daemon that would outlive the test, no busy waiting, and loopback
/// only.
const ERLANG: &str = "-start_epmd false +sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}";

/// Writes the configuration and returns a private `epmd`.
pub(super) async fn prepare(broker: &Broker) -> Running {
    let listener = if broker.tls {
        include_str!("rabbitmq-tls.conf")
    } else {
        "listeners.tcp.1 = 127.0.0.1:{server_port}\n"
    };
    let configuration = [include_str!("rabbitmq.conf"), listener].concat();
    broker.write("rabbitmq.conf", &configuration);
    broker.write("plugins", "[].\n");
    let epmd = tool(broker, "epmd").start();
    eventually("epmd listens", DEADLINE, || listens(broker.admin_port)).await;
    epmd
}

pub(super) async fn launch(broker: &Broker) -> Running {
    // With this variable the script becomes the Erlang VM instead of its parent, so that our
    // signals reach the VM.
    let server = tool(broker, "rabbitmq-server").env("RUNNING_UNDER_SYSTEMD", "true");
    let running = server.start();
    let version = running.wait_for_line("Starting RabbitMQ", DEADLINE).await;
    assert!(
        version.contains("RabbitMQ 4."),
        "this test needs RabbitMQ 4; install it with: {INSTALL}\n{version}"
    );
    running.wait_for_line("startup complete", DEADLINE).await;
    running
}

/// Prepares a tool of RabbitMQ or Erlang with the environment of this broker.
pub(super) fn tool(broker: &Broker, name: &str) -> Process {
    let home = broker.path();
    let directories = directories();
    let path = env::join_paths(&directories).expect("no directory contains a colon");
    Process::new(find_in(&directories, name, INSTALL))
        .cwd(home)
        .env("PATH", path)
        .env("HOME", home)
        .env("ERL_EPMD_ADDRESS", "127.0.0.1")
        .env("ERL_EPMD_PORT", broker.admin_port.to_string())
        .env("RABBITMQ_DIST_PORT", broker.cluster_port.to_string())
        .env("RABBITMQ_NODENAME", "rabbit@localhost")
        .env("RABBITMQ_CONFIG_FILE", home.join("rabbitmq.conf"))
        .env("RABBITMQ_ENABLED_PLUGINS_FILE", home.join("plugins"))
        .env("RABBITMQ_MNESIA_BASE", home.join("data"))
        .env("RABBITMQ_LOG_BASE", home)
        .env("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", ERLANG)
        .env("RABBITMQ_CTL_ERL_ARGS", ERLANG)
}

/// Returns the search path. It avoids the wrappers of conda and Debian, which change the home
/// directory or the user.
fn directories() -> Vec<PathBuf> {
    let conda = ["rabbitmq/lib/rabbitmq/sbin", "rabbitmq/bin"].map(tools);
    let mut directories: Vec<_> = conda.into_iter().flatten().chain(path()).collect();
    if let Some(wrappers) = directories
        .iter()
        .position(|directory| directory == Path::new("/usr/sbin"))
    {
        directories.insert(wrappers, "/usr/lib/rabbitmq/bin".into());
    }
    directories
}
