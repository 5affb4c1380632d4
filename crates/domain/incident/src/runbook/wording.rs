//! The symptoms of the time budget as sentences and queries.

use std::collections::BTreeMap;

use super::budget::{Budget, Change, Role, Way};
use super::place::class;
use super::{Observation, traceql};
use crate::CauseKind::SlowCode;
use crate::statistics::{millis, number, percent, ratio};
use crate::{Operation, RunbookStep, SpanKind};

/// Says where the added time went.
pub(super) fn describe(budget: &Budget<'_>) -> String {
    let mut classes: BTreeMap<&str, f64> = BTreeMap::new();
    for change in &budget.changes {
        *classes.entry(class(&change.part)).or_default() += ratio(change.harm, budget.harm());
    }
    let mut classes: Vec<_> = classes
        .into_iter()
        .filter(|(_, share)| *share >= 0.005)
        .collect();
    classes.sort_by(|one, other| other.1.total_cmp(&one.1));
    let shares = classes
        .iter()
        .map(|(class, share)| format!("{} {class}", percent(*share)));
    format!(
        "The harm to requests is in these parts: {}.",
        shares.collect::<Vec<_>>().join(", ")
    )
}

/// Describes a symptom.
pub(super) fn observation(budget: &Budget<'_>, change: &Change<'_>) -> Observation {
    let part = &change.part;
    let Operation { service, name } = change.part.operation;
    let what = name_of(budget, change);
    let share = percent(ratio(change.harm, budget.harm()));
    let (text, condition) = match change.way {
        Way::Slower => {
            let [old, new] = change.levels.map(millis);
            let limit = change.levels[0].midpoint(change.levels[1]) / 1e3;
            let text = format!(
                "{what}: {old} on average before, {new} after. This is {share} of the added time."
            );
            (text, format!(" && duration > {limit:.0}ms }}"))
        }
        Way::More => {
            let [old, new] = change.levels.map(number);
            let text = format!(
                "{what}: {old} times per request before, {new} after. This is {share} of the added time."
            );
            (text, " } | count() > 1".to_owned())
        }
        Way::Failing => {
            let [old, new] = change.levels.map(percent);
            let (verb, condition) = match part.role {
                Role::Refused => (
                    "returned a 4xx status",
                    "span.http.response.status_code >= 400",
                ),
                Role::Unreached => ("got no response", "status = error"),
                Role::Abandoned => ("gave up on a callee that succeeded", "status = error"),
                _ => ("failed", "status = error"),
            };
            let text =
                format!("{what} {verb} in {old} of the requests before, and in {new} after.");
            (text, format!(" && {condition} }}"))
        }
    };
    // A trace store does not know the names that contain a SQL text or a peer, nor the waits that the window has added.
    let spans = match part.kind {
        SpanKind::Statement | SpanKind::Dependency if name.contains(' ') => {
            "kind = client".to_owned()
        }
        SpanKind::JobWait => "kind = consumer".to_owned(),
        _ => format!("name = {}", name.quoted()),
    };
    let query = match part.kind {
        SpanKind::JobWait => traceql(service, &spans) + " | rate()",
        _ => traceql(service, &spans).trim_end_matches(" }").to_owned() + &condition,
    };
    Observation {
        step: RunbookStep::Traces,
        ..Observation::new(service, SlowCode, text, query).changed(0.0)
    }
}

fn name_of(budget: &Budget<'_>, change: &Change<'_>) -> String {
    let part = &change.part;
    let Operation { service, name } = change.part.operation;
    let callee = budget.callee(part).map_or("its callee", |callee| callee);
    match (part.role, part.kind) {
        (Role::Gap, _) if change.way == Way::Slower => {
            format!("Gap between {service} and {callee} in {name}")
        }
        (Role::Pause, _) => format!("Pause of {service} before a retry of {name}"),
        (Role::Own, SpanKind::Request | SpanKind::Internal) => {
            format!("Self time of {name} in {service}")
        }
        (_, SpanKind::Statement) => format!("Statement {name} in {service}"),
        (_, SpanKind::Dependency) => format!("Call {name} from {service}"),
        (_, SpanKind::PoolWait) => format!("Wait of {service} for a connection ({name})"),
        (_, SpanKind::QueueWait) => format!("Wait for {name} in {service}"),
        (_, SpanKind::JobWait) => format!("Wait in the queue {name} of {service}"),
        _ => format!("{name} in {service}"),
    }
}
