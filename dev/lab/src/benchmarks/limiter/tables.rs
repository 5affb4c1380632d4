//! Markdown tables of all results.

use std::fmt::Write as _;

use super::faults::{self, FaultResults, PARTITION};
use super::matrix::{BURST, CLIENTS, Cells, Load, RATE};
use super::ways::{PARTS, Way};

pub(super) fn ways(cells: &Cells) -> String {
    let mut text = format!(
        "Each server is a process. All check the same key, with a limit of {RATE}/s and a burst of {BURST}. The bucket is full at \
         first. In a cluster it has {PARTS} parts. With gossip, each server has it in memory.\n\n\
         * **Load.** For the highest load, {CLIENTS} clients call again as soon as they have the response. The other loads are constant \
         rates.\n\
         * **Commands** are those that Redis received, including those that read its settings.\n\
         * **Utilization** is the admitted part of the burst and the tokens of the rate. Unspent leases at the end are missing in it.\n\
         * **Beyond** is the largest number of tokens beyond the limit in any time window.\n"
    );
    for load in Load::ALL {
        let lines: String = Way::ALL
            .into_iter()
            .map(|way| lines(cells, way, load))
            .collect();
        if !lines.is_empty() {
            let _ = write!(text, "\n### {}\n\n{WAYS}{lines}", load.title());
        }
    }
    text
}

const WAYS: &str = "\
| way | servers | checks/s | p50 µs | p99 µs | p99.9 µs | commands a check | utilization | denied | failed | beyond |
|---|---|---|---|---|---|---|---|---|---|---|
";

fn lines(cells: &Cells, way: Way, load: Load) -> String {
    let line = |(servers, measured): (u16, &super::matrix::Measured)| {
        format!(
            "| {way} | {servers} | {:.0} | {:.1} | {:.1} | {:.1} | {:.4} | {:.1} % | {:.1} % | {} | {} |\n",
            measured.per_second,
            measured.p50_us,
            measured.p99_us,
            measured.p999_us,
            measured.commands_per_check,
            100.0 * measured.utilization,
            100.0 * measured.denied,
            measured.failed,
            measured.over_admitted,
        )
    };
    cells.row(way, load).into_iter().map(line).collect()
}

pub(super) fn faults(results: &FaultResults) -> String {
    let mut text = format!(
        "Two servers request twice the rate of a limit of {}/s with a burst of {}. Redis has a primary, a replica and three Sentinels. \
         A fenced primary refuses writes without its replica. During the partition of {} s, one server reaches only the old primary. \
         Its calls fail when the old primary becomes a replica.\n\n\
         * **Beyond** is the largest number of tokens beyond the limit in any time window.\n\
         * **Decided** is the part of the calls since the fault that were allowed or denied.\n\
         * **Nothing admitted for** is the longest time without an admission since the fault. It includes about ten seconds after \
         which the Sentinels reconfigure an old primary.\n\
         * **Utilization** is the admitted part of the tokens of the rate since the fault.\n",
        faults::RATE,
        faults::BURST,
        PARTITION.as_secs(),
    );
    text.push('\n');
    text.push_str(FAULTS);
    for result in results {
        let _ = writeln!(
            text,
            "| {} | {} | {} | {:.1} % | {} | {:.1} % |",
            result.way,
            result.protection.title(),
            result.over_admitted,
            100.0 * result.decided,
            result.outage(),
            100.0 * result.utilization,
        );
    }
    text
}

const FAULTS: &str = "\
| way | protection | beyond | decided | nothing admitted for | utilization |
|---|---|---|---|---|---|
";
