//! New, frequent and missing log lines.

use foldhash::{HashMap, HashSet};

use super::{Context, Measure, Observation};
use crate::detect::MIN_FACTOR;
use crate::statistics::{Share, number};
use crate::window::{Template, Trace, per_second};
use crate::{CauseKind, Operation, RunbookStep, Span};

/// Smallest rate of a log storm in lines per second, and its smallest growth.
const STORM_RATE: f64 = 100.0;
const STORM_GROWTH: f64 = 10.0;
/// Smallest number and share of the traces in which a line has followed another one, for it to be
/// missed.
const MIN_SUCCESSIONS: f64 = 4.0;
const USUAL: f64 = 0.4;
/// Log-likelihood ratio from which further traces add little, because they are not independent.
const SATURATION: f64 = 4.0;

pub(super) fn observe(context: &Context<'_>) -> Vec<Observation> {
    let templates = context.window.templates.by_id.iter();
    let mut found: Vec<_> = templates
        .filter_map(|(id, template)| rate(context, *id, template))
        .collect();
    found.extend(broken_successions(context));
    found
}

fn observation(template: &Template, kind: CauseKind, text: String) -> Observation {
    Observation {
        step: RunbookStep::Logs,
        subject: template.pattern(),
        ..Observation::new(&template.service, kind, text, template.query())
    }
}

fn rate(context: &Context<'_>, id: u32, template: &Template) -> Option<Observation> {
    let question = context.question;
    let [before, after] = question.periods().map(|period| template.count(period));
    let [old, new] = [&context.rate_baseline(), &question.incident]
        .map(|period| per_second(template.count(period), period));
    let title = template.title();
    let [usual, rate] = [old, new].map(number);
    let text = format!("{title}: {usual} per second before, {rate} after.");
    let seen = |kind| Observation {
        measure: Some(Measure::Lines(id)),
        ..observation(template, kind, text)
    };
    let growth = new / (old + 1.0);
    (before + after > 0.0).then(|| {
        if new >= STORM_RATE && growth >= STORM_GROWTH {
            seen(CauseKind::LogStorm).label(growth.ln())
        } else if template.is_error && new > MIN_FACTOR * old && after > before + 1.0 {
            // Callers log the errors of their callees, so these lines are weak evidence.
            seen(CauseKind::Errors).changed((after / (before + 1.0)).ln() / 2.0)
        } else {
            seen(CauseKind::RelatedChange)
        }
    })
}

/// Finds lines that usually follow another line in the same span, and are now missing.
fn broken_successions(context: &Context<'_>) -> Vec<Observation> {
    let counts = count_successions(context);
    let mut keys: Vec<_> = counts.keys().collect();
    keys.sort_unstable();
    let templates = &context.window.templates.by_id;
    let observe = |key: &Succession<'_>| {
        let (operation, first, second) = *key;
        let missing = templates.get(&second?)?;
        let [old, new] = [0, 1]
            .map(|phase| Share::new(counts[key][phase], counts[&(operation, first, None)][phase]));
        if old.events < MIN_SUCCESSIONS
            || old.value() < USUAL
            || old.exceeds(new) <= 0.0
            || missing.is_error
        {
            return None;
        }
        let predecessor = match first {
            Some(first) => format!("\"{}\"", templates.get(&first)?.example()),
            None => format!("the start of {}", operation.name),
        };
        let text = format!(
            "\"{}\" followed {predecessor} in {} of {} traces before, and in {} of {} after.",
            missing.example(),
            old.events,
            old.trials,
            new.events,
            new.trials
        );
        // A fault removes the line from most requests. Its callers and a changed request mix remove
        // fewer.
        let lost = 1.0 - new.value() / old.value();
        let surprise = SATURATION * (old.exceeds(new) / SATURATION).asinh() * lost.sqrt();
        let seen = observation(missing, CauseKind::RelatedChange, text);
        (surprise > 1.0).then(|| seen.changed(surprise))
    };
    keys.into_iter().filter_map(observe).collect()
}

/// Operation, a template or the start of the span, and the next template. A successor of `None`
/// matches all.
type Succession<'a> = (&'a Operation, Option<u32>, Option<u32>);

/// Counts the traces with each succession, in the baseline and in the incident.
fn count_successions<'a>(context: &Context<'a>) -> HashMap<Succession<'a>, [f64; 2]> {
    let mut counts: HashMap<Succession<'a>, [f64; 2]> = HashMap::default();
    for (phase, traces) in context.traces.iter().enumerate() {
        // A trace without any line can be the result of lost or late logs.
        // A failed request skips lines in all its callers, and its spans already show where it
        // failed.
        let has_failed = |trace: &Trace| trace.spans.iter().any(Span::has_failed);
        for trace in traces
            .iter()
            .filter(|trace| !trace.logs.is_empty() && !has_failed(trace))
        {
            let mut logs: Vec<_> = trace
                .logs
                .iter()
                .map(|line| (line.span, line.at, line.template))
                .collect();
            logs.sort_unstable();
            logs.dedup();
            let mut seen = HashSet::default();
            for span in &trace.spans {
                let lines = logs[logs.partition_point(|(span_id, ..)| *span_id < span.id)..].iter();
                let mut previous = None;
                seen.insert((&span.operation, None, None));
                for (.., template) in lines.take_while(|(span_id, ..)| *span_id == span.id) {
                    seen.insert((&span.operation, previous, Some(*template)));
                    previous = Some(*template);
                    seen.insert((&span.operation, previous, None));
                }
            }
            seen.into_iter()
                .for_each(|key| counts.entry(key).or_default()[phase] += 1.0);
        }
    }
    counts
}
