//! Worker processes: this binary, started as `stanchion work`.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use stanchion_jobs::Worker;
use stanchion_jobs::autoscale::Rules;
use stanchion_jobs::fleet::{Fleet, FleetConfig, Restarts, Started};
use stanchion_kernel::Ids;
use tokio::process::Command;

use super::jobs::{Queues, own_queues, worker_config};
use crate::commands::Session;
use crate::config::JobsSection;

/// Number of worker processes, and the address of their metrics.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Size {
    /// Minimum number of workers.
    pub(crate) min: u32,
    /// Maximum number of workers.
    pub(crate) max: u32,
    /// Address of the metrics of the supervisor. Its workers use the following ports.
    pub(crate) metrics: Option<SocketAddr>,
}

/// Creates the supervisor of the worker processes.
///
/// # Errors
/// The path of this binary is unknown, so that it cannot be started again.
pub(crate) fn fleet(session: &Session, queues: &Queues, size: Size) -> anyhow::Result<Fleet> {
    let process = std::env::current_exe().context("cannot find the path of this binary")?;
    let launcher = Launcher {
        process,
        config_file: session.config_file.clone(),
        metrics: size.metrics,
        ids: session.ids.clone(),
    };
    let config = config(&session.config.jobs, size)?;
    let port = queues.jobs.job_store().clone();
    let starter = move |place: u32| launcher.start(place);
    Ok(Fleet::new(port, config, session.clock.clone(), starter))
}

fn config(section: &JobsSection, size: Size) -> anyhow::Result<FleetConfig> {
    let queues = own_queues()?;
    let worker = worker_config(section, Worker::new("any")?, queues.clone());
    // A worker that is told to stop ends by itself within this time.
    let longest = worker.grace + worker.cancel_grace + worker.lease;
    Ok(FleetConfig {
        rules: Rules {
            min: size.min,
            max: size.max,
            slots: section.slots,
            drain: Duration::from_secs(section.drain_seconds),
            smoothing: Duration::from_secs(section.smoothing_seconds),
            scale_down_after: Duration::from_secs(section.scale_down_delay_seconds),
            headroom: f64::from(section.spare_percent) / 100.0,
            assumed_service: Duration::from_millis(section.assumed_service_ms),
        },
        queues,
        interval: Duration::from_millis(section.interval_ms),
        stop_timeout: longest + Duration::from_millis(section.kill_margin_ms),
        restarts: Restarts {
            first_pause: Duration::from_millis(section.restart_first_ms),
            longest_pause: Duration::from_millis(section.restart_longest_ms),
            reset_after: Duration::from_secs(section.restart_well_seconds),
        },
    })
}

/// Starts worker processes with the configuration of their supervisor. They inherit its environment.
#[derive(Clone, Debug)]
struct Launcher {
    process: PathBuf,
    config_file: Option<PathBuf>,
    metrics: Option<SocketAddr>,
    ids: Ids,
}

impl Launcher {
    fn start(&self, place: u32) -> io::Result<Started> {
        let supervisor = std::process::id();
        // The name must differ from the names of workers on other machines and of former workers.
        let (_, unique) = self.ids.next().as_u64_pair();
        let name = format!("work-{supervisor}-{place}-{:08x}", unique & 0xffff_ffff);
        let worker = Worker::new(&name).map_err(io::Error::other)?;
        let mut command = Command::new(&self.process);
        if let Some(file) = &self.config_file {
            command.arg("--config").arg(file);
        }
        command.arg("work").args(["--worker-name", &name]);
        command.args(["--member-of", &supervisor.to_string()]);
        if let Some(address) = self.metrics {
            let address = worker_address(address, place)?.to_string();
            command.args(["--metrics-listen", &address]);
        }
        // Ctrl-C must reach only the supervisor, which then stops its workers.
        let child = command.process_group(0).spawn()?;
        Ok(Started { child, worker })
    }
}

/// Returns the address of a worker's metrics: the port of the supervisor plus `place` plus 1. Port 0 stays 0.
fn worker_address(supervisor: SocketAddr, place: u32) -> io::Result<SocketAddr> {
    if supervisor.port() == 0 {
        return Ok(supervisor);
    }
    let port = u32::from(supervisor.port()) + 1 + place;
    let port = u16::try_from(port);
    let port = port.map_err(|_| io::Error::other("no port is free for the metrics of a worker"))?;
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

    #[test]
    fn the_configuration_has_the_defaults_of_the_autoscaler() {
        let size = Size {
            min: 1,
            max: 8,
            metrics: None,
        };
        let config = config(&JobsSection::default(), size).unwrap();
        let defaults = FleetConfig::new(Vec::new());
        assert_eq!(config.rules, defaults.rules);
        assert_eq!(config.restarts, defaults.restarts);
        assert_eq!(config.interval, defaults.interval);
        assert!(config.stop_timeout > Duration::from_secs(33));
    }
}
