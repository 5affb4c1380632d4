//! Chooses a mitigation for a cause in a Stanchion server.

mod callers;
mod guardrail;
mod reach;

use std::collections::BTreeSet;

use crate::runbook::{Context, slow_feature};
use crate::signals::STREAMS;
use crate::sketch::Sketch;
use crate::statistics::median;
use crate::window::per_second;
use crate::{
    CauseKind, IncidentCause, InvestigatorConfig, Name, Operation, Period, Suggestion,
    SuggestionKind, Tag, Window,
};
pub(crate) use guardrail::Guardrail;
use reach::{Reach, class_of};

/// Class with the reservations, and class that needs no database.
const SALES: &str = "sales";
const SEARCHES: &str = "searches";
/// Switches that a suggestion may turn off. Without them the shop still sells, and no safeguard
/// such as `read-only` is lifted.
const FEATURES: [&str; 4] = ["search", "sort-popular", "renditions", "imports"];
/// Smallest share of the time of all requests for which the shedding of a class is a real relief.
const MIN_LOAD: f64 = 0.1;

/// Routes of the same importance, which a mitigation can limit together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrafficClass {
    /// Name, such as `lists`.
    pub name: String,
    /// Routes, such as `GET /v1/products`.
    pub routes: Vec<String>,
}

impl TrafficClass {
    fn requests(&self, window: &Window, service: &str, period: &Period) -> Sketch {
        let latency = |name: &String| window.latency(&Operation::new(service, name), period);
        Sketch::sum(&self.routes.iter().map(latency).collect::<Vec<_>>())
    }

    fn goodput(&self, window: &Window, service: &str, period: &Period) -> f64 {
        let requests = self.requests(window, service, period);
        per_second(requests.successes_within(f64::MAX), period)
    }

    fn rate(&self, window: &Window, service: &str, period: &Period) -> f64 {
        per_second(self.requests(window, service, period).admitted(), period)
    }
}

/// Kind, target and requests per second of all servers.
type Choice = (SuggestionKind, String, f64);

/// Returns a mitigation with its guardrails; `None` if no mitigation of the server addresses the
/// cause.
pub(crate) fn suggest(
    context: &Context<'_>,
    cause: &IncidentCause,
    config: &InvestigatorConfig,
) -> Option<(Suggestion, Vec<Guardrail>)> {
    let service = &config.service;
    let classes = &config.classes;
    let ttl_seconds = config.ttl_seconds;
    let reach = Reach::new(context, service, classes);
    let choice = match cause.kind {
        CauseKind::GreedyClient => callers::limit(&reach, &[&cause.subject]),
        kind => narrow(
            &reach,
            choose(context, service, classes, kind, &cause.subject)?,
        ),
    };
    let affected_share = reach.affected_share(&choice);
    let guardrails = Guardrail::all(context, config, &reach, &choice);
    let (kind, target, rate) = choice;
    // Targets come from telemetry, and operators paste the command into a shell.
    let is_safe = |c: char| c.is_ascii_alphanumeric() || " :/{}._-,".contains(c);
    if !target.chars().all(is_safe) {
        return None;
    }
    let spans = context.traces[1].iter().flat_map(|trace| &trace.spans);
    let own = spans.filter(|span| span.operation.service == *service);
    let servers: BTreeSet<_> = own.filter_map(|span| span.tag(Tag::Instance)).collect();
    let each = (rate / servers.len().max(1) as f64).ceil() as u32;
    let effect = match kind {
        SuggestionKind::Shed | SuggestionKind::Limit => {
            format!("--limit '{target}' --rate {each}")
        }
        SuggestionKind::Disable | SuggestionKind::Pause => format!("--disable '{target}'"),
        SuggestionKind::Degrade => format!("--enable '{target}'"),
    };
    let reason = cause.kind.texts().0;
    let name = reason.to_lowercase().replace(' ', "-");
    let command = format!(
        "stanchion mitigate start {name} {effect} --ttl {ttl_seconds}s --reason '{reason}'"
    );
    let suggestion = Suggestion {
        kind,
        target,
        per_second: each,
        affected_share,
        name,
        ttl_seconds,
        reason: reason.to_owned(),
        command,
    };
    Some((suggestion, guardrails))
}

/// Replaces a mitigation that affects all callers by a limit on the few that cause the load, if
/// there are any.
fn narrow(reach: &Reach<'_>, broad: Choice) -> Choice {
    let Some(limit) = callers::limit_callers(reach, &broad) else {
        return broad;
    };
    // The shop's backend can flood one route. A limit on its API key would also reject its sales.
    let is_worse = broad.0 == SuggestionKind::Shed
        && limit.1.starts_with("key:")
        && reach.affected_share(&limit) > reach.affected_share(&broad);
    if is_worse { broad } else { limit }
}

/// Returns the mitigation for a cause that does not name a caller.
fn choose(
    context: &Context<'_>,
    service: &Name,
    classes: &[TrafficClass],
    kind: CauseKind,
    subject: &str,
) -> Option<Choice> {
    use CauseKind::*;
    let is_sale = |route: &str| class_of(classes, route) == SALES;
    let slow_route = || {
        let route = context.question.endpoint.as_ref()?;
        let is_own = route.service == *service && !context.window.is_queue(route);
        is_own.then(|| shed("route", &route.name, rates(context, route)[0] / 2.0))
    };
    let no_sale = |(_, target, _): &Choice| !is_sale(target.trim_start_matches("route:"));
    let has_only_sales = classes.iter().all(|class| {
        class.name == SALES
            || class.rate(context.window, service, &context.question.incident) <= 1.0
    });
    let disable = |feature: &str| {
        FEATURES
            .contains(&feature)
            .then(|| (SuggestionKind::Disable, feature.to_owned(), 0.0))
    };
    let feature = || disable(&slow_feature(context)?);
    match kind {
        ExpensiveFeature => disable(subject),
        PoisonJobs => Some((SuggestionKind::Pause, format!("queue.{subject}"), 0.0)),
        HotSku => limit_growth(context, service, |_| true),
        TrafficSurge => limit_growth(context, service, |route| !is_sale(route))
            .or_else(|| limit_growth(context, service, |_| true)),
        QueueBacklog => limit_growth(context, service, |route| {
            route.ends_with("/jobs") || route.ends_with("/jobs/bulk") || route.ends_with("/images")
        }),
        ColdCache | NetworkDelay => Some((SuggestionKind::Degrade, "stale-reads".to_owned(), 0.0)),
        SlowStatement | Slowdown | SlowDependency | RepeatedCalls => feature(),
        // Other routes do not hold the lock or fill the queue, and a limit on sales would also
        // reject the buyers of other SKUs.
        LockPileUp | Queueing => feature().or_else(|| slow_route().filter(no_sale)),
        PoolExhaustion | CpuLoad | MemoryPressure | IoSaturation => feature()
            .or_else(|| shed_streams(context, service))
            .or_else(|| shed_class(context, service, classes, kind))
            .or_else(|| slow_route().filter(|choice| has_only_sales || no_sale(choice))),
        RelatedChange | Errors | GarbageCollection | LogStorm | FailedCalls | DatabaseDown
        | GreedyClient | TrafficDrop | StalledConsumer | ClientErrors => None,
    }
}

/// Rejects the least important class if more imports and exports run than before. They are few and
/// long, so that any rate admits them.
fn shed_streams(context: &Context<'_>, service: &Name) -> Option<Choice> {
    let [old, new] = [&context.rate_baseline(), &context.question.incident].map(|period| {
        let servers = context.window.series_of(service, STREAMS);
        servers
            .map(|(_, series)| median(&series.values(period)))
            .sum::<f64>()
    });
    (new > old).then(|| (SuggestionKind::Shed, "class:bulk".to_owned(), 0.0))
}

/// Limits a class other than sales to half of its usual rate: the least important one with a real
/// load, or else the busiest one.
fn shed_class(
    context: &Context<'_>,
    service: &Name,
    classes: &[TrafficClass],
    kind: CauseKind,
) -> Option<Choice> {
    let incident = &context.question.incident;
    let needs_database = matches!(kind, CauseKind::PoolExhaustion | CauseKind::IoSaturation);
    let classes = classes.iter().filter(|class| {
        class.name != SALES
            && !(needs_database && class.name == SEARCHES)
            && class.rate(context.window, service, incident) > 1.0
    });
    let time = |class: &TrafficClass| class.requests(context.window, service, incident).time();
    let least = MIN_LOAD * context.window.requests(service, incident).time();
    let class = classes
        .clone()
        .rfind(|class| time(class) >= least)
        .or_else(|| classes.max_by(|one, other| time(one).total_cmp(&time(other))))?;
    let rate = class.rate(context.window, service, &context.rate_baseline()) / 2.0;
    Some(shed("class", &class.name, rate))
}

/// Limits the route with the most additional requests to 1.5 times its usual rate.
fn limit_growth(
    context: &Context<'_>,
    service: &Name,
    is_candidate: impl Fn(&str) -> bool,
) -> Option<Choice> {
    let routes = context.window.routes(service).map(|(route, _)| route);
    let grown = routes
        .filter(|route| is_candidate(&route.name))
        .map(|route| (route, rates(context, route)))
        .filter(|(_, [old, new])| *new > 2.0 * old);
    let (route, [usual, _]) =
        grown.max_by(|(_, one), (_, other)| (one[1] - one[0]).total_cmp(&(other[1] - other[0])))?;
    Some(shed("route", &route.name, 1.5 * usual))
}

fn rates(context: &Context<'_>, route: &Operation) -> [f64; 2] {
    [&context.rate_baseline(), &context.question.incident]
        .map(|period| per_second(context.window.latency(route, period).admitted(), period))
}

fn shed(scope: &str, name: &str, rate: f64) -> Choice {
    (
        SuggestionKind::Shed,
        format!("{scope}:{name}"),
        rate.max(1.0),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Point, Question, SECOND, SeriesKey, Span, Value, WindowConfig};

    /// Returns the target for slow sales, if each class has one route with these requests per
    /// second, and with the numbers of exports before and after the onset.
    fn target(kind: CauseKind, rates: [i64; 5], exports: [i8; 2]) -> Option<String> {
        let mut classes = Vec::new();
        let mut window = Window::new(WindowConfig::default());
        for (name, rate) in [SALES, "reads", "lists", SEARCHES, "bulk"]
            .into_iter()
            .zip(rates)
        {
            let route = Operation::new("shop", &format!("GET /{name}"));
            let name = name.to_owned();
            let routes = vec![route.name.to_string()];
            classes.push(TrafficClass { name, routes });
            let trace = |n| (classes.len() * 10_000) as u128 + n as u128;
            let span = |n| Span::request(trace(n), route.clone(), n * SECOND / rate, 900);
            window.add((0..20 * rate).map(span).collect());
        }
        let key = SeriesKey {
            service: "shop".into(),
            metric: STREAMS.into(),
            ..SeriesKey::default()
        };
        let point = |(at, count): (i64, i8)| Point {
            key: key.clone(),
            at: at * SECOND,
            value: Value::Gauge(count.into()),
        };
        window.add([5, 15].into_iter().zip(exports).map(point).collect());
        let question = Question {
            endpoint: Some(Operation::new("shop", "GET /sales")),
            baseline: 0..10 * SECOND,
            incident: 10 * SECOND..20 * SECOND,
            is_searched: false,
        };
        let context = Context::new(&window, &question);
        Some(choose(&context, &"shop".into(), &classes, kind, "")?.1)
    }

    #[test]
    fn the_least_important_class_with_a_real_load_is_shed_and_sales_are_last() {
        use CauseKind::*;
        #[rustfmt::skip]
        let cases = [
            (CpuLoad, [20, 20, 20, 20, 20], [0, 0], Some("class:bulk")),
            (PoolExhaustion, [20, 20, 20, 20, 0], [0, 2], Some("class:bulk")),
            (CpuLoad, [20, 20, 20, 20, 0], [1, 1], Some("class:searches")),
            (MemoryPressure, [20, 20, 20, 2, 0], [0, 0], Some("class:lists")),
            (PoolExhaustion, [20, 20, 20, 20, 0], [0, 0], Some("class:lists")),
            (IoSaturation, [90, 4, 2, 0, 0], [0, 0], Some("class:reads")),
            (CpuLoad, [20, 0, 0, 0, 0], [0, 0], Some("route:GET /sales")),
            (PoolExhaustion, [20, 0, 0, 20, 0], [0, 0], None),
            (LockPileUp, [20, 20, 20, 20, 0], [0, 2], None),
        ];
        for (kind, rates, exports, expected) in cases {
            assert_eq!(
                target(kind, rates, exports).as_deref(),
                expected,
                "{kind:?}"
            );
        }
    }
}
