//! Reports of an incident. All formats escape the strings from telemetry.

mod html;
mod text;

use stanchion_kernel::Timestamp;

use crate::runbook::MIN_REPORTED;
use crate::statistics::{number, percent};
use crate::{Exemplar, Incident, IncidentChart, RunbookStep, SECOND};
pub use html::html;
pub use text::{markdown, plain};

/// Part of a report, independent of its format.
enum Block<'a> {
    /// Level and text.
    Heading(usize, String),
    Paragraph(String),
    /// Items, each with an optional query.
    List(Vec<(String, Option<&'a str>)>),
    /// Blocks of a step without findings. HTML collapses them.
    Quiet(Vec<Block<'a>>),
    Command(&'a str),
    Charts(&'a [IncidentChart]),
    Waterfall(&'a Exemplar),
}

/// Returns the cause of an incident as text.
pub fn verdict(incident: &Incident) -> String {
    incident
        .cause
        .as_ref()
        .map_or_else(|| "none of these".to_owned(), ToString::to_string)
}

/// Formats a time without fractions of a second.
pub fn time(at: Timestamp) -> String {
    let text = Timestamp::from_micros(crate::window::floor(at.as_micros(), SECOND)).to_string();
    text.replace(".000000", "")
}

fn blocks(incident: &Incident) -> Vec<Block<'_>> {
    let mut blocks = vec![
        Block::Heading(1, incident.title.clone()),
        list(summary(incident)),
        Block::Charts(&incident.charts),
    ];
    if let Some(exemplar) = &incident.exemplar {
        blocks.extend([
            Block::Heading(2, format!("A slow request: trace {}", exemplar.trace_id)),
            Block::Waterfall(exemplar),
        ]);
        blocks.extend(section("Examples of its log lines", exemplar.logs.clone()));
    }
    if let Some(suggestion) = &incident.suggestion {
        let share = format!(
            "It affects up to {} of the requests in a class of traffic.",
            percent(suggestion.affected_share)
        );
        blocks.extend([
            Block::Heading(2, "Suggested mitigation".to_owned()),
            Block::Command(&suggestion.command),
            Block::Paragraph(share),
        ]);
    }
    let events = incident
        .timeline
        .iter()
        .map(|event| format!("{} {}", time(event.at), event.text));
    blocks.extend(section("Timeline", events.collect()));
    let checks = incident.checks.iter().map(|check| {
        let result = if check.passed { "Passed" } else { "Not passed" };
        format!("{result}. {}", check.text)
    });
    blocks.extend(section("Verification", checks.collect()));
    blocks.extend(analysis(incident));
    blocks
}

/// Returns the evidence for and against the causes.
fn analysis(incident: &Incident) -> Vec<Block<'_>> {
    let mut blocks = vec![Block::Heading(2, "Runbook".to_owned())];
    for (number, result) in (1..).zip(&incident.steps) {
        let title = format!("{number}. {}", result.step.title());
        let evidence = result.evidence.iter();
        let has_changed = evidence.clone().any(|it| it.score >= MIN_REPORTED);
        let evidence = evidence.map(|it| (it.text.clone(), Some(&*it.query)));
        let step = vec![
            Block::Heading(3, title),
            Block::Paragraph(result.finding.clone()),
            Block::List(evidence.collect()),
        ];
        // The scope always describes the affected requests.
        match result.step == RunbookStep::Scope || has_changed {
            true => blocks.extend(step),
            false => blocks.push(Block::Quiet(step)),
        }
    }
    let best = incident.candidates.iter().take(5);
    let rest = 1.0 - best.clone().map(|cause| cause.confidence).sum::<f64>();
    let none = format!("None of these ({})", percent(rest.max(0.0)));
    let candidates = best.map(ToString::to_string).chain([none]);
    blocks.extend(section("Candidates", candidates.collect()));
    blocks.extend(section("Limitations", incident.limitations.clone()));
    let follow_up = incident.cause.as_ref().map_or(
        "Follow the runbook by hand, and add the missing telemetry.",
        |cause| cause.kind.texts().1,
    );
    blocks.extend(section("Follow-up", vec![follow_up.to_owned()]));
    blocks
}

fn summary(incident: &Incident) -> Vec<String> {
    let status = incident.status.as_str();
    let mut lines = vec![
        format!("Cause: {}", verdict(incident)),
        format!("Onset: {}", time(incident.onset)),
        format!("Status: {status}"),
    ];
    if let Some(cause) = &incident.cause {
        let confidence = percent(cause.service_confidence);
        let line = format!("Service: {} (confidence {confidence})", cause.service);
        lines.insert(1, line);
    }
    let further = incident.causes.iter().skip(1);
    lines.extend(further.map(|cause| format!("Further cause: {cause}")));
    let impact = &incident.impact;
    if impact.requests > 0 {
        lines.push(format!(
            "Impact: {} of {} requests missed the objective. This is {} % of the error budget of 30 days.",
            impact.bad_requests, impact.requests, number(impact.budget_used * 100.0)
        ));
    }
    lines
}

fn list(items: Vec<String>) -> Block<'static> {
    Block::List(items.into_iter().map(|item| (item, None)).collect())
}

/// Returns a heading with a list; nothing for an empty list.
fn section(title: &str, items: Vec<String>) -> Vec<Block<'static>> {
    if items.is_empty() {
        Vec::new()
    } else {
        vec![Block::Heading(2, title.to_owned()), list(items)]
    }
}
