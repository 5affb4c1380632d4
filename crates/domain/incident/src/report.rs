//! Reports of an incident. All formats escape the strings from telemetry.

mod html;
mod text;

use stanchion_kernel::Timestamp;

use crate::statistics::{number, percent};
use crate::{
    Difference, Evidence, Exemplar, ExemplarKind, FailureGroup, Incident, IncidentChart, SECOND,
};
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
    /// Rows, of which the first is the header.
    Table(Vec<[String; 4]>),
    Command(&'a str),
    Charts(&'a [IncidentChart]),
    Waterfall(&'a Exemplar),
}

/// Returns the cause of an incident as text.
pub fn verdict(incident: &Incident) -> String {
    incident
        .cause
        .as_ref()
        .map_or_else(|| "none found".to_owned(), ToString::to_string)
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
    ];
    if !incident.differences.is_empty() {
        let header = ["Property", "Affected requests", "Other requests", "Before"];
        let mut rows = vec![header.map(str::to_owned)];
        rows.extend(incident.differences.iter().map(row));
        blocks.push(Block::Heading(2, "What differs".to_owned()));
        blocks.push(Block::Table(rows));
    }
    for (index, cause) in incident.causes.iter().enumerate() {
        let title = match index {
            0 => "Evidence".to_owned(),
            _ => format!("Further cause: {cause}"),
        };
        blocks.extend([
            Block::Heading(2, title),
            evidence(&cause.evidence),
            Block::Paragraph(format!("Next step: {}", cause.advice)),
        ]);
    }
    blocks.extend(section("Also at the onset", incident.coincidences.clone()));
    blocks.push(Block::Charts(&incident.charts));
    if let Some(exemplar) = &incident.exemplar {
        let what = match exemplar.kind {
            ExemplarKind::Slow => "A slow request",
            ExemplarKind::Failed => "A failed request",
            ExemplarKind::Delayed => "A delayed message",
        };
        blocks.extend([
            Block::Heading(2, format!("{what}: trace {}", exemplar.trace_id)),
            Block::Waterfall(exemplar),
        ]);
        blocks.extend(section("Its log lines", exemplar.logs.clone()));
    }
    if incident.failures.len() > usize::from(new_failure(incident).is_some()) {
        blocks.extend(section(
            "Failures by message",
            incident.failures.iter().map(failure).collect(),
        ));
    }
    blocks.extend(response(incident));
    blocks.extend(analysis(incident));
    blocks
}

fn row(row: &Difference) -> [String; 4] {
    let [affected, others, before] = [&row.affected, &row.others, &row.before].map(|count| {
        let share = format!("{} of {}", count.matching, count.total);
        match &count.median {
            Some(median) => format!("median {median} ({share})"),
            None => share,
        }
    });
    [row.property.clone(), affected, others, before]
}

/// Returns the mitigation, the timeline and the verification.
fn response(incident: &Incident) -> Vec<Block<'_>> {
    let mut blocks = Vec::new();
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
    blocks
}

/// Returns the evidence for and against the causes.
fn analysis(incident: &Incident) -> Vec<Block<'_>> {
    let mut blocks = vec![Block::Heading(2, "Runbook".to_owned())];
    for (number, result) in (1..).zip(&incident.steps) {
        let title = format!("{number}. {:?}", result.step);
        let step = vec![
            Block::Heading(3, title),
            Block::Paragraph(result.finding.clone()),
            evidence(&result.evidence),
        ];
        if result.evidence.iter().any(|evidence| evidence.is_change) {
            blocks.extend(step);
        } else {
            blocks.push(Block::Quiet(step));
        }
    }
    blocks.extend(section("Limitations", incident.limitations.clone()));
    blocks
}

fn new_failure(incident: &Incident) -> Option<&FailureGroup> {
    incident
        .failures
        .first()
        .filter(|group| group.is_new && !group.message.is_empty())
}

fn failure(group: &FailureGroup) -> String {
    let FailureGroup {
        service,
        before,
        after,
        ..
    } = group;
    let message = match &*group.message {
        "" => format!("{} failed without a message", group.operation),
        message => message.to_owned(),
    };
    format!("{message} (in {service}; requests: {after} since the onset, {before} before)")
}

fn summary(incident: &Incident) -> Vec<String> {
    let mut lines = vec![format!("Cause: {}", verdict(incident))];
    lines.extend(
        new_failure(incident).map(|group| format!("Most common new error: {}", failure(group))),
    );
    lines.push(format!("Onset: {}", time(incident.onset)));
    lines.push(format!("Status: {}", incident.status.as_str()));
    let impact = &incident.impact;
    if impact.bad_requests > 0 {
        lines.push(format!(
            "Impact: {} of {} requests missed the objective. This is {} % of the error budget of 30 days.",
            impact.bad_requests, impact.requests, number(impact.budget_used * 100.0)
        ));
    }
    lines
}

fn evidence(all: &[Evidence]) -> Block<'_> {
    let items = all.iter().map(|one| (one.text.clone(), Some(&*one.query)));
    Block::List(items.collect())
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
