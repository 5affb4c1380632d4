//! The figure of the results by number of servers.

use std::path::Path;

use plotters::style::RGBColor;

use super::matrix::{Cells, Load, Measured};
use super::ways::Way;
use crate::figure::{self, Line, Panel, Scale};

const SIZE: (u32, u32) = (1500, 450);
const MAX_SERVERS: f64 = 9.0;

/// Colors of the ways.
const COLORS: [(Way, RGBColor); 4] = [
    (Way::Central, RGBColor(31, 119, 180)),
    (Way::Cluster, RGBColor(255, 127, 14)),
    (Way::Leases, RGBColor(44, 160, 44)),
    (Way::Gossip, RGBColor(214, 39, 40)),
];

/// Title, load, range and value of a panel.
type Content = (&'static str, Load, (f64, f64), fn(&Measured) -> f64);

const PANELS: [Content; 3] = [
    (
        "checks/s at the highest load",
        Load::Flood,
        (1e3, 1e8),
        |measured| measured.per_second,
    ),
    (
        "p99 below the rate, µs",
        Load::Below,
        (0.1, 1e6),
        |measured| measured.p99_us,
    ),
    (
        "commands of Redis per check below the rate",
        Load::Below,
        (1e-4, 10.0),
        |measured| measured.commands_per_check,
    ),
];

/// Draws all panels.
pub(super) fn draw(cells: &Cells, path: &Path) -> anyhow::Result<()> {
    let panels = PANELS.map(|(title, load, range, value)| {
        let line = |(way, color): (Way, RGBColor)| {
            let row = cells.row(way, load).into_iter();
            let points = row.map(|(servers, measured)| (servers.into(), value(measured)));
            Line {
                name: way.title(),
                color,
                // A logarithmic axis has no zero.
                points: points.filter(|(_, value)| *value > 0.0).collect(),
            }
        };
        Panel {
            title: title.to_owned(),
            x: ("servers", MAX_SERVERS),
            y: ("", range),
            lines: COLORS.map(line).into(),
        }
    });
    figure::draw(path, SIZE, (1, PANELS.len()), Scale::Logarithmic, &panels)
}

#[cfg(test)]
mod tests {
    use super::super::matrix::Cell;
    use super::*;

    #[test]
    fn a_figure_has_a_line_for_each_measured_way() {
        let mut cells = Cells::new();
        for servers in [1, 8] {
            let cell = Cell {
                way: Way::Leases,
                servers,
                load: Load::Below,
            };
            let measured = Measured {
                p99_us: 5.0,
                ..Measured::default()
            };
            cells.add(cell, measured);
        }
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("limiter.svg");
        draw(&cells, &path).unwrap();
        let svg = std::fs::read_to_string(path).unwrap();
        assert!(svg.starts_with("<svg") && svg.contains("p99 below the rate"));
        assert!(svg.contains("leases") && !svg.contains("cluster"));
    }
}
