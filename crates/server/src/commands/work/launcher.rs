//! Worker processes: this binary, started as `stanchion work`.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::Context as _;
use stanchion_jobs::Worker;
use stanchion_jobs::fleet::Started;
use stanchion_kernel::Ids;
use tokio::process::Command;

use crate::commands::Session;

/// Starts worker processes with the configuration of their supervisor. They inherit its
/// environment.
#[derive(Clone, Debug)]
pub(super) struct Launcher {
    binary: PathBuf,
    config_file: Option<PathBuf>,
    metrics: Option<SocketAddr>,
    ids: Ids,
}

impl Launcher {
    /// `metrics` is the address of the supervisor's metrics. Its workers use the following ports.
    pub(super) fn new(session: &Session, metrics: Option<SocketAddr>) -> anyhow::Result<Self> {
        Ok(Self {
            binary: std::env::current_exe().context("cannot find the path of this binary")?,
            config_file: session.config_file.clone(),
            metrics,
            ids: session.ids.clone(),
        })
    }

    pub(super) fn start(&self, place: u32) -> io::Result<Started> {
        let supervisor = std::process::id();
        // The name must differ from the names of workers on other machines and of previous workers.
        let (_, unique) = self.ids.next().as_u64_pair();
        let name = format!("work-{supervisor}-{place}-{:08x}", unique & 0xffff_ffff);
        let worker = Worker::new(&name).map_err(io::Error::other)?;
        let mut command = Command::new(&self.binary);
        if let Some(file) = &self.config_file {
            command.arg("--config").arg(file);
        }
        command.arg("work").args(["--worker-name", &name]);
        command.args(["--supervisor", &supervisor.to_string()]);
        if let Some(address) = self.metrics {
            let address = worker_address(address, place)?.to_string();
            command.args(["--metrics-listen", &address]);
        }
        // Ctrl-C must reach only the supervisor, which then stops its workers.
        let child = command.process_group(0).spawn()?;
        Ok(Started { child, worker })
    }
}

/// Returns the address of a worker's metrics: the port of the supervisor plus `place` plus 1. Port
/// 0 stays 0.
fn worker_address(supervisor: SocketAddr, place: u32) -> io::Result<SocketAddr> {
    if supervisor.port() == 0 {
        return Ok(supervisor);
    }
    let port = u32::from(supervisor.port()) + 1 + place;
    let port = u16::try_from(port);
    let port = port.map_err(|_| io::Error::other("no port is free for a worker's metrics"))?;
    Ok(SocketAddr::new(supervisor.ip(), port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn workers_use_the_ports_after_the_port_of_their_supervisor() {
        let address = |text: &str| text.parse::<SocketAddr>().unwrap();
        let supervisor = address("127.0.0.1:9100");
        assert_eq!(
            worker_address(supervisor, 0).unwrap(),
            address("127.0.0.1:9101")
        );
        assert_eq!(
            worker_address(supervisor, 7).unwrap(),
            address("127.0.0.1:9108")
        );
        assert_eq!(
            worker_address(address("[::1]:0"), 3).unwrap(),
            address("[::1]:0")
        );
        assert!(worker_address(address("127.0.0.1:65535"), 0).is_err());
    }
}
