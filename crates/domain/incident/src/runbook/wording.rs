//! The symptoms of the time budget as sentences and queries.

use super::budget::{Change, Role, Way};
use super::{Context, Observation, traceql};
use crate::CauseKind::Slowdown;
use crate::detect::{MIN_REQUESTS, MIN_RISE};
use crate::statistics::{millis, number, percent};
use crate::{Evidence, Name, Operation, RunbookStep, SpanKind};

/// Describes a symptom.
pub(super) fn observation(change: &Change<'_>) -> Observation {
    let part = &change.part;
    let Operation { service, name } = part.operation;
    let callee = part.callee.map_or("its callee", |callee| callee);
    let what = match (part.role, part.kind, change.way) {
        (Role::Gap, _, Way::Slower) => format!("Gap between {service} and {callee} in {name}"),
        (Role::Pause, ..) => format!("Pause of {service} before a retry of {name}"),
        (_, SpanKind::Statement, _) => format!("Statement {name} in {service}"),
        (_, SpanKind::Dependency, _) => format!("Call {name} from {service}"),
        (_, SpanKind::PoolWait, _) => format!("Wait of {service} for a connection ({name})"),
        (_, SpanKind::QueueWait, _) => format!("Wait for {name} in {service}"),
        (_, SpanKind::JobWait, _) => format!("Wait in the queue {name} of {service}"),
        (.., Way::Slower) => format!("Self time of {name} in {service}"),
        _ => part.operation.to_string(),
    };
    let (quantity, format): (_, fn(f64) -> String) = match (change.way, part.role) {
        (Way::Slower, _) => ("on average", millis),
        (Way::More, Role::Pause) => ("times per request", number),
        (Way::More, _) => ("successful calls per request", number),
        (Way::Serial, _) => ("calls in parallel", number),
        (_, Role::Refused) => ("returned a 4xx status", percent),
        _ => ("failed", percent),
    };
    let [old, new] = change.means.map(format);
    let mut text = match change.way {
        Way::Failing => format!(
            "{what} {quantity} in {old} of the requests to the affected endpoints before, and in {new} after."
        ),
        _ => format!("{what}: {old} {quantity} before, {new} after."),
    };
    if part.role == Role::Abandoned {
        text += " The caller gave up or lost the response, although the callee succeeded.";
    }
    // A trace store does not know the names that contain a SQL text or a peer, nor the waits that
    // the window has added.
    let spans = match part.kind {
        SpanKind::Statement | SpanKind::Dependency if name.contains(' ') => "kind = client",
        SpanKind::JobWait => "kind = consumer",
        _ => &format!("name = {}", name.quoted()),
    };
    let condition = match change.way {
        _ if part.role == Role::Refused => " && span.http.response.status_code >= 400",
        Way::Failing => " && status = error",
        _ => "",
    };
    let query = traceql(service, &format!("{spans}{condition}"));
    Observation {
        step: RunbookStep::Traces,
        ..Observation::new(service, Slowdown, text, query).changed(0.0)
    }
}

/// Describes the requests of a callee as it has measured them, which shows whether it has changed
/// too.
pub(super) fn callee(context: &Context<'_>, service: &Name) -> Option<Evidence> {
    let periods = context.question.periods();
    let requests = periods.map(|period| context.window.requests(service, period));
    let has_requests = requests
        .iter()
        .all(|sketch| sketch.admitted() >= MIN_REQUESTS);
    let medians = requests.map(|sketch| sketch.quantile(0.5));
    let [old, new] = medians.map(millis);
    has_requests.then(|| Evidence {
        text: format!(
            "Median duration of the requests in {service} itself: {old} before, {new} after."
        ),
        query: traceql(service, "kind = server") + " | quantile_over_time(duration, .5)",
        is_change: medians[1] >= MIN_RISE * medians[0],
    })
}
