use super::{Block, blocks};
use crate::statistics::{number, ratio};
use crate::{Exemplar, Incident, IncidentChart, SECOND};

const STYLE: &str = include_str!("style.css");
/// Size of the plot area of a chart.
const WIDTH: f64 = 260.0;
const HEIGHT: f64 = 110.0;

/// Returns the report as one HTML file without scripts and external resources.
#[must_use]
pub fn html(incident: &Incident) -> String {
    let render = |block| match block {
        Block::Heading(level, title) => format!("<h{level}>{}</h{level}>\n", escape(&title)),
        Block::Paragraph(text) => format!("<p>{}</p>\n", escape(&text)),
        Block::List(items) => {
            let items = items.iter().map(|(text, query)| {
                format!(
                    "<li>{}{}</li>\n",
                    escape(text),
                    query.map(code).unwrap_or_default()
                )
            });
            format!("<ul>\n{}</ul>\n", items.collect::<String>())
        }
        Block::Command(command) => code(command),
        Block::Charts(charts) => {
            format!(
                "<div class=\"charts\">{}</div>\n",
                charts
                    .iter()
                    .filter_map(|series| chart(series, incident))
                    .collect::<String>()
            )
        }
        Block::Waterfall(exemplar) => waterfall(exemplar),
    };
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" content=\"width=device-width\">\n\
         <title>{}</title>\n<style>{STYLE}</style>\n<main>\n{}</main>\n</html>\n",
        escape(&incident.title),
        blocks(incident).into_iter().map(render).collect::<String>()
    )
}

fn code(text: &str) -> String {
    format!("<pre>{}</pre>", escape(text))
}

/// Draws a series with a vertical line for each event of the timeline.
fn chart(chart: &IncidentChart, incident: &Incident) -> Option<String> {
    let (first, last) = (*chart.seconds.first()?, *chart.seconds.last()?);
    let [low, high] =
        [f64::min, f64::max].map(|extreme| chart.values.iter().copied().fold(0.0, extreme));
    let x = |second: i64| WIDTH * ratio((second - first) as f64, (last - first) as f64);
    let points = chart.seconds.iter().zip(&chart.values);
    let points: String = points
        .map(|(at, value)| {
            format!(
                "{:.1},{:.1} ",
                x(*at),
                HEIGHT * (1.0 - ratio(value - low, high - low))
            )
        })
        .collect();
    let events = incident.timeline.iter().map(|event| {
        (
            (event.at.as_micros() - incident.onset.as_micros()) / SECOND,
            &*event.text,
        )
    });
    let events = events
        .chain([(0, "Onset")])
        .filter(|(at, _)| (first..=last).contains(at));
    let events: String = events
        .map(|(at, text)| {
            format!(
                "<path class=\"event\" d=\"M{:.1} 0V{HEIGHT}\"><title>{}</title></path>",
                x(at),
                escape(text)
            )
        })
        .collect();
    let (title, low, high, below) = (
        escape(&chart.title),
        number(low),
        number(high),
        HEIGHT + 15.0,
    );
    Some(format!(
        "<figure><figcaption>{title}</figcaption><svg viewBox=\"-48 -8 312 138\" role=\"img\" aria-label=\"{title}\">\
         <path d=\"M0 0V{HEIGHT}H{WIDTH}\"/>{events}<polyline points=\"{points}\"/><text y=\"{below}\">{first} s</text>\
         <g text-anchor=\"end\"><text x=\"-4\" y=\"4\">{high}</text><text x=\"-4\" y=\"{HEIGHT}\">{low}</text>\
         <text x=\"{WIDTH}\" y=\"{below}\">{last} s after the onset</text></g></svg></figure>\n"
    ))
}

fn waterfall(exemplar: &Exemplar) -> String {
    let total = exemplar
        .spans
        .iter()
        .map(|span| span.start_ms + span.duration_ms)
        .fold(0.0, f64::max);
    let rows = exemplar.spans.iter().map(|span| {
        let [left, width] = [span.start_ms.max(0.0), span.duration_ms].map(|time| 100.0 * ratio(time, total));
        format!(
            "<tr><td style=\"padding-left:{}em\">{}<td>{} ms<td><div style=\"margin-left:{left:.1}%;width:{width:.1}%\"></div>\n",
            span.depth, escape(&span.name), number(span.duration_ms)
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
