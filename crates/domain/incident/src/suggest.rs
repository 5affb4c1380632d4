//! Chooses a mitigation for a cause in a Stanchion server.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::runbook::{Context, request_rate, slow_group};
use crate::statistics::ratio;
use crate::window::seconds;
use crate::{CauseKind, IncidentCause, Name, Operation, Suggestion, SuggestionKind, Tag};

/// Kind, target and requests per second of all servers.
type Choice = (SuggestionKind, String, f64);

/// Returns a mitigation with its command; `None` if no mitigation of the server addresses the cause.
pub(crate) fn suggest(
    context: &Context<'_>,
    cause: &IncidentCause,
    ttl_seconds: u32,
) -> Option<Suggestion> {
    let service = Name::from(cause.service.as_str());
    let (kind, target, rate) = choose(context, &service, cause)?;
    // Targets come from telemetry, and operators paste the command into a shell.
    if !target
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || " :/{}._-".contains(c))
    {
        return None;
    }
    let requests = context.traces[1]
        .iter()
        .flat_map(|trace| &trace.spans)
        .filter(|span| span.operation.service == service);
    let servers: BTreeSet<_> = requests
        .flat_map(|span| &span.tags)
        .filter(|(tag, _)| *tag == Tag::Instance)
        .collect();
    let per_second = (rate / servers.len().max(1) as f64).ceil() as u32;
    let effect = match kind {
        SuggestionKind::Shed | SuggestionKind::Limit => {
            format!("--limit '{target}' --rate {per_second}")
        }
        SuggestionKind::Disable | SuggestionKind::Pause => format!("--disable '{target}'"),
        SuggestionKind::Degrade => format!("--enable '{target}'"),
    };
    let reason = cause.kind.texts().0;
    let name = reason.to_lowercase().replace(' ', "-");
    let command = format!(
        "stanchion mitigate start {name} {effect} --ttl {ttl_seconds}s --reason '{reason}'"
    );
    let affected_share = affected_share(context, &service, (kind, &target, rate)).clamp(0.0, 1.0);
    Some(Suggestion {
        kind,
        target,
        per_second,
        affected_share,
        command,
    })
}

fn affected_share(
    context: &Context<'_>,
    service: &Name,
    (kind, target, limit): (SuggestionKind, &str, f64),
) -> f64 {
    let period = if kind == SuggestionKind::Limit {
        &context.rate_baseline()
    } else {
        &context.question.incident
    };
    let name = target.split_once(':').map_or(target, |(_, name)| name);
    let with = |tag| request_rate(context.window, service, Some(&(tag, name.into())), period);
    let of_route = |name| rates(context, &Operation::new(service, name))[1];
    let affected = match kind {
        SuggestionKind::Limit => with(Tag::Client),
        SuggestionKind::Disable => with(Tag::Feature),
        SuggestionKind::Shed => of_route(name) - limit,
        SuggestionKind::Degrade => of_route("GET /v1/products") + of_route("GET /v1/categories"),
        SuggestionKind::Pause => 0.0,
    };
    ratio(
        affected,
        request_rate(context.window, service, None, period),
    )
}

fn choose(context: &Context<'_>, service: &Name, cause: &IncidentCause) -> Option<Choice> {
    use CauseKind::*;
    let subject = &cause.subject;
    let feature = || {
        slow_group(context, Tag::Feature)
            .map(|feature| (SuggestionKind::Disable, feature.to_string(), 0.0))
    };
    match cause.kind {
        GreedyClient => {
            let group = (Tag::Client, subject.as_str().into());
            let usual = request_rate(
                context.window,
                service,
                Some(&group),
                &context.rate_baseline(),
            );
            let scope = if subject.parse::<IpAddr>().is_ok() {
                "client"
            } else {
                "key"
            };
            Some((
                SuggestionKind::Limit,
                format!("{scope}:{subject}"),
                (1.5 * usual).max(1.0),
            ))
        }
        ExpensiveFeature => Some((SuggestionKind::Disable, subject.clone(), 0.0)),
        PoisonJobs => Some((SuggestionKind::Pause, format!("queue.{subject}"), 0.0)),
        HotSku | TrafficSurge => limit_growth(context, service, |_| true),
        QueueBacklog => limit_growth(context, service, |route| {
            ["/jobs", "/jobs/bulk", "/images"]
                .iter()
                .any(|end| route.ends_with(end))
        }),
        ColdCache | NetworkDelay => Some((SuggestionKind::Degrade, "stale-reads".to_owned(), 0.0)),
        SlowStatement | SlowCode | SlowDependency | RepeatedCalls => feature(),
        LockPileUp | PoolExhaustion | Queueing | CpuLoad | MemoryPressure | IoSaturation => {
            feature().or_else(|| {
                let endpoint = context.question.endpoint.as_ref()?;
                let (route, _) = context
                    .window
                    .routes(service)
                    .find(|(route, _)| *route == endpoint)?;
                Some(shed(route, rates(context, route)[0] / 2.0))
            })
        }
        MetricShift | Errors | SkippedCode | GarbageCollection | LogStorm | Deployment => None,
    }
}

/// Limits the route with the most additional requests to 1.5 times its usual rate.
fn limit_growth(
    context: &Context<'_>,
    service: &Name,
    is_candidate: fn(&str) -> bool,
) -> Option<Choice> {
    let routes = context
        .window
        .routes(service)
        .filter(|(route, _)| is_candidate(&route.name));
    let grown = routes
        .map(|(route, _)| (route, rates(context, route)))
        .filter(|(_, [old, new])| *new > 2.0 * old);
    let (route, [usual, _]) =
        grown.max_by(|(_, one), (_, other)| (one[1] - one[0]).total_cmp(&(other[1] - other[0])))?;
    Some(shed(route, 1.5 * usual))
}

fn rates(context: &Context<'_>, route: &Operation) -> [f64; 2] {
    [&context.rate_baseline(), &context.question.incident].map(|period| {
        ratio(
            context.window.latency(route, period).admitted(),
            seconds(period),
        )
    })
}

fn shed(route: &Operation, rate: f64) -> Choice {
    (
        SuggestionKind::Shed,
        format!("route:{}", route.name),
        rate.max(1.0),
    )
}
