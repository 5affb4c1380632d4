use super::{Block, blocks};
use crate::statistics::{quantity, ratio};
use crate::{Exemplar, Incident, IncidentChart, SECOND};

const STYLE: &str = include_str!("style.css");
/// Size of the plot area of a chart.
const WIDTH: f64 = 360.0;
const HEIGHT: f64 = 130.0;

/// Returns the report as one HTML file without scripts and external resources.
pub fn html(incident: &Incident) -> String {
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" content=\"width=device-width\">\n\
         <title>{}</title>\n<style>{STYLE}</style>\n<main class=\"{}\">\n{}</main>\n</html>\n",
        escape(&incident.title),
        incident.status.as_str(),
        render(&blocks(incident), incident)
    )
}

fn render(blocks: &[Block<'_>], incident: &Incident) -> String {
    let item = |(text, query): &(String, Option<&str>)| {
        format!(
            "<li>{}{}</li>\n",
            escape(text),
            query.map(code).unwrap_or_default()
        )
    };
    let block = |block: &Block<'_>| match block {
        Block::Heading(level, title) => format!("<h{level}>{}</h{level}>\n", escape(title)),
        Block::Paragraph(text) => format!("<p>{}</p>\n", escape(text)),
        Block::List(items) => format!(
            "<ul>\n{}</ul>\n",
            items.iter().map(item).collect::<String>()
        ),
        Block::Quiet(step) => {
            let (summary, evidence) = step.split_at(step.len().saturating_sub(1));
            format!(
                "<details><summary>{}</summary>{}</details>\n",
                render(summary, incident),
                render(evidence, incident)
            )
        }
        Block::Table(rows) => table(rows),
        Block::Command(command) => code(command),
        Block::Charts(charts) => self::charts(charts, incident),
        Block::Waterfall(exemplar) => waterfall(exemplar),
    };
    blocks.iter().map(block).collect()
}

fn table(rows: &[[String; 4]]) -> String {
    let mut html = "<table class=\"differences\">".to_owned();
    for (index, row) in rows.iter().enumerate() {
        let tag = if index == 0 { "<th>" } else { "<td>" };
        html += "\n<tr>";
        html.extend(row.iter().map(|cell| format!("{tag}{}", escape(cell))));
    }
    html + "\n</table>\n"
}

fn code(text: &str) -> String {
    format!("<pre>{}</pre>", escape(text))
}

/// Draws the charts, and a legend for the numbered lines of the events within them.
fn charts(charts: &[IncidentChart], incident: &Incident) -> String {
    let seconds = charts.iter().flat_map(|chart| &chart.seconds).copied();
    let (Some(first), Some(last)) = (seconds.clone().min(), seconds.max()) else {
        return String::new();
    };
    let timeline = incident.timeline.iter();
    let mut events: Vec<_> = timeline
        .map(|event| {
            (
                (event.at.as_micros() - incident.onset.as_micros()) / SECOND,
                &*event.text,
            )
        })
        .collect();
    if events.is_empty() {
        events.push((0, "Onset"));
    }
    // The newest event is usually later than the newest point.
    let last = events.iter().map(|(at, _)| *at).fold(last, i64::max);
    let x = |second: i64| WIDTH * ratio((second - first) as f64, (last - first) as f64);
    let mut axis = String::new();
    let mut legend = String::new();
    for (number, (at, text)) in (1..).zip(events) {
        // Two rows keep the numbers of close events apart.
        let x = x(at);
        let rise = if number % 2 == 0 { 27.0 } else { 12.0 };
        axis += &format!(
            "<g class=\"event\" transform=\"translate({x:.1} -{rise})\">\
             <path d=\"M0 7v{}\"/><circle r=\"7\"/><text y=\"3.5\">{number}</text></g>",
            HEIGHT + rise - 7.0
        );
        legend += &format!("<li><b>{at} s</b> {}</li>", escape(text));
    }
    let step = round_up((last - first) as f64 / 6.0).max(1.0) as i64;
    for at in (first / step..=last / step)
        .map(|tick| tick * step)
        .filter(|at| *at >= first)
    {
        axis += &format!(
            "<text class=\"time\" x=\"{:.1}\" y=\"{}\">{at} s</text>",
            x(at),
            HEIGHT + 17.0
        );
    }
    let figures: String = charts
        .iter()
        .filter(|chart| !chart.values.is_empty())
        .map(|series| chart(series, x, &axis))
        .collect();
    format!(
        "<div class=\"charts\">{figures}<figure><figcaption>Dashed lines, with their time after the onset</figcaption>\
         <ol class=\"legend\">{legend}</ol></figure></div>\n"
    )
}

/// Draws a series. `x` maps its times, and `axis` is the SVG of the times and the events.
fn chart(chart: &IncidentChart, x: impl Fn(i64) -> f64, axis: &str) -> String {
    let [low, high] = [f64::min, f64::max]
        .map(|extreme| round_up(chart.values.iter().copied().fold(0.0, extreme)));
    let y = |value: f64| HEIGHT * (1.0 - ratio(value - low, high - low));
    let points = chart.seconds.iter().zip(&chart.values);
    let points: String = points
        .map(|(at, value)| format!("{:.1},{:.1} ", x(*at), y(*value)))
        .collect();
    let level = |value| {
        let y = y(value);
        let label = escape(&quantity(value, &chart.unit));
        format!(
            "<path d=\"M0 {y:.1}H{WIDTH}\"/><text class=\"value\" x=\"-8\" y=\"{y:.1}\">{label}</text>"
        )
    };
    let title = escape(&chart.title);
    let levels = [low, low.midpoint(high), high].map(level).concat();
    format!(
        "<figure><figcaption>{title}</figcaption><svg viewBox=\"-72 -36 448 190\" role=\"img\" aria-label=\"{title}\">\
         {levels}{axis}<polyline points=\"{points}\"/></svg></figure>\n"
    )
}

/// Returns the next round number, away from zero.
fn round_up(value: f64) -> f64 {
    let power = 10_f64.powf(value.abs().log10().floor());
    let mut numbers = [1.0, 1.2, 2.0, 3.0, 4.0, 5.0, 6.0, 8.0, 10.0]
        .map(|digit| digit * power)
        .into_iter();
    numbers
        .find(|round| round.is_finite() && *round >= value.abs())
        .map_or(value, |round| round.copysign(value))
}

fn waterfall(exemplar: &Exemplar) -> String {
    let total = exemplar
        .spans
        .iter()
        .map(|span| span.start_ms + span.duration_ms)
        .fold(0.0, f64::max);
    let rows = exemplar.spans.iter().map(|span| {
        let [left, width] = [span.start_ms.max(0.0), span.duration_ms].map(|time| 100.0 * ratio(time, total));
        let (class, error) = match &span.error {
            Some(error) => (" class=\"failed\"", format!("<small>{}</small>", escape(error))),
            None => ("", String::new()),
        };
        format!(
            "<tr{class}><td style=\"padding-left:{}em\">{}{error}<td>{}<td><div style=\"margin-left:{left:.1}%;width:{width:.1}%\"></div>\n",
            span.depth, escape(&span.name), escape(&quantity(span.duration_ms, "ms"))
        )
    });
    format!(
        "<table class=\"waterfall\">\n{}</table>\n",
        rows.collect::<String>()
    )
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
}
