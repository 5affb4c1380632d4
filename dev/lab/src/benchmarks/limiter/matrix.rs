//! Measures every way with different numbers of servers. Each server is a process.

use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use stanchion_kernel::Clock;
use stanchion_limiter::Check;

use super::Bench;
use super::fleet::{Fleet, FleetResult};
use super::plan::{Demand, KEY, Plan, Protection};
use super::stores::Stores;
use super::ways::{PARTS, Way};
use crate::load::number;
use crate::table::Table;

pub(super) const SERVERS: [u16; 4] = [1, 2, 4, 8];
pub(super) const RATE: u64 = 10_000;
/// 200 for each of 10 servers, so that all servers lease tokens.
pub(super) const BURST: u64 = 2_000;
/// Clients of all servers for the highest load.
pub(super) const CLIENTS: usize = 64;

/// Rate of the calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Load {
    /// As many calls as possible.
    Flood,
    /// Twice the rate of the limit.
    Above,
    /// Four fifths of the rate of the limit.
    Below,
}

/// A cell of the benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Cell {
    pub way: Way,
    pub servers: u16,
    pub load: Load,
}

/// Results of a cell.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Measured {
    /// Decided checks per second.
    pub per_second: f64,
    pub p50_us: f64,
    pub p99_us: f64,
    pub p999_us: f64,
    pub commands_per_check: f64,
    /// Admitted part of the burst and the tokens of the rate.
    pub utilization: f64,
    /// Part of the decisions that were denials.
    pub denied: f64,
    /// Calls without a decision.
    pub failed: u64,
    /// Largest number of tokens beyond the limit in any time window.
    pub over_admitted: u64,
}

/// Results of all cells.
pub(super) type Cells = Table<Cell, Measured>;

impl Load {
    pub(super) const ALL: [Self; 3] = [Self::Flood, Self::Above, Self::Below];

    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Flood => "as many calls as possible",
            Self::Above => "twice the rate",
            Self::Below => "four fifths of the rate",
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Flood => "flood",
            Self::Above => "above",
            Self::Below => "below",
        }
    }

    fn demand(self, servers: u16) -> Demand {
        let paced = |all: u64| Demand::Paced {
            per_second: all / u64::from(servers),
        };
        match self {
            Self::Flood => Demand::Flood {
                clients: CLIENTS / usize::from(servers),
            },
            Self::Above => paced(2 * RATE),
            Self::Below => paced(RATE * 4 / 5),
        }
    }
}

/// The name for `--only`.
impl fmt::Display for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.way, self.servers, self.load.name())
    }
}

impl Cells {
    /// Results of a way with a load, by the number of servers.
    pub(super) fn row(&self, way: Way, load: Load) -> Vec<(u16, &Measured)> {
        let cells = SERVERS.map(|servers| Cell { way, servers, load });
        let measured = cells
            .into_iter()
            .map(|cell| Some((cell.servers, self.get(cell)?)));
        measured.flatten().collect()
    }
}

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    for way in Way::ALL {
        let all = Load::ALL.into_iter();
        let cells = all.flat_map(|load| SERVERS.map(|servers| Cell { way, servers, load }));
        let cells: Vec<Cell> = cells
            .filter(|cell| bench.wants(&cell.to_string()))
            .collect();
        if cells.is_empty() {
            continue;
        }
        let stores = Stores::start(way).await;
        for cell in cells {
            let measured = run(bench, &stores, cell).await?;
            bench.cells.add(cell, measured);
        }
    }
    targets(bench);
    Ok(())
}

async fn run(bench: &Bench, stores: &Stores, cell: Cell) -> anyhow::Result<Measured> {
    let plan = Plan {
        store: stores.address(),
        prefix: cell.to_string(),
        servers: cell.servers,
        peers: (0..cell.servers)
            .map(|_| SocketAddr::from(([127, 0, 0, 1], stanchion_testkit::free_port())))
            .collect(),
        rate: RATE,
        burst: BURST,
        demand: cell.load.demand(cell.servers),
        lasts: Duration::from_secs(bench.seconds.into()),
        ..Plan::of(cell.way, Protection::Fenced)
    };
    start_epoch(&plan).await?;
    let fleet = Fleet::start(vec![plan.clone(); cell.servers.into()])?;
    let clock = Clock::system();
    tokio::time::sleep(fleet.begins().saturating_sub(clock.boot())).await;
    let before = stores.commands().await;
    let done = fleet.done().await?;
    let commands = stores.commands().await - before;
    if let Some(error) = &done.counted.error {
        eprintln!("{} calls failed, the first: {error}", done.counted.failed);
    }
    Ok(measured(&plan, &done, commands))
}

/// Starts the epoch of the store, so that its buckets are full when the workers begin.
async fn start_epoch(plan: &Plan) -> anyhow::Result<()> {
    let Some(way) = plan.way.without_leases() else {
        return Ok(());
    };
    let limit = plan.limit()?;
    let backend = way.open(plan, &Clock::system()).await?;
    // Each call checks the next part of the bucket.
    for _ in 0..PARTS {
        backend.check(&[Check::new(&limit, KEY, 0)?]).await?;
    }
    Ok(())
}

fn measured(plan: &Plan, done: &FleetResult, commands: u64) -> Measured {
    let counted = &done.counted;
    let decided = number((counted.admitted + counted.denied).max(1));
    let seconds = plan.lasts.as_secs_f64();
    Measured {
        per_second: decided / seconds,
        p50_us: done.micros(0.5),
        p99_us: done.micros(0.99),
        p999_us: done.micros(0.999),
        commands_per_check: number(commands) / decided,
        utilization: number(done.in_time) / (number(plan.burst) + number(plan.rate) * seconds),
        denied: number(counted.denied) / decided,
        failed: counted.failed,
        over_admitted: done.excess,
    }
}

fn targets(bench: &mut Bench) {
    let Bench { cells, report, .. } = bench;
    let below = cells.row(Way::Leases, Load::Below);
    let maximum = below
        .iter()
        .map(|(servers, measured)| (measured.commands_per_check, *servers))
        .max_by(|one, other| one.0.total_cmp(&other.0));
    if let Some((commands, servers)) = maximum {
        let fewer = 1.0 / commands;
        report.note(
            "leases below the rate, checks per command of Redis, lowest of all numbers of servers",
            format!("{fewer:.0}"),
            format!("{servers} servers, including commands that read the settings"),
        );
    }
    let least = cells
        .row(Way::Leases, Load::Above)
        .into_iter()
        .min_by(|(_, one), (_, other)| one.utilization.total_cmp(&other.utilization));
    if let Some((servers, measured)) = least {
        report.row(
            "leases at twice the rate, utilization, lowest of all numbers of servers",
            format!("{:.1} %", 100.0 * measured.utilization),
            format!("servers: {servers}, burst: {BURST}, rate: {RATE}/s"),
            "≥ 95 %",
            Some(measured.utilization >= 0.95),
        );
    }
    for way in Way::ALL {
        let all = Load::ALL.into_iter().flat_map(|load| cells.row(way, load));
        let worst = all.map(|(_, measured)| measured.over_admitted).max();
        if let Some(tokens) = worst {
            report.row(
                &format!("{way}, largest excess over the limit in all cells"),
                format!("{tokens} tokens"),
                String::new(),
                if way.is_exact() { "0" } else { "" },
                way.is_exact().then_some(tokens == 0),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_contains_the_measured_cells() {
        let mut cells = Cells::new();
        let cell = |servers| Cell {
            way: Way::Leases,
            servers,
            load: Load::Below,
        };
        for servers in [4, 1] {
            cells.add(cell(servers), Measured::default());
        }
        assert_eq!(cell(4).to_string(), "leases/4/below");
        let row = cells.row(Way::Leases, Load::Below);
        let servers: Vec<u16> = row.iter().map(|(servers, _)| *servers).collect();
        assert_eq!(servers, [1, 4]);
        assert!(cells.row(Way::Central, Load::Below).is_empty());
    }
}
