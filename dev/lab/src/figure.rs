//! Figures with several panels.

use std::path::Path;

use anyhow::anyhow;
use plotters::coord::Shift;
use plotters::coord::ranged1d::{AsRangedCoord, ValueFormatter};
use plotters::prelude::*;

/// Scale of all axes in a figure.
#[derive(Clone, Copy)]
pub(crate) enum Scale {
    Linear,
    Logarithmic,
}

/// A panel of a figure.
pub(crate) struct Panel {
    pub title: String,
    /// Name and end of the horizontal axis, which starts at 0, or at 1 if it is logarithmic.
    pub x: (&'static str, f64),
    /// Name and range of the vertical axis.
    pub y: (&'static str, (f64, f64)),
    pub lines: Vec<Line>,
}

/// A line with its name in the legend. A line without points is omitted.
pub(crate) struct Line {
    pub name: &'static str,
    pub color: RGBColor,
    /// Points; values outside of the vertical range are drawn at its end.
    pub points: Vec<(f64, f64)>,
}

/// Draws panels in rows and columns.
pub(crate) fn draw(
    path: &Path,
    size: (u32, u32),
    cells: (usize, usize),
    scale: Scale,
    panels: &[Panel],
) -> anyhow::Result<()> {
    let root = SVGBackend::new(path, size).into_drawing_area();
    root.fill(&WHITE).map_err(failed)?;
    for (area, panel) in root.split_evenly(cells).iter().zip(panels) {
        let (_, end) = panel.x;
        let (_, (low, high)) = panel.y;
        let drawn = match scale {
            Scale::Linear => draw_panel(area, panel, 0.0..end, low..high),
            Scale::Logarithmic => {
                draw_panel(area, panel, (0.9..end).log_scale(), (low..high).log_scale())
            }
        };
        drawn.map_err(failed)?;
    }
    root.present().map_err(failed)
}

type Area<'a> = DrawingArea<SVGBackend<'a>, Shift>;

fn draw_panel<'a, Axis: AsRangedCoord<Value = f64, CoordDescType: ValueFormatter<f64>>>(
    area: &Area<'a>,
    panel: &Panel,
    horizontal: Axis,
    vertical: Axis,
) -> Result<(), DrawingAreaErrorKind<<SVGBackend<'a> as DrawingBackend>::ErrorType>> {
    let (x_name, _) = panel.x;
    let (y_name, (low, high)) = panel.y;
    let mut chart = ChartBuilder::on(area)
        .caption(&panel.title, ("sans-serif", 18))
        .margin(12)
        .x_label_area_size(40)
        .y_label_area_size(80)
        .build_cartesian_2d(horizontal, vertical)?;
    chart
        .configure_mesh()
        .light_line_style(WHITE)
        .x_desc(x_name)
        .y_desc(y_name)
        .x_label_formatter(&|x| format!("{x:.0}"))
        .y_label_formatter(&|y| format!("{y}"))
        .draw()?;
    for line in panel.lines.iter().filter(|line| !line.points.is_empty()) {
        let points = line.points.iter().map(|(x, y)| (*x, y.clamp(low, high)));
        let style = line.color.stroke_width(2);
        chart
            .draw_series(LineSeries::new(points, style).point_size(3))?
            .label(line.name)
            .legend(move |(x, y)| PathElement::new([(x, y), (x + 18, y)], style));
    }
    chart
        .configure_series_labels()
        .position(SeriesLabelPosition::UpperLeft)
        .background_style(WHITE.mix(0.8))
        .draw()
}

fn failed(error: impl std::fmt::Display) -> anyhow::Error {
    anyhow!("the figure cannot be drawn: {error}")
}
