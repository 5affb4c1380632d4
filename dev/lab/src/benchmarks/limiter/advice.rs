//! Recommendations that follow from the results.

use std::fmt::Write as _;

use super::faults::{Fault, FaultResult, FaultResults};
use super::matrix::{Cell, Cells, Load, Measured, SERVERS};
use super::plan::Protection;
use super::ways::Way;

/// Ratio to the lowest cost up to which a way counts as equally good.
const AS_GOOD: f64 = 1.1;

pub(super) fn text(cells: &Cells, results: &FaultResults) -> String {
    let mut text = String::new();
    if !cells.is_empty() {
        text += HEAD;
        for servers in SERVERS {
            text += &line(cells, servers);
        }
        text.push('\n');
        for way in Way::ALL {
            text += &strengths(cells, way);
        }
    }
    for fault in Fault::ALL {
        text += &by_fault(results, fault);
    }
    text + &by_protection(results)
}

const HEAD: &str = "\
The best ways for each number of servers. Only ways that admitted nothing beyond the limit count. Ways within 10 % of the best are
listed too.

| servers | most checks/s | lowest p99 below the rate | fewest commands below the rate | highest utilisation at twice the rate |
|---|---|---|---|---|
";

/// A load, and the cost to compare. Less is better.
type Figure = (Load, fn(&Measured) -> f64);

const FIGURES: [Figure; 4] = [
    (Load::Flood, |measured| 1.0 / measured.per_second),
    (Load::Below, |measured| measured.p99_us),
    (Load::Below, |measured| measured.commands_per_check),
    (Load::Above, |measured| 1.0 / measured.utilisation),
];

fn line(cells: &Cells, servers: u16) -> String {
    let columns = FIGURES.map(|figure| {
        let best = best(cells, servers, figure);
        best.iter()
            .map(|way| way.title())
            .collect::<Vec<_>>()
            .join(", ")
    });
    if columns.iter().all(String::is_empty) {
        return String::new();
    }
    format!("| {servers} | {} |\n", columns.join(" | "))
}

/// Returns the best ways, including equally good ones.
fn best(cells: &Cells, servers: u16, (load, cost): Figure) -> Vec<Way> {
    let costs = Way::ALL.into_iter().filter_map(|way| {
        let measured = cells.get(Cell { way, servers, load })?;
        (measured.over_admitted == 0).then(|| (way, cost(measured)))
    });
    let costs: Vec<(Way, f64)> = costs.collect();
    let least = costs
        .iter()
        .map(|(_, cost)| *cost)
        .fold(f64::INFINITY, f64::min);
    let good = costs
        .into_iter()
        .filter(|(_, cost)| *cost <= AS_GOOD * least);
    good.map(|(way, _)| way).collect()
}

/// Describes the results in which a way is the best.
fn strengths(cells: &Cells, way: Way) -> String {
    let names = ["checks/s", "p99", "commands", "utilisation"];
    let mut phrases = Vec::new();
    for (figure, name) in FIGURES.into_iter().zip(names) {
        let servers = SERVERS.into_iter();
        let good = servers.filter(|servers| best(cells, *servers, figure).contains(&way));
        let good: Vec<String> = good.map(|servers| servers.to_string()).collect();
        if !good.is_empty() {
            phrases.push(format!("{name} (servers: {})", good.join(", ")));
        }
    }
    if Load::ALL
        .into_iter()
        .all(|load| cells.row(way, load).is_empty())
    {
        return String::new();
    }
    if phrases.is_empty() {
        return format!("* **{way}** is the best in no result.\n");
    }
    format!(
        "* **{way}** is the best or equally good in: {}.\n",
        phrases.join("; ")
    )
}

fn name(result: &FaultResult) -> String {
    format!("{}, {}", result.way, result.protection.title())
}

/// Lists the ways that kept the limit during a fault, the shortest outage first, and those that did not.
fn by_fault(results: &FaultResults, fault: Fault) -> String {
    let (mut kept, broken): (Vec<&FaultResult>, Vec<&FaultResult>) = results
        .of(fault)
        .partition(|result| result.over_admitted == 0);
    if kept.is_empty() && broken.is_empty() {
        return String::new();
    }
    kept.sort_by(|one, other| one.outage_s.total_cmp(&other.outage_s));
    let mut text = format!("* When {}: ", fault.title());
    let phrases: Vec<String> = kept
        .iter()
        .map(|result| format!("{} ({})", name(result), result.outage()))
        .collect();
    if phrases.is_empty() {
        text += "no way kept the limit";
    } else {
        let _ = write!(
            text,
            "these kept the limit, with the time without an admission: {}",
            phrases.join("; ")
        );
    }
    for result in broken {
        let _ = write!(
            text,
            "; {} tokens beyond it: {}",
            result.over_admitted,
            name(result)
        );
    }
    text + ".\n"
}

/// Summarizes all faults for each way and protection.
fn by_protection(results: &FaultResults) -> String {
    let mut text = String::new();
    for way in Way::ALL {
        for protection in Protection::ALL.into_iter().chain([Protection::None]) {
            let of = Fault::ALL.into_iter().flat_map(|fault| results.of(fault));
            let of: Vec<&FaultResult> = of
                .filter(|result| result.way == way && result.protection == protection)
                .collect();
            let Some(first) = of.first() else { continue };
            let beyond = of.iter().map(|result| result.over_admitted).max();
            let longest = of
                .iter()
                .max_by(|one, other| one.outage_s.total_cmp(&other.outage_s));
            let outage = longest.map(|result| result.outage()).unwrap_or_default();
            let answered = of.iter().map(|result| result.answered).fold(1.0, f64::min);
            let _ = writeln!(
                text,
                "* **{}**: at most {} tokens beyond the limit, nothing admitted for {outage}, at least {:.0} % answered.",
                name(first),
                beyond.unwrap_or_default(),
                100.0 * answered
            );
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recommendations_follow_from_the_results() {
        let mut cells = Cells::default();
        for (way, p99_us, over_admitted) in [
            (Way::Central, 105.0, 0),
            (Way::Cluster, 100.0, 0),
            (Way::Leases, 1.0, 3),
        ] {
            let cell = Cell {
                way,
                servers: 2,
                load: Load::Below,
            };
            let measured = Measured {
                p99_us,
                over_admitted,
                commands_per_check: p99_us,
                ..Measured::default()
            };
            cells.add(cell, measured);
        }
        let mut results = FaultResults::default();
        for (protection, over_admitted, outage_s) in [
            (Protection::Fenced, 0, 9.0),
            (Protection::Acknowledged, 0, 3.0),
            (Protection::Unfenced, 70, 2.0),
        ] {
            results.add(FaultResult {
                way: Way::Central,
                protection,
                fault: Fault::Partition,
                over_admitted,
                answered: 0.5,
                outage_s,
                is_over: outage_s < 5.0,
                utilisation: 0.5,
            });
        }
        let text = text(&cells, &results);
        for line in [
            "| 2 |  | central, cluster | central, cluster |  |\n",
            "* **leases** is the best in no result.",
            "* **cluster** is the best or equally good in: p99 (servers: 2); commands (servers: 2).",
            "* When the primary is disconnected for 5 s: these kept the limit, with the time without an admission: central, \
             acknowledged (3.0 s); central, fenced (more than 9.0 s); 70 tokens beyond it: central, unfenced.\n",
            "* **central, unfenced**: at most 70 tokens beyond the limit, nothing admitted for 2.0 s",
        ] {
            assert!(text.contains(line), "{line}\n{text}");
        }
    }
}
