//! Data points for the charts of an incident.

use super::Measure;
use crate::conventions::Unit;
use crate::detect::Symptom;
use crate::window::{SLOT, floor};
use crate::{IncidentChart, Micros, Outcome, Question, SECOND, Window};

/// Largest number of points in a chart.
const MAX_POINTS: usize = 240;

/// Returns charts of the latency, the errors, the goodput and the metrics of the cause.
pub(crate) fn charts(
    window: &Window,
    question: &Question,
    measures: &[Measure],
) -> Vec<IncidentChart> {
    let onset = question.incident.start;
    let end = question.incident.end;
    let period = question
        .baseline
        .start
        .max(onset - (2 * (end - onset)).max(120 * SECOND))..end;
    let chart = |title, unit, points| chart(title, unit, points, onset);
    let mut charts = Vec::new();
    if let Some(endpoint) = &question.endpoint {
        let step = 2 * SLOT + floor((end - period.start) / MAX_POINTS as Micros, SLOT);
        let starts = (floor(period.start + step, SLOT)..=end - step).step_by(step as usize);
        let requests = |at| window.latency(endpoint, &(at..at + step));
        let p95 = |at| (at, requests(at).p95().round() / 1e3);
        let p95 = starts.clone().map(p95);
        charts.push(chart(
            if window.is_queue(endpoint) {
                format!("Wait in the queue {} (p95)", endpoint.name)
            } else {
                format!("p95 of {}", endpoint.name)
            },
            ("ms", 1.0),
            p95.filter(|(_, p95)| *p95 > 0.0).collect(),
        ));
        let symptom = Symptom::of(window, question);
        let errors = starts.clone().filter_map(|at| {
            let errors = requests(at).share(symptom.outcome().unwrap_or(Outcome::Failure));
            (errors.trials > 0.0).then_some((at, 100.0 * errors.value()))
        });
        let title = match symptom {
            Symptom::ClientErrors => format!("4xx responses of {}", endpoint.name),
            Symptom::HiddenErrors => format!(
                "Requests to {} that succeed despite an error",
                endpoint.name
            ),
            _ => format!("Error ratio of {}", endpoint.name),
        };
        let errors = chart(title, ("%", 1.0), errors.collect());
        let rates = starts.map(|at| (at, window.goodput(&endpoint.service, &(at..at + step))));
        charts.push(chart(
            "Successful requests".to_owned(),
            ("req/s", 1.0),
            rates.collect(),
        ));
        if symptom.is_absence() {
            charts.reverse();
        } else if symptom.outcome().is_some() {
            charts.insert(0, errors);
        } else if errors.values.iter().any(|value| *value > 0.0) {
            charts.push(errors);
        }
    }
    charts.extend(measures.iter().filter_map(|measure| {
        let Measure::Series(key) = measure else {
            return None;
        };
        let points = window.series.get(key)?.within(&period).to_vec();
        Some(chart(measure.to_string(), measure.unit(), points))
    }));
    charts
}

fn chart(
    title: String,
    (unit, factor): Unit,
    points: Vec<(Micros, f64)>,
    onset: Micros,
) -> IncidentChart {
    let points = points.into_iter();
    let (seconds, values) = points
        .map(|(at, value)| ((at - onset) / SECOND, value * factor))
        .unzip();
    let mut chart = IncidentChart {
        title,
        unit: unit.to_owned(),
        seconds,
        values,
    };
    thin(&mut chart);
    chart
}

/// Appends the newer points, so that a chart can be longer than the window.
pub(crate) fn extend_charts(charts: &mut [IncidentChart], mut newer: Vec<IncidentChart>) {
    for chart in charts {
        let Some(place) = newer.iter().position(|other| other.title == chart.title) else {
            continue;
        };
        let newer = newer.remove(place);
        let known = newer
            .seconds
            .partition_point(|at| Some(at) <= chart.seconds.last());
        chart.seconds.extend(&newer.seconds[known..]);
        chart.values.extend(&newer.values[known..]);
        thin(chart);
    }
}

/// Reduces a chart with too many points to one point for each of several equal intervals.
fn thin(chart: &mut IncidentChart) {
    if let [first, .., last] = chart.seconds[..]
        && chart.seconds.len() > MAX_POINTS
    {
        let interval = 1 + 2 * (last - first) / MAX_POINTS as i64;
        let mut points: Vec<_> = chart
            .seconds
            .drain(..)
            .zip(chart.values.drain(..))
            .collect();
        points.dedup_by_key(|(at, _)| at.div_euclid(interval));
        (chart.seconds, chart.values) = points.into_iter().unzip();
    }
}
